//go:build integration

package worker_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

const (
	oldBehavior = "keeps the defaults and formats of Troupe 0.3.0"
	newBehavior = "get Java's defaults"
)

var vendorFile = []string{"connector.class=com.vendor.Numbers", "count=0", "topic=t"}

func startWithVendor(t *testing.T) *connecttest.Cluster {
	source := *counterSource
	source.Java = []connect.JavaClass{{Name: "com.vendor.Numbers"}}
	return connecttest.StartWith(t, worker.Options{Connectors: []*connect.Connector{&source}})
}

func requireBehavior(t *testing.T, w *worker.Worker, name, want string) {
	t.Helper()
	settings := connecttest.Settings(append(vendorFile, "name="+name)...)
	reviewed := w.Review(t.Context(), settings).Behavior
	_, _, err := w.Put(t.Context(), name, settings)
	must(t, err)
	if got := w.Behavior(name); !strings.Contains(got, want) || reviewed != got {
		t.Errorf("%s has the behavior %q, and its review %q", name, got, reviewed)
	}
}

func TestANameKeepsItsBehavior(t *testing.T) {
	t.Parallel()
	c := startWithVendor(t)
	other := c.AddWorker("other")
	writeOffsets(c, "replaced", map[string]string{"edition": `"0.6"`}) // before its row of 0.3.0
	for _, name := range []string{"purged", "reset", "deleted", "replaced"} {
		const rowOf030 = `{"settings":{"name":%q,"connector.class":"com.vendor.Numbers","count":"0","topic":"t"},` +
			`"tasks":1,"target":"STOPPED","change":"1"}`
		c.Broker.Write("troupe-connect-configs", kgo.KeyStringRecord(name, fmt.Sprintf(rowOf030, name)))
		remove := c.Worker.Delete
		switch name {
		case "purged":
			remove = c.Worker.Purge
		case "reset":
			must(t, c.Worker.ResetOffsets(t.Context(), name))
		}
		must(t, remove(t.Context(), name))
		requireBehavior(t, other, name, oldBehavior)
	}
	requireBehavior(t, c.Worker, "new", newBehavior)
	must(t, c.Worker.Purge(t.Context(), "new"))
	requireBehavior(t, other, "new", newBehavior)
	for _, setting := range []string{"behavior=java", "behavior=troupe", "connector.class=CounterSource"} {
		c.Put("new", append(vendorFile, setting)...)
		if got := c.Worker.Behavior("new"); got != "" {
			t.Errorf("%s gives %q", setting, got)
		}
	}
}
