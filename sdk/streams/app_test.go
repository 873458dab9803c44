//go:build integration

package streams_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

// running is a copy of an application in a test.
type running struct {
	*streams.App
	client *sdk.Client
	cancel context.CancelFunc
	// done is closed when err is set.
	done chan struct{}
	err  error
}

// startApp runs a copy of the application "app" until the test ends. It gets a new directory unless
// the settings name one.
func startApp(t *testing.T, cluster *embed.Cluster, topology *streams.Topology, config streams.Config) *running {
	t.Helper()
	if config.Dir == "" && !config.InMemory {
		config.Dir = t.TempDir()
	}
	client, err := sdk.Connect(t.Context(), strings.Join(cluster.Addrs(), ","))
	if err != nil {
		t.Fatal(err)
	}
	app, err := streams.NewApp(client, "app", topology, config)
	if err != nil {
		t.Fatal(err)
	}
	return runApp(t, client, app)
}

// runApp runs a copy until the test ends, and then closes its client.
func runApp(t *testing.T, client *sdk.Client, app *streams.App) *running {
	ctx, cancel := context.WithCancel(context.Background())
	r := &running{App: app, client: client, cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		r.err = app.Run(ctx)
	}()
	t.Cleanup(func() {
		cancel()
		<-r.done
		client.Close()
	})
	return r
}

// stop ends the copy, which must not have failed.
func (r *running) stop(t *testing.T) {
	t.Helper()
	r.cancel()
	<-r.done
	if r.err != nil {
		t.Fatal(r.err)
	}
}

// failure waits for the copy to end by itself, and returns its error.
func (r *running) failure(t *testing.T) error {
	t.Helper()
	select {
	case <-r.done:
	case <-time.After(time.Minute):
		t.Fatal("the application is still running")
	}
	return r.err
}

// byKey returns the committed values of each key of a topic as text.
func byKey(cluster *embed.Cluster, topic string) string {
	values := map[string][]string{}
	for _, r := range cluster.ReadAll(topic) {
		values[string(r.Key)] = append(values[string(r.Key)], string(r.Value))
	}
	return fmt.Sprint(values)
}

// wordCount counts the words of the topic "lines" into the topic "counts".
func wordCount() *streams.Topology {
	t := streams.NewTopology()
	lines := streams.From(t, "lines", sdk.String(), sdk.String())
	words := streams.FlatMapValues(lines, func(_, line string) []string { return strings.Fields(line) }, sdk.String())
	byWord := streams.GroupBy(words, "by-word", func(_, word string) string { return word }, sdk.String())
	streams.Count(byWord, "counts").Stream().To("counts")
	return t
}

func TestCountsContinueOnAnEmptyDiskAndWithAnotherCopy(t *testing.T) {
	t.Parallel()
	cluster := embed.Start(t)
	cluster.CreateTopic("lines", 3)
	cluster.CreateTopic("counts", 2)
	counts := func() string { return byKey(cluster, "counts") }
	cluster.Write("lines", kgo.StringRecord("a b a"), kgo.StringRecord("c"))
	first := startApp(t, cluster, wordCount(), streams.Config{})
	wait.Equal(t, time.Minute, "map[a:[1 2] b:[1] c:[1]]", counts)
	first.stop(t)

	cluster.Write("lines", kgo.StringRecord("a c"))
	second := startApp(t, cluster, wordCount(), streams.Config{})
	wait.Equal(t, time.Minute, "map[a:[1 2 3] b:[1] c:[1 2]]", counts)
	startApp(t, cluster, wordCount(), streams.Config{})
	cluster.Write("lines", kgo.StringRecord("b"))
	wait.Equal(t, time.Minute, "map[a:[1 2 3] b:[1 2] c:[1 2]]", counts)
	second.stop(t)
	cluster.Write("lines", kgo.StringRecord("a b c"))
	wait.Equal(t, time.Minute, "map[a:[1 2 3 4] b:[1 2 3] c:[1 2 3]]", counts)
	cluster.AwaitGroup("app")
}

func TestMissingInputIsAnErrorAtTheStart(t *testing.T) {
	t.Parallel()
	err := startApp(t, embed.Start(t), wordCount(), streams.Config{}).failure(t)
	if err == nil || !strings.Contains(err.Error(), "troupe topic create lines") {
		t.Fatal(err)
	}
}
