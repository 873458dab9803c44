package sdk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/txn"
)

// ErrOutcomeUnknown is wrapped by the errors after which a record may be in its topic, or a
// transaction may be committed. Writing it again can make a duplicate.
var ErrOutcomeUnknown = errors.New("the outcome is unknown")

// ErrFenced is wrapped by the errors of Transact after another client has taken the ID of
// kgo.TransactionalID. No further transaction of this client succeeds.
var ErrFenced = txn.ErrFenced

// ErrNoToken is wrapped by the error of a login with OAUTHBEARER for which the client got no token.
var ErrNoToken = fault.ErrNoToken

// unknownOutcome marks an error as ErrOutcomeUnknown without changing its text.
type unknownOutcome struct{ error }

func (e unknownOutcome) Unwrap() []error { return []error{e.error, ErrOutcomeUnknown} }

// timeoutError is the end of the delivery timeout.
type timeoutError struct{ limit time.Duration }

func (e timeoutError) Error() string {
	return fmt.Sprintf("no broker has answered with success within delivery.timeout.ms (%v): "+
		"check that the brokers run, and that the partition has a leader and min.insync.replicas", e.limit)
}

func (timeoutError) Unwrap() error { return kgo.ErrRecordTimeout }

// gaveUp returns the error for attempts that ended with a context of Client.bound. trouble is the
// last error before, or nil.
func gaveUp(ctx context.Context, trouble error) error {
	cause := context.Cause(ctx)
	if _, timeout := errors.AsType[timeoutError](cause); !timeout && !errors.Is(cause, kgo.ErrClientClosed) {
		cause = cmp.Or(ctx.Err(), kgo.ErrClientClosed)
	}
	if trouble == nil {
		return fault.WithRemedy(cause)
	}
	return fmt.Errorf("%w; the last attempt: %v", fault.WithRemedy(cause), trouble)
}

// notWritten returns the error for a record that is not in its topic.
func notWritten(topic string, err error) error {
	if !errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded) {
		err = fault.WithWriteRemedy(err)
	}
	return fmt.Errorf("%s: the record was not written: %w", topic, err)
}

// maybeWritten returns the error for a record that can be in its topic.
func maybeWritten(topic string, err error) error {
	return fmt.Errorf("%s: whether the record was written is unknown: %w", topic, unknownOutcome{fault.WithWriteRemedy(err)})
}

// isRecordRefusal reports whether an error proves that a record was not written, and another
// attempt would fail too.
func isRecordRefusal(err error) bool {
	return fault.Refused(err) || fault.IsOneOf(err, kerr.CorruptMessage, kerr.UnknownTopicOrPartition, kerr.TopicAuthorizationFailed,
		kerr.ClusterAuthorizationFailed, kerr.UnsupportedCompressionType, kerr.UnsupportedForMessageFormat, kerr.InvalidRequiredAcks)
}

// passesInTransaction reports whether a new producer can succeed after an error.
func passesInTransaction(err error) bool {
	if fault.Incurable(err) || isRecordRefusal(err) ||
		fault.IsOneOf(err, ErrFenced, errNotIdempotent, errKeyChanged) {
		return false
	}
	_, answered := errors.AsType[*kerr.Error](err)
	return !answered || kerr.IsRetriable(err) || fault.IsOneOf(err, kerr.ProducerFenced, kerr.InvalidProducerEpoch, kerr.InvalidTxnState,
		kerr.InvalidProducerIDMapping, kerr.UnknownProducerID, kerr.OutOfOrderSequenceNumber, kerr.TransactionAbortable,
		kerr.ConcurrentTransactions, kerr.OperationNotAttempted, kerr.TransactionCoordinatorFenced, kerr.UnknownServerError)
}

// passes reports whether franz-go continues after an error of a partition.
func passes(err error) bool {
	_, loss := errors.AsType[*kgo.ErrDataLoss](err)
	return loss || kerr.IsRetriable(err) || kgo.IsRetryableBrokerErr(err)
}
