//go:build integration

// Package sdk_test tries package sdk on a bad day. The tests run on the virtual time of package
// chaos, so minutes take a moment. They are not in package sdk, whose tests import no broker.
package sdk_test

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
)

// oneNode runs a test against a node that has no faults but those of the test.
func oneNode(t *testing.T, test func(t *testing.T, c *chaos.Cluster)) {
	t.Helper()
	chaos.Run(t, chaos.Plan{Nodes: 1, Limit: 3 * time.Hour}, test)
}

// connect returns a client that is closed at the end of the test. It logs nothing.
func connect(t *testing.T, c *chaos.Cluster, options ...kgo.Opt) *sdk.Client {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	options = append([]kgo.Opt{kgo.Dialer(c.DialContext), kgo.WithLogger(silent{})}, options...)
	client, err := sdk.Connect(ctx, strings.Join(c.Addrs(), ","), options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

type silent struct{}

func (silent) Level() kgo.LogLevel              { return kgo.LogLevelNone }
func (silent) Log(kgo.LogLevel, string, ...any) {}

func texts(client *sdk.Client, topic string) *sdk.Topic[string] {
	return sdk.NewTopic(client, topic, sdk.String())
}

// records returns records whose values count from 0. keys is the number of different keys.
func records(count, keys int) (all []*kgo.Record) {
	for i := range count {
		all = append(all, kgo.KeyStringRecord("key "+strconv.Itoa(i%keys), strconv.Itoa(i)))
	}
	return all
}

// task is a function that runs beside the test.
type task struct {
	cancel context.CancelFunc
	ended  chan struct{}
	err    error
}

// background runs a function until stop or the end of the test.
func background(t *testing.T, run func(ctx context.Context) error) *task {
	ctx, cancel := context.WithCancel(context.Background())
	b := &task{cancel: cancel, ended: make(chan struct{})}
	go func() {
		b.err = run(ctx)
		close(b.ended)
	}()
	t.Cleanup(func() { b.stop() })
	return b
}

var errStillRuns = errors.New("the function still runs")

// result returns the function's error, or errStillRuns after a time.
func (b *task) result(within time.Duration) error {
	select {
	case <-b.ended:
		return b.err
	case <-time.After(within):
		return errStillRuns
	}
}

// stop ends the function's context and returns its error.
func (b *task) stop() error {
	b.cancel()
	return b.result(3 * time.Minute)
}

// eventually fails the test unless a condition holds within a time.
func eventually(t *testing.T, within time.Duration, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(within); !holds(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("after %v this is not true: %s", within, what)
		}
	}
}
