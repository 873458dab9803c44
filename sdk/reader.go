package sdk

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
)

// reader reads a topic without a group, for a table, a feed or Topic.Read. One goroutine calls
// poll, and owns all fields.
//
// It sends its own fetches, since the consumer of franz-go does not report the offset it has
// reached, removed records, or a topic that was created again. At most one fetch for each broker is
// on its way or waits for poll.
type reader struct {
	fetcher
	log kgo.Logger
	// life ends with close, or with the client. It is the context of all requests.
	life     context.Context
	end      context.CancelCauseFunc
	unwatch  func() bool
	requests sync.WaitGroup

	// wanted has the partitions to read. It is nil for all, those that are added later included.
	wanted map[int32]bool
	// layout is nil until the first metadata arrives.
	layout  *topicLayout
	cursors []*cursor // by partition, with nil for those that are not wanted

	// wait is how long a broker may hold a fetch.
	wait     time.Duration
	nudged   chan struct{}
	fetching map[int32]bool // by broker
	fetched  chan *brokerFetch
	rounds   map[int32]int // counts fetches by broker, so that each partition is the first of some

	metadata   retries
	describing bool
	described  chan layoutResult
	// describedAt is the time of the last request for metadata.
	describedAt time.Time
	hurried     chan struct{}
	warnings    logLimit
}

type layoutResult struct {
	layout *topicLayout
	err    error
}

// readerNews is the result of one response.
type readerNews struct {
	// replaced is true if layout is another topic than before, or the first. The reader then begins
	// at the start of each partition.
	replaced   bool
	deliveries []*delivery
}

const (
	// The time between two requests for metadata, for a topic and for a missing one.
	layoutInterval        = 5 * time.Second
	missingLayoutInterval = time.Second
	// outageReportedAfter is how long requests fail before that is reported. Failovers are shorter.
	outageReportedAfter = 10 * time.Second
)

// newReader returns a reader with connections of its own: a fetch that waits holds up the next.
func (c *Client) newReader(topic string, committed bool) (*reader, error) {
	if c.closed.Err() != nil {
		return nil, fault.Explain(topic, kgo.ErrClientClosed)
	}
	own := []kgo.Opt{kgo.RequestRetries(0), kgo.DisableClientMetrics()}
	if c.log == nil || c.log.Level() <= kgo.LogLevelWarn {
		own = append(own, kgo.WithLogger(nil)) // franz-go would warn of each attempt to connect
	}
	kafka, err := kgo.NewClient(slices.Concat(c.options, own)...)
	if err != nil {
		return nil, fmt.Errorf("the client's options are not valid: %w", err)
	}
	r := &reader{
		fetcher:   newFetcher(inspector{kafka, topic}, committed),
		log:       c.log,
		wait:      fetchWait,
		nudged:    make(chan struct{}, 1),
		fetching:  map[int32]bool{},
		rounds:    map[int32]int{},
		fetched:   make(chan *brokerFetch),
		described: make(chan layoutResult, 1),
		hurried:   make(chan struct{}, 1),
	}
	r.life, r.end = context.WithCancelCause(context.Background())
	r.unwatch = context.AfterFunc(c.closed, func() { r.end(kgo.ErrClientClosed) })
	return r, nil
}

// close ends all requests and connections.
func (r *reader) close() {
	r.unwatch()
	r.end(nil)
	r.kafka.Close()
	r.requests.Wait()
	r.bounds.Close()
}

