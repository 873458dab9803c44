//go:build integration

package kinds

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	natsReplicas = 3
	// natsPatience ends a request, since one that a stopping node has got is never answered.
	natsPatience = 4 * time.Second
	natsKept     = 10
)

func init() {
	register(kind{name: "limits", title: "NATS stream with limits",
		promise: "The stream has just its newest messages, under the sequences that were acknowledged.",
		build: func(s *site) workload {
			return &natsLimits{natsClient{site: s, streams: []string{"LIMITS"}}, s.newLedger(), map[int]uint64{}}
		}})
}

// natsClient is the connection of a workload to its streams. A stream's subject is its name.
type natsClient struct {
	site    *site
	streams []string
	js      jetstream.JetStream
}

func (n *natsClient) start(context.Context) error {
	conn, err := nats.Connect(strings.Join(n.site.nats, ","), nats.UserInfo(adminUser, adminPassword),
		nats.MaxReconnects(-1), nats.ReconnectWait(pace), nats.ReconnectBufSize(-1), nats.Timeout(natsPatience))
	if err == nil {
		n.js, err = jetstream.New(conn, jetstream.WithDefaultTimeout(natsPatience))
	}
	return err
}

func (n *natsClient) stop() {
	if n.js != nil {
		n.js.Conn().Close()
		n.js = nil
	}
}

// administer connects a stopped workload, and calls a function for each of its streams.
func (n *natsClient) administer(ctx context.Context, do func(ctx context.Context, stream string) error) error {
	if err := insist(ctx, func() error { return n.start(ctx) }); err != nil {
		return err
	}
	defer n.stop()
	for _, stream := range n.streams {
		if err := insist(ctx, func() error { return do(context.WithoutCancel(ctx), stream) }); err != nil {
			return fmt.Errorf("%s: %w", stream, err)
		}
	}
	return nil
}

func (n *natsClient) remove(ctx context.Context) error {
	return n.administer(ctx, func(ctx context.Context, stream string) error {
		if err := n.js.DeleteStream(ctx, stream); !errors.Is(err, jetstream.ErrStreamNotFound) {
			return err
		}
		return nil
	})
}

func (n *natsClient) plantLoss(ctx context.Context) error {
	return n.administer(ctx, func(ctx context.Context, name string) error {
		stream, err := n.js.Stream(ctx, name)
		if err != nil {
			return err
		}
		return stream.Purge(ctx)
	})
}

func (n *natsClient) publish(ctx context.Context, stream string, id int) (sequence uint64, err error) {
	ack, err := n.js.Publish(context.WithoutCancel(ctx), stream, []byte(strconv.Itoa(id)))
	if err != nil {
		return 0, err
	}
	return ack.Sequence, nil
}

// messages returns the IDs of a stream's messages from a sequence on, by sequence.
func (n *natsClient) messages(ctx context.Context, name string, from uint64) (map[uint64]int, error) {
	stream, err := n.js.Stream(ctx, name)
	if err != nil {
		return nil, err
	}
	for ids := map[uint64]int{}; ; {
		m, err := stream.GetMsg(ctx, from, jetstream.WithGetMsgSubject(name))
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			return ids, nil
		}
		if err != nil {
			return nil, err
		}
		ids[m.Sequence], _ = strconv.Atoi(string(m.Data))
		from = m.Sequence + 1
	}
}

type natsLimits struct {
	natsClient
	ledger    *ledger
	sequences map[int]uint64
}

func (l *natsLimits) create(ctx context.Context) error {
	return l.administer(ctx, func(ctx context.Context, name string) error {
		_, err := l.js.CreateStream(ctx, jetstream.StreamConfig{Name: name, MaxMsgs: natsKept, Replicas: natsReplicas})
		return err
	})
}

func (l *natsLimits) step(ctx context.Context) error {
	return l.ledger.record(func(id int) (err error) {
		l.sequences[id], err = l.publish(ctx, l.streams[0], id)
		return err
	})
}

func (l *natsLimits) check(ctx context.Context) error {
	stored, err := l.messages(ctx, l.streams[0], 1)
	if err != nil {
		return err
	}
	if len(stored) > natsKept {
		return fmt.Errorf("the stream has %d messages, with a limit of %d", len(stored), natsKept)
	}
	seen, sequences, last := slices.Collect(maps.Values(stored)), slices.Sorted(maps.Keys(stored)), uint64(0)
	for _, id := range l.ledger.owed() {
		switch sequence := l.sequences[id]; {
		case sequence <= last:
			return final{fmt.Errorf("%d got the sequence %d after %d", id, sequence, last)}
		case len(stored) == natsKept && sequence < sequences[0]:
			seen = append(seen, id) // the limit has removed it
		case stored[sequence] != id:
			return fmt.Errorf("%d is missing at its sequence %d: the stream has %v", id, sequence, stored)
		}
		last = l.sequences[id]
	}
	return l.ledger.exactlyOnce(seen)
}
