// Package txn has the transactional producer of the SDK, stream applications and connectors, and
// the search for the records that a broker refuses.
package txn

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
)

// Config describes a Producer.
type Config struct {
	// ID is the transactional ID. An empty one stands for a new ID, which no other producer can get.
	ID string
	// Context is the parent of the clients' contexts. It can be nil.
	Context context.Context
	// NewClient returns a client of franz-go with these options. Connect returns its error.
	NewClient func(options ...kgo.Opt) (*kgo.Client, error)
	// WithReason adds the broker's reason to the error of a record.
	WithReason func(*kgo.Record, error) error
	// Explain wraps the errors of Connect, Begin and Abort, and returns nil for nil. The default
	// adds the ID and the remedy.
	Explain func(error) error
	// Control is a client without a transactional ID, which Resolve needs. With it, Connect does not
	// take the ID back from a successor.
	Control *kgo.Client
}

// Producer writes the transactions of one transactional ID, for one goroutine at a time.
//
// After an error, no transaction begins until Abort has succeeded, or Disconnect and Connect have
// replaced the client. The new epoch ends the open transaction, and fences requests that are still
// on their way. Only Connect can fence another producer.
type Producer struct {
	config Config
	// private is set if the producer has made its ID.
	private bool
	// kafka is nil unless the coordinator has ended the transactions of all earlier clients.
	kafka *kgo.Client
	kill  context.CancelFunc
	ends  *endCounter
	// id and epoch are those with which the last transaction began; id is -1 without them. franz-go
	// can take a new epoch by itself, which aborts the records so far. The offsets must then be
	// refused.
	id    int64
	epoch int16
	// group is the one whose offsets are a part of the open transaction.
	group string
	// open is set while the brokers may have an open transaction of the ID.
	open bool
	// fenced is set when Control has found that a successor has the ID.
	fenced bool
}

// NewProducer returns a producer that is not connected.
func NewProducer(config Config) *Producer {
	private := config.ID == ""
	config.ID = cmp.Or(config.ID, "troupe-sdk-"+rand.Text())
	config.Context = cmp.Or(config.Context, context.Background())
	if config.Explain == nil {
		config.Explain = func(err error) error { return fault.Explain("transactional ID "+config.ID, err) }
	}
	return &Producer{config: config, private: private, id: -1, open: !private}
}

// Client returns the client of franz-go, or nil if the producer is not connected.
func (p *Producer) Client() *kgo.Client { return p.kafka }

// ID returns the producer ID with which the last transaction began, or -1.
func (p *Producer) ID() int64 { return p.id }

// MayBeOpen reports whether the brokers may have an open transaction of the ID, which holds up
// readers until its timeout.
func (p *Producer) MayBeOpen() bool { return p.open }

// Connect returns when all earlier producers of the ID are fenced, and their transactions have
// ended. It does nothing if the producer is connected.
func (p *Producer) Connect(ctx context.Context) error {
	if p.kafka != nil {
		return nil
	}
	if err := p.reclaim(ctx); err != nil {
		return err
	}
	alive, kill := context.WithCancel(p.config.Context)
	p.ends = new(endCounter)
	kafka, err := p.config.NewClient(kgo.WithContext(alive), kgo.TransactionalID(p.config.ID), kgo.WithHooks(p.ends))
	if err != nil {
		kill()
		return err
	}
	p.kafka = kafka
	p.kill = kill
	if err := p.loadEpoch(ctx); err != nil {
		return err
	}
	p.open = false
	return nil
}

// loadEpoch notes the client's producer ID and epoch. It disconnects if there are none.
func (p *Producer) loadEpoch(ctx context.Context) error {
	id, epoch, err := p.kafka.ProducerID(ctx)
	if err != nil {
		p.Disconnect()
		return p.config.Explain(err)
	}
	p.id = id
	p.epoch = epoch
	return nil
}

// Disconnect closes the client at once. It leaves a transaction open.
func (p *Producer) Disconnect() {
	if p.kafka != nil {
		p.kill()
		p.kafka.Close()
		p.kafka = nil
	}
}

var errNotReady = errors.New("the producer needs a new epoch after an error")

// Begin opens a transaction.
func (p *Producer) Begin(ctx context.Context) error {
	if p.kafka == nil || p.open {
		return p.config.Explain(errNotReady)
	}
	if err := p.loadEpoch(ctx); err != nil { // BeginTransaction would wait for it without a context
		return err
	}
	p.open = true
	p.group = ""
	return p.config.Explain(p.kafka.BeginTransaction())
}

// Commit ends a transaction whose records the brokers have acknowledged. The error is nil if and
// only if the outcome is Committed.
func (p *Producer) Commit(ctx context.Context) (Outcome, error) {
	if err := p.awaitPartitions(ctx); err != nil {
		return Aborted, err
	}
	err := p.end(ctx, kgo.TryCommit)
	p.open = err != nil
	return OutcomeOf(err), err
}

// awaitPartitions returns when the client lists all partitions to which it has written.
//
// franz-go sends the first records of a topic before it stores the topic's partitions. If they are
// acknowledged sooner, EndTransaction finds no partition, aborts, and reports success.
// AbortBufferedRecords takes the lock under which they are stored, and no record is buffered here.
func (p *Producer) awaitPartitions(ctx context.Context) error {
	return p.kafka.AbortBufferedRecords(ctx)
}

// Abort ends an open transaction. It fences nobody: a producer that is replaced gets an error. The
// client stops if ctx ends first.
func (p *Producer) Abort(ctx context.Context) error {
	if !p.open {
		return nil
	}
	if p.kafka == nil {
		return p.config.Explain(errNotReady)
	}
	defer context.AfterFunc(ctx, p.kill)()
	err := p.kafka.AbortBufferedRecords(ctx)
	if err == nil {
		err = p.end(ctx, kgo.TryAbort)
	}
	p.open = err != nil
	return p.config.Explain(err)
}
