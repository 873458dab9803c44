package broker

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/wait"
)

// awaitLinks waits until each node is connected to all others. A node serves as soon as it reaches
// the controller, but its replicas cannot follow a leader to which it has no link.
//
// It leaves out clusters in network namespaces, whose HTTP ports the test cannot reach, and those
// with other programs, which may lack the metric.
func (c *Cluster) awaitLinks() {
	c.t.Helper()
	lacksMetric := func(b *Broker) bool { return len(b.netnsCommand) > 0 || b.Program != "" }
	if len(c.Nodes) == 1 || slices.ContainsFunc(c.Nodes, lacksMetric) {
		return
	}
	for i, b := range c.Nodes {
		wait.For(c.t, time.Minute, fmt.Sprint("the links of node ", i+1), func() error {
			return b.checkLinks(len(c.Nodes) - 1)
		})
	}
}

var peersMetric = regexp.MustCompile(`(?m)^troupe_mesh_peers .*`)

// checkLinks returns an error unless the node is connected to so many others.
func (b *Broker) checkLinks(want int) error {
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	r, err := client.Get("http://" + b.HTTP + "/metrics")
	if err != nil {
		return err
	}
	defer r.Body.Close()
	metrics, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	if line := string(peersMetric.Find(metrics)); line != fmt.Sprint("troupe_mesh_peers ", want) {
		return fmt.Errorf("/metrics answers %s with %q, want %d peers", r.Status, line, want)
	}
	return nil
}

// AwaitCoordinators waits until no coordinator of groups or transactions is loading. A new cluster
// has none, so call it after the first group or transaction, which creates their topic.
func AwaitCoordinators(t *testing.T, client *kgo.Client) {
	t.Helper()
	admin := kadm.NewClient(client)
	wait.For(t, time.Minute, "the coordinators", func() error {
		if _, err := admin.ListGroups(t.Context()); err != nil {
			return err
		}
		_, err := admin.ListTransactions(t.Context(), nil, nil)
		return err
	})
}
