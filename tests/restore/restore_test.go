//go:build integration

// Package restore tests docs/operate/restore.md with real processes: nodes that start from older
// copies of their data directories, records that are set aside, and the recovery of a cluster.
package restore

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/controller"
	"github.com/troupe-broker/troupe/actors/controller/rollback"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/node"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

const patience = 90 * time.Second

// cluster is three nodes with the topic orders, of one partition.
type cluster struct {
	*broker.Cluster
	t        *testing.T
	produced int
}

func newCluster(t *testing.T, settings ...string) *cluster {
	t.Parallel()
	places := []broker.Place{{Data: t.TempDir(), NATS: true}, {Data: t.TempDir(), NATS: true}, {Data: t.TempDir(), NATS: true}}
	c := &cluster{Cluster: broker.NewCluster(t, places, settings...), t: t}
	c.troupe("topic", "create", "orders", "--partitions", "1", "--replicas", "3", "-b", c.Node(1).Addr)
	return c
}

// NewClient returns a client whose writes end with their context, also if their outcome is unknown.
func (c *cluster) NewClient(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	if len(opts) == 0 { // a transactional producer cannot have this option
		opts = append(opts, kgo.AllowIdempotentProduceCancellation())
	}
	return c.Cluster.NewClient(t, opts...)
}

// troupe runs a command that must succeed, and returns its output.
func (c *cluster) troupe(args ...string) string {
	c.t.Helper()
	var problems strings.Builder
	command := broker.Command(c.t, args...)
	command.Stderr = &problems
	out, err := command.Output()
	if err != nil {
		c.t.Fatalf("troupe %s: %v\n%s", strings.Join(args, " "), err, &problems)
	}
	return string(out)
}

