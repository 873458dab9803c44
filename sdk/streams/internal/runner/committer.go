package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// gatherTime is how long a transaction waits for the batches of further tasks.
const gatherTime = 2 * time.Millisecond

// batch is what a task has sealed. The committer owns it from submit until done.
type batch struct {
	task   task.ID
	tenure int
	*task.Sealed
	sealedAt time.Time
	// changelogs has an entry for each store.
	changelogs []changelogWrite
	// offsets has the next offset of each input.
	offsets map[string]int64
	// times has further entries for the bookmark.
	times []changelogEnd
	// waiting has the entries for the inputs with records that wait for their turn.
	waiting map[string][]changelogEnd
	// done is called once. After an error the batch is not committed, or the task's tenure is
	// over.
	done func(error)
}

// changelogWrite is a changelog with its end, which the committer raises.
type changelogWrite struct {
	topic link.Topic
	end   int64
	// last is the last record that the committer has written.
	last state.Fingerprint
	// recoveryEpoch and cluster come from the checkpoint at which the store was restored.
	recoveryEpoch int32
	cluster       uint32
}

func (b *batch) bookmark() bookmark {
	mark := bookmark{time: b.Time, ends: slices.Clone(b.times)}
	for _, c := range b.changelogs {
		mark.ends = append(mark.ends, endOf(c.topic, c.end))
	}
	return mark
}

// committer writes the batches of all tasks, one transaction at a time.
type committer struct {
	session *session
	// life ends with stop.
	life context.Context
	quit context.CancelFunc
	// halvings is how often the buffer is halved, because transactions were too large for their time.
	halvings atomic.Int32
	// batches has room for one of each task.
	batches  chan *batch
	producer *producer
	garbage  garbage
	warnings limiter
}

func newCommitter(s *session) *committer {
	life, quit := context.WithCancel(s.alive)
	return &committer{session: s, life: life, quit: quit, batches: make(chan *batch, len(s.layout.tasks)), producer: newProducer(s),
		garbage: garbage{session: s}}
}

func (c *committer) submit(b *batch) { c.batches <- b }

// stop lets run return. No worker is left.
func (c *committer) stop() {
	close(c.batches)
	c.quit()
}

// bufferBytes returns the limit for what all tasks have produced and not committed.
func (c *committer) bufferBytes() int { return c.session.config.BufferBytes >> c.halvings.Load() }

// fitBuffer takes the duration of a transaction. Over a slow link or under a quota, a full buffer
// would never be committed in time.
func (c *committer) fitBuffer(took time.Duration) {
	const halvingsMax = 10
	if halvings := c.halvings.Load(); took > transactionTimeout/2 {
		c.halvings.Store(min(halvings+2, halvingsMax))
	} else if took < transactionTimeout/8 {
		c.halvings.Store(max(halvings-1, 0))
	}
}

func (c *committer) run() {
	defer c.producer.Disconnect()
	c.fence() // an earlier process may have left a transaction
	for first := range c.batches {
		time.Sleep(gatherTime)
		batches := []*batch{first}
		for range len(c.batches) {
			batches = append(batches, <-c.batches)
		}
		batches = slices.DeleteFunc(batches, func(b *batch) bool {
			_, _, err := c.session.group.identify(b)
			if err != nil {
				b.done(err)
			}
			return err != nil
		})
		if len(batches) == 0 {
			continue
		}
		err := c.commit(batches)
		for _, b := range batches {
			b.done(err)
		}
	}
}

// commit commits batches. After an error it returns when their outcome is settled.
func (c *committer) commit(batches []*batch) error {
	s := c.session
	ctx, cancel := context.WithTimeout(s.alive, transactionTimeout)
	defer cancel()
	began := time.Now()
	err := c.transact(ctx, batches)
	c.fitBuffer(time.Since(began))
	if err == nil {
		s.Commits.Add(1)
		return nil
	}
	s.Aborts.Add(1)
	if refused, ok := errors.AsType[*refusal](err); ok {
		err = c.producer.adapt(refused)
	}
	if isFatal(err) {
		s.end(err)
	} else if !errors.Is(err, errMoved) && c.warnings.allow() {
		s.warn("a transaction has failed, and its tasks start again from their last commit", "err", err)
	}
	c.fence()
	return err
}

// fence makes a new producer. That ends the transaction of the last one.
func (c *committer) fence() {
	s := c.session
	err := s.persist(c.life, "a producer ID", func() error { return c.producer.reconnect(c.life) })
	if err != nil && c.life.Err() == nil {
		s.end(err)
	}
}

func (c *committer) transact(ctx context.Context, batches []*batch) error {
	if err := c.producer.Begin(ctx); err != nil {
		return err
	}
	if err := c.producer.write(ctx, batches); err != nil {
		return err
	}
	if err := c.sendOffsets(ctx, batches); err != nil {
		return err
	}
	outcome, err := c.producer.Commit(ctx)
	if !outcome.Known() {
		c.session.group.renounce() // only the group's coordinator can tell whether it is committed
	}
	return err
}

// sendOffsets sends the offsets of batches with the member's identity. It waits for the end of a
// rebalance in which the tasks stay.
func (c *committer) sendOffsets(ctx context.Context, batches []*batch) error {
	group := c.session.plan.App
	offsets := c.session.offsetsOf(batches)
	for {
		member, next, err := c.session.group.identify(batches...)
		if err != nil {
			return err
		}
		err = c.producer.SendOffsets(ctx, group, member, offsets)
		switch {
		case fault.IsOneOf(err, kerr.IllegalGeneration, kerr.RebalanceInProgress, kerr.UnknownMemberID),
			errors.Is(err, kerr.FencedInstanceID): // after the copy itself has joined again
			select {
			case <-next:
			case <-ctx.Done():
				return fmt.Errorf("the group has not assigned the tasks again after %v: %w", err, ctx.Err())
			}
		case errors.Is(err, kerr.OffsetMetadataTooLarge):
			return fatal(fmt.Errorf("a task has too many stores: raise the brokers' offset.metadata.max.bytes (%w)", err))
		default:
			return fault.Explain("group "+group, err)
		}
		if ctx.Err() != nil {
			return cmp.Or(err, ctx.Err())
		}
	}
}
