package sdk

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/link"
)

// feedWait is how long a broker may hold a feed's fetch, for which a new subscription must wait.
const feedWait = 100 * time.Millisecond

// feedPatience is how long a feed waits for a leader that has its offset. To go back for a deposed
// one would deliver records twice.
const feedPatience = 30 * time.Second

// feed implements link.Feed. Its goroutine owns the reader, which has a cursor for each
// subscription.
type feed struct {
	reader *reader
	topic  link.Topic
	done   chan struct{}

	mu            sync.Mutex
	subscriptions map[int32]*subscription
	// err is why the feed has ended.
	err error
}

func (c innerClient) NewFeed(topic link.Topic, deliveryBytes int32) (link.Feed, error) {
	r, err := c.newReader(topic.Name, true)
	if err != nil {
		return nil, err
	}
	r.wanted = map[int32]bool{}
	r.wait = feedWait
	r.bounds.PartitionBytes = int64(deliveryBytes)
	f := &feed{reader: r, topic: topic, done: make(chan struct{}), subscriptions: map[int32]*subscription{}}
	go f.run()
	return f, nil
}

func (f *feed) Close() {
	f.reader.end(kgo.ErrClientClosed)
	<-f.done
}

func (f *feed) Subscribe(partition int32, offset int64, wake func()) link.Subscription {
	s := &subscription{feed: f, partition: partition, offset: offset, wake: wake}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.subscriptions[partition] = s
	if f.err != nil {
		s.add(&link.Delivery{Err: f.err})
	}
	f.reader.nudge()
	return s
}

func (f *feed) run() {
	defer close(f.done)
	defer f.reader.close()
	var err error
	for err == nil {
		err = f.poll()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err = err
	for _, s := range f.subscriptions {
		s.add(&link.Delivery{Err: err})
	}
}

// poll passes the reader's next news on.
func (f *feed) poll() error {
	r := f.reader
	news, err := r.poll(r.life)
	if err != nil {
		return r.readError(err)
	}
	if failure := r.failure(); failure.needsUser() {
		return Stop(r.readError(failure.err))
	}
	if r.layout == nil {
		return nil
	}
	if !r.layout.exists() || r.layout.id != f.topic.ID {
		return fmt.Errorf("%s: %w: the topic was deleted", f.topic.Name, ErrLogReplaced)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, d := range news.deliveries {
		if s := f.subscriptions[d.partition]; s != nil && s.cursor == r.cursors[d.partition] {
			s.add(&link.Delivery{Records: d.records, Next: d.next, HighWatermark: d.highWatermark, CaughtUp: d.caughtUp,
				AsOf: d.asOf, Arrived: time.Now(), Compacted: d.compacted, Jump: d.jump, LeaderEpoch: d.leaderEpoch,
				Cluster: r.layout.cluster})
		}
	}
	f.setCursors()
	return nil
}

// setCursors gives the reader the cursors of the subscriptions, and no others. mu is held.
func (f *feed) setCursors() {
	r := f.reader
	for partition := range int32(len(r.cursors)) {
		s := f.subscriptions[partition]
		if s == nil {
			r.drop(partition)
			continue
		}
		if s.cursor == nil {
			s.cursor = &cursor{partition: partition, leader: r.layout.leaders[partition], atStart: s.offset == link.FromStart, held: &s.held,
				patience: feedPatience}
			s.cursor.moveTo(max(s.offset, 0))
		}
		s.cursor.recovery = s.recovery
		r.cursors[partition] = s.cursor
	}
}

// subscription implements link.Subscription. The feed's lock guards it.
type subscription struct {
	feed      *feed
	partition int32
	offset    int64
	recovery  link.RecoveryEpoch
	wake      func()
	// cursor is nil until the reader has it.
	cursor *cursor
	queue  []*link.Delivery
	// waiting is true if queue has a delivery, and held if one of them has records.
	waiting, held atomic.Bool
}

// add queues a delivery. It replaces one that has only reported how far the log reaches.
func (s *subscription) add(d *link.Delivery) {
	if n := len(s.queue); n > 0 && d.Err == nil && isEmpty(s.queue[n-1]) {
		d.Compacted = d.Compacted || s.queue[n-1].Compacted
		s.queue = s.queue[:n-1]
	}
	s.setQueue(append(s.queue, d))
	s.wake()
}

func isEmpty(d *link.Delivery) bool { return len(d.Records) == 0 && d.Jump == nil && d.Err == nil }

func (s *subscription) setQueue(queue []*link.Delivery) {
	s.queue = queue
	s.waiting.Store(len(queue) > 0)
	held := slices.ContainsFunc(queue, func(d *link.Delivery) bool { return len(d.Records) > 0 })
	if s.held.Swap(held) && !held {
		s.feed.reader.nudge()
	}
}

func (s *subscription) Take() *link.Delivery {
	if !s.waiting.Load() {
		return nil
	}
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	d := s.queue[0]
	s.setQueue(slices.Delete(s.queue, 0, 1))
	return d
}

func (s *subscription) SetRecoveryEpoch(epoch link.RecoveryEpoch) {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	s.recovery = epoch
	s.feed.reader.nudge()
}

func (s *subscription) Close() {
	f := s.feed
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.subscriptions[s.partition] == s {
		delete(f.subscriptions, s.partition)
		f.reader.nudge()
	}
}
