package image

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// QueuesOf returns the share groups for which a topic may have to keep records.
func (i *Image) QueuesOf(topic string) (groups []string) { return i.queues.of(topic) }

// HasChosenQueue reports whether a group of a topic keeps records by its own settings, and not only
// by the safeguards.
func (i *Image) HasChosenQueue(topic string) bool {
	return slices.ContainsFunc(i.QueuesOf(topic), func(group string) bool {
		return setting.KeepsRecords(i.Config(message.ResourceGroup, group))
	})
}

// EndsHolds reports whether a disk is so short of space that the safeguards keep no old records.
// Deleted topics are purged first, unless it is full. The image may be nil.
func (i *Image) EndsHolds(isFull bool, shortfall int64) bool {
	canPurge := i != nil && i.DeletedPartitionCount() > 0
	return isFull || (shortfall > 0 && !canPurge)
}
