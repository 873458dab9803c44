// Package blocks asks brokers about the people and services that are blocked. It is no stable API.
package blocks

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/tagged"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// ErrUnsupported is the error for a broker that has no blocks.
var ErrUnsupported = errors.New("the broker cannot block users: it is Kafka, or Troupe 0.7.0 or older")

var field = tagged.Field{Tag: protocol.BlocksTag, Unsupported: ErrUnsupported, ReplyName: "the reply about blocks"}

// refusal is a broker's error code with its own message.
type refusal struct {
	code error
	text string
}

func (r refusal) Error() string { return r.text }
func (r refusal) Unwrap() error { return r.code }

// Ask sends a query. A refusal is an error that wraps one of package kerr.
func Ask(ctx context.Context, to kmsg.Requestor, query protocol.BlockQuery) (reply protocol.BlockReply, err error) {
	if err := field.Ask(ctx, to, query, &reply); err != nil {
		return reply, err
	}
	err = kerr.ErrorForCode(reply.Code)
	if err != nil && reply.Message != "" {
		err = refusal{err, strings.TrimSuffix(reply.Message, ".")}
	}
	return reply, err
}

// Check reports whether a block covers somebody. A broker without blocks has blocked nobody.
func Check(ctx context.Context, to kmsg.Requestor, who protocol.Visitor) (bool, error) {
	reply, err := Ask(ctx, to, protocol.BlockQuery{Check: &who})
	// Kafka before 2.8 lacks the request that carries the query.
	if err != nil && !errors.Is(err, ErrUnsupported) && !strings.Contains(err.Error(), "broker is too old") {
		return false, fmt.Errorf("ask whether the user is blocked: %w", err)
	}
	return reply.IsBlocked, nil
}

// IsRefusal reports whether a broker has refused a login because of a block.
func IsRefusal(err error) bool {
	return errors.Is(err, kerr.SaslAuthenticationFailed) && strings.Contains(err.Error(), protocol.BlockedText)
}
