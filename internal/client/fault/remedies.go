package fault

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/refusal"
)

// remedies maps errors of brokers and of franz-go to what the user can do.
var remedies = []struct {
	err    error
	remedy string
}{
	{kerr.UnknownTopicOrPartition, "the topic does not exist: create the topic, for example with Topic.Ensure"},
	{kerr.MessageTooLarge, "the broker refuses a batch: raise the topic's max.message.bytes, or write smaller records and batches"},
	{kerr.NotEnoughReplicas, "fewer replicas are in sync than the topic's min.insync.replicas or min.insync.racks: start the missing brokers"},
	{kerr.NotEnoughReplicasAfterAppend, "fewer replicas are in sync than the topic's min.insync.replicas or min.insync.racks: start the missing brokers"},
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

// WithBrokerMessage puts the broker's explanation, if there is one, before its error.
func WithBrokerMessage(err error, message string) error {
	if err == nil || message == "" {
		return err
	}
	if code, isCode := err.(*kerr.Error); isCode {
		return explainedCode{code, message}
	}
	return fmt.Errorf("%s (%w)", message, err)
}

// explainedCode leaves out the code's general description, which can contradict the broker: that of
// INVALID_PARTITIONS is "Number of partitions is below 1", also for a reduction from three to two.
type explainedCode struct {
	code    *kerr.Error
	message string
}

func (e explainedCode) Error() string { return e.message + " (" + e.code.Message + ")" }
func (e explainedCode) Unwrap() error { return e.code }

// OfResponse returns the error for the code and the optional message of a response; nil if there
// is none.
func OfResponse(code int16, message *string) error {
	if message == nil {
		return kerr.ErrorForCode(code)
	}
	return WithBrokerMessage(kerr.ErrorForCode(code), *message)
}

// Explain adds a place, such as a topic, and the remedy to an error of a broker or of franz-go.
func Explain(place string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", place, WithRemedy(err))
}

// ExplainWrite is Explain for a topic that is written.
func ExplainWrite(topic string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", topic, WithWriteRemedy(err))
}

// WithWriteRemedy is WithRemedy for an error of writing.
func WithWriteRemedy(err error) error {
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return fmt.Errorf("the user needs the right to write the topic: add an ACL (%w)", err)
	}
	return WithRemedy(err)
}

// WithRemedy adds what the user can do to an error. It returns nil for nil.
func WithRemedy(err error) error {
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
	if MissingPartition(err) {
		return fmt.Errorf("the topic has no such partition (%w)", err)
	}
	for _, r := range remedies {
		if errors.Is(err, r.err) {
			return fmt.Errorf("%s (%w)", r.remedy, err)
		}
	}
	return err
}
