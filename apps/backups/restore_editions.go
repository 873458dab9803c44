package backups

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/backup"
)

// warnOfEditions names the queues that may come from release 0.4.0. Its backups can equal those of
// 0.5.0, so the queues get edition 0.5, which runs no job early and keeps letters at retention.
func (r *restoration) warnOfEditions() {
	isKnown := r.catalog.Level != 0 || showsLevel5(&r.catalog.Metadata)
	if isKnown || !r.wants(Settings) || r.clusterLevel() < message.Level6 {
		return
	}
	restored := r.shareGroups()
	for _, c := range r.catalog.Configs {
		if !isOfGroup(c) || (len(r.Topics) > 0 && !slices.Contains(restored, c.Name)) {
			continue
		}
		if setting.KeepEdition(c.Values, int(message.Level4), int(r.clusterLevel()))[setting.Edition] != "" {
			r.warnf("the backup does not show whether the queue %s is from release 0.4.0 or 0.5.0: "+
				"it gets the defaults of 0.5.0, unless its group has share.edition=0.4", c.Name)
		}
	}
}

// showsLevel5 reports whether a backup has a setting or a state of that level or above.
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
