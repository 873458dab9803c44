package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// final is an error that no later attempt overcomes.
type final struct{ error }

// promoteTopics returns when all nodes that answer know of the promotion. margin is added to the
// source's leader epochs.
func (l *link) promoteTopics(ctx context.Context, img *image.Image, o *observation, names []string,
	margin int32) error {
	var changes []message.MirrorTopicChange
	for _, name := range names {
		t := img.Topic(name)
		change := message.MirrorTopicChange{Op: message.MirrorPromote, Name: t.Name, ID: t.ID}
		for i := range int32(len(t.Partitions)) {
			at := message.MirrorPosition{Index: i, LeaderEpoch: margin}
			at.End, _ = o.progress.readableEnd(t, i)
			if source := o.topics[t.Name]; source != nil && int(i) < len(source.epochs) {
				at.LeaderEpoch += source.epochs[i]
			}
			change.Partitions = append(change.Partitions, at)
		}
		changes = append(changes, change)
	}
	problems, err := l.local.alterTopics(ctx, l.definition, changes)
	var promoted []message.MirrorTopicChange
	var refusals []error
	for i, p := range problems {
		switch name := changes[i].Name; {
		case isRefusal(p):
			refusals = append(refusals, fmt.Errorf("the topic %s cannot be promoted: %w", name, problemError(p)))
		case p.Code != message.OK:
			return problemError(p)
		default:
			promoted = append(promoted, changes[i])
			l.node.Log.Info("a topic of a mirror is promoted", "mirror", l.name, "topic", name)
		}
	}
	if err == nil && len(promoted) > 0 {
		err = l.awaitPromoted(ctx, promoted)
	}
	if err == nil && len(refusals) > 0 {
		return final{errors.Join(refusals...)}
	}
	return err
}

// awaitPromoted returns when no leader takes the topics for copies any more, since a producer does
// not repeat what a copy has refused.
func (l *link) awaitPromoted(ctx context.Context, changes []message.MirrorTopicChange) error {
	promoted := map[message.TopicID]bool{}
	for _, change := range changes {
		promoted[change.ID] = true
	}
	return await(ctx, func() bool {
		img := l.node.Image()
		if img == nil || slices.ContainsFunc(changes, func(change message.MirrorTopicChange) bool {
			t := img.TopicByID(change.ID)
			return t != nil && t.IsMirrored()
		}) {
			return false
		}
		for id := range l.readReports(ctx, img, false, func(message.NodeID, mirroring.Progress) bool { return true }) {
			if promoted[id.Topic] {
				return false
			}
		}
		return true
	})
}
