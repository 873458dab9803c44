package mirrors

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/offsets"
)

// Beside the bank, a clerk writes two topics whose log starts move. It purges the jobs below its
// group's offset, as a stream application does, and retention deletes the events.
const (
	jobs   = "jobs-repartition"
	events = "events"
	clerks = "clerks"

	eventLife = time.Second
)

var (
	expiring  = []string{jobs, events}
	allTopics = slices.Concat(topics, expiring)
)

// runClerk writes a job and an event at a time. With purges, it finishes all but the last few jobs.
func (p *programs) runClerk(client *kgo.Client, random *rand.Rand, purges bool) error {
	finished, err := finishedJobs(p.life, client)
	for err == nil && delay.For(p.life, upTo(random, 500*time.Millisecond)) {
		value := []byte(fmt.Sprint(p.history.nextID()))
		job, event := &kgo.Record{Topic: jobs, Value: value}, &kgo.Record{Topic: events, Value: value}
		if err := client.ProduceSync(p.life, job, event).FirstErr(); err != nil {
			return err
		}
		p.mu.Lock()
		p.expiring = append(p.expiring, job, event)
		p.mu.Unlock()
		if next := job.Offset + 1 - pick[int64](random, 0, 0, 1, 3); purges && next > finished {
			finished = next
			err = finishJobs(p.life, client, next)
		}
	}
	return err
}

func finishJobs(ctx context.Context, client *kgo.Client, below int64) error {
	var offsets kadm.Offsets
	offsets.AddOffset(jobs, 0, below, -1)
	if err := kadm.NewClient(client).CommitAllOffsets(ctx, clerks, offsets); err != nil {
		return err
	}
	_, err := kadm.NewClient(client).DeleteRecords(ctx, offsets)
	return err
}

func finishedJobs(ctx context.Context, client *kgo.Client) (int64, error) {
	all, err := offsets.Committed(ctx, kadm.NewClient(client), clerks)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return 0, err
	}
	return max(all[jobs][0].At, 0), all[jobs][0].Err
}

// keepEvents turns their retention off in a region.
func (s *story) keepEvents(g *region) {
	s.insist("the end of retention in "+g.name, func(ctx context.Context) error {
		forever := []kadm.AlterConfig{{Name: "retention.ms", Value: new("-1")}}
		results, err := kadm.NewClient(g.operator).AlterTopicConfigs(ctx, forever, events)
		if err != nil {
			return err
		}
		return results[0].Err
	})
}

// readExpiring reads the clerk's topics from their log starts.
func (b *books) readExpiring(ctx context.Context, img *image.Image) error {
	starts, err := kadm.NewClient(b.region.operator).ListStartOffsets(ctx, expiring...)
	if err := errors.Join(err, starts.Error()); err != nil {
		return err
	}
	b.starts = map[string]int64{}
	for _, name := range expiring {
		b.starts[name] = starts[name][0].Offset
		if err := b.readPartition(ctx, img.Topic(name), 0); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	b.readAt = time.Now()
	b.finished, err = finishedJobs(ctx, b.region.operator)
	return err
}

// checkExpiring checks that the waiting jobs are there, and that no log has a hole.
func (b *books) checkExpiring() {
	if b.starts[jobs] > b.finished {
		b.fail(unexpiredIsKept, "the jobs in %s start at %d, and only %d are finished",
			b.region.name, b.starts[jobs], b.finished)
	}
	for _, name := range expiring {
		if b.starts[name] > 0 {
			b.count("old " + name + " are deleted")
		}
		for i, one := range b.of(name) {
			if want := b.starts[name] + int64(i); one.offset != want {
				b.fail(unexpiredIsKept, "%s lacks offset %d before %v", b.region.name, want, one)
			}
		}
	}
}

// expectUnexpired checks that the books have what a clerk has written after the first failover,
// unless it is finished or has expired.
func (b *books) expectUnexpired(p *programs) {
	for _, one := range p.expiring {
		mayBeGone := one.Offset < b.finished
		if one.Topic == events {
			mayBeGone = b.readAt.Sub(one.Timestamp) >= eventLife
		}
		isDeleted := mayBeGone && !b.Keeps && one.Offset < b.starts[one.Topic]
		if r := logRecordOf(one); !isDeleted && !b.has(r) {
			b.fail(unexpiredIsKept, "%s lacks %v of %s, and starts at %d",
				b.region.name, r, p.region.name, b.starts[one.Topic])
		}
	}
}
