package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
)

// Outcome is how a commit has ended.
type Outcome int

const (
	// Unknown means that the transaction may be committed, now or until the ID has a new epoch.
	Unknown Outcome = iota
	// Committed means that the transaction is durable.
	Committed
	// Aborted means that the transaction is never committed, so its records can be written again.
	Aborted
	// Fenced means that a successor or the transaction's timeout has raised the epoch. An earlier
	// attempt of the commit may have succeeded before that.
	Fenced
)

// Known reports whether it is certain if the transaction is committed.
func (o Outcome) Known() bool { return o == Committed || o == Aborted }

// ErrFenced is sdk.ErrFenced.
var ErrFenced = errors.New("another client has taken over the transactional ID: stop this one, or give each its own ID")

// OutcomeOf returns what the error of a commit means. Fenced also applies to other requests.
func OutcomeOf(err error) Outcome {
	switch {
	case err == nil:
		return Committed
	case fault.IsOneOf(err, kerr.ProducerFenced, kerr.InvalidProducerEpoch, ErrFenced):
		return Fenced
	case fault.IsOneOf(err, kerr.OperationNotAttempted, kerr.TransactionAbortable):
		return Aborted
	}
	return Unknown
}

// outcomeIn returns what the coordinator's state means for a commit that had no clear answer. The
// records were acknowledged, so the state is not that of an earlier transaction.
func (p *Producer) outcomeIn(state *coordinatorState) Outcome {
	// The end of a transaction can raise the epoch by one.
	own := p.private || state.ProducerID == p.id && state.ProducerEpoch-p.epoch <= 1
	switch {
	case !own:
		return Fenced
	case state.State == "PrepareCommit", state.State == "CompleteCommit":
		return Committed
	case state.State == "PrepareAbort", state.State == "CompleteAbort":
		return Aborted
	}
	return Unknown
}

// Resolve disconnects after a commit whose outcome is not known, and asks the coordinator once. It
// repeats the commit if the transaction is still open. The error is nil if the outcome is known.
func (p *Producer) Resolve(ctx context.Context) (Outcome, error) {
	p.Disconnect()
	state, err := p.describe(ctx, p.config.Control)
	if err != nil {
		return Unknown, err
	}
	outcome := p.outcomeIn(state)
	switch outcome {
	case Committed:
		p.epoch = state.ProducerEpoch
	case Aborted:
		err = p.reclaim(ctx) // it can be the abort of a successor's transaction
	case Fenced:
		p.fenced = true
		err = p.reclaim(ctx)
	case Unknown:
		outcome = Committed
		err = p.commitAgain(ctx)
		if err != nil && state.State == "Empty" {
			err = cmp.Or(p.reclaim(ctx), err)
		}
	}
	switch {
	case p.fenced:
		return Fenced, err
	case err != nil:
		return Unknown, err
	}
	return outcome, nil
}

// AwaitMarkers returns when readers can see all of the transaction that was just committed. A
// coordinator answers a commit first, and writes its markers afterwards. The commit stands either
// way, so the wait also ends with ctx, or if the coordinator cannot be asked.
func (p *Producer) AwaitMarkers(ctx context.Context) {
	for pause := time.Millisecond; ; pause = min(2*pause, time.Second) {
		state, err := p.describe(ctx, p.kafka)
		isPending := kerr.IsRetriable(err) || (err == nil && state.State == "PrepareCommit")
		if !isPending || !delay.For(ctx, pause) {
			return
		}
	}
}

type coordinatorState = kmsg.DescribeTransactionsResponseTransactionState

func (p *Producer) describe(ctx context.Context, kafka *kgo.Client) (*coordinatorState, error) {
	// For DescribeTransactions, franz-go would keep a cached coordinator that it cannot dial.
	coordinator := kadm.NewClient(kafka).FindTxnCoordinators(ctx, p.config.ID)[p.config.ID]
	if coordinator.Err != nil {
		return nil, coordinator.Err
	}
	request := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{p.config.ID}}
	response, err := request.RequestWith(ctx, kafka.Broker(int(coordinator.NodeID)))
	if err != nil || len(response.TransactionStates) != 1 {
		return nil, cmp.Or(err, error(kerr.UnknownServerError))
	}
	state := &response.TransactionStates[0]
	return state, kerr.ErrorForCode(state.ErrorCode)
}

func (p *Producer) commitAgain(ctx context.Context) error {
	request := &kmsg.EndTxnRequest{TransactionalID: p.config.ID, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: true}
	response, err := request.RequestWith(ctx, p.config.Control)
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err == nil && response.Version >= 5 {
		p.id = response.ProducerID
		p.epoch = response.ProducerEpoch
	}
	return err
}

// reclaim returns ErrFenced if a successor has taken the ID since this producer used it. A new
// client would take the ID back.
func (p *Producer) reclaim(ctx context.Context) error {
	if p.config.Control != nil && !p.private && p.id >= 0 && !p.fenced {
		timeout, _ := p.config.Control.OptValue(kgo.TransactionTimeout).(time.Duration)
		request := &kmsg.InitProducerIDRequest{TransactionalID: &p.config.ID, TransactionTimeoutMillis: int32(timeout.Milliseconds()),
			ProducerID: p.id, ProducerEpoch: p.epoch}
		response, err := request.RequestWith(ctx, p.config.Control)
		if err == nil {
			err = kerr.ErrorForCode(response.ErrorCode)
		}
		p.fenced = OutcomeOf(err) == Fenced
		expired := errors.Is(err, kerr.InvalidProducerIDMapping)
		if err != nil && !p.fenced && !expired {
			return p.config.Explain(err)
		}
		p.id = -1
	}
	if p.fenced {
		return fmt.Errorf("%s: %w", p.config.ID, ErrFenced)
	}
	return nil
}
