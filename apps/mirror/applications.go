package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/manifest"
)

// resetSync repeats the resets of stream applications. A reset deletes the internal topics, and
// their manifest last. With the old copies, the application would not start after a failover, or
// would count its input twice.
type resetSync struct {
	link   *link
	groups *groupSync
	// foreign are the copies that only have the name of a manifest.
	foreign map[message.TopicID]bool
}

// sync looks for manifests that the source has deleted or created again.
func (s *resetSync) sync(ctx context.Context, source *listing) (first error) {
	for t := range s.link.node.Image().TopicsOfMirror(s.link.name) {
		app, isManifest := strings.CutSuffix(t.Name, manifest.TopicOf(""))
		if !isManifest || !t.IsMirrored() || s.link.isLeftOut(t) || s.foreign[t.ID] {
			continue
		}
		if at := source.topics[t.Name]; at != nil && sameTopic(t.Mirror, at.id) {
			continue
		}
		if err := s.reset(ctx, app, t); err != nil {
			first = cmp.Or(first, fmt.Errorf("%s: %w", app, err))
		}
	}
	return first
}

// reset deletes the copies that a manifest claims and the source no longer has.
func (s *resetSync) reset(ctx context.Context, app string, own *image.Topic) error {
	m, err := manifest.Client(func(more ...kgo.Opt) (*kgo.Client, error) {
		return kgo.NewClient(slices.Concat(s.link.local.kafka.Opts(), more)...)
	}).Read(ctx, app)
	if errors.Is(err, manifest.ErrForeign) || (err == nil && m.End == 0) {
		s.foreign[own.ID] = true
		return nil
	}
	if err != nil {
		return err
	}
	var names []string
	for _, e := range m.Claims() {
		names = append(names, e.Topic)
	}
	names = append(names, own.Name)
	// By name, a hidden topic has another error.
	source, err := s.link.source.describe(ctx, false, names...)
	if err != nil || !isGoneAt(source, own) {
		return err
	}
	for _, name := range names {
		if name == own.Name {
			if err := s.deleteGroup(ctx, app); err != nil {
				return fmt.Errorf("the offsets of its group: %w", err)
			}
		}
		img, mirror := s.link.mirror()
		if mirror == nil || mirror.State != message.MirrorRunning {
			return nil
		}
		if t := s.link.copyOf(img, name); t != nil && t.IsMirrored() && !s.link.isLeftOut(t) && isGoneAt(source, t) {
			if err := s.deleteCopy(ctx, t); err != nil {
				return fmt.Errorf("the copy %s is not deleted: %w", name, err)
			}
		}
	}
	return nil
}

// deleteGroup has the group get the source's offsets anew. They may be lower than the old ones, and
// a new conductor moves no group back.
func (s *resetSync) deleteGroup(ctx context.Context, app string) error {
	if err := s.groups.turn.take(ctx); err != nil {
		return err
	}
	defer s.groups.turn.release()
	_, m := s.link.mirror()
	if m == nil || m.State != message.MirrorRunning || hasMoved(m, app) || !s.link.selectsGroup(app) {
		return nil
	}
	maps.DeleteFunc(s.groups.copied, func(key groupPartition, _ position) bool { return key.group == app })
	return s.groups.deleteOf(ctx, app, nil, true)
}

// isGoneAt reports whether the source has deleted the topic of a copy, or created it again.
func isGoneAt(source *listing, t *image.Topic) bool {
	at := source.topics[t.Name]
	if at == nil {
		return false
	}
	return errors.Is(at.err, kerr.UnknownTopicOrPartition) || (at.err == nil && !sameTopic(t.Mirror, at.id))
}

func (s *resetSync) deleteCopy(ctx context.Context, t *image.Topic) error {
	q := kmsg.NewPtrDeleteTopicsRequest()
	q.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: t.PublicID()}}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, err := q.RequestWith(ctx, s.link.local.kafka.SeedBrokers()[0])
	if err != nil {
		return err
	}
	for _, one := range r.Topics {
		if err := fault.OfResponse(one.ErrorCode, one.ErrorMessage); err != nil {
			return err
		}
	}
	s.link.node.Log.Info("a copy is deleted: its application was reset at the source",
		"mirror", s.link.name, "topic", t.Name)
	return await(ctx, func() bool { return s.link.node.Image().TopicByID(t.ID) == nil })
}
