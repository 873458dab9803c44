package image

import "github.com/troupe-broker/troupe/actors/message"

// QueuesOf returns the share groups for which a topic may have to keep records.
func (i *Image) QueuesOf(topic string) (groups []string) {
	for group, topics := range i.Configured(message.ResourceQueue) {
		if _, reads := topics[topic]; reads {
			groups = append(groups, group)
		}
	}
	return groups
}
