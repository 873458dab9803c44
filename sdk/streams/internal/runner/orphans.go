package runner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/client/manifest"
)

const (
	// leftoverInterval is the time between two looks at the repartition topics that no task reads.
	leftoverInterval = 10 * time.Minute
	// leftoverTimeout limits one look.
	leftoverTimeout = 30 * time.Second
)

// awaitRetired returns when the records that newly retired repartitions have now are processed.
// Only copies with the old topology can do that, so without any it returns an error.
func (c *claims) awaitRetired(ctx context.Context) error {
	app, admin := c.plan.App, kadm.NewClient(c.client.Kafka())
	for _, e := range c.orphans {
		if e.Type != manifest.Repartition || e.Unused || !slices.Contains(c.plan.Retired, e.Name) {
			continue
		}
		ends, err := c.endsOf(ctx, e.Topic)
		if err != nil {
			return err
		}
		err = c.persist(ctx, "a retired repartition", func() error {
			groups, groupErr := admin.DescribeGroups(ctx, app)
			left, err := c.hasLeftovers(ctx, c.topics[e.Topic], ends, nil)
			if err != nil || !left {
				return err
			}
			err = errLeftovers(app, e.Topic)
			c.starting.set(err)
			if g := groups[app]; groupErr == nil && len(g.Members) == 0 && !kerr.IsRetriable(g.Err) {
				return fatal(err)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// endsOf returns the high watermarks of a topic.
func (r *Runner) endsOf(ctx context.Context, topic string) (map[int32]kadm.ListedOffset, error) {
	ends, err := kadm.NewClient(r.client.Kafka()).ListEndOffsets(ctx, topic)
	if err == nil {
		err = ends.Error()
	}
	return ends[topic], fault.Explain(topic, err)
}

// hasLeftovers reports whether a topic has a record between the committed offsets and ends. Markers
// and aborted records take offsets too, so it reads them. saved stands in for the offsets that the
// group has lost.
func (r *Runner) hasLeftovers(ctx context.Context, topic link.Topic, ends map[int32]kadm.ListedOffset,
	saved map[int32]int64) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, leftoverTimeout)
	defer cancel()
	committed, err := r.committedOffsets(ctx)
	if err != nil {
		return false, err
	}
	const fetchBytes = 32 << 10
	feed, err := r.client.NewFeed(topic, fetchBytes)
	if err != nil {
		return false, err
	}
	defer feed.Close()
	for partition, end := range ends {
		from := saved[partition]
		if o, found := committed.Lookup(topic.Name, partition); found && o.At >= 0 {
			from = o.At
		}
		if from <= 0 {
			from = link.FromStart
		}
		if found, err := hasRecord(ctx, feed, partition, from, end.Offset); found || err != nil {
			return found, err
		}
	}
	return false, nil
}

// hasRecord reports whether a partition has a committed record from an offset on, and below end.
func hasRecord(ctx context.Context, feed link.Feed, partition int32, from, end int64) (bool, error) {
	records, err := firstRecords(ctx, feed, partition, from, end)
	return len(records) > 0 && records[0].Offset < end, err
}

// firstRecords returns the first delivery of committed records from an offset on. It returns none
// if reading reaches end without any.
func firstRecords(ctx context.Context, feed link.Feed, partition int32, from, end int64) ([]*kgo.Record, error) {
	if max(from, 0) >= end {
		return nil, nil
	}
	woken := make(chan struct{}, 1)
	subscription := feed.Subscribe(partition, from, func() { delay.Wake(woken) })
	defer subscription.Close()
	for {
		switch d := subscription.Take(); {
		case d == nil:
			select {
			case <-woken:
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		case len(d.Records) > 0:
			return d.Records, nil
		case d.Err != nil || d.Next >= end:
			return nil, d.Err
		}
	}
}

// watchLeftovers ends the application if a repartition topic has records and no task. The copies of
// another topology write such records until they lose their tasks, and can still process them.
func (s *session) watchLeftovers(ctx context.Context) {
	if len(s.layout.unread) == 0 {
		return
	}
	for failures := 1; ctx.Err() == nil; failures++ {
		if s.group.trouble.get() != nil || s.checkLeftovers(ctx) != nil {
			requestBackoff.Wait(ctx, failures)
		} else {
			delay.For(ctx, leftoverInterval)
		}
	}
}

func (s *session) checkLeftovers(ctx context.Context) error {
	topics, err := s.describe(ctx, s.layout.unread)
	if err != nil {
		return err
	}
	for name, topic := range topics {
		if topic.Partitions == 0 {
			continue
		}
		ends, err := s.endsOf(ctx, name)
		if err != nil {
			return err
		}
		saved, err := s.savedOffsets(ctx, topic)
		if err != nil {
			return err
		}
		left, err := s.hasLeftovers(ctx, topic, ends, saved)
		// The other topology may have taken the tasks back meanwhile.
		if err := cmp.Or(err, s.group.trouble.get()); err != nil {
			return err
		}
		if left {
			s.end(fatal(errLeftovers(s.plan.App, name)))
		}
	}
	return nil
}

func errLeftovers(app, topic string) error {
	return fmt.Errorf("the repartition topic %s has records that are not processed, and this topology does not read it: "+
		"run the old topology until 'troupe group describe %s' shows no lag, or skip them with "+
		"'troupe group reset %[2]s --topic %[1]s --to end'", topic, app)
}
