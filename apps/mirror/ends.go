package mirror

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// endsOf returns where the copies of some topics have ended, or would end in a failover now. That
// is not known beforehand for a mirror without cuts.
func endsOf(img *image.Image, names []string) (all []protocol.MirrorEnd) {
	if img == nil {
		return nil
	}
	for _, name := range names {
		t := img.Topic(name)
		if t == nil || t.Mirror == nil {
			continue
		}
		for i, p := range t.Partitions {
			if p.Mirror != nil && (t.Mirror.Promoted || p.Mirror.Limited) {
				all = append(all, protocol.MirrorEnd{Topic: name, Partition: int32(i), Offset: p.Mirror.End,
					SourceID: protocol.TopicID(t.Mirror.SourceID)})
			}
		}
	}
	return all
}

// promotedEnds returns those of the topics that a mirror has made writable.
func promotedEnds(img *image.Image, mirror string) []protocol.MirrorEnd {
	var names []string
	for t := range img.TopicsOfMirror(mirror) {
		if t.Mirror.Promoted {
			names = append(names, t.Name)
		}
	}
	return endsOf(img, names)
}

// correctEnds records where the leader epoch of each promotion begins. Without cuts, a copier can
// append after its last report.
func (f *failover) correctEnds(ctx context.Context, names []string) error {
	l := f.link
	img, m := l.mirror()
	if m == nil || m.HasCuts {
		return nil
	}
	recorded := endsOf(img, names)
	if len(recorded) == 0 {
		return nil
	}
	var q kadm.OffsetForLeaderEpochRequest
	var partitions []partition
	for _, at := range recorded {
		partitions = append(partitions, partition{at.Topic, at.Partition})
		q.Add(at.Topic, at.Partition, img.Topic(at.Topic).Partitions[at.Partition].Mirror.PromotedEpoch-1)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	found, failure := l.local.admin().OffsetForLeaderEpoch(ctx, q)
	// A log forgets the epochs below its start.
	starts, err := l.local.offsets(ctx, logStart, partitions)
	if err != nil {
		return err
	}
	var changes []message.MirrorTopicChange
	for i, at := range recorded {
		one := found[at.Topic][at.Partition]
		failure = cmp.Or(failure, one.Err)
		if one.Err == nil && one.EndOffset > max(at.Offset, starts[partitions[i]]) {
			changes = append(changes, message.MirrorTopicChange{Op: message.MirrorPromote, Name: at.Topic,
				ID:         img.Topic(at.Topic).ID,
				Partitions: []message.MirrorPosition{{Index: at.Partition, End: one.EndOffset}}})
		}
	}
	if _, err := l.local.alterTopics(ctx, l.definition, changes); err != nil {
		return err
	}
	return cmp.Or(await(ctx, func() bool {
		img := l.node.Image()
		return img != nil && !slices.ContainsFunc(changes, func(change message.MirrorTopicChange) bool {
			t, at := img.TopicByID(change.ID), change.Partitions[0]
			return t != nil && t.Partitions[at.Index].Mirror.End < at.End
		})
	}), failure)
}
