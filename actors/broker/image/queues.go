package image

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// KeepsRecords reports whether retention or compaction has to ask a share group.
func (i *Image) KeepsRecords(group string) bool {
	return setting.KeepsRecords(i.Config(message.ResourceGroup, group))
}

// QueuesOf returns the share groups for which a topic may have to keep records.
func (i *Image) QueuesOf(topic string) (groups []string) {
	for group, topics := range i.Configured(message.ResourceQueue) {
		if _, reads := topics[topic]; reads && i.KeepsRecords(group) {
			groups = append(groups, group)
		}
	}
	return groups
}
