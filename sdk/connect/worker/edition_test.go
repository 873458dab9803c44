//go:build integration

package worker_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// startWithGaps runs a source whose default has changed. await checks the next task's value.
func startWithGaps(t *testing.T) (c *connecttest.Cluster, await func(name, want string)) {
	const gaps = "snapshot.after.gaps"
	source, opened := *counterSource, make(chan [2]string, 100)
	source.Java = []connect.JavaClass{{Name: "com.vendor.Numbers", Defaults: map[string]string{gaps: "false"},
		Settings: []connect.Setting{{Name: gaps, Kind: connect.Boolean}}}}
	source.OpenSource = func(ctx context.Context, task *connect.SourceTask) (connect.Source, error) {
		opened <- [2]string{task.Name, task.Config.Text(gaps)}
		return counterSource.OpenSource(ctx, task)
	}
	c = connecttest.StartWith(t, worker.Options{Connectors: []*connect.Connector{&source}})
	wanted := map[string]string{}
	return c, func(name, want string) {
		t.Helper()
		wanted[name] = want
		// The task of an earlier connector may have restarted meanwhile.
		for got := [2]string{}; got[0] != name; {
			select {
			case got = <-opened:
			case <-time.After(time.Minute):
				t.Fatalf("%s has not started", name)
			}
			value, note := wanted[got[0]], c.Worker.Behavior(got[0])
			if got[1] != value || strings.Contains(note, gaps+"=true") != (value == "true") {
				t.Errorf("%s has started with %q, want %q: %s", got[0], got[1], value, note)
			}
		}
	}
}

func TestAnInferredEditionOutlastsItsOffsets(t *testing.T) {
	t.Parallel()
	c, await := startWithGaps(t)
	const row = `{"settings":{"name":%q,"connector.class":"com.vendor.Numbers","count":"0","topic":"t",` +
		`"__troupe.java":"true"},"tasks":1,"target":"STOPPED","change":"1"}`
	for _, old := range []struct{ name, position, want string }{
		{"of4", `{"lsn":1}`, "true"}, {"of5", `{"lsn":1,"reads_once":true}`, "false"},
	} {
		c.Broker.Write("troupe-connect-offsets", kgo.KeyStringRecord(fmt.Sprintf(`{"edition":%q}`, old.name), "2"),
			kgo.KeyStringRecord(fmt.Sprintf(`[%q,{"server":"a"}]`, old.name), old.position))
		c.Broker.Write("troupe-connect-configs", kgo.KeyStringRecord(old.name, fmt.Sprintf(row, old.name)))
		must(t, c.Worker.ResetOffsets(t.Context(), old.name))
		must(t, c.Worker.SetState(t.Context(), old.name, worker.Running))
		await(old.name, old.want)
		must(t, c.Worker.Purge(t.Context(), old.name))
		c.Put(old.name, vendorFile...)
		await(old.name, old.want)
	}
}