// produce writes the next hundred numbers, and waits until all replicas have them.
func (c *cluster) produce() {
	c.t.Helper()
	c.awaitInSync()
	var records []*kgo.Record
	for range 100 {
		c.produced++
		text := []byte(strconv.Itoa(c.produced))
		records = append(records, &kgo.Record{Topic: "orders", Key: text, Value: text, Headers: []kgo.RecordHeader{{Key: "n", Value: text}}})
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	if err := c.NewClient(c.t).ProduceSync(ctx, records...).FirstErr(); err != nil {
		c.t.Fatal(err)
	}
	c.awaitInSync()
}

func (c *cluster) awaitInSync() {
	c.t.Helper()
	client := c.NewClient(c.t)
	wait.Until(c.t, patience, "three replicas in sync and three voters", func() bool {
		_, inSync, err := broker.Topic(c.t.Context(), client, "orders")
		if err != nil || len(inSync[0]) != 3 {
			return false
		}
		_, voters, err := c.Quorum(c.t.Context(), client)
		return err == nil && len(voters) == 3
	})
}

// wantRecords requires the numbers from 1 to last, with their keys and headers.
func (c *cluster) wantRecords(last int) {
	c.t.Helper()
	c.awaitInSync()
	all := c.ReadAll(c.t, "orders", 1)
	for i, r := range all {
		if want := strconv.Itoa(i + 1); string(r.Value) != want || string(r.Key) != want || len(r.Headers) != 1 || string(r.Headers[0].Value) != want {
			c.t.Fatalf("record %d is %q: %q with %v", i+1, r.Key, r.Value, r.Headers)
		}
	}
	if len(all) != last {
		c.t.Fatalf("the topic has %d records, want %d", len(all), last)
	}
}

// stop stops nodes one after the other. Each hands its partitions over.
func (c *cluster) stop(nodes ...int32) {
	for _, n := range nodes {
		c.Node(n).Signal(syscall.SIGTERM)
		c.Node(n).Wait()
	}
}

// backUp returns a copy of a stopped node's directory.
func (c *cluster) backUp(n int32) string {
	c.t.Helper()
	to := filepath.Join(c.t.TempDir(), "copy")
	if err := os.CopyFS(to, os.DirFS(c.Node(n).Data)); err != nil {
		c.t.Fatal(err)
	}
	return to
}

func (c *cluster) stamps(data string) (rollback.Record, message.TopicID) {
	c.t.Helper()
	files, err := vfs.OS(data)
	if err != nil {
		c.t.Fatal(err)
	}
	format, err := node.ReadFormat(files)
	if err != nil {
		c.t.Fatal(err)
	}
	r, err := controller.ReadStamps(files)
	if err != nil {
		c.t.Fatal(err)
	}
	return r, format.Directory
}

// awaitWitnessed waits until a node has saved a later stamp than that of a backup.
func (c *cluster) awaitWitnessed(backup string, by int32) {
	c.t.Helper()
	own, directory := c.stamps(backup)
	wait.Until(c.t, patience, "a later stamp saved", func() bool {
		seen, _ := c.stamps(c.Node(by).Data)
		return seen.HasSeenLater(own, directory)
	})
}

// backUpMajority backs up nodes 2 and 3 at 100 records. It returns at 200, with all nodes running.
func (c *cluster) backUpMajority() (second, third string) {
	c.produce()
	c.stop(3, 2)
	second, third = c.backUp(2), c.backUp(3)
	c.StartAll()
	c.produce()
	c.awaitWitnessed(second, 1)
	c.awaitWitnessed(third, 1)
	return second, third
}

func TestOlderCopyOfTheLastLeaderCatchesUp(t *testing.T) {
	c := newCluster(t)
	c.produce()
	c.stop(3)
	backup := c.backUp(3)
	c.StartAll()
	c.produce()
	c.awaitWitnessed(backup, 1)
	c.awaitWitnessed(backup, 2)
	c.stop(1, 2, 3)
	c.Node(3).Data = backup
	c.StartAll()
	c.wantRecords(200)
	c.Node(3).AwaitLog("the data directory is an older copy")

	// The new id lasts, and the node leads like any other.
	c.stop(3)
	c.StartAll()
	c.awaitInSync()
	if n := strings.Count(c.Node(3).Log(), "the data directory is an older copy"); n != 1 {
		t.Errorf("the node was taken for an older copy %d times", n)
	}
}

func TestOlderCopiesOfAMajorityWaitForARecovery(t *testing.T) {
	long.Skip(t)
	c := newCluster(t)
	second, third := c.backUpMajority()
	c.Node(2).Kill()
	c.Node(3).Kill()
	c.Node(2).Data = second
	c.Node(3).Data = third
	// One after the other, so that each meets node 1 however slow the machine is.
	for _, n := range []int32{2, 3} {
		c.Node(n).Begin()
		c.Node(n).AwaitLog("the data directory is an older copy")
	}
	c.Node(3).AwaitLog("troupe cluster recover")
	for _, b := range c.Nodes {
		b.Kill()
	}

	all := []string{"cluster", "recover", "--data", third, "--data", c.Node(1).Data, "--data", second}
	plan := strings.Join(strings.Fields(c.troupe(all...)), " ")
	if !strings.Contains(plan, "Deleted users and replaced passwords") {
		t.Errorf("the plan does not warn of earlier users: %s", plan)
	}
	if !strings.Contains(plan, "orders/0 1 0 200 all that was acknowledged") || !strings.Contains(plan, "add --execute") {
		t.Fatalf("the plan is: %s", plan)
	}
	c.troupe(append(all, "--execute")...)
	c.StartAll()
	c.produce()
	c.wantRecords(300)
}

func TestRecoveryFromOneSurvivor(t *testing.T) {
	c := newCluster(t)
	c.produce()
	c.troupe("topic", "create", "single", "--partitions", "3", "--replicas", "1", "-b", c.Node(2).Addr)
	wait.Until(c.t, patience, "node 2 a witness of node 3", func() bool {
		seen, _ := c.stamps(c.Node(2).Data)
		return slices.ContainsFunc(seen.Seen, func(s message.Stamp) bool { return s.Node == 3 })
	})
	for _, n := range []int32{1, 3} {
		c.Node(n).Signal(syscall.SIGSTOP) // neither notices the other's end
	}
	for _, b := range c.Nodes {
		b.Kill()
	}
	var plan struct {
		Lost       []int
		Executed   bool
		Partitions []struct{ Topic, Outcome string }
	}
	if err := json.Unmarshal([]byte(c.troupe("cluster", "recover", "--data", c.Node(2).Data, "--execute", "--json")), &plan); err != nil {
		t.Fatal(err)
	}
	var outcomes []string
	for _, p := range plan.Partitions {
		outcomes = append(outcomes, p.Topic+" "+p.Outcome)
	}
	slices.Sort(outcomes)
	if want := []string{"orders in-sync", "single in-sync", "single no-replica", "single no-replica"}; !slices.Equal(outcomes, want) ||
		!slices.Equal(plan.Lost, []int{1, 3}) || !plan.Executed {
		t.Fatalf("the plan is %+v", plan)
	}

	c.Node(2).Start()
	c.Node(1).Data = t.TempDir()
	c.Node(1).Start()
	c.Node(3).Start() // it was not lost after all, and has its old metadata
	c.produce()
	c.wantRecords(200)
	c.Node(3).AwaitLog("the cluster was recovered on another node")
	c.Node(1).AwaitLog("troupe partition elect --unclean --all")
	c.troupe("partition", "elect", "--unclean", "--all", "-b", c.Node(2).Addr)
	client := c.NewClient(t)
	wait.Until(c.t, patience, "a leader for each partition", func() bool {
		leaders, _, err := broker.Topic(t.Context(), client, "single")
		return err == nil && !slices.Contains(leaders, -1)
	})
}

// TestRecoveryOnABackupWithASurvivorElsewhere starts the survivor first. It knows that the
// recovered directory is an older copy.
func TestRecoveryOnABackupWithASurvivorElsewhere(t *testing.T) {
	long.Skip(t)
	c := newCluster(t)
	second, _ := c.backUpMajority()
	c.stop(2, 3, 1)
	c.troupe("cluster", "recover", "--data", second, "--survivor", "1", "--execute")
	c.Node(2).Data = second
	c.Node(3).Data = t.TempDir()
	c.Node(1).Begin()
	c.Node(2).Start()
	c.Node(3).Start()
	c.awaitInSync()
	kept := len(c.ReadAll(t, "orders", 1))
	for _, f := range c.aside(1) {
		kept += int(f.Next - f.First)
	}
	if kept != 200 {
		t.Errorf("%d records are served or set aside", kept)
	}
}

// TestDivergedNodeKeepsItsRecords restores a majority while the only witness is down.
func TestDivergedNodeKeepsItsRecords(t *testing.T) {
	long.Skip(t)
	c := newCluster(t)
	second, third := c.backUpMajority()
	c.stop(1, 2, 3)
	survivor := c.Node(1).Data
	c.Node(2).Data = second
	c.Node(3).Data = third
	c.Node(2).Begin()
	c.Node(3).Start()
	c.Node(1).Begin()
	c.Node(1).AwaitLog("contradicts this node's")
	if code := c.Node(1).Wait(); code != 1 {
		t.Fatalf("node 1 ends with code %d", code)
	}

	c.Node(1).Data = t.TempDir()
	c.Node(1).Start()
	c.wantRecords(100)
	segments, err := filepath.Glob(filepath.Join(survivor, "topics", "*", "0", "*.log"))
	if err != nil {
		t.Fatal(err)
	}
	c.troupe(append([]string{"salvage", "produce", "orders/0", "--from", "100", "-b", c.Node(2).Addr}, segments...)...)
	c.wantRecords(200)
}

// TestRecoveryFromAStaleNodeSetsRecordsAside has node 2 return without high watermarks, as after a
// crash right after the write.
func TestRecoveryFromAStaleNodeSetsRecordsAside(t *testing.T) {
	long.Skip(t)
	c := newCluster(t)
	c.produce()
	c.stop(3)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	client := c.NewClient(t)
	for n := 101; n <= 110; n++ {
		text := []byte(strconv.Itoa(n))
		r := &kgo.Record{Topic: "orders", Key: text, Value: text, Headers: []kgo.RecordHeader{{Key: "n", Value: text}}}
		if err := client.ProduceSync(ctx, r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	c.stop(1, 2)
	if err := os.RemoveAll(filepath.Join(c.Node(2).Data, "metadata", "watermarks")); err != nil {
		t.Fatal(err)
	}
	c.troupe("cluster", "recover", "--data", c.Node(3).Data, "--execute")
	for _, n := range []int32{3, 2, 1} {
		c.Node(n).Start()
	}
	c.wantRecords(100)

	c.Node(2).AwaitLog("committed records set aside")
	files := c.aside(2)
	if len(files) != 1 || files[0].First != 100 || files[0].Next != 110 {
		t.Fatalf("set aside: %+v", files)
	}
	wantMetric(t, c.Node(2), "troupe_set_aside_records 10")
	c.troupe("salvage", "produce", "orders/0", files[0].Path, "-b", c.Node(1).Addr)
	c.wantRecords(110)
	if err := os.Remove(files[0].Path); err != nil {
		t.Fatal(err)
	}
	wantMetric(t, c.Node(2), "troupe_set_aside_records 0")
}

// TestReturningNodeKeepsWhatARecoveryLacks recovers from a backup. Node 3 then returns with a
// topic, a partition and a replica that the backup does not know.
func TestReturningNodeKeepsWhatARecoveryLacks(t *testing.T) {
	long.Skip(t)
	c := newCluster(t)
	at := []string{"-b", c.Node(1).Addr}
	run := func(args ...string) string { return c.troupe(append(args, at...)...) }
	write := func(partition, text string) {
		file := filepath.Join(t.TempDir(), "records")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		run("produce", partition, file)
	}
	run("topic", "create", "moved", "--partitions", "1", "--replicas", "1")
	run("partition", "move", "moved/0", "--to", "1", "--wait")
	c.produce()
	c.stop(1)
	backup := c.backUp(1)
	c.StartAll()
	run("partition", "move", "moved/0", "--to", "3", "--wait")
	run("topic", "create", "later", "--partitions", "1", "--replicas", "3")
	run("topic", "alter", "orders", "--partitions", "2")
	write("moved/0", "m\n")
	write("later/0", "l\nl\n")
	write("orders/1", "old\nold\nold\n")
	client := c.NewClient(t)
	wait.Until(c.t, patience, "all replicas in sync", func() bool {
		_, later, err := broker.Topic(t.Context(), client, "later")
		_, orders, other := broker.Topic(t.Context(), client, "orders")
		return err == nil && other == nil && len(later[0]) == 3 && len(orders) == 2 && len(orders[1]) == 3
	})
	c.stop(1, 3, 2)

	c.troupe("cluster", "recover", "--data", backup, "--execute")
	c.Node(1).Data = backup
	c.Node(2).Data = t.TempDir()
	c.Node(1).Start()
	c.Node(2).Start()
	run("topic", "alter", "orders", "--partitions", "2")
	write("orders/1", "new\nnew\nnew\n")
	c.Node(3).Start()
	wait.Until(c.t, patience, "1, 2 and 3 records set aside", func() bool {
		var sizes []int64
		for _, f := range c.aside(3) {
			sizes = append(sizes, f.Next-f.First)
		}
		slices.Sort(sizes)
		return slices.Equal(sizes, []int64{1, 2, 3})
	})
	if got := run("consume", "orders/1", "--from", "start", "--until-end"); got != "new\nnew\nnew\n" {
		t.Errorf("orders/1 has %q", got)
	}
}

// TestAMajorityServesAfterAPowerCut has only one replica in sync for acknowledgements, as by
// default. The nodes that return have synced all that was acknowledged.
func TestAMajorityServesAfterAPowerCut(t *testing.T) {
	long.Skip(t)
	c := newCluster(t, "min.insync.replicas=1")
	c.produce()
	for _, b := range c.Nodes {
		b.Signal(syscall.SIGSTOP) // none notices the end of another
	}
	for _, b := range c.Nodes {
		b.Kill()
	}
	c.Node(1).Begin()
	c.Node(2).Start()
	client := c.NewClient(t)
	wait.Until(c.t, patience, "a leader among the running nodes", func() bool {
		leaders, inSync, err := broker.Topic(t.Context(), client, "orders")
		return err == nil && leaders[0] > 0 && !slices.Contains(inSync[0], 3)
	})
	if got := len(c.ReadAll(t, "orders", 1)); got != 100 {
		t.Errorf("the topic has %d records", got)
	}
}

type asideFile struct {
	First int64 `json:"first_offset"`
	Next  int64 `json:"next_offset"`
	Path  string
}

func (c *cluster) aside(n int32) (files []asideFile) {
	c.t.Helper()
	if err := json.Unmarshal([]byte(c.troupe("salvage", "list", "--data", c.Node(n).Data, "--json")), &files); err != nil {
		c.t.Fatal(err)
	}
	return files
}

func wantMetric(t *testing.T, b *broker.Broker, line string) {
	t.Helper()
	response, err := http.Get("http://" + b.HTTP + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || !strings.Contains(string(text), "\n"+line+"\n") {
		t.Errorf("the metrics lack %q: %v", line, err)
	}
}
