//go:build integration

package doctor

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/broker"
)

// startInRacks starts a node in each of these racks.
func startInRacks(t *testing.T, racks string, settings ...string) (*broker.Cluster, operator) {
	t.Helper()
	var places []broker.Place
	for _, rack := range racks {
		places = append(places, broker.Place{Data: t.TempDir(), NATS: true, Rack: string(rack)})
	}
	c := broker.NewCluster(t, places, append(settings, "journal.file.bytes=1048576", "journal.files=2")...)
	return c, operator{t, []string{"-b", strings.Join(c.Addrs(), ",")}}
}

// awaitOutput repeats a command until it has this exit code, and all parts in its output.
func (o operator) awaitOutput(command string, code int, parts ...string) string {
	o.Helper()
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		out, got := o.try(strings.Fields(command)...)
		if got == code && !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(out, part) }) {
			return out
		}
		if time.Since(began) > patience {
			o.Fatalf("troupe %s ended with %d, want %d and %q:\n%s", command, got, code, parts, out)
		}
	}
}

func TestCommandsMendTheRacks(t *testing.T) {
	t.Parallel()
	_, o := startInRacks(t, "abca")
	mend := func(kind admin.FindingKind, parts ...string) {
		t.Helper()
		found := o.await(kind).Findings[0]
		o.wantText(found, parts...)
		o.paste(found)
		o.await()
	}
	o.run("topic", "create", "orders", "--partitions", "4")
	o.await()
	o.awaitOutput("cluster what-if", 0, "a     1,4    2 of 3       nothing")
	o.awaitOutput("cluster what-if --rack a --node 2", 5, "rack a (nodes 1 and 4) and node 2 would stop the whole cluster")
	o.awaitOutput("cluster what-if --rack A", 1, `there is no rack "A": the nodes are in a, b and c`)
	o.awaitOutput("cluster what-if --node 9", 1, "there is no node 9")

	o.run("partition", "move", "orders/0", "--to", "1,2,4", "--wait")
	o.awaitOutput("cluster what-if --rack a", 4, "would stop 1 partition", "orders/0", "below-min-isr")
	mend(admin.FindingCrowdedRack, "warning", "The loss of rack a would stop 1 partition", "explicitly")
	o.run("config", "set", "topic", "orders", "min.insync.racks=3")
	mend(admin.FindingNoSpareRack, "orders")
	o.run("config", "set", "broker", "default", "preferred.racks=B")
	mend(admin.FindingPreferredRacks, "names B")
}

// The cluster has not fenced the node yet, but a script must not stop a second one.
func TestForecastCountsASilentNodeAsDown(t *testing.T) {
	t.Parallel()
	c, o := startInRacks(t, "abc")
	o.run("topic", "create", "orders")
	o.awaitOutput("cluster what-if --rack b", 0)
	c.Node(3).Signal(syscall.SIGSTOP)
	defer c.Node(3).Signal(syscall.SIGCONT)
	if out, code := o.try("cluster", "what-if", "--rack", "b"); code == 0 {
		t.Fatalf("rack b may be lost beside a frozen node:\n%s", out)
	}
}

