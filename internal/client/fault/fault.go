// Package fault has the rules for the errors of clients: which ones a wait can cure, what the user
// can do about them, and what the error of a handler means for its record.
package fault

import (
	"crypto/tls"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/level"
	"github.com/troupe-broker/troupe/internal/format/ssl"
)

// ErrNoToken is sdk.ErrNoToken.
var ErrNoToken = errors.New("there is no token for the login")

// incurableErrors are the errors that only a change of the program, its settings or its rights
// ends.
var incurableErrors = []error{
	kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed,
	kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState,
	kerr.InvalidTopicException, kerr.InvalidGroupID, kerr.InvalidSessionTimeout, kerr.InvalidTransactionTimeout, kerr.InvalidRequiredAcks,
	kerr.InconsistentGroupProtocol, kerr.UnsupportedAssignor, kerr.InvalidRegularExpression,
	kerr.UnsupportedVersion, kerr.UnsupportedForMessageFormat, kerr.UnsupportedCompressionType,
	kerr.FencedInstanceID, kgo.ErrClientClosed, level.ErrTooOld,
}

// Incurable reports whether no wait can cure an error. A token that cannot be fetched is not such
// an error: its issuer may be down.
func Incurable(err error) bool {
	if errors.Is(err, ErrNoToken) {
		return false
	}
	return LoginRefused(err) || IsOneOf(err, incurableErrors...)
}

// LoginRefused reports whether a broker has answered, and it and the client do not accept each
// other.
func LoginRefused(err error) bool {
	_, distrusted := errors.AsType[*tls.CertificateVerificationError](err)
	causes := []error{kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState, ErrNoToken}
	return distrusted || ssl.IsAlert(err) || IsOneOf(err, causes...)
}

// Refused reports whether a broker refuses the record itself, so that no wait and no right helps.
func Refused(err error) bool {
	return TooLarge(err) || MissingPartition(err) ||
		IsOneOf(err, kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.InvalidTopicException, kerr.PolicyViolation)
}

// TooLarge reports whether a record or its batch is beyond the limit of the client or the topic.
func TooLarge(err error) bool { return IsOneOf(err, kerr.MessageTooLarge, kerr.RecordListTooLarge) }

// MissingPartition reports whether a record has failed because the producer does not know its
// partition. franz-go has no value for this error.
func MissingPartition(err error) bool {
	return err != nil && strings.Contains(err.Error(), "invalid record partitioning choice")
}

// IsOneOf reports whether an error wraps one of causes.
func IsOneOf(err error, causes ...error) bool {
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}
