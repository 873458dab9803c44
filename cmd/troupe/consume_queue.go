package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/share"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// acknowledgements are the values of --ack.
var acknowledgements = map[string]kgo.AckStatus{"accept": kgo.AckAccept, "release": kgo.AckRelease, "reject": kgo.AckReject}

// checkQueueFlags refuses flags for what a share group decides.
func (s *consumeFlags) checkQueueFlags(c *cobra.Command) error {
	switch f := c.Flags(); {
	case s.queue == "" && f.Changed("ack"):
		return usagef("--ack needs --queue")
	case s.queue == "":
	case acknowledgements[s.ack] == 0:
		return usagef("--ack %s: write accept, release or reject", s.ack)
	case f.Changed("from"):
		return usagef("--from and --queue do not go together: a new group begins at its setting share.auto.offset.reset; see also 'troupe queue reset'")
	case f.Changed("read-committed"):
		return usagef("--read-committed and --queue do not go together: the group has the setting share.isolation.level")
	case s.group != "" || len(s.partitions) > 0 || f.Changed("to"):
		return usagef("--queue does not go together with --group, --partition or --to")
	}
	return nil
}

// queueConsumer reads as a member of a share group, and acknowledges what it has printed.
//
// It holds back releases until its end. The broker would otherwise deliver the same records again,
// ahead of later ones, until they are dead.
type queueConsumer struct {
	*recordPrinter
	flags    *consumeFlags
	topic    string
	ack      kgo.AckStatus
	stopping context.Context
	stop     context.CancelFunc
	// last is closed when the handler of the latest record returns. Only begin uses it.
	last    chan struct{}
	printed atomic.Int64
	// failure is the first error.
	failure atomic.Pointer[error]
}

// sharedRecord is in the context of a record from a share group.
type sharedRecord struct {
	deliveries int32
	// The record is printed when turn is closed. done is the turn of the next record.
	turn, done chan struct{}
}

type sharedRecordKey struct{}

// deliveryCount returns 0 for a record that is not from a share group.
func deliveryCount(r *kgo.Record) int32 {
	if shared, ok := cmp.Or(r.Context, context.Background()).Value(sharedRecordKey{}).(*sharedRecord); ok {
		return shared.deliveries
	}
	return 0
}

const (
	// queueFetchRecords is the most records that the command fetches at once.
	queueFetchRecords = 100
	// releasePatience is how long held releases wait for a ready record that does not arrive.
	releasePatience = 5 * time.Second
)

// runQueue reads as a member until the end, and leaves the group.
func (s *consumeFlags) runQueue(ctx context.Context, topic string, r *recordPrinter) error {
	signal.Ignore(syscall.SIGPIPE) // a closed pipe must not look like a worker's crash
	client, err := s.dial(ctx, kgo.FetchMaxWait(pollTimeout))
	if err != nil {
		return err
	}
	defer client.Close()
	if err := refuseMisspeltGroup(ctx, kadm.NewClient(client), s.queue, s.newGroup); err != nil {
		return err
	}
	topics, err := existingTopics(ctx, kadm.NewClient(client), topic)
	if err != nil {
		return err
	}
	m := &queueConsumer{recordPrinter: r, flags: s, topic: topic, ack: acknowledgements[s.ack]}
	m.stopping, m.stop = context.WithCancel(ctx)
	defer m.stop()
	config := share.Config{Kafka: client, Group: s.queue, Topic: topic, Parallel: queueFetchRecords,
		Begin: m.begin, Handle: m.handle, Fail: m.fail, Lost: m.lost, Warn: m.noteTrouble}
	if r.limited { // Kafka counts a delivery for a record that is fetched and not printed
		config.Parallel = 1
	}
	var watcher sync.WaitGroup
	if s.untilEnd || m.ack == kgo.AckRelease {
		watcher.Go(func() {
			// It has its own connections, since one that is cancelled would end a share session.
			err := s.withOperator(m.stopping, func(a *admin.Client) error {
				return m.awaitEnd(a, len(topics[topic].Partitions))
			})
			if err != nil && m.stopping.Err() == nil {
				m.fail(err)
			}
			m.stop()
		})
	}
	share.Run(m.stopping, config)
	watcher.Wait()
	return *cmp.Or(m.failure.Load(), new(error))
}