// within returns a context that also ends with the reader. Any goroutine can call it.
func (r *reader) within(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	if r.life.Err() != nil {
		cancel(context.Cause(r.life))
	}
	stop := context.AfterFunc(r.life, func() { cancel(context.Cause(r.life)) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

// hurry has the reader ask for metadata and repeat failed fetches soon. Any goroutine can call it.
func (r *reader) hurry() { delay.Wake(r.hurried) }

// nudge has poll return, with empty news. Any goroutine can call it.
func (r *reader) nudge() { delay.Wake(r.nudged) }

// poll returns the next news, which is empty after a failed request. It returns an error only when
// ctx or the reader ends.
func (r *reader) poll(ctx context.Context) (news readerNews, err error) {
	timer := time.NewTimer(r.send(time.Now()))
	defer timer.Stop()
	select {
	case b := <-r.fetched:
		news.deliveries = r.applyFetch(b, time.Now())
	case result := <-r.described:
		news.replaced = r.applyLayout(result, time.Now())
	case <-r.hurried:
		r.advanceRetries()
	case <-r.nudged:
	case <-timer.C:
	case <-ctx.Done():
	case <-r.kafka.Context().Done():
		return news, kgo.ErrClientClosed
	}
	if ctx.Err() != nil {
		return readerNews{}, endedWhile(ctx, r.failure().err)
	}
	r.send(time.Now()) // the brokers work while the caller does
	if f := r.failure(); f.lasts(time.Now()) && r.warnings.allow() {
		r.report(kgo.LogLevelWarn, "a topic cannot be read; the client keeps trying", "err", f.err)
	}
	return news, nil
}

// send sends the requests that are due, and returns the time until the next one is.
func (r *reader) send(now time.Time) time.Duration {
	if !r.describing && !now.Before(r.metadata.due) {
		r.describing = true
		r.describedAt = now
		known := r.layout
		r.requests.Go(func() {
			layout, err := r.describe(r.life, known)
			r.described <- layoutResult{layout, err}
		})
	}
	wait := layoutInterval
	if !r.describing {
		wait = r.metadata.due.Sub(now)
	}
	fetches := map[int32]*brokerFetch{}
	held := false
	for _, c := range r.cursors {
		if c == nil || r.fetching[c.source(now)] {
			continue
		}
		if c.held != nil && c.held.Load() {
			held = true
			continue
		}
		if now.Before(c.retries.due) {
			wait = min(wait, c.retries.due.Sub(now))
			continue
		}
		broker := c.source(now)
		if fetches[broker] == nil {
			fetches[broker] = &brokerFetch{broker: broker, topicID: r.layout.id, wait: r.wait, sent: now}
		}
		fetches[broker].add(c)
	}
	for _, broker := range slices.Sorted(maps.Keys(fetches)) {
		if held { // its next fetch has to wait for this one
			fetches[broker].wait = min(fetches[broker].wait, emptyFetchMin)
		}
		r.sendFetch(fetches[broker])
	}
	return wait
}

// add adds the partition of a cursor to a fetch.
func (b *brokerFetch) add(c *cursor) {
	b.partitions = append(b.partitions, &partitionFetch{
		cursor: c, partition: c.partition, leader: c.leader, offset: c.offset, reached: c.reached, epoch: c.epoch, replica: -1,
	})
	if !c.confirmed {
		b.wait = 0
	}
}

func (r *reader) sendFetch(b *brokerFetch) {
	first := r.rounds[b.broker] % len(b.partitions)
	r.rounds[b.broker]++
	b.partitions = slices.Concat(b.partitions[first:], b.partitions[:first])
	b.bound = r.bounds.NewFetch(len(r.rounds))
	r.fetching[b.broker] = true
	r.requests.Go(func() {
		r.fetch(r.life, b)
		select {
		case r.fetched <- b:
		case <-r.life.Done():
		}
	})
}

func (r *reader) applyFetch(b *brokerFetch, now time.Time) (deliveries []*delivery) {
	delete(r.fetching, b.broker)
	for _, p := range b.partitions {
		c := p.cursor
		if int(p.partition) >= len(r.cursors) || r.cursors[p.partition] != c {
			continue
		}
		if d := c.apply(p, b.sent, now); d != nil {
			d.asOf = b.asOf
			deliveries = append(deliveries, d)
		}
		if c.retries.err != nil && r.metadata.err == nil {
			r.metadata.advanceTo(r.describedAt.Add(min(readBackoff.After(c.retries.count), time.Second)))
		}
	}
	return deliveries
}

func (r *reader) applyLayout(result layoutResult, now time.Time) (replaced bool) {
	r.describing = false
	if result.err != nil {
		r.metadata.fail(result.err, r.describedAt, now)
		return false
	}
	replaced = r.layout == nil || !result.layout.continues(r.layout)
	if replaced {
		r.cursors = nil
	}
	r.setLayout(result.layout, now)
	return replaced
}

// setLayout installs new leaders, and adds cursors at the start of new partitions.
func (r *reader) setLayout(layout *topicLayout, now time.Time) {
	r.layout = layout
	r.metadata = retries{due: now.Add(layoutInterval)}
	if !layout.exists() {
		r.metadata.due = now.Add(missingLayoutInterval)
	}
	for partition := range int32(len(layout.leaders)) {
		leader, ok := layout.leaders[partition]
		if !ok {
			leader = partitionLeader{-1, -1}
		}
		if int(partition) == len(r.cursors) {
			r.cursors = append(r.cursors, nil)
			if r.wanted == nil || r.wanted[partition] {
				r.cursors[partition] = &cursor{partition: partition, leader: leader, atStart: true, epoch: -1}
			}
		}
		if c := r.cursors[partition]; c != nil {
			c.setLeader(leader)
		}
	}
}

// seek has a new reader begin at these offsets, and in other partitions at the start.
func (r *reader) seek(to topicOffsets) {
	r.setLayout(to.layout, time.Now())
	for _, c := range r.cursors {
		if c == nil {
			continue
		}
		if offset, ok := to.offsets[c.partition]; ok {
			c.moveTo(offset)
			c.atStart = false
		}
	}
}

// rewind has the reader begin again at the start of each partition.
func (r *reader) rewind() {
	for partition, c := range r.cursors {
		if c != nil {
			r.cursors[partition] = &cursor{partition: c.partition, leader: c.leader, atStart: true, epoch: -1}
		}
	}
}

// drop stops reading a partition.
func (r *reader) drop(partition int32) { r.cursors[partition] = nil }

// advanceRetries makes metadata and failed fetches due, but keeps the shortest pause.
func (r *reader) advanceRetries() {
	r.metadata.advanceTo(r.describedAt.Add(readBackoff.Min))
	for _, c := range r.cursors {
		if c != nil && c.retries.err != nil {
			c.retries.advanceTo(c.retries.sent.Add(readBackoff.Min))
		}
	}
}

// failure returns the failing request that matters most: one that needs the user, or the oldest.
func (r *reader) failure() retries {
	worst := r.metadata
	for _, c := range r.cursors {
		if c == nil || c.retries.err == nil || worst.needsUser() {
			continue
		}
		if worst.err == nil || c.retries.needsUser() || c.retries.since.Before(worst.since) {
			worst = c.retries
		}
	}
	return worst
}

// lasts reports whether the failures are more than a failover.
func (r *retries) lasts(now time.Time) bool {
	return r.needsUser() || r.err != nil && now.Sub(r.since) >= outageReportedAfter
}

// report writes a line about the topic to the client's log.
func (r *reader) report(level kgo.LogLevel, message string, keyValues ...any) {
	if r.log != nil && r.log.Level() >= level {
		r.log.Log(level, message, append([]any{"topic", r.topic}, keyValues...)...)
	}
}

// logLimit allows one line of a kind each minute.
type logLimit struct{ quota delay.Quota }

func (l *logLimit) allow() bool {
	_, ok := l.quota.Take(1, time.Minute)
	return ok
}
