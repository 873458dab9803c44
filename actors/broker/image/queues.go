package image

import (
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// KeepsRecords reports whether a share group has a dead-letter topic or holds back retention.
func (i *Image) KeepsRecords(group string) bool {
	own := i.Config(message.ResourceGroup, group)
	holds := strings.EqualFold(strings.TrimSpace(own["share.retention.hold.enable"]), "true")
	return holds || own[setting.DeadLetterTopic] != ""
}

// QueuesOf returns the share groups for which a topic may have to keep records. There are none
// below Level5.
func (i *Image) QueuesOf(topic string) (groups []string) {
	for group, topics := range i.Configured(message.ResourceQueue) {
		if _, reads := topics[topic]; reads && i.KeepsRecords(group) {
			groups = append(groups, group)
		}
	}
	return groups
}