// The forecast for a rack is compared with its real loss.
func TestForecastComesTrue(t *testing.T) {
	t.Parallel()
	c, o := startInRacks(t, "abc", "offsets.topic.replication.factor=1", "offsets.topic.num.partitions=6", "min.insync.replicas=1")
	o.run("topic", "create", "orders", "--partitions", "3")
	o.run("topic", "create", "single", "--partitions", "3", "--replicas", "1")
	var groups []string
	for i := range 8 {
		groups = append(groups, fmt.Sprint("gruppe-ä", i))
		o.run("group", "reset", groups[i], "--topic", "orders", "--to", "start")
	}
	o.awaitOutput("cluster status", 0, "under-replicated 0")
	var forecast admin.Forecast
	if err := json.Unmarshal([]byte(o.awaitOutput("cluster what-if --rack c --json", 4)), &forecast); err != nil {
		t.Fatal(err)
	}
	client := c.NewClient(t)
	coordinators := kadm.NewClient(client).FindGroupCoordinators(t.Context(), groups...)
	want := slices.DeleteFunc(groups, func(g string) bool { return coordinators[g].NodeID != 3 })
	if got := forecast.Outages[0].Groups; len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("the groups are %q, but node 3 coordinates %q", got, want)
	}

	c.Node(3).Kill()
	var after admin.Forecast
	out := o.awaitOutput("cluster what-if --node 3 --json", 0, "no-leader")
	if err := json.Unmarshal([]byte(out), &after); err != nil {
		t.Fatal(err)
	}
	isSame := func(a, b admin.StoppedPartition) bool { return a.Name() == b.Name() && a.Effect == b.Effect }
	if !slices.EqualFunc(after.Present.Partitions, forecast.Outages[0].Partitions, isSame) {
		t.Errorf("the forecast was %+v, and these have stopped: %+v", forecast.Outages[0].Partitions, after.Present.Partitions)
	}
	o.awaitOutput("cluster what-if", 5, "Down already: node 3.", "Stopped already", "1 of 3       the whole cluster")
	c.Node(2).Kill()
	o.awaitOutput("cluster what-if", 1, "no majority")
}

// A stream's state is in the partition of __stream_state that the forecast expects.
func TestForecastNamesStreams(t *testing.T) {
	t.Parallel()
	c, o := startInRacks(t, "abc", "offsets.topic.replication.factor=1", "min.insync.replicas=1")
	conn, err := nats.Connect(c.Node(1).NATS)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(patience))
	if err == nil {
		_, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "ORDERS", Subjects: []string{"orders.>"}, Replicas: 3})
	}
	if err == nil {
		_, err = js.CreateConsumer(t.Context(), "ORDERS", jetstream.ConsumerConfig{Durable: "billing"})
	}
	if err != nil {
		t.Fatal(err)
	}
	o.awaitOutput("partition list __stream_state", 0, "__stream_state/15")
	ends, err := kadm.NewClient(c.NewClient(t)).ListEndOffsets(t.Context(), "__stream_state")
	if err != nil {
		t.Fatal(err)
	}
	partitions := map[bool][]string{}
	for index, end := range ends["__stream_state"] {
		partitions[end.Offset > 0] = append(partitions[end.Offset > 0], fmt.Sprint("__stream_state/", index))
	}
	o.run(append([]string{"partition", "move", "--to", "1", "--wait"}, partitions[true]...)...)
	o.run(append([]string{"partition", "move", "--to", "2", "--wait"}, partitions[false]...)...)
	o.awaitOutput("cluster what-if --node 1", 4, "The NATS consumers of ORDERS cannot")
	o.awaitOutput("cluster what-if --node 2", 4, "The NATS consumers of some streams cannot")
}

func TestForecastNeedsRights(t *testing.T) {
	t.Parallel()
	dir, address := startSecured(t)
	o := operator{t, []string{"-b", filepath.Join(dir, "client.properties")}}
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("a long password"), 0o600); err != nil {
		t.Fatal(err)
	}
	o.run("topic", "create", "orders")
	o.run("user", "add", "anna", "--new-password-file", password)
	anna := operator{t, []string{"-b", address, "--ca", filepath.Join(dir, "security", "ca.pem"), "--user", "anna", "--password-file", password}}
	anna.awaitOutput("cluster what-if", 1, "lacks DESCRIBE on the cluster")
	o.run("acl", "allow", "anna", "describe", "cluster")
	anna.awaitOutput("cluster what-if", 1, "lacks DESCRIBE on some topics")
	o.run("acl", "allow", "anna", "describe", "topic", "*")
	anna.awaitOutput("cluster what-if", 1, "lacks DESCRIBE_CONFIGS on some topics")
	o.run("acl", "allow", "anna", "describe-configs", "topic", "*")
	anna.awaitOutput("cluster what-if", 0, "NODE  VOTERS-LEFT  WOULD-STOP", "3     2 of 3       nothing")
}