func (m *queueConsumer) fail(err error) {
	m.failure.CompareAndSwap(nil, &err)
	m.stop()
}

// lost ends a command that has an end, whose exit code promises the acknowledgements. Any other
// goes on: a broker that restarts can apply an acknowledgement, and then refuse its repetition.
func (m *queueConsumer) lost(err error) {
	if errors.Is(err, kerr.InvalidRecordState) && !m.limited && !m.flags.untilEnd {
		printEscaped(m.flags.wait.out, "troupe: warning: a printed record may be delivered again: %v\n", err)
		return
	}
	m.fail(fmt.Errorf("the last printed records are not acknowledged, and may be delivered again: %w", err))
}

// noteTrouble begins a wait for brokers, which the next answer to a fetch ends.
func (m *queueConsumer) noteTrouble(message string, keyValues ...any) {
	m.flags.wait.begin()
	m.flags.wait.Log(kgo.LogLevelWarn, message, keyValues...)
}

func (m *queueConsumer) begin(r *kgo.Record) {
	shared := &sharedRecord{turn: m.last, done: make(chan struct{})}
	m.last = shared.done
	r.Context = context.WithValue(context.Background(), sharedRecordKey{}, shared)
}

// handle prints records one at a time. One that is not printed goes back without a failure.
func (m *queueConsumer) handle(_ context.Context, r *kgo.Record, deliveries int) share.Result {
	shared := r.Context.Value(sharedRecordKey{}).(*sharedRecord)
	shared.deliveries = int32(deliveries)
	defer close(shared.done)
	if shared.turn != nil {
		<-shared.turn
	}
	if m.stopping.Err() != nil {
		return share.Return
	}
	if err := cmp.Or(m.format(m.out, r), m.out.Flush()); err != nil {
		if !errors.Is(err, syscall.EPIPE) { // the end of the reader is no error
			m.fail(err)
		}
		m.out.Reset(io.Discard) // the last flush would repeat the error
		m.stop()
		return share.Return
	}
	if m.printed.Add(1) == m.remaining {
		m.stop()
	}
	if m.ack == kgo.AckRelease {
		return share.Result{Ack: m.ack, After: math.MaxInt64}
	}
	return share.Result{Ack: m.ack}
}

// awaitEnd returns when no further record can be expected now.
func (m *queueConsumer) awaitEnd(a *admin.Client, partitions int) error {
	for seen, since := int64(0), time.Now(); delay.For(m.stopping, pollTimeout); {
		if printed := m.printed.Load(); printed > seen || (printed == 0 && !m.flags.untilEnd) {
			seen, since = printed, time.Now()
			continue
		}
		q, err := a.DescribeQueue(m.stopping, m.flags.queue)
		if errors.Is(err, admin.ErrUnknownGroup) || kerr.IsRetriable(err) {
			continue
		}
		if err != nil {
			return err
		}
		if q.Paused {
			printEscaped(m.flags.wait.out, "troupe: %s is paused: see 'troupe queue resume'\n", q.Name)
			return nil
		}
		held := int64(0)
		if m.ack == kgo.AckRelease {
			held = seen
		}
		due, begun := dueRecords(q, m.topic)
		if begun >= partitions && due <= held {
			return nil
		}
		if held > 0 && time.Since(since) > releasePatience {
			printEscaped(m.flags.wait.out, "troupe: warning: only %s could be locked and released: "+
				"'troupe queue peek' shows the others\n", text.Plural(held, "job"))
			return nil
		}
	}
	return nil
}

// dueRecords counts a topic's records that are ready or in flight, and the partitions in which the
// group has begun.
func dueRecords(q *admin.Queue, topic string) (due int64, begun int) {
	for _, p := range q.Partitions {
		switch {
		case p.Topic != topic || p.Lag == nil:
			continue
		case p.Records != nil:
			due += p.Records.Ready + p.Records.InFlight
		default:
			due += *p.Lag
		}
		begun++
	}
	return due, begun
}
