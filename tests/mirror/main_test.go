//go:build integration

// Package mirror tests mirrors between real clusters of Troupe, through the command and Kafka's
// protocol. East is the source, and west has the mirror. The tests M1 to M11 are failures that
// other products have had.
package mirror

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// patience bounds every wait.
const patience = time.Minute

// TestMain lets more tests run at once than there are cores, since they mostly wait.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "6"); err != nil {
		panic(err)
	}
	m.Run()
}

// region is one cluster.
type region struct {
	*broker.Cluster
	t *testing.T
	// bootstrap is the value of -b for commands, and login has the same for clients.
	bootstrap string
	login     []kgo.Opt
	// printed has the output of all commands.
	printed strings.Builder
	// sentinels counts the groups that awaitGroupsCopied has created.
	sentinels int
}

func newRegion(t *testing.T, nodes int, settings ...string) *region {
	t.Helper()
	places := make([]broker.Place, nodes)
	for i := range places {
		places[i].Data = t.TempDir()
	}
	defaults := []string{"journal.file.bytes=1048576", "journal.files=2", "offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2",
		"group.initial.rebalance.delay.ms=0", "log.initial.task.delay.ms=0", fmt.Sprintf("min.insync.replicas=%d", min(nodes, 2))}
	c := broker.NewCluster(t, places, append(defaults, settings...)...)
	return &region{Cluster: c, t: t, bootstrap: strings.Join(c.Addrs(), ",")}
}

// newPair returns two clusters of one node, and makes the test parallel.
func newPair(t *testing.T, settings ...string) (east, west *region) {
	t.Helper()
	t.Parallel()
	return newRegion(t, 1, settings...), newRegion(t, 1, settings...)
}

func (r *region) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *region) bounded() context.Context {
	ctx, cancel := context.WithTimeout(r.t.Context(), patience)
	r.t.Cleanup(cancel)
	return ctx
}

func (r *region) client(options ...kgo.Opt) *kgo.Client {
	r.t.Helper()
	return r.NewClient(r.t, slices.Concat(r.login, []kgo.Opt{kgo.WithContext(r.t.Context()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0), kgo.FetchMaxWait(200 * time.Millisecond)}, options)...)
}

// admin returns a client without cached metadata. The caller closes it.
func (r *region) admin() *kadm.Client { return kadm.NewClient(r.client()) }

// eventually repeats a check until it returns nil.
func (r *region) eventually(check func() error) {
	r.t.Helper()
	if err := wait.Poll(patience, check); err != nil {
		status, _ := r.try("mirror", "status", "m")
		r.t.Fatalf("%v\n%s", err, status)
	}
}

// try runs a command against the region. The error has its standard error.
func (r *region) try(args ...string) (string, error) {
	r.t.Helper()
	var out, problems bytes.Buffer
	c := broker.Command(r.t, append(args, "-b", r.bootstrap)...)
	c.Stdout = &out
	c.Stderr = &problems
	r.must(c.Start())
	defer time.AfterFunc(patience, func() { _ = c.Process.Kill() }).Stop()
	err := c.Wait()
	r.printed.WriteString(out.String() + problems.String())
	if err != nil {
		err = fmt.Errorf("troupe %s: %w\n%s%s", strings.Join(args, " "), err, &out, &problems)
	}
	return out.String(), err
}

func (r *region) troupe(args ...string) string {
	r.t.Helper()
	out, err := r.try(args...)
	r.must(err)
	return out
}

// refused runs a command that must fail with a reason.
func (r *region) refused(reason string, args ...string) {
	r.t.Helper()
	if out, err := r.try(args...); err == nil || !strings.Contains(err.Error(), reason) {
		r.t.Fatalf("troupe %s is not refused with %q: %v\n%s", strings.Join(args, " "), reason, err, out)
	}
}

func (r *region) decode(into any, args ...string) {
	r.t.Helper()
	r.must(json.Unmarshal([]byte(r.troupe(append(args, "--json")...)), into))
}

// mirror creates the mirror m.
func (r *region) mirror(source *region, flags ...string) (plan protocol.MirrorPlan) {
	r.t.Helper()
	r.decode(&plan, append([]string{"mirror", "create", "m", "--from", source.bootstrap}, flags...)...)
	return plan
}

func (r *region) promote(flags ...string) (p protocol.MirrorPromotion) {
	r.t.Helper()
	r.decode(&p, append([]string{"mirror", "promote", "m", "--yes", "--quiet-for", "100ms"}, flags...)...)
	return p
}

func (r *region) failover(flags ...string) (p protocol.MirrorPromotion) {
	r.t.Helper()
	r.decode(&p, append([]string{"mirror", "failover", "m", "--yes"}, flags...)...)
	return p
}

func (r *region) status() (s protocol.MirrorStatus) {
	r.t.Helper()
	r.decode(&s, "mirror", "status", "m")
	return s
}

// awaitStatus waits for a status that fits.
func (r *region) awaitStatus(what string, fits func(protocol.MirrorStatus) bool) (s protocol.MirrorStatus) {
	r.t.Helper()
	r.eventually(func() error {
		s = r.status()
		return unless(fits(s), "the status lacks %s: %+v", what, s)
	})
	return s
}

// awaitTopic waits until a topic has a state, and a problem with some words.
func (r *region) awaitTopic(topic string, state protocol.MirrorState, problem string) {
	r.t.Helper()
	r.awaitStatus(fmt.Sprintf("%s as %s with %q", topic, state, problem), func(s protocol.MirrorStatus) bool {
		t := topicOf(s, topic)
		return t.State == state && strings.Contains(t.Problem, problem)
	})
}

func (r *region) awaitGroup(group string, state protocol.MirrorState) {
	r.t.Helper()
	r.awaitStatus(fmt.Sprintf("%s as %s", group, state), func(s protocol.MirrorStatus) bool {
		return slices.ContainsFunc(s.Groups, func(g protocol.MirrorGroupStatus) bool { return g.Name == group && g.State == state })
	})
}

func topicOf(s protocol.MirrorStatus, name string) protocol.MirrorTopicStatus {
	for _, t := range s.Topics {
		if t.Name == name {
			return t
		}
	}
	return protocol.MirrorTopicStatus{}
}

func (r *region) restart() {
	r.t.Helper()
	r.kill()
	r.StartAll()
}

func (r *region) kill() {
	for _, node := range r.Nodes {
		node.Kill()
	}
}

func (r *region) quorumLeader() (leader int32) {
	r.t.Helper()
	client := r.client()
	defer client.Close()
	r.eventually(func() (err error) {
		leader, _, err = r.Quorum(r.bounded(), client)
		return unless(err == nil && leader > 0, "the quorum has no leader: %v", err)
	})
	return leader
}

// awaitInSync waits until each partition of a topic has so many in-sync replicas, and returns the
// leaders.
func (r *region) awaitInSync(topic string, replicas int) (leaders []int32) {
	r.t.Helper()
	client := r.client()
	defer client.Close()
	r.eventually(func() (err error) {
		var inSync [][]int32
		leaders, inSync, err = broker.Topic(r.bounded(), client, topic)
		differs := slices.ContainsFunc(inSync, func(nodes []int32) bool { return len(nodes) != replicas })
		return unless(err == nil && !differs && !slices.Contains(leaders, -1), "%s has the leaders %v and in sync %v: %v", topic, leaders, inSync, err)
	})
	return leaders
}

// unless returns an error unless a condition holds.
func unless(holds bool, format string, values ...any) error {
	if holds {
		return nil
	}
	return fmt.Errorf(format, values...)
}
