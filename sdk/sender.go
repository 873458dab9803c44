package sdk

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// volume is an amount of records.
type volume struct{ records, bytes int64 }

func (v *volume) add(size int64) {
	v.records++
	v.bytes += size
}

// fits reports whether one more record stays within a limit.
func (v volume) fits(size int64, limit volume) bool {
	return v.records < limit.records && size <= limit.bytes-v.bytes
}

// payloadSize returns the bytes of a record that count for the buffer.
func payloadSize(r *kgo.Record) int64 {
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return int64(size)
}

// sender writes the records outside transactions. It adds three things to franz-go: a delivery
// timeout that holds in every state, a wait for buffer space that ends with the caller's context
// without failing the records of others, and a way past a topic that was created again.
type sender struct {
	config config
	// overdraft is the buffer's limit for a topic without pending records, so that a topic that is
	// unreachable does not stop the others.
	overdraft volume
	connect   func() (*kgo.Client, error)

	mu      sync.Mutex
	outlets map[string]*outlet
	// clients has a client for each generation that a topic is in. Generation 0 is never closed.
	clients   map[int]*generation
	buffered  volume
	waiting   int           // callers that wait for buffer space
	changed   chan struct{} // closed when a wait may be over; nil while nobody waits
	refreshed time.Time     // when the partitions were last asked for
	closing   bool          // no further records are accepted
	closed    bool
}

// generation is the client for the topics that have needed a new one the same number of times.
// franz-go can forget a topic, but then repeats its sequence numbers with the same producer ID. A
// broker that has seen them would acknowledge records without writing them.
type generation struct {
	number int
	client *kgo.Client
	topics int
}

// outlet is the state of one topic. The sender's lock guards it.
type outlet struct {
	sender     *sender
	topic      string
	generation *generation
	window     *window
	// pending counts the records without a result.
	pending int
	// expired counts those of them that are past their timeout. franz-go fails all records of their
	// partition with them, so new records wait until they are gone.
	expired int
	// returned has the records that need a new client, in order. When it has all pending
	// records, they go to the next generation. New records wait until then.
	returned []*Future
	// moves counts the goroutines that send returned records.
	moves int
}

// window is the delivery timeout of the records that a topic gets within a short time. They share
// one timer.
type window struct {
	context.Context
	closes  time.Time // later records get the next window
	pending int
	expired bool
}

// windowsPerTimeout is how many windows a delivery timeout has. A record can be late by one.
const windowsPerTimeout = 32

func newSender(c *Client) (*sender, error) {
	more := func(n int64) int64 { return n + min(n/8+1, math.MaxInt-n) }
	s := &sender{config: c.config, outlets: map[string]*outlet{}, refreshed: time.Now()}
	s.overdraft = volume{more(c.config.buffer.records), more(c.config.buffer.bytes)}
	s.connect = func() (*kgo.Client, error) {
		// After franz-go gives up a record that it has sent, it continues with a new producer epoch.
		return c.newProducer(kgo.AllowIdempotentProduceCancellation(),
			kgo.MaxBufferedRecords(int(s.overdraft.records)), kgo.MaxBufferedBytes(int(s.overdraft.bytes)))
	}
	first, err := s.connect()
	s.clients = map[int]*generation{0: {client: first}}
	return s, err
}

// outlet returns the state of a topic.
func (s *sender) outlet(topic string) *outlet {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.outlets[topic] == nil {
		s.outlets[topic] = &outlet{sender: s, topic: topic, generation: s.clients[0]}
	}
	return s.outlets[topic]
}

// send passes the record of f to franz-go, as soon as the buffer has space. After an error the
// record is not written, and f has no result.
func (o *outlet) send(f *Future) error {
	s := o.sender
	if err := f.context.caller.Err(); err != nil {
		return fmt.Errorf("the context has ended (%w)", err)
	}
	f.size = payloadSize(&f.record)
	if f.size > s.config.buffer.bytes {
		return fmt.Errorf("its %d bytes exceed buffer.memory: %w", f.size, kerr.MessageTooLarge)
	}
	now := time.Now()
	if f.record.Timestamp.IsZero() {
		f.record.Timestamp = now
	}
	s.mu.Lock()
	if s.closing {
		s.mu.Unlock()
		return kgo.ErrClientClosed
	}
	f.deadline = o.windowAt(now)
	f.window = f.deadline
	if !o.admits(f.size) {
		if err := o.awaitSpace(f); err != nil {
			s.mu.Unlock()
			return err
		}
		f.window = o.windowAt(time.Now()) // the records of a partition must expire in their order
	}
	f.outlet = o
	f.window.pending++
	o.pending++
	s.buffered.add(f.size)
	if now.Sub(s.refreshed) > partitionsAge {
		s.refreshed = now
		s.refreshLocked()
	}
	client := o.generation.client
	s.mu.Unlock()
	f.produce(client)
	return nil
}

// admits reports whether a record can go to franz-go now.
func (o *outlet) admits(size int64) bool {
	s := o.sender
	if o.pending == 0 {
		return s.buffered.fits(size, s.overdraft)
	}
	return o.moves == 0 && len(o.returned) == 0 && o.expired == 0 && s.buffered.fits(size, s.config.buffer)
}

// awaitSpace returns when the topic admits the record of f. It releases the lock while it waits.
func (o *outlet) awaitSpace(f *Future) (err error) {
	s := o.sender
	s.waiting++
	defer s.skipLinger(o.generation.client)()
	for err == nil && !o.admits(f.size) {
		changed := s.nextChange()
		s.mu.Unlock()
		select {
		case <-changed:
		case <-f.context.caller.Done():
			err = fmt.Errorf("the context ended while earlier records waited for a broker (%w)", f.context.caller.Err())
		case <-f.deadline.Done():
			err = fmt.Errorf("earlier records still wait: %w", timeoutError{s.config.deliveryTimeout})
		}
		s.mu.Lock()
		if s.closed {
			err = kgo.ErrClientClosed
		}
	}
	s.waiting--
	if s.closing {
		s.notify()
	}
	return err
}

