package backups

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/backup"
)

// keepEditions gives the queues of a backup from feature level 4 the edition of that level.
func (r *restoration) keepEditions() {
	if !r.wants(Settings) || r.catalog.Level != 0 || showsLevel5(&r.catalog.Metadata) {
		return
	}
	for i, c := range r.catalog.Configs {
		if !isOfGroup(c) || (len(r.Topics) > 0 && !slices.Contains(r.shareGroups(), c.Name)) {
			continue
		}
		kept := setting.KeepEdition(c.Values, int(message.Level4), int(r.clusterLevel()))
		r.catalog.Configs[i].Values = kept
		if kept[setting.Edition] != "" && r.clusterLevel() >= message.Level6 {
			r.warnf("the queue %s gets the defaults of release 0.4.0, since the backup shows no later one: "+
				"share.edition=0.5 gives the newer defaults", c.Name)
		}
	}
}

// showsLevel5 reports whether a backup has a setting or a state of that level or above. Each share
// group has such a state once its leader has read its topic.
func showsLevel5(m *backup.Metadata) bool {
	hasSetting := func(values map[string]string) bool {
		for name, value := range values {
			if setting.ValueLevel(name, value) >= int(message.Level5) {
				return true
			}
		}
		return false
	}
	hasState := func(p backup.Partition) bool {
		return slices.ContainsFunc(p.Shares, func(s backup.Share) bool { return len(s.Level5) > 0 })
	}
	return slices.ContainsFunc(m.Configs, func(c backup.Config) bool { return hasSetting(c.Values) }) ||
		slices.ContainsFunc(m.Topics, func(t backup.Topic) bool {
			return hasSetting(t.Configs) || slices.ContainsFunc(t.Partitions, hasState)
		})
}
