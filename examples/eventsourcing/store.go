package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"unicode/utf8"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

var errConflict = errors.New("the account has changed")

// accountName excludes wildcards, which would load the events of other accounts.
var accountName = regexp.MustCompile(`^[\w-]+$`)

// store keeps events in a stream, with one subject for each account.
type store struct {
	js     jetstream.JetStream
	stream jetstream.Stream
	prefix string
}

// openStore creates the stream unless it exists. It sets no limits, so events never expire.
func openStore(ctx context.Context, conn *nats.Conn, name string, replicas int) (*store, error) {
	js, err := jetstream.New(conn)
	if err != nil {
		return nil, err
	}
	stream, err := js.CreateStream(ctx, jetstream.StreamConfig{
		Name: name, Subjects: []string{name + ".>"}, Replicas: replicas,
	})
	if err != nil {
		return nil, err
	}
	return &store{js: js, stream: stream, prefix: name + "."}, nil
}

// handle runs a command, and starts over after a conflict. A command takes effect at most once, so
// the caller can send it again after a timeout.
func (s *store) handle(ctx context.Context, c command) error {
	if c.id == "" || !utf8.ValidString(c.id) { // JSON would store other bytes
		return fmt.Errorf("command %q: the ID must be text, and not empty", c.id)
	}
	for {
		a, err := s.load(ctx, c.account)
		if err != nil {
			return err
		}
		if amount, isApplied := a.applied[c.id]; isApplied {
			if amount != c.amount {
				return fmt.Errorf("command %q: the ID was used for an amount of %d", c.id, amount)
			}
			return nil
		}
		e, err := a.decide(c)
		if err != nil {
			return err
		}
		if err := s.append(ctx, a, e); !errors.Is(err, errConflict) {
			return err
		}
	}
}

// load replays the events of one account.
func (s *store) load(ctx context.Context, name string) (*account, error) {
	if !accountName.MatchString(name) {
		return nil, fmt.Errorf("account %q: use only ASCII letters, digits, _ and -", name)
	}
	a := &account{name: name, applied: map[string]int64{}}
	for {
		next, err := s.stream.GetMsg(ctx, a.version+1, jetstream.WithGetMsgSubject(s.prefix+name))
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			return a, nil
		}
		if err != nil {
			return nil, err
		}
		var e event
		if err := json.Unmarshal(next.Data, &e); err != nil {
			return nil, fmt.Errorf("event %d: %w", next.Sequence, err)
		}
		a.apply(e, next.Sequence)
	}
}

// append stores an event, or returns errConflict if the account has changed since it was loaded.
// The broker compares the version and appends in one step.
func (s *store) append(ctx context.Context, a *account, e event) error {
	data, err := json.Marshal(e)
	if err != nil {
		return err
	}
	_, err = s.js.Publish(ctx, s.prefix+a.name, data, jetstream.WithExpectLastSequencePerSubject(a.version))
	if errors.Is(err, &jetstream.APIError{ErrorCode: jetstream.JSErrCodeStreamWrongLastSequence}) {
		return errConflict
	}
	return err
}
