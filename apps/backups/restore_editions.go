package backups

import (
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/backup"
)

// replaceEditions gives the backup's queues ordinary settings in place of their stored editions.
func (r *restoration) replaceEditions() {
	for i, c := range r.catalog.Configs {
		if isOfGroup(c) {
			r.catalog.Configs[i].Values = setting.WithoutEdition(c.Values, r.catalog.Level)
		}
	}
}

// warnOfEditions names the queues that may come from release 0.4.0. Its backups can equal those of
// 0.5.0, so the queues get today's defaults, which run no job early and keep letters at retention.
func (r *restoration) warnOfEditions() {
	if r.catalog.Level != 0 || isAfterRelease04(&r.catalog.Metadata) || !r.wants(Settings) {
		return
	}
	restored := r.shareGroups()
	for _, c := range r.catalog.Configs {
		if !isOfGroup(c) || (len(r.Topics) > 0 && !slices.Contains(restored, c.Name)) {
			continue
		}
		rules := setting.WithoutEdition(c.Values, setting.Edition04Level)
		maps.DeleteFunc(rules, func(name, value string) bool { return c.Values[name] == value })
		if len(rules) > 0 {
			r.warnf("the backup does not show whether the queue %s is from release 0.4.0 or 0.5.0: "+
				"for the rules of 0.4.0, set %s on its group before the restore", c.Name, protocol.SettingsText(rules))
		}
	}
}

// settingsOf05 are the settings that release 0.5.0 has added, apart from those of authors.
var settingsOf05 = []string{setting.ProbationEnable, setting.ProbationMillis, "deletion.protection",
	protocol.OriginTopics, protocol.QueuePaused, protocol.QueueKeepAlive, protocol.QueueTTLFrom,
	protocol.QueueHoldsRetention, "group.share.max.record.lock.duration.ms", "group.share.max.delivery.count.limit"}

// isAfterRelease04 reports whether a backup has a setting or a state that release 0.4.0 lacks.
func isAfterRelease04(m *backup.Metadata) bool {
	hasSetting := func(values map[string]string) bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(values)), func(name string) bool {
			return setting.IsAuthor(name) || slices.Contains(settingsOf05, name)
		})
	}
	hasState := func(p backup.Partition) bool {
		return slices.ContainsFunc(p.Shares, func(s backup.Share) bool { return len(s.Level5) > 0 })
	}
	return slices.ContainsFunc(m.Configs, func(c backup.Config) bool { return hasSetting(c.Values) }) ||
		slices.ContainsFunc(m.Topics, func(t backup.Topic) bool {
			return hasSetting(t.Configs) || slices.ContainsFunc(t.Partitions, hasState)
		})
}
