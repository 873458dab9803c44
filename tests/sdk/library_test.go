//go:build integration

package sdk_test

import (
	"context"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
)

// These tests hold the places where the SDK must differ from the defaults of franz-go.

// commitWithoutEpoch commits as 'troupe group reset' does.
func commitWithoutEpoch(t *testing.T, c *chaos.Cluster, group, topic string, offset int64) {
	t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, offset, -1)
	if err := kadm.NewClient(c.NewClient()).CommitAllOffsets(t.Context(), group, offsets); err != nil {
		t.Fatal(err)
	}
}

func TestACommitWithoutAnEpochIsComparedWithTheLog(t *testing.T) {
	type handler = func(context.Context, sdk.Record[string]) error
	consume := func(ctx context.Context, g *sdk.Group[string], h handler) error { return g.Consume(ctx, h) }
	transact := func(ctx context.Context, g *sdk.Group[string], h handler) error { return g.Transact(ctx, h) }
	for name, test := range map[string]struct {
		run          func(context.Context, *sdk.Group[string], handler) error
		commit, want int64
	}{
		"past the end":                  {consume, 9, 8},
		"past the end in a transaction": {transact, 500, 8},
		"at the end":                    {consume, 8, 0},
		"within the log":                {consume, 5, 3},
	} {
		t.Run(name, func(t *testing.T) {
			oneNode(t, func(t *testing.T, c *chaos.Cluster) {
				c.CreateTopic("in", 1)
				c.Write("in", records(8, 2)...)
				commitWithoutEpoch(t, c, "g", "in", test.commit)
				group := texts(connect(t, c), "in").Group("g")
				var handled atomic.Int64
				background(t, func(ctx context.Context) error {
					return test.run(ctx, group, func(context.Context, sdk.Record[string]) error {
						handled.Add(1)
						return nil
					})
				})
				time.Sleep(time.Minute)
				if got := handled.Load(); got != test.want {
					t.Errorf("%d records are handled, want %d", got, test.want)
				}
				c.Write("in", records(1, 1)...)
				time.Sleep(time.Minute)
				if got := handled.Load(); got != test.want+1 {
					t.Errorf("after one more, %d records are handled, want %d", got, test.want+1)
				}
			})
		})
	}
}

// closedByProxy is a connection that a proxy has accepted while its target is down.
type closedByProxy struct{ net.Conn }

func (closedByProxy) Write(b []byte) (int, error) { return len(b), nil }
func (closedByProxy) Read([]byte) (int, error)    { return 0, io.EOF }

// behindProxy returns a dialer whose connections always open.
func behindProxy(c *chaos.Cluster) kgo.Opt {
	return kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		if conn, err := c.DialContext(ctx, network, address); err == nil {
			return conn, nil
		}
		conn, _ := net.Pipe()
		return closedByProxy{conn}, nil
	})
}

func TestClientsOutlastAnOutageBehindAProxy(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("in", 1)
		c.CreateTopic("unused", 1)
		client := connect(t, c, behindProxy(c), kgo.RecordDeliveryTimeout(time.Hour))
		var handled atomic.Int64
		background(t, func(ctx context.Context) error {
			return texts(client, "in").Group("g").Consume(ctx, func(context.Context, sdk.Record[string]) error {
				handled.Add(1)
				return nil
			})
		})
		produce := func(topic string) error { return texts(client, topic).Produce(t.Context(), "key", "value") }
		if err := produce("in"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)

		c.Kill(1)
		results := make(chan error, 2)
		go func() { results <- produce("in") }()
		go func() { results <- produce("unused") }()
		time.Sleep(4 * time.Minute)
		_, err := sdk.Connect(context.Background(), c.Addrs()[0], behindProxy(c), kgo.WithLogger(silent{}))
		if err == nil || !strings.Contains(err.Error(), "is TLS or SASL missing") {
			t.Errorf("a first connection returns %v", err)
		}
		c.Start(1)
		for range 2 {
			if err := <-results; err != nil {
				t.Error(err)
			}
		}
		eventually(t, 5*time.Minute, "both records are handled", func() bool { return handled.Load() == 2 })
	})
}
