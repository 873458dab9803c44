package mirror

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fetch"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

const (
	fetchWait = 500 * time.Millisecond
	// A lane that keeps up fetches every fetchInterval, and partitionInterval later for each
	// partition.
	fetchInterval     = 20 * time.Millisecond
	partitionInterval = 50 * time.Microsecond
	// fetchTimeout allows a slow link a whole response.
	fetchTimeout = 30 * time.Second
)

// lane fetches from one broker of the source. It sends the next fetch while the last response is
// being appended, so it holds two responses at most.
type lane struct {
	*copier
	broker int32
	// appender has a connection of its own, since a connection serves one append at a time.
	appender *cluster
	size     fetchSize
	isBranch bool
	// dividedAt is when it last started branches.
	dividedAt time.Time
}

func newLane(c *copier, broker int32) *lane { return &lane{copier: c, broker: broker} }

func (l *lane) run(ctx context.Context) {
	l.copyFrom(ctx, l.source)
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.lanes, l.broker)
}

// copyFrom ends when none of the lane's partitions is ready.
func (l *lane) copyFrom(ctx context.Context, source *cluster) {
	l.appender = l.node.connect()
	defer l.appender.close()
	appends, appended := make(chan []*appending), make(chan struct{})
	go func() {
		defer close(appended)
		for some := range appends {
			l.append(ctx, some)
		}
	}()
	for ctx.Err() == nil {
		attempts, q := l.nextFetch()
		if len(attempts) == 0 {
			break
		}
		sent := time.Now()
		some, bytes := l.fetch(ctx, source, attempts, q)
		if len(some) > 0 {
			appends <- some
		}
		l.divide(ctx)
		pause := l.throttle(bytes)
		if bytes < min(int(q.MaxBytes)/2, laneBytesMin) {
			pause = max(pause, fetchInterval+time.Duration(len(attempts))*partitionInterval-time.Since(sent))
		}
		delay.For(ctx, pause)
	}
	close(appends)
	<-appended
}

// nextFetch puts the partitions first that have had no records for longest.
func (l *lane) nextFetch() ([]attempt, fetch.Request) {
	l.followImage()
	l.mu.Lock()
	defer l.mu.Unlock()
	attempts := l.ready()
	slices.SortStableFunc(attempts, func(a, b attempt) int { return a.servedAt.Compare(b.servedAt) })
	limit := l.size.next(l.laneCount(), shares.MirrorFetches.Of(memory.Limit()))
	if l.BytesPerSecond > 0 {
		limit = min(limit, int(l.rate()/4)/(1+l.branches)+1)
	}
	q := fetch.Request{Wait: fetchWait, MaxBytes: int32(limit), Partitions: make([]fetch.Partition, len(attempts))}
	for i, a := range attempts {
		q.Partitions[i] = fetch.Partition{Topic: a.topic, TopicID: l.leaders.topics[a.topic].id, Number: a.index, Offset: a.fetchAt,
			MaxBytes: q.MaxBytes, LastFetchedEpoch: new(a.sourceEpoch)}
	}
	return attempts, q
}

// fetch returns the appends that follow from one fetch, and their size.
func (l *lane) fetch(
	ctx context.Context, source *cluster, attempts []attempt, q fetch.Request,
) (all []*appending, bytes int) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	sent := time.Now()
	response, err := q.Send(ctx, source.kafka.Broker(int(l.broker)))
	took := time.Since(sent)
	parts := make([]fetch.Part, len(attempts))
	for _, part := range response.Parts {
		parts[part.Index] = part
	}
	interrupted := false
	l.each(attempts, func(i int, p *partitionCopy, now time.Time) {
		switch {
		case err != nil:
			p.fail(err, now)
		case parts[i].FetchResponseTopicPartition == nil: // the source throttles this client
		default:
			if a := p.fetched(parts[i].FetchResponseTopicPartition, sent, now); a != nil {
				all = append(all, a)
				bytes += a.Bytes
			}
		}
		if p.phase == probing && (err != nil || parts[i].ErrorCode != kerr.TopicAuthorizationFailed.Code) {
			l.suspectLeaders()
		} else if p.phase == fetching {
			l.leaderFailures = 0
		}
		interrupted = interrupted || p.phase != fetching
	})
	l.size.note(bytes, took, err)
	if interrupted {
		delay.Wake(l.wake)
	}
	return all, bytes
}

func (l *lane) append(ctx context.Context, some []*appending) {
	appends, attempts := make([]mirroring.Append, len(some)), make([]attempt, len(some))
	batches := make([][]byte, len(some))
	for i, a := range some {
		appends[i] = a.Append
		attempts[i] = attempt{partitionCopy: a.of, generation: a.generation}
		batches[i] = a.batches
		a.batches = nil
	}
	ticket := l.node.handover.put(batches)
	defer l.node.handover.take(ticket) // the query may not have arrived
	results := l.appender.append(ctx, appends, ticket)
	l.each(attempts, func(i int, p *partitionCopy, now time.Time) { p.appended(some[i], results[i], now) })
}

// rate returns this node's bytes a second. The caller holds the lock.
func (c *copier) rate() float64 { return max(float64(c.BytesPerSecond)*c.share, 1) }

// throttle returns how long a lane waits after it has fetched so many bytes.
func (c *copier) throttle(bytes int) time.Duration {
	if c.BytesPerSecond == 0 {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if earliest := time.Now().Add(-fetchWait); c.throttledUntil.Before(earliest) {
		c.throttledUntil = earliest
	}
	c.throttledUntil = c.throttledUntil.Add(time.Duration(float64(bytes) / c.rate() * float64(time.Second)))
	return time.Until(c.throttledUntil)
}
