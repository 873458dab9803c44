//go:build integration

package txn_test

import (
	"context"
	"encoding/binary"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe-broker/troupe/internal/client/txn"
	"github.com/troupe-broker/troupe/sdk/embed"
)

// endHolder keeps the first EndTxn of a client from the broker, and breaks its connection.
type endHolder struct {
	net.Conn
	hasHeld *atomic.Bool
}

func (c endHolder) Write(request []byte) (int, error) {
	if kmsg.Key(binary.BigEndian.Uint16(request[4:])) == kmsg.EndTxn && !c.hasHeld.Swap(true) {
		return len(request), c.Close()
	}
	return c.Conn.Write(request)
}

func TestNoTransactionHasTheEpochOfAnUnansweredCommit(t *testing.T) {
	cluster := embed.Start(t)
	for name, c := range map[string]struct {
		versions *kversion.Versions
		want     txn.Outcome
	}{"same-epoch": {kversion.V3_9_0(), txn.Unknown}, "raised-epoch": {kversion.Stable(), txn.Committed}} {
		t.Run(name, func(t *testing.T) {
			cluster.CreateTopic(name, 1)
			var hasHeld atomic.Bool
			dial := func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := new(net.Dialer).DialContext(ctx, network, address)
				if err != nil {
					return nil, err
				}
				return endHolder{conn, &hasHeld}, nil
			}
			p := txn.NewProducer(txn.Config{ID: name, NewClient: func(own ...kgo.Opt) (*kgo.Client, error) {
				return kgo.NewClient(append(own, kgo.SeedBrokers(cluster.Addrs()...), kgo.Dialer(dial),
					kgo.MaxVersions(c.versions), txn.OneAttempt(func(int16) time.Duration { return time.Minute }))...)
			}})
			if err := p.Connect(t.Context()); err != nil {
				t.Fatal(err)
			}
			defer p.Disconnect()
			if err := p.Begin(t.Context()); err != nil {
				t.Fatal(err)
			}
			if err := p.Client().ProduceSync(t.Context(), &kgo.Record{Topic: name}).FirstErr(); err != nil {
				t.Fatal(err)
			}
			if outcome, err := p.Commit(t.Context()); outcome != c.want || !hasHeld.Load() {
				t.Fatalf("got the outcome %d, want %d: %v", outcome, c.want, err)
			}
			_ = p.Abort(t.Context()) // it must not make the client usable either
			if err := p.Begin(t.Context()); (err == nil) != (c.want == txn.Committed) {
				t.Fatalf("the next transaction begins with the error %v", err)
			}
		})
	}
}
