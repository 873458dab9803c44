package mirror

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/internal/client/mirrors"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// A comparison takes several round trips for each topic, so those of different topics overlap on
// the link's connections. comparisonsMax limits the records in memory, across all topics.

// topicsAtOnce limits the topics that are compared at once.
const topicsAtOnce = 32

// overlap calls a function for each topic, for several at once. It ends at the first error.
func overlap(ctx context.Context, topics []*topic, call func(ctx context.Context, i int, t *topic) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(topicsAtOnce)
	for i, t := range topics {
		g.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return call(ctx, i, t)
		})
	}
	return g.Wait()
}

// readOnce returns a function that gives all its callers the result of the first. Unlike with
// sync.OnceValues, a context ends the wait.
func readOnce[T any](read func(context.Context) (T, error)) func(context.Context) (T, error) {
	var value, none T
	var failure error
	reading, isRead := newTurn(), false
	return func(ctx context.Context) (T, error) {
		if err := reading.take(ctx); err != nil {
			return none, err
		}
		defer reading.release()
		if !isRead {
			value, failure = read(ctx)
			isRead = true
		}
		return value, failure
	}
}

// adoptionPass is what the topics of one survey or round share.
type adoptionPass struct {
	sourceMirrors func(context.Context) ([]protocol.MirrorStatus, error)
	sourceGroups  func(context.Context) (map[string]bool, error)
	// comparing has an element for each partition whose records are being read.
	comparing chan struct{}
}

func newAdoptionPass(source *cluster) adoptionPass {
	lastStatus := func(ctx context.Context) ([]protocol.MirrorStatus, error) {
		return mirrors.NewClient(source.kafka).LastStatus(ctx, "")
	}
	return adoptionPass{sourceMirrors: readOnce(lastStatus), sourceGroups: readOnce(source.visibleGroups),
		comparing: make(chan struct{}, comparisonsMax)}
}

// planAllExisting completes the plan's topics, which are in the order of selected.
func (s *survey) planAllExisting(ctx context.Context, selected []*topic) error {
	s.adopter.pass = newAdoptionPass(s.source)
	return overlap(ctx, selected, func(ctx context.Context, i int, t *topic) error {
		if !t.mayRead() {
			return nil
		}
		return s.planExisting(ctx, t, &s.plan.Topics[i])
	})
}

// comparedTopic is the result of compareExisting.
type comparedTopic struct {
	adoption adoption
	err      error
}

// compareAll compares those of some topics that exist here and are no copies yet. The error of one
// does not hold up the others.
func (d *adopter) compareAll(ctx context.Context, img *image.Image, wanted []*topic,
	settings map[string]topicSettings) (map[string]*comparedTopic, error) {
	var existing []*topic
	all := map[string]*comparedTopic{}
	for _, t := range wanted {
		if settings[t.name].err == nil && img.Topic(t.name) != nil && d.link.copyOf(img, t.name) == nil {
			existing = append(existing, t)
			all[t.name] = &comparedTopic{}
		}
	}
	if len(existing) == 0 {
		return nil, nil
	}
	d.pass = newAdoptionPass(d.link.source)
	return all, overlap(ctx, existing, func(ctx context.Context, _ int, t *topic) error {
		one := all[t.name]
		one.adoption, one.err = d.compareExisting(ctx, t, img.Topic(t.name))
		return nil
	})
}
