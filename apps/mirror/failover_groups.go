package mirror

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
)

// localLookTimeout limits requests to this cluster that only complete a report.
const localLookTimeout = 2 * time.Second

// movedGroups returns those that a whole failover moves. A conductor that has never reached the
// source takes them from this cluster.
func (f *failover) movedGroups(ctx context.Context, img *image.Image) (names []string) {
	m := img.Mirror(f.link.name)
	for _, g := range f.watcher.groupStatus(m) {
		names = append(names, g.Name)
	}
	if f.groups.last().atSource == nil {
		names = slices.Concat(names, f.link.storedGroups(m), f.copiedShareGroups(ctx, img))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// storedGroups returns the selected groups with copied offsets that the metadata names.
func (d *definition) storedGroups(m *image.Mirror) []string {
	names := slices.Clone(m.CopiedGroups)
	changes, _ := decodeChanges(m.Cut.Offsets) // a failover reports the error
	for _, change := range changes {
		if change.topic != "" { // else it has the notes of the cut
			names = append(names, change.group)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return !d.selectsGroup(name) })
}

// copiedShareGroups returns the selected ones with state in a copy, as far as coordinators answer.
func (f *failover) copiedShareGroups(ctx context.Context, img *image.Image) (names []string) {
	l := f.link
	if !l.hasCuts {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, localLookTimeout)
	defer cancel()
	isCopy := func(t kmsg.DescribeShareGroupOffsetsResponseGroupTopic) bool { return l.copyOf(img, t.Topic) != nil }
	listed, _ := l.local.admin().ListGroups(ctx)
	for _, g := range listed.Sorted() {
		if g.ProtocolType != "share" || !l.selectsGroup(g.Group) {
			continue
		}
		q := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
		q.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: g.Group}}
		r, err := q.RequestWith(ctx, l.local.kafka)
		if err == nil && len(r.Groups) == 1 && slices.ContainsFunc(r.Groups[0].Topics, isCopy) {
			names = append(names, g.Group)
		}
	}
	return names
}
