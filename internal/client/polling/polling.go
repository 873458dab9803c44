// Package polling polls a consumer of franz-go within the memory limit, and so that damaged
// records are an error. The SDK, sinks and commands share it. It is no stable API.
//
// franz-go counts CORRUPT_MESSAGE among the errors that pass, and repeats such a fetch for ever and
// in silence. It can only return all of these errors, and then it makes no pauses.
package polling

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/bounded"
	"github.com/troupe-broker/troupe/internal/client/clientconfig"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
)

const (
	// Limits of the pause after polls that had errors and no records.
	pauseMin = 2 * time.Millisecond
	pauseMax = 250 * time.Millisecond
	// unknownPatience is how long brokers may refuse a topic's id before it counts as deleted.
	unknownPatience = 5 * time.Second
)

// ErrDamaged is the error of a partition whose next records the broker cannot read.
var ErrDamaged = fmt.Errorf("the next records are damaged, and 'troupe doctor' names them: %w", kerr.CorruptMessage)

// Poller polls one client.
type Poller struct {
	*bounded.Consumer
	// pause comes before the next poll.
	pause time.Duration
	// unknown has the latest period in which each topic's id was refused.
	unknown map[string]period
}

type period struct{ first, last time.Time }

// New takes the arguments of [bounded.NewConsumer].
func New(name string, like *kgo.Client) *Poller {
	return &Poller{Consumer: bounded.NewConsumer(name, like)}
}

// Options must follow the other options of the client that p polls.
func (p *Poller) Options() []kgo.Opt {
	return append(p.Consumer.Options(), kgo.KeepRetryableFetchErrors())
}

// Poll is PollRecords of a client without Options, except that a partition can have ErrDamaged, and
// that the result can be empty. An outage is an error only within a kgo.ErrGroupSession.
func (p *Poller) Poll(ctx context.Context, most int) kgo.Fetches {
	delay.For(ctx, p.pause)
	fetches := p.Consumer.Poll(ctx, most)
	p.filter(fetches, time.Now())
	return fetches
}

// filter removes the errors that pass, and sets the next pause.
func (p *Poller) filter(fetches kgo.Fetches, now time.Time) {
	isRepeated := false
	for _, fetch := range fetches {
		for _, topic := range fetch.Topics {
			for i := range topic.Partitions {
				if err := topic.Partitions[i].Err; err != nil && isFetchRepeated(err) {
					isRepeated = true
					topic.Partitions[i].Err = p.lasting(topic.Topic, err, now)
				}
			}
		}
	}
	if isRepeated && fetches.NumRecords() == 0 {
		p.pause = delay.Backoff{Min: pauseMin, Max: pauseMax}.Next(p.pause)
	} else {
		p.pause = 0
	}
}

func isFetchRepeated(err error) bool {
	_, isOfGroup := errors.AsType[*kgo.ErrGroupSession](err)
	return !isOfGroup && (kerr.IsRetriable(err) || IsOutage(err))
}

// IsOutage reports whether the brokers, or the issuer of the login's secret, cannot be reached.
// franz-go keeps trying after such an error, and a group's member joins again.
func IsOutage(err error) bool {
	if fault.Incurable(err) || errors.Is(err, context.Canceled) {
		return false
	}
	_, isOfNetwork := errors.AsType[*net.OpError](err)
	return isOfNetwork || clientconfig.LacksSecret(err) ||
		fault.IsOneOf(err, io.EOF, io.ErrUnexpectedEOF, fault.ErrNoToken)
}

// lasting returns the error for the caller, or nil if it passes.
func (p *Poller) lasting(topic string, err error, now time.Time) error {
	switch {
	case errors.Is(err, kerr.CorruptMessage):
		return ErrDamaged
	case errors.Is(err, kerr.UnknownTopicID) && p.isDeleted(topic, now):
		return err
	}
	return nil
}

// isDeleted notes that a topic's id was refused, and reports whether that has lasted.
func (p *Poller) isDeleted(topic string, now time.Time) bool {
	refused := p.unknown[topic]
	if now.Sub(refused.last) > unknownPatience {
		refused.first = now
	}
	refused.last = now
	if p.unknown == nil {
		p.unknown = map[string]period{}
	}
	p.unknown[topic] = refused
	return now.Sub(refused.first) >= unknownPatience
}
