//go:build integration

package copies

import (
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// withSource starts a broker whose topic "a" has the numbered records up to count.
func withSource(t *testing.T, flags string, count int) cluster {
	t.Parallel()
	c := start(t)
	c.run("topic create a " + flags)
	c.write("a", numbered(0, count))
	return c
}

func TestRangesAndLaterRuns(t *testing.T) {
	c := withSource(t, "-p 1", 100)
	c.refused("topic copy a a", "the same topic")
	c.refused("topic copy a a --target-cluster "+c.addr, "the same topic")
	c.refused("topic copy a b --target-cluster=", "is empty")
	c.refused("topic copy missing b", "does not exist")
	c.refused("topic copy a/1 b", "no partition 1")
	c.refused("topic copy a b --from 20 --to 10", "--from is after --to")
	c.run("topic copy a b --from -90 --to 20", "copied 10 records")
	c.write("a", numbered(100, 110))
	c.run("topic copy a b --from -90 --to 20", "copied 0 records")
	c.run("topic copy a b --from -90", "copied 90 records to b, 100 in total")
	c.refused("topic copy a b -p 2", "is 1, not 2")
	c.refused("topic copy a b --to 10", "began with --from -90")
	c.refused("topic copy a b --to 10 --name head", "--append")
	for range 2 {
		c.run("topic copy a b --to 10 --name head --append", "10 in total")
	}
	c.wantRecords("b", append(numbered(10, 110), numbered(0, 10)...), byPartition)
	c.run(fmt.Sprintf("topic copy a times --from %d --to @%d", timeOf(5).UnixMilli(), timeOf(9).UnixMilli()))
	c.wantRecords("times", numbered(5, 9), byPartition)
}

func TestRecreatedTopics(t *testing.T) {
	c := withSource(t, "-p 2", 100)
	c.run("topic copy a b")
	c.run("topic delete b")
	c.run("topic copy a b", "copied 100 records")
	c.run("topic delete a")
	c.run("topic create a -p 2")
	c.write("a", numbered(0, 300))
	c.refused("topic copy a b --append", "a was deleted and created again")
	c.run("topic delete _troupe-copies")
	c.refused("topic copy a b", "no checkpoint")
	c.refused("topic copy a b --checkpoint-topic a", "needs cleanup.policy=compact")
	c.wantRecords("b", numbered(0, 100), byKey)

	process, problems := c.begin("topic copy a c --rate 100 --timeout 3s", "c")
	c.run("topic delete c")
	c.run("topic create c -p 2")
	if process.Wait() == nil {
		t.Fatalf("the copy has not noticed its new target: %s", problems)
	}
	t.Log(problems)
	c.run("topic copy a c --append")
	c.wantRecords("c", numbered(0, 300), byKey)
}

func TestALaterRunFencesAFrozenOne(t *testing.T) {
	c := withSource(t, "-p 3", 2000)
	first, problems := c.begin("topic copy a b --rate 500", "b")
	c.must(first.Process.Signal(syscall.SIGSTOP))
	c.run("topic copy a b")
	c.must(first.Process.Signal(syscall.SIGCONT))
	if err := first.Wait(); err == nil || !strings.Contains(problems.String(), "another run has taken over") {
		t.Fatalf("the first run: %v: %s", err, problems)
	}
	c.run("topic copy a b", "copied 0 records")
	c.wantRecords("b", numbered(0, 2000), byKey)
}

func TestTheTargetsBrokerIsKilled(t *testing.T) {
	c := withSource(t, "-p 3", 2000)
	b := broker.New(t, t.TempDir())
	b.Start()
	target := cluster{t: t, addr: b.Addr}
	line := "topic copy a b --target-cluster " + b.Addr
	first := c.command(line + " --rate 5000")
	c.must(first.Start())
	t.Cleanup(func() { _ = first.Process.Kill() })
	wait.Until(t, patience, "the copy writes", func() bool { return target.written("b") > 600 })
	b.Kill()
	b.Start()
	if first.Wait() != nil { // the kill has hit a commit
		c.run(line)
	}
	target.wantRecords("b", numbered(0, 2000), byKey)
}

func TestAnInterruptAbortsNothing(t *testing.T) {
	c := withSource(t, "-p 3", 2000)
	first, problems := c.begin("topic copy a b --rate 500", "b")
	c.must(first.Process.Signal(os.Interrupt))
	if err := first.Wait(); err == nil || !strings.Contains(problems.String(), "The next run continues") {
		t.Fatalf("the first run: %v: %s", err, problems)
	}
	out := c.run("topic copy a b")
	count := strings.Count(c.kcat("-C -e -q -t b -X isolation.level=read_uncommitted"), "\n")
	if count != 2000 || strings.Contains(out, "warning") {
		t.Fatalf("%d records after: %s", count, out)
	}
}

func TestDeletedRecordsAreReported(t *testing.T) {
	c := withSource(t, "-p 1", 100)
	c.run("topic copy a b --to 10")
	c.run("topic delete-records a/0=30")
	c.refused("topic copy a b", "offsets 10 to 29 were deleted", "so far: 10")
	c.refused("topic copy a c --from 5", "offsets 5 to 29 were deleted")
	c.run("topic copy a c", "copied 70 records")
	c.run("topic copy a b --skip-deleted --json", `"skipped_offsets": 20`, "lacks 20 offsets")
	c.wantRecords("b", append(numbered(0, 10), numbered(30, 100)...), byPartition)
}

func TestAnOpenTransactionIsAwaited(t *testing.T) {
	c := withSource(t, "-p 1", 10)
	open := c.client(kgo.TransactionalID("open"), kgo.DefaultProduceTopic("a"))
	c.must(open.BeginTransaction())
	c.must(open.ProduceSync(t.Context(), numbered(10, 20)...).FirstErr())
	c.write("a", numbered(20, 30))
	c.refused("topic copy a b --timeout 3s", "a/0 at offset 10", "a transaction is still open")
	process, _ := c.begin("topic copy a c", "c")
	c.must(open.EndTransaction(t.Context(), kgo.TryCommit))
	c.must(process.Wait())
	c.wantRecords("c", numbered(0, 30), byPartition)
}

func TestExpiredTombstonesAreReported(t *testing.T) {
	c := withSource(t, "-p 1 -c cleanup.policy=compact -c delete.retention.ms=1 -c segment.ms=1 "+
		"-c min.cleanable.dirty.ratio=0", 10)
	c.run("topic copy a b")
	c.write("a", []*kgo.Record{{Key: []byte("k1")}})
	wait.Until(t, patience, "the tombstone expires", func() bool {
		c.write("a", []*kgo.Record{{Key: []byte("k2"), Value: []byte("new")}})
		return !slices.ContainsFunc(c.read("a"), func(r *kgo.Record) bool { return string(r.Key) == "k1" })
	})
	c.refused("topic copy a b", "deleted keys may remain")
	c.run("topic copy a b --skip-deleted", "warning: deleted keys may remain")
	c.run("topic alter a -c delete.retention.ms=3600000")
	c.run("topic copy a c")
}

func TestKeysGoWhereTheirProducerPutsThem(t *testing.T) {
	c := withSource(t, "-p 1", 10)
	c.refused("topic copy a b -p 4", "add --partitioner")
	c.run("topic copy a b -p 4 --partitioner crc32")
	c.refused("topic copy a b --partitioner murmur2", "began with --partitioner crc32")
	c.run("topic alter b --partitions 5")
	c.refused("topic copy a b", "grown from 4 to 5")
	var lines strings.Builder
	for i := range 100 {
		fmt.Fprintf(&lines, "key-%d:v\n", i)
	}
	for name, kcats := range map[string]string{"murmur2": "murmur2", "crc32": "consistent_random", "fnv1a": "fnv1a"} {
		produce := "-P -K : -l " + c.file("lines", lines.String()) + " -X partitioner=" + kcats + " -t " + name
		c.run("topic create -p 3 " + name)
		c.kcat(produce)
		c.run("topic copy -p 7 "+name+" "+name+"-7", "placed with "+name)
		c.kcat(produce + "-7")
		places := map[string]bool{}
		for _, r := range c.read(name + "-7") {
			places[fmt.Sprint(r.Key, r.Partition)] = true
		}
		if len(places) != 100 {
			t.Errorf("%s: 100 keys are in %d places", name, len(places))
		}
	}
}

func TestAGrownSource(t *testing.T) {
	c := withSource(t, "-p 2", 500)
	c.run("topic copy a same")
	c.run("topic copy a early -p 5")
	c.run("topic alter a --partitions 3")
	c.write("a", numbered(500, 1000))
	c.refused("topic copy a same", "as many partitions")
	c.run("topic alter same --partitions 3")
	c.run("topic copy a same")
	c.wantRecords("same", c.read("a"), byPartition)
	for _, target := range []string{"early", "late"} {
		c.refused("topic copy -p 5 --partitioner murmur2 a "+target, "--order-by-time")
		c.run("topic copy -p 5 --partitioner murmur2 --order-by-time a " + target)
		c.wantRecords(target, numbered(0, 1000), byKey)
	}
	c.run("topic copy a/1 single -p 1")
	c.wantRecords("single", slices.DeleteFunc(c.read("a"), func(r *kgo.Record) bool { return r.Partition != 1 }), byKey)
}

func TestRecordsThatDoNotFitTheTarget(t *testing.T) {
	c := withSource(t, "-p 1", 10)
	more := []*kgo.Record{{Value: make([]byte, 6<<20)}, {Timestamp: time.Now().AddDate(-1, 0, 0)}}
	rand.Read(more[0].Value)
	c.run("topic alter a -c max.message.bytes=7000000")
	c.write("a", more, kgo.ProducerBatchMaxBytes(8<<20))
	c.refused("topic copy a b -c max.message.bytes=1000000", "a/0 at offset 10", "max.message.bytes",
		"so far: at least 10")
	c.run("topic alter b -c max.message.bytes=7000000")
	c.run("topic copy a b")
	c.wantRecords("b", append(numbered(0, 10), more...), byPartition)
	c.refused("topic copy a c --from 11 -c cleanup.policy=compact", "c is compacted", "has no key")
	c.refused("topic copy a d --to 5 -c schema.value.validation=id", "names no schema")
	c.wantRecords("d", nil, byPartition)
}

func TestOldRecordsExpireOnlyWithoutSafeguards(t *testing.T) {
	c := withSource(t, "-p 1", 10)
	lastYear := time.Now().AddDate(-1, 0, 0)
	c.write("a", []*kgo.Record{{Timestamp: lastYear}})
	old := c.file("old", fmt.Sprintf(`{"timestamp":%d,"value":"v"}`, lastYear.UnixMilli()))
	c.runWithoutWarning("topic copy a b -c retention.ms=3600000")
	c.runWithoutWarning("produce b --json " + old)

	addr, _ := broker.ServeKafkaAndRegistry(t, map[string]string{"safeguards.enable": "false"})
	plain, line := cluster{t: t, addr: addr}, "topic copy a b --target-cluster "+addr
	c.refused(line+" -c retention.ms=1h", "a/0 at offset 0", "the target would delete it")
	plain.run("topic alter b -c retention.ms=7d")
	c.run(line, "may soon delete 1 record")
	plain.run("produce b --json "+old, "retention may soon delete it")
}

func TestSettingsAndOrigins(t *testing.T) {
	c := withSource(t, "-p 2 -c retention.ms=-1 -c origin.topics=first -c deletion.protection=true "+
		"-c message.timestamp.type=LogAppendTime", 10)
	c.run("topic copy a b", "does not inherit these settings: deletion.protection, message.timestamp.type")
	c.run("topic describe b --json", `"origin.topics": "a,first"`, `"retention.ms": "-1"`)
	c.wantRecords("b", c.read("a"), byPartition)
	c.run("topic create c -p 2 -c origin.topics=other -c retention.bytes=1GiB")
	c.run("topic copy b c -c retention.ms=-1", "applies only to a new topic", "has retention.bytes")
	c.run("topic describe c --json", `"origin.topics": "other,a,b,first"`)
	c.run("topic copy a d --origin-header")
	c.run("consume d --from start -n 1 -f %h", "troupe-origin-topic=a,troupe-origin-topic=first")
}

func TestMarkersAndAbortedRecordsAreNoLostTombstones(t *testing.T) {
	c := withSource(t, "-p 1 -c cleanup.policy=compact -c delete.retention.ms=1", 10)
	c.run("topic copy a b")
	writer := c.client(kgo.TransactionalID("shop"), kgo.DefaultProduceTopic("a"))
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		c.must(writer.BeginTransaction())
		c.must(writer.ProduceSync(t.Context(), numbered(10, 12)...).FirstErr())
		c.must(writer.EndTransaction(t.Context(), end))
	}
	c.run("topic copy a b", "copied 2 records")
}