// skipLinger suspends a linger that is longer than the default, until resume is called.
func (s *sender) skipLinger(client *kgo.Client) (resume func()) {
	if s.config.linger <= defaultLinger {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	go client.Flush(ctx)
	return cancel
}

// client returns the client that writes the topic.
func (o *outlet) client() *kgo.Client {
	o.sender.mu.Lock()
	defer o.sender.mu.Unlock()
	return o.generation.client
}

// windowAt returns the window for a record.
func (o *outlet) windowAt(now time.Time) *window {
	if o.window != nil && now.Before(o.window.closes) && !o.window.expired {
		return o.window
	}
	s := o.sender
	span := s.config.deliveryTimeout / windowsPerTimeout
	ctx, cancel := context.WithCancel(context.Background())
	w := &window{Context: ctx, closes: now.Add(span)}
	time.AfterFunc(span+s.config.deliveryTimeout, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		w.expired = true
		o.expired += w.pending
		cancel()
		if w.pending > 0 {
			s.refreshLocked() // franz-go then looks at the contexts of records that wait for a leader
		}
	})
	o.window = w
	return w
}

// refreshLocked makes all clients ask for the partitions and their leaders.
func (s *sender) refreshLocked() {
	for _, g := range s.clients {
		g.client.ForceMetadataRefresh()
	}
}

// complete takes the result of franz-go for a record.
func (o *outlet) complete(f *Future, err error) {
	s := o.sender
	again := err != nil && f.needsNewClient(err)
	if !again {
		f.finish(o.failure(f, err))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if again {
		f.moved = true
		o.returned = append(o.returned, f)
	} else {
		f.window.pending--
		if f.window.expired {
			o.expired--
		}
		o.pending--
		s.buffered.records--
		s.buffered.bytes -= f.size
		s.notify()
	}
	if o.pending > 0 && len(o.returned) == o.pending {
		o.moves++
		go o.move(o.returned)
		o.returned = nil
	}
}

// needsNewClient reports whether franz-go would keep an error for ever, although its cause can be
// gone: the ID of a deleted topic, or a producer ID that was refused before an ACL was added.
func (f *Future) needsNewClient(err error) bool {
	return f.window.Err() == nil && (errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kerr.ClusterAuthorizationFailed) && !f.moved)
}

// failure returns the error for the caller of a record that franz-go has had.
func (o *outlet) failure(f *Future, err error) error {
	switch {
	case err == nil:
		return nil
	case isRecordRefusal(err):
		return notWritten(o.topic, err)
	case errors.Is(err, context.Canceled): // of this window, or that of an earlier record
		err = timeoutError{o.sender.config.deliveryTimeout}
	case f.window.Err() != nil:
		err = fmt.Errorf("%w: %w", timeoutError{o.sender.config.deliveryTimeout}, err)
	}
	return maybeWritten(o.topic, err)
}

// move sends the returned records with the client of the topic's next generation.
func (o *outlet) move(returned []*Future) {
	s := o.sender
	client, err := o.nextClient()
	for _, f := range returned {
		if err != nil {
			o.complete(f, err)
		} else {
			f.produce(client)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	o.moves--
	s.notify()
}

// nextClient puts the topic into its next generation.
func (o *outlet) nextClient() (*kgo.Client, error) {
	s := o.sender
	fresh, err := s.connect()
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		go fresh.Close()
		return nil, kgo.ErrClientClosed
	}
	old := o.generation
	if s.clients[old.number+1] == nil {
		s.clients[old.number+1] = &generation{number: old.number + 1, client: fresh}
	} else {
		go fresh.Close()
	}
	o.generation = s.clients[old.number+1]
	o.generation.topics++
	old.topics--
	if old.number > 0 && old.topics == 0 {
		delete(s.clients, old.number)
		go old.client.Close()
	} else {
		go old.client.PurgeTopicsFromProducing(o.topic)
	}
	return o.generation.client, nil
}

// nextChange returns a channel that is closed when a wait may be over.
func (s *sender) nextChange() <-chan struct{} {
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return s.changed
}

func (s *sender) notify() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// drain waits until all records have a result or ctx ends. It returns how many have none.
func (s *sender) drain(ctx context.Context) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.buffered.records+int64(s.waiting) > 0 && ctx.Err() == nil {
		changed := s.nextChange()
		s.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		s.mu.Lock()
	}
	return s.buffered.records + int64(s.waiting)
}

// flush accepts no further records, and writes the pending ones until ctx ends.
func (s *sender) flush(ctx context.Context) error {
	s.mu.Lock()
	s.closing = true
	clients := slices.Collect(maps.Values(s.clients))
	s.mu.Unlock()
	var left int64
	for _, g := range clients {
		if g.client.Flush(ctx) != nil { // it ends the linger, and covers the records of Client.Kafka
			left += g.client.BufferedProduceRecords()
		}
	}
	left = max(left, s.drain(ctx))
	if left > 0 {
		return fmt.Errorf("no broker has acknowledged %d records before the close (%w): %w", left, ctx.Err(), ErrOutcomeUnknown)
	}
	return nil
}

// close fails the pending records and closes the connections.
func (s *sender) close() {
	s.mu.Lock()
	s.closed = true
	s.notify()
	clients := slices.Collect(maps.Values(s.clients))
	s.mu.Unlock()
	for _, g := range clients {
		g.client.Close()
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	s.drain(ctx) // franz-go fails the records in a goroutine
}
