//go:build integration

package worker_test

import (
	"context"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// heldSource is a counter whose task 1 waits before its first batch.
type heldSource struct {
	connect.Source
	held, released chan struct{}
}

func (s *heldSource) Poll(ctx context.Context) (connect.Batch, error) {
	if s.held != nil {
		close(s.held)
		s.held = nil
		<-s.released
	}
	return s.Source.Poll(ctx)
}

func TestFewerTasksFenceAllEarlierOnes(t *testing.T) {
	t.Parallel()
	c := connecttest.Start(t, counterSource)
	held, released := make(chan struct{}), make(chan struct{})
	holding := *counterSource
	holding.OpenSource = func(ctx context.Context, task *connect.SourceTask) (connect.Source, error) {
		source, err := counterSource.OpenSource(ctx, task)
		if task.Index == 1 {
			source = &heldSource{source, held, released}
		}
		return source, err
	}
	client, err := sdk.Connect(t.Context(), c.Broker.Addrs()[0])
	must(t, err)
	defer client.Close()
	settings := []string{"name=in", "connector.class=CounterSource", "topic=numbers", "value.converter=StringConverter"}
	old, err := worker.Run(t.Context(), worker.Options{Client: client, Connectors: []*connect.Connector{&holding}},
		connecttest.Settings(append(settings, "tasks.max=2", "count=1")...))
	must(t, err)
	defer old.Close()
	<-held
	c.AwaitValues("numbers", 1)
	c.Put("in", append(settings, "tasks.max=1", "count=2")...)
	c.AwaitValues("numbers", 2)
	close(released)
	c.Await("the old task's failure", func() bool { return strings.Contains(old.Statuses()[0].Tasks[1].Error, "started elsewhere") })
	if values := c.AwaitValues("numbers", 2); !slices.Equal(values, []string{"0:0", "0:1"}) {
		t.Errorf("the topic has %v", values)
	}
}

func TestTheOpenTransactionsOfKilledTasksDoNotDelayTheirSuccessors(t *testing.T) {
	t.Parallel()
	c := connecttest.Start(t)
	c.Worker.Close()
	for _, id := range []string{"troupe-connect-in-0", "troupe-connect-in-1"} {
		killed := c.Broker.NewClient(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
		must(t, killed.BeginTransaction())
		must(t, killed.ProduceSync(t.Context(), &kgo.Record{Topic: "troupe-connect-offsets", Key: []byte(id)}).FirstErr())
	}
	client, err := sdk.Connect(t.Context(), c.Broker.Addrs()[0])
	must(t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	next, err := worker.Run(ctx, worker.Options{Client: client, Connectors: []*connect.Connector{counterSource}},
		connecttest.Settings("name=in", "connector.class=CounterSource", "topic=numbers", "tasks.max=2", "count=1"))
	must(t, err)
	defer next.Close()
	c.AwaitValues("numbers", 2)
}

func TestOnlyTheConnectorsLinkDrivers(t *testing.T) {
	t.Parallel()
	all := []string{"jackc/pgx", "parquet-go", "minio-go"}
	// An embedded broker has tiered storage, which needs the client for S3.
	for folder, drivers := range map[string][]string{".": all, "../..": all, "../../admin": all, "../../embed": all[:2]} {
		packages, err := exec.CommandContext(t.Context(), "go", "list", "-deps", folder).CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, packages)
		}
		for _, driver := range drivers {
			if strings.Contains(string(packages), driver) {
				t.Errorf("%s imports %s", folder, driver)
			}
		}
	}
}
