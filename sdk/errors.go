package sdk

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/ssl"
)

// remedies maps errors of brokers and of franz-go to what the user can do.
var remedies = []struct {
	err    error
	remedy string
}{
	{kerr.UnknownTopicOrPartition, "create the topic: the broker does not create topics by itself (auto.create.topics.enable)"},
	{kerr.MessageTooLarge, "raise the topic's max.message.bytes, or write smaller records"},
	{kerr.NotEnoughReplicas, "fewer replicas are in sync than the topic's min.insync.replicas: start the missing brokers"},
	{kerr.NotEnoughReplicasAfterAppend, "fewer replicas are in sync than the topic's min.insync.replicas: start the missing brokers"},
	{kerr.InvalidRecord, "a compacted topic needs a key for each record"},
	{kerr.InvalidTimestamp, "the record's time is further away than message.timestamp.before.max.ms and message.timestamp.after.max.ms allow"},
	{kerr.TopicAuthorizationFailed, "the user needs the right to read or write the topic: add an ACL"},
	{kerr.GroupAuthorizationFailed, "the user needs the right to read the group: add an ACL"},
	{kerr.ClusterAuthorizationFailed, "the user needs the right IdempotentWrite on the cluster: add an ACL"},
	{kerr.TransactionalIDAuthorizationFailed, "the user needs the right to write with this transactional ID: add an ACL"},
	{kerr.SaslAuthenticationFailed, "check the user name and the password in sasl.jaas.config, or the token"},
	{kerr.InvalidTopicException, "a topic's name has letters, digits, '.', '_' and '-' only, at most 249"},
	{kgo.ErrRecordRetries, "no broker has acknowledged the record: check that the brokers run and that the partition has a leader"},
	{kgo.ErrClientClosed, "the client was closed: call Close when nothing uses it any more"},
	{context.DeadlineExceeded, "the context ended before a broker answered; whether the record was written is unknown"},
	{context.Canceled, "the context ended before a broker answered; whether the record was written is unknown"},
}

// explain adds the topic and the remedy to an error of a broker or of franz-go.
func explain(topic string, err error) error {
	if err == nil {
		return nil
	}
	for _, r := range remedies {
		if errors.Is(err, r.err) {
			return fmt.Errorf("%s: %s (%w)", topic, r.remedy, err)
		}
	}
	return fmt.Errorf("%s: %w", topic, err)
}

// isRefusal reports whether a broker has answered, and it and the client do not accept each other.
func isRefusal(err error) bool {
	_, distrusted := errors.AsType[*tls.CertificateVerificationError](err)
	causes := []error{kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState, ErrNoToken}
	return distrusted || ssl.IsAlert(err) || slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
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
	return isRefusal(err) || slices.ContainsFunc(incurableErrors, func(cause error) bool { return errors.Is(err, cause) })
}
