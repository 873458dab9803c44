package sdk

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/internal/client/refusal"
)

// volume is an amount of records.
type volume struct{ records, bytes int64 }

func (v *volume) add(size int64) {
	v.records++
	v.bytes += size
}

// fits reports whether further records stay within a limit.
func (v volume) fits(more, limit volume) bool {
	return more.records <= limit.records-v.records && more.bytes <= limit.bytes-v.bytes
}

// payloadSize returns the bytes of a record that count for the buffer.
func payloadSize(r *kgo.Record) int64 { return int64(link.BytesOf(r, 0)) }

// sender writes the records outside transactions. It adds three things to franz-go: a delivery
// timeout that holds in every state, a wait for buffer space that ends with the caller's context
// without failing the records of others, and a way past a topic that was created again.
type sender struct {
	config config
	// overdraft is the buffer's limit for a topic without pending records, so that a topic that is
	// unreachable does not stop the others.
	overdraft volume
	connect   func() (*kgo.Client, error)
	refusals  *refusal.Log

	mu      sync.Mutex
	outlets map[string]*outlet
	// clients has a client for each generation that a topic is in. Generation 0 is never closed.
	clients  map[int]*generation
	buffered volume
	waiting  int           // callers that wait for buffer space
	changed  chan struct{} // closed when a wait may be over; nil while nobody waits
	refresh  time.Time     // when the partitions are asked for again
	closing  bool          // no further records are accepted
	closed   bool
	// ended is Client.closed.
	ended context.Context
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
	// sequence numbers the tickets.
	sequence uint32
	// pending counts the tickets whose records lack a result.
	pending int
	// expired counts those of them that are past their timeout. franz-go fails all records of their
	// partition with them, so new records wait until they are gone.
	expired int
	// returned has the tickets that need a new client. When it has all pending ones, they go to the
	// next generation. New records wait until then.
	returned []returnedTicket
	// moves counts the goroutines that send returned records.
	moves int
}

// window is the delivery timeout of the records that a topic gets within a short time. They share
// one timer.
type window struct {
	context.Context
	outlet  *outlet
	closes  time.Time // later records get the next window
	pending int
	expired bool
}

// windowsPerTimeout is how many windows a delivery timeout has. A record can be late by one.
const windowsPerTimeout = 32

func newSender(c *Client) (*sender, error) {
	more := func(n int64) int64 { return n + min(n/8+1, math.MaxInt-n) }
	s := &sender{config: c.config, ended: c.closed, outlets: map[string]*outlet{}, refresh: time.Now().Add(partitionsAge)}
	s.refusals = &c.refusals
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

// admit gives a ticket its place in the buffer, as soon as there is space, and returns the client
// for its records. After an error they are not written.
func (o *outlet) admit(t *ticket, now time.Time) (*kgo.Client, error) {
	s := o.sender
	if err := t.caller.Err(); err != nil {
		return nil, notWritten(o.topic, fmt.Errorf("the context has ended (%w)", err))
	}
	if t.bytes > s.config.buffer.bytes {
		return nil, notWritten(o.topic, fmt.Errorf("its %d bytes exceed buffer.memory: %w", t.bytes, kerr.MessageTooLarge))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing {
		return nil, notWritten(o.topic, kgo.ErrClientClosed)
	}
	w := o.windowAt(now)
	t.deadline = w
	if !o.admits(t.volume()) {
		if err := o.awaitSpace(t); err != nil {
			return nil, notWritten(o.topic, err)
		}
		w = o.windowAt(time.Now()) // the records of a partition must expire in their order
	}
	t.window = w
	t.sequence = o.sequence
	o.sequence++
	w.pending++
	o.pending++
	s.buffered.records += int64(t.records)
	s.buffered.bytes += t.bytes
	if now.After(s.refresh) {
		s.refresh = now.Add(partitionsAge)
		s.refreshLocked()
	}
	return o.generation.client, nil
}

// admits reports whether records can go to franz-go now.
func (o *outlet) admits(size volume) bool {
	s := o.sender
	if o.pending == 0 {
		return s.buffered.fits(size, s.overdraft)
	}
	return o.moves == 0 && len(o.returned) == 0 && o.expired == 0 && s.buffered.fits(size, s.config.buffer)
}

// awaitSpace returns when the topic admits a ticket. It releases the lock while it waits.
func (o *outlet) awaitSpace(t *ticket) (err error) {
	s := o.sender
	s.waiting++
	defer s.skipLinger(o.generation.client, 0)()
	for err == nil && !o.admits(t.volume()) {
		changed := s.nextChange()
		s.mu.Unlock()
		select {
		case <-changed:
		case <-t.caller.Done():
			err = fmt.Errorf("the context ended while earlier records waited for a broker (%w)", t.caller.Err())
		case <-t.deadline.Done():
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

// skipLinger sends the records that a caller waits for without a linger, until resume is called.
// For a few records and the default linger, that would cost more than it saves.
func (s *sender) skipLinger(client *kgo.Client, records int) (resume func()) {
	if s.config.linger <= defaultLinger && records < partRecordsMax {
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
	w := &window{Context: ctx, outlet: o, closes: now.Add(span)}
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

// release takes back the place of a ticket whose records have their results.
func (o *outlet) release(t *ticket) {
	s := o.sender
	s.mu.Lock()
	defer s.mu.Unlock()
	t.window.pending--
	if t.window.expired {
		o.expired--
	}
	o.pending--
	s.buffered.records -= int64(t.records)
	s.buffered.bytes -= t.bytes
	s.notify()
	o.moveIfReturned()
}

// returnedTicket is a ticket whose records wait for a new client.
type returnedTicket struct {
	sequence uint32
	produce  func(*kgo.Client)
}

// giveBack makes the topic move to a new client, and produce be called with that one.
func (o *outlet) giveBack(t *ticket, produce func(*kgo.Client)) {
	o.sender.mu.Lock()
	defer o.sender.mu.Unlock()
	t.moved = true
	o.returned = append(o.returned, returnedTicket{t.sequence, produce})
	o.moveIfReturned()
}

// moveIfReturned moves the topic when the old client has none of its records.
func (o *outlet) moveIfReturned() {
	if o.pending == 0 || len(o.returned) < o.pending {
		return
	}
	returned := o.returned
	o.returned = nil
	o.moves++
	go func() {
		slices.SortFunc(returned, func(a, b returnedTicket) int { return int(int32(a.sequence - b.sequence)) })
		client := o.nextClient()
		for _, t := range returned {
			t.produce(client)
		}
		o.sender.mu.Lock()
		defer o.sender.mu.Unlock()
		o.moves--
		o.sender.notify()
	}()
}

// nextClient puts the topic into its next generation. A sender that is closed keeps the old client,
// which fails the records.
func (o *outlet) nextClient() *kgo.Client {
	s := o.sender
	fresh, err := s.connect()
	if err != nil { // not with options that have made the first client
		return o.client()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	old := o.generation
	if s.closed || s.clients[old.number+1] != nil {
		go fresh.Close()
	} else {
		s.clients[old.number+1] = &generation{number: old.number + 1, client: fresh}
	}
	if s.closed {
		return old.client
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
	return o.generation.client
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
