//go:build integration

package registry_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/registry/subjects"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/tests/long"
)

// registrants are clients that register over HTTP until they are stopped.
type registrants struct {
	t     *testing.T
	nodes []*sr.Client
	stop  func()

	mu    sync.Mutex
	acked map[int]sr.SubjectSchema // by id
	// served counts the acknowledgements of each node, by its number.
	served map[int]int
}

func clientsOf(t *testing.T, cluster *embed.Cluster) (nodes []*sr.Client) {
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	for _, url := range cluster.RegistryURLs() {
		client, err := sr.NewClient(sr.URLs(url), sr.HTTPClient(&http.Client{Transport: transport, Timeout: time.Minute}))
		if err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, client)
	}
	return nodes
}

func startRegistrants(t *testing.T, cluster *embed.Cluster, count int) *registrants {
	r := &registrants{t: t, nodes: clientsOf(t, cluster), acked: map[int]sr.SubjectSchema{}, served: map[int]int{}}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	r.stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(r.stop)
	for client := range count {
		running.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				r.register(ctx, client%len(r.nodes)+1, fmt.Sprint("subject-", i%4), check.SchemaText(fmt.Sprint(client, "/", i)))
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	return r
}

func (r *registrants) register(ctx context.Context, node int, subject, text string) {
	id, err := r.nodes[node-1].RegisterSchema(ctx, subject, sr.Schema{Schema: text}, -1, -1)
	var refusal *sr.ResponseError
	if errors.As(err, &refusal) && refusal.StatusCode < http.StatusInternalServerError {
		r.t.Errorf("node %d refuses %s: %v", node, text, err)
	}
	if err != nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if other, taken := r.acked[id]; taken {
		r.t.Errorf("%s and %s both have the id %d", text, other.Schema.Schema, id)
	}
	r.acked[id] = sr.SubjectSchema{Subject: subject, Schema: sr.Schema{Schema: text}}
	r.served[node]++
}

// awaitServed waits until each node except one has acknowledged further versions.
func (r *registrants) awaitServed(except int) {
	r.t.Helper()
	served := func() map[int]int {
		r.mu.Lock()
		defer r.mu.Unlock()
		return maps.Clone(r.served)
	}
	before, deadline := served(), time.Now().Add(time.Minute)
	for node := 1; node <= len(r.nodes); node++ {
		for node != except && served()[node] < before[node]+6 {
			if time.Now().After(deadline) {
				r.t.Fatalf("node %d takes no registrations", node)
			}
			time.Sleep(5 * time.Millisecond)
		}
	}
}

// checkAcked requires every acknowledged version on every node.
func (r *registrants) checkAcked() {
	r.stop()
	for i, node := range r.nodes {
		all, err := node.AllSchemas(r.t.Context())
		if err != nil {
			r.t.Fatal(err)
		}
		missing := maps.Clone(r.acked)
		for _, v := range all {
			if want, acked := r.acked[v.ID]; acked && (want.Subject != v.Subject || want.Schema.Schema != v.Schema.Schema) {
				r.t.Errorf("node %d has %+v in place of %+v", i+1, v, want)
			}
			delete(missing, v.ID)
		}
		if len(missing) > 0 {
			r.t.Errorf("node %d lacks %v", i+1, missing)
		}
	}
}

func cutOff(node int, change func(a, b int)) {
	change(node, node%3+1)
	change(node, (node+1)%3+1)
}

func TestIDsStayUniqueThroughFailovers(t *testing.T) {
	cluster := embed.Start(t, embed.Nodes(3), embed.Registry())
	r := startRegistrants(t, cluster, 8)
	r.awaitServed(0)
	for range long.Rounds(t, 4, 1) {
		killed := cluster.KillLeader(message.SchemasTopic, 0)
		r.awaitServed(killed)
		cluster.Restart(killed)
		r.awaitServed(0)
	}
	leader := cluster.Leader(message.SchemasTopic, 0)
	cutOff(leader, cluster.CutLink)
	r.awaitServed(leader)
	cutOff(leader, cluster.RestoreLink)
	r.awaitServed(0)
	r.checkAcked()
}

func TestLookupsByIDSeeDeletionsAndOutlastTheLeader(t *testing.T) {
	cluster := embed.Start(t, embed.Nodes(3), embed.Registry())
	nodes, ctx := clientsOf(t, cluster), t.Context()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(nodes[0].RegisterSchema(ctx, "kept", sr.Schema{Schema: `"int"`}, -1, -1))
	for id := 2; id < 8; id++ {
		writer, reader := nodes[id%3], nodes[(id+1)%3]
		must(writer.RegisterSchema(ctx, "gone", sr.Schema{Schema: `"long"`}, -1, -1))
		must(writer.DeleteSubject(ctx, "gone", sr.SoftDelete))
		must(reader.SchemaByID(ctx, id))
		must(writer.DeleteSubject(ctx, "gone", sr.HardDelete))
		var refusal *sr.ResponseError
		if _, err := reader.SchemaByID(ctx, id); !errors.As(err, &refusal) || refusal.ErrorCode != int(subjects.SchemaNotFound) {
			t.Fatalf("the id %d after its deletion: %v", id, err)
		}
	}
	cluster.Kill(2)
	cluster.Kill(3)
	// A wait of a second for each would take longer than this.
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for range 100 {
		must(nodes[0].SchemaByID(ctx, 1))
		time.Sleep(time.Millisecond)
	}
}
