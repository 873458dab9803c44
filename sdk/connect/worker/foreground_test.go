//go:build integration

package worker_test

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestARunOutlastsAnOutageAtItsStart(t *testing.T) {
	t.Parallel()
	outage, isUp, source := connect.Unavailable(connect.Invalid("topic", "it is down")), &atomic.Bool{}, *counterSource
	source.Check = func(_ context.Context, task *connect.Task) error {
		if task.Config.Int("count") == 0 {
			return errors.Join(outage, connect.Invalid("count", "it is wrong"))
		}
		return errors.Join(outage)
	}
	source.OpenSource = func(ctx context.Context, task *connect.SourceTask) (connect.Source, error) {
		if !isUp.Load() {
			return nil, outage
		}
		return counterSource.OpenSource(ctx, task)
	}
	client, err := sdk.Connect(t.Context(), embed.Start(t).Addrs()[0])
	must(t, err)
	defer client.Close()
	run := func(count string) (*worker.Foreground, error) {
		return worker.Run(t.Context(), worker.Options{Client: client, Name: "run", Connectors: []*connect.Connector{&source},
			Log: slog.New(slog.DiscardHandler)}, connecttest.Settings("name=in", "connector.class=CounterSource", "topic=t", count))
	}
	if _, err := run("count=0"); err == nil {
		t.Fatal("an outage hides a wrong setting")
	}
	f, err := run("count=3")
	must(t, err)
	defer f.Close()
	wait.Until(t, time.Minute, "a failure", func() bool { return f.Statuses()[0].Tasks[0].Failures > 0 })
	isUp.Store(true)
	wait.Until(t, time.Minute, "the records", func() bool { return f.Statuses()[0].Tasks[0].Records == 3 })
}
