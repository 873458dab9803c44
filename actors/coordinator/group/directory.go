package group

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"time"
)

// directory has every group with members, offsets or records.
type directory struct {
	byName map[string]*Group
	// byOffsets and subscribers find the groups of a topic.
	byOffsets   offsetIndex
	subscribers subscriberIndex
	// bytes estimates the memory of byName and byOffsets.
	bytes int64
}

func newDirectory() directory {
	return directory{byName: map[string]*Group{}, byOffsets: offsetIndex{}, subscribers: newSubscriberIndex()}
}

// getOrCreate returns the group of a name, a new one if there is none.
func (d *directory) getOrCreate(now time.Time, name string) *Group {
	o := d.byName[name]
	if o == nil {
		o = &Group{name: name, stateSince: now, pendingJoins: map[string]time.Time{}, directory: d}
		d.byName[name] = o
		o.grow(groupBytes + len(name))
	}
	return o
}

// sorted returns all groups by name.
func (d *directory) sorted() []*Group { return sortGroups(maps.Values(d.byName)) }

func sortGroups(all iter.Seq[*Group]) []*Group {
	return slices.SortedFunc(all, func(a, b *Group) int { return strings.Compare(a.name, b.name) })
}

// forget takes a group out of memory.
func (d *directory) forget(o *Group) {
	if d.byName[o.name] != o {
		return
	}
	for topic, partitions := range o.offsets {
		for p := range partitions {
			o.removeOffset(topic, p)
		}
	}
	o.grow(-groupBytes - len(o.name))
	d.subscribers.remove(o)
	delete(d.byName, o.name)
}

// removeIfEmpty removes a group that the replayed tombstones have left with nothing.
func (d *directory) removeIfEmpty(o *Group) {
	if o.removable() && !o.hasMetadataRecord() {
		d.forget(o)
	}
}
