package sdk

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/link"
)

const (
	// No handler begins while the outbox has outboxBytesMax.
	outboxBytesMax = 32 << 20
	// runOutputsMax ends a run, so that its outputs are counted.
	runOutputsMax = 1 << 20
)

// collector is the context of one call of a handler of Group.Transact. It keeps what the handler
// produces.
type collector struct {
	sinkContext

	mu      sync.Mutex
	outputs []*kgo.Record
	first   [1]*kgo.Record // the memory of outputs, as long as there is one
	room    int            // in bytes
	ended   bool
	err     error
}

func newCollector(ctx context.Context, client *Client, bytes int) *collector {
	c := &collector{room: bytes}
	c.sinkContext = sinkContext{ctx, client, c}
	c.outputs = c.first[:0]
	return c
}

var errOutputsTooLarge = errors.New("the outputs of one record are too large to be kept: raise buffer.memory")

// add implements recordSink.
func (c *collector) add(_ context.Context, r *kgo.Record) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return errTransactionEnded
	}
	c.room -= link.SizeOf(r)
	if c.room < 0 {
		c.err = Final(fmt.Errorf("%s: %w", r.Topic, errOutputsTooLarge))
		return c.err
	}
	c.outputs = append(c.outputs, r)
	return nil
}

// fail implements recordSink.
func (c *collector) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.err = err
	}
}

// end lets no further record in, and returns the outputs or why they must not be committed.
func (c *collector) end() ([]*kgo.Record, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = true
	return c.outputs, c.err
}

// result is a handled record that waits for its transaction.
type result struct {
	partition *partition
	entry
	outputs []*kgo.Record
	// reason is set if the output is the record's dead letter.
	reason error
}

func (r *result) size() int { return r.bytes + sizeOfAll(r.outputs) }

func sizeOfAll(records []*kgo.Record) (sum int) {
	for _, r := range records {
		sum += link.SizeOf(r)
	}
	return sum
}

// outbox has the results in the order in which their handlers ended. A transaction commits the
// first of them, so the outputs of a key keep their order. The scheduler's lock guards it.
type outbox struct {
	results []result
	bytes   int
	// added has a value when there are new results.
	added chan struct{}
}

func (o *outbox) full() bool { return o.bytes >= outboxBytesMax }

func (o *outbox) add(p *partition, entries []entry, outputs [][]*kgo.Record, reason error) {
	for i, e := range entries {
		o.results = append(o.results, result{p, e, outputs[i], reason})
	}
	o.count(o.results[len(o.results)-len(entries):], 1)
	delay.Wake(o.added)
}

func (o *outbox) count(results []result, sign int) {
	for i := range results {
		o.bytes += sign * results[i].size()
		results[i].partition.results += sign
	}
}

// take removes the first n results for a transaction. They count until settle.
func (o *outbox) take(n int) []result {
	n = min(n, len(o.results))
	taken := o.results[:n:n]
	o.results = o.results[n:]
	if len(o.results) == 0 {
		o.results = nil
	}
	return taken
}

// settle ends a take. Results that are not committed return, unless their partition is gone.
func (o *outbox) settle(taken []result, committed bool, owns func(*partition) bool) {
	o.count(taken, -1)
	if !committed {
		taken = slices.DeleteFunc(taken, func(r result) bool { return !owns(r.partition) })
		o.count(taken, 1)
		o.results = append(taken, o.results...)
	}
	if len(o.results) > 0 {
		delay.Wake(o.added)
	}
}

// forget drops the results of a partition.
func (o *outbox) forget(p *partition) {
	o.results = slices.DeleteFunc(o.results, func(r result) bool {
		if r.partition == p {
			o.bytes -= r.size()
		}
		return r.partition == p
	})
}
