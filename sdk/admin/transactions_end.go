package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

// Reasons for a refusal to end a transaction. Test for them with [errors.Is].
var (
	ErrNoOpenTransaction = errors.New("no such transaction is open")
	ErrCommitDecided     = errors.New("the coordinator has decided to commit the transaction")
	ErrNotHanging        = errors.New("a coordinator will end the transaction")
)

// EndTransaction has the coordinator abort the open transaction of a transactional ID, and fence
// its producer, as a new producer with that ID would. It returns when the markers are written. A
// commit that reaches the coordinator first stands. It needs the right to write to the ID.
func (c *Client) EndTransaction(ctx context.Context, id string) (*Transaction, error) {
	t, err := c.DescribeTransaction(ctx, id)
	if err == nil {
		err = t.CheckEnd()
	}
	if err != nil {
		return nil, err
	}
	for {
		q := kmsg.NewPtrInitProducerIDRequest()
		q.TransactionalID = &id
		q.TransactionTimeoutMillis = t.TimeoutMillis
		r, err := q.RequestWith(ctx, c.kafka)
		if err == nil {
			err = kerr.ErrorForCode(r.ErrorCode)
		}
		if err == nil {
			return t, nil
		}
		if !errors.Is(err, kerr.ConcurrentTransactions) {
			return nil, fmt.Errorf("%s: %w", id, err)
		}
		// Once the end is decided, another request could fence a successor of the producer.
		if decided, err := c.awaitMarkers(ctx, t); decided || err != nil {
			return t, err
		}
	}
}

// CheckEnd returns the reason why [Client.EndTransaction] would refuse.
func (t *Transaction) CheckEnd() error {
	switch {
	case t.State == txnPrepareCommit:
		return fmt.Errorf("%s: %w", t.ID, ErrCommitDecided)
	case !t.IsOpen():
		return refuse(ErrNoOpenTransaction, "%s has no open transaction: its state is %s", t.ID, t.State)
	}
	return nil
}

// awaitMarkers waits while a transaction is ending. decided is false if it is still ongoing.
func (c *Client) awaitMarkers(ctx context.Context, was *Transaction) (decided bool, err error) {
	for {
		if !delay.For(ctx, 100*time.Millisecond) {
			return false, fmt.Errorf("%s: not all markers are written yet: %w", was.ID, ctx.Err())
		}
		t, err := c.DescribeTransaction(ctx, was.ID)
		switch {
		case lacksCoordinator(err):
		case err != nil:
			return false, err
		case t.State == txnPrepareCommit || t.State == "CompleteCommit":
			return true, fmt.Errorf("%s: %w", t.ID, ErrCommitDecided)
		case t.IsOngoing():
			return t.Producer != was.Producer || t.Epoch != was.Epoch, nil
		case !t.IsOpen():
			return true, nil
		}
	}
}

// AbortOptions widen what [Client.AbortTransaction] aborts.
type AbortOptions struct {
	// Ongoing allows a part of a transaction that its producer can still commit without that part.
	Ongoing bool
	// Unknown allows a transaction whose coordinator cannot be asked, and may have decided to commit.
	Unknown bool
}

// AbortTransaction aborts a hanging transaction in one partition, without a coordinator. It looks
// again first, and never aborts what it sees being committed: see [ErrCommitDecided],
// [ErrNotHanging] and [ErrUnknownOutcome]. It needs the right to alter the cluster.
func (c *Client) AbortTransaction(ctx context.Context, part TransactionPart, o AbortOptions) error {
	in, err := c.inquire(ctx, ExplainOptions{})
	if err != nil {
		return err
	}
	defer in.close()
	open, err := in.openParts(ctx, []partitionRef{part.place()})
	if err != nil {
		return err
	}
	traced := in.traceParts(ctx, slices.DeleteFunc(open, func(p TransactionPart) bool { return !p.isSame(part) }))
	found, owner := slices.Concat(traced.coordinated, traced.hanging, traced.unknown), traced.owners[part.Producer]
	switch {
	case len(found) == 0:
		return fmt.Errorf("%w in %s", ErrNoOpenTransaction, part.place())
	case len(traced.coordinated) > 0 && owner.State == txnPrepareCommit:
		return fmt.Errorf("%s: %w", owner.ID, ErrCommitDecided)
	case len(traced.coordinated) > 0 && !o.Ongoing:
		return fmt.Errorf("%s: %w", owner.ID, ErrNotHanging)
	case len(traced.unknown) > 0 && !o.Unknown:
		return fmt.Errorf("it may be committed: %w", ErrUnknownOutcome)
	}
	return in.writeAbortMarker(ctx, found[0])
}

func (in *inquiry) writeAbortMarker(ctx context.Context, p TransactionPart) error {
	leader, err := in.broker(in.log(p.place()).Leader)
	if err != nil {
		return err
	}
	m := kmsg.NewWriteTxnMarkersRequestMarker()
	m.ProducerID = p.Producer
	m.ProducerEpoch = p.Epoch
	m.CoordinatorEpoch = max(p.CoordinatorEpoch, 0)
	m.Topics = []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: p.Topic, Partitions: []int32{p.Partition}}}
	q := kmsg.NewPtrWriteTxnMarkersRequest()
	q.Markers = append(q.Markers, m)
	r, err := q.RequestWith(ctx, leader)
	if err != nil {
		return err
	}
	if len(r.Markers) != 1 || len(r.Markers[0].Topics) != 1 || len(r.Markers[0].Topics[0].Partitions) != 1 {
		return fmt.Errorf("the broker has not answered for %s", p.place())
	}
	return kerr.ErrorForCode(r.Markers[0].Topics[0].Partitions[0].ErrorCode)
}
