package admin

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/client/fault"
)

// Reasons for a refusal. Test for them with [errors.Is].
var (
	ErrNoMajority      = errors.New("the metadata quorum has no majority")
	ErrUnknownNode     = errors.New("there is no such node")
	ErrNodeNotFenced   = errors.New("the node is not fenced")
	ErrNodeHasReplicas = errors.New("the node has replicas")

	ErrUnsettled        = errors.New("the cluster is not at rest")
	ErrBalanceAutomatic = errors.New("the cluster balances itself")
	ErrPlanOutdated     = errors.New("the cluster has changed since the plan")

	ErrUnknownGroup      = errors.New("there is no such group")
	ErrGroupType         = errors.New("the group is of another type")
	ErrGroupHasMembers   = errors.New("the group has members")
	ErrNoCommittedOffset = errors.New("there is no committed offset")
)

// refusal is one of the reasons, with a text that has the details.
type refusal struct {
	reason error
	text   string
}

func refuse(reason error, format string, args ...any) error {
	return &refusal{reason, fmt.Sprintf(format, args...)}
}

func (r *refusal) Error() string { return r.text }
func (r *refusal) Unwrap() error { return r.reason }

// TopicError is a broker's error for one topic.
type TopicError struct {
	Topic string
	Err   error
}

// Error returns the topic with the broker's error.
func (e *TopicError) Error() string { return fmt.Sprintf("%s: %v", e.Topic, e.Err) }

// Unwrap returns the broker's error.
func (e *TopicError) Unwrap() error { return e.Err }

// responseError returns the error in a response, nil if there is none.
func responseError(code int16, message *string) error {
	return fault.WithBrokerMessage(kerr.ErrorForCode(code), stringOrEmpty(message))
}

func stringOrEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
