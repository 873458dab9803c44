package sdk

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/refusal"
	"github.com/troupe-broker/troupe/internal/format/ssl"
)

// remedies maps errors of brokers and of franz-go to what the user can do.
var remedies = []struct {
	err    error
	remedy string
}{
	{kerr.UnknownTopicOrPartition, "the topic does not exist: create the topic, for example with Topic.Ensure"},
	{kerr.MessageTooLarge, "the broker refuses a batch: raise the topic's max.message.bytes, or write smaller records and batches"},
	{kerr.NotEnoughReplicas, "fewer replicas are in sync than the topic's min.insync.replicas: start the missing brokers"},
	{kerr.NotEnoughReplicasAfterAppend, "fewer replicas are in sync than the topic's min.insync.replicas: start the missing brokers"},
	{kerr.InvalidRecord, "the broker has refused a record of the batch: check its key if the topic is compacted, and its schema if it is validated"},
	{kerr.InvalidTimestamp, "the record's time is further away than message.timestamp.before.max.ms and message.timestamp.after.max.ms allow"},
	{kerr.TopicAuthorizationFailed, "the user needs the right to read the topic: add an ACL"},
	{kerr.GroupAuthorizationFailed, "the user needs the right to read the group: add an ACL"},
	{kerr.ClusterAuthorizationFailed, "the user needs the right IdempotentWrite on the cluster: add an ACL"},
	{kerr.TransactionalIDAuthorizationFailed, "the user needs the right to write with this transactional ID: add an ACL"},
	{kerr.SaslAuthenticationFailed, "check the user name and the password in sasl.jaas.config, or the token"},
	{kerr.InvalidTopicException, "a topic's name has letters, digits, '.', '_' and '-' only, at most 249"},
	{kgo.ErrRecordRetries, "no broker has acknowledged the record: check that the brokers run and that the partition has a leader"},
	{kgo.ErrClientClosed, "the client was closed: call Close when nothing uses it any more"},
	{context.DeadlineExceeded, "the context ended before a broker answered"},
	{context.Canceled, "the context ended before a broker answered"},
}

// ErrOutcomeUnknown is wrapped by the errors after which a record may be in its topic, or a
// transaction may be committed. Writing it again can make a duplicate.
var ErrOutcomeUnknown = errors.New("the outcome is unknown")

// ErrFenced is wrapped by the errors of Transact after another client has taken the ID of
// kgo.TransactionalID. No further transaction of this client succeeds.
var ErrFenced = errors.New("another client has taken over the transactional ID: stop this one, or give each its own ID")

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
		return withRemedy(cause)
	}
	return fmt.Errorf("%w; the last attempt: %v", withRemedy(cause), trouble)
}

// notWritten returns the error for a record that is not in its topic.
func notWritten(topic string, err error) error {
	if !errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded) {
		err = withWriteRemedy(err)
	}
	return fmt.Errorf("%s: the record was not written: %w", topic, err)
}

// maybeWritten returns the error for a record that can be in its topic.
func maybeWritten(topic string, err error) error {
	return fmt.Errorf("%s: whether the record was written is unknown: %w", topic, unknownOutcome{withWriteRemedy(err)})
}

// explain adds the topic and the remedy to an error of a broker or of franz-go.
func explain(topic string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", topic, withRemedy(err))
}

// explainWrite is explain for a topic that is written.
func explainWrite(topic string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", topic, withWriteRemedy(err))
}

// withWriteRemedy is withRemedy for an error of writing.
func withWriteRemedy(err error) error {
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return fmt.Errorf("the user needs the right to write the topic: add an ACL (%w)", err)
	}
	return withRemedy(err)
}

// withRemedy adds what the user can do to an error. It returns nil for nil.
func withRemedy(err error) error {
	// franz-go has one error for both limits. Only a batch that was sent has a compressed size.
	if errors.Is(err, kerr.MessageTooLarge) && !strings.Contains(err.Error(), " compressed_bytes=") {
		return fmt.Errorf("the record is beyond the client's own limit: raise max.request.size, "+
			"as far as buffer.memory and the topic's max.message.bytes allow (%w)", err)
	}
	if refused, ok := errors.AsType[*refusal.Error](err); ok {
		if strings.HasPrefix(refused.Reason, "Compacted topic") {
			return fmt.Errorf("a compacted topic needs a key for each record: %w", err)
		}
		return err
	}
	if isMissingPartition(err) {
		return fmt.Errorf("the topic has no such partition (%w)", err)
	}
	for _, r := range remedies {
		if errors.Is(err, r.err) {
			return fmt.Errorf("%s (%w)", r.remedy, err)
		}
	}
	return err
}

// isRecordRefusal reports whether an error proves that a record was not written, and another
// attempt would fail too.
func isRecordRefusal(err error) bool {
	return isMissingPartition(err) || isOneOf(err, kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord, kerr.InvalidTimestamp,
		kerr.CorruptMessage, kerr.PolicyViolation, kerr.UnknownTopicOrPartition, kerr.InvalidTopicException, kerr.TopicAuthorizationFailed,
		kerr.ClusterAuthorizationFailed, kerr.UnsupportedCompressionType, kerr.UnsupportedForMessageFormat, kerr.InvalidRequiredAcks)
}

// passesInTransaction reports whether a new producer can succeed after an error.
func passesInTransaction(err error) bool {
	if incurable(err) || isRecordRefusal(err) || isOneOf(err, ErrFenced, errNotIdempotent) {
		return false
	}
	_, answered := errors.AsType[*kerr.Error](err)
	return !answered || kerr.IsRetriable(err) || isOneOf(err, kerr.ProducerFenced, kerr.InvalidProducerEpoch, kerr.InvalidTxnState,
		kerr.InvalidProducerIDMapping, kerr.UnknownProducerID, kerr.OutOfOrderSequenceNumber, kerr.TransactionAbortable,
		kerr.ConcurrentTransactions, kerr.OperationNotAttempted, kerr.TransactionCoordinatorFenced, kerr.UnknownServerError)
}

func isOneOf(err error, causes ...error) bool {
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

// isRefusal reports whether a broker has answered, and it and the client do not accept each other.
func isRefusal(err error) bool {
	_, distrusted := errors.AsType[*tls.CertificateVerificationError](err)
	causes := []error{kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState, ErrNoToken}
	return distrusted || ssl.IsAlert(err) || isOneOf(err, causes...)
}

// passes reports whether franz-go continues after an error of a partition.
func passes(err error) bool {
	_, loss := errors.AsType[*kgo.ErrDataLoss](err)
	return loss || kerr.IsRetriable(err) || kgo.IsRetryableBrokerErr(err)
}

// incurableErrors are the errors that only a change of the program, its settings or its rights
// ends.
var incurableErrors = []error{
	kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed,
	kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState,
	kerr.InvalidTopicException, kerr.InvalidGroupID, kerr.InvalidSessionTimeout, kerr.InvalidTransactionTimeout, kerr.InvalidRequiredAcks,
	kerr.InconsistentGroupProtocol, kerr.UnsupportedAssignor, kerr.InvalidRegularExpression,
	kerr.UnsupportedVersion, kerr.UnsupportedForMessageFormat, kerr.UnsupportedCompressionType,
	kerr.FencedInstanceID, kgo.ErrClientClosed,
}

// incurable reports whether no wait can cure an error. A token that cannot be fetched is not such
// an error: its issuer may be down.
func incurable(err error) bool {
	if errors.Is(err, ErrNoToken) {
		return false
	}
	return isRefusal(err) || isOneOf(err, incurableErrors...)
}
