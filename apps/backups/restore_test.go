//go:build integration

package backups

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

func (h *harness) restore(from logview.Store, o RestoreOptions) Restored {
	h.t.Helper()
	done, err := Restore(h.t.Context(), h.client, from, o)
	h.check(err)
	return done
}

func (h *harness) refuses(from logview.Store, o RestoreOptions, want string) Restored {
	h.t.Helper()
	done, err := Restore(h.t.Context(), h.client, from, o)
	if err == nil || !strings.Contains(err.Error(), want) {
		h.t.Fatalf("%+v gives %v, want %q", o, err, want)
	}
	return done
}

// records returns what a read_committed consumer gets of a topic.
func (h *harness) records(topic string) (all []string) {
	h.t.Helper()
	for _, r := range h.ReadAll(topic) {
		all = append(all, fmt.Sprintf("%d/%04d %d %q %.20q", r.Partition, r.Offset, r.Timestamp.UnixMilli(), r.Key, r.Value))
	}
	return slices.Sorted(slices.Values(all))
}

func (h *harness) expectRecords(topic string, want []string) {
	h.t.Helper()
	if got := h.records(topic); !slices.Equal(got, want) || len(want) == 0 {
		h.t.Fatalf("%s has\n%q, want\n%q", topic, got, want)
	}
}

func (h *harness) topics() []string {
	h.t.Helper()
	all, err := kadm.NewClient(h.NewClient()).ListTopics(h.t.Context())
	h.check(err)
	return all.Names()
}

func (h *harness) commit(group, topic string, offset int64) {
	h.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: offset, LeaderEpoch: -1, Metadata: "note"})
	h.check(kadm.NewClient(h.client).CommitAllOffsets(h.t.Context(), group, offsets))
}

func (h *harness) expectOffset(group, topic string, want int64) {
	h.t.Helper()
	all, err := kadm.NewClient(h.client).FetchOffsets(h.t.Context(), group)
	h.check(err)
	if got, ok := all.Lookup(topic, 0); !ok || got.At != want || got.Metadata != "note" {
		h.t.Fatalf("%s has %+v, want offset %d", group, all, want)
	}
}

// transact writes a value in a transaction, which it leaves open.
func (h *harness) transact(id, topic, value string) *kgo.Client {
	h.t.Helper()
	client := h.NewClient(kgo.TransactionalID(id), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	h.check(client.BeginTransaction())
	h.check(client.ProduceSync(h.t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
	return client
}

func (h *harness) writeTransactions(topic string) {
	h.t.Helper()
	h.check(h.transact("a", topic, "aborted").EndTransaction(h.t.Context(), kgo.TryAbort))
	h.check(h.transact("c", topic, "committed").EndTransaction(h.t.Context(), kgo.TryCommit))
}

func TestARestoreKeepsOffsetsAndOutcomes(t *testing.T) {
	old := start(t, embed.Set("log.cleaner.backoff.ms", "10"))
	ctx := t.Context()
	old.CreateTopic("plain", 2, "retention.ms=123456789")
	old.CreateTopic("empty", 1)
	old.CreateTopic("cut", 1)
	old.CreateTopic("keys", 1, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0")
	old.write("plain", "a=1", "b=2", "c=3", "d=4")
	old.writeTransactions("plain")
	old.write("empty", "x", "y")
	old.deleteRecords("empty", 2)
	old.check(old.NewClient(kgo.DefaultProduceTopic("cut"), kgo.ProducerLinger(time.Second)).
		ProduceSync(ctx, kgo.StringRecord("0"), kgo.StringRecord("1"), kgo.StringRecord("2")).FirstErr())
	old.deleteRecords("cut", 1) // inside a batch
	old.write("keys", "a=1", "b=1", "a=2")
	wait.Until(old.t, time.Minute, "a=1 is compacted", func() bool {
		old.write("keys", "c=1")
		return old.firstValue("keys") != "a=1"
	})
	old.commit("at-zero", "plain", 0)
	old.commit("further", "keys", 2)
	plain, rest := old.records("plain"), old.records("cut")
	old.transact("o", "plain", "open")
	_, c := old.create(CreateOptions{})

	h := startAnother(t, embed.Nodes(3))
	// This producer has the id of one in the backup, and begins with the same sequence (T11).
	h.write("other", "x")
	if planned := h.restore(old.store, RestoreOptions{DryRun: true}); len(planned.Topics) != 4 || len(h.topics()) != 1 {
		t.Fatalf("a dry run gives %+v, and the topics %q", planned, h.topics())
	}
	done := h.restore(old.store, RestoreOptions{ReplicationFactor: 3})
	if done.Counts[Groups] != 2 || done.Resumed || len(done.Warnings) > 0 {
		t.Errorf("the restore gives %+v", done)
	}
	h.expectRecords("plain", plain)
	h.expectRecords("cut", rest)
	if got := h.ReadAll("keys"); got[0].Offset != 1 || string(got[1].Value) != "a=2" || got[1].Offset != 2 {
		t.Errorf("the compacted topic has %q", h.records("keys"))
	}
	h.expectOffset("at-zero", "plain", 0)
	h.expectOffset("further", "keys", 2)
	h.write("cut", "next")
	h.write("empty", "next")
	if got := h.ReadAll("cut"); len(got) != 3 || got[2].Offset != 3 || h.ReadAll("empty")[0].Offset != 2 {
		t.Errorf("the first producer leaves %q and %q", h.records("cut"), h.records("empty"))
	}
	h.writeTransactions("plain")
	if got := h.records("plain"); len(got) != len(plain)+1 {
		t.Errorf("new transactions leave %q", got)
	}
	m, err := awaitMetadata(ctx, h.client, time.Minute)
	h.check(err)
	for _, topic := range m.Topics {
		if saved := c.Topic(topic.Name); saved != nil && (topic.ID != saved.ID || fmt.Sprint(topic.Configs) != fmt.Sprint(saved.Configs)) {
			t.Errorf("%+v is restored from %+v", topic, saved)
		}
	}
	plain = h.records("plain")
	h.KillLeader("plain", 0)
	h.expectRecords("plain", plain)
}

func TestARestoreOverwritesNothing(t *testing.T) {
	h := start(t, noAutoCreation, agesByTimestamps)
	h.CreateTopic("t", 1, "retention.ms=3600000")
	h.CreateTopic("gone", 1)
	h.write("t", "a", "b")
	h.write("gone", "c")
	h.commit("g", "t", 1)
	h.commit("busy", "gone", 1)
	before := h.records("t")
	_, c := h.create(CreateOptions{})
	h.write("t", "later")
	h.commit("g", "t", 3)
	h.deleteTopic("gone")

	h.refuses(h.store, RestoreOptions{}, "the cluster has t already")
	h.refuses(h.store, RestoreOptions{Topics: map[string]string{"x": "none"}}, `has no topic "none"`)
	h.refuses(h.store, RestoreOptions{Topics: map[string]string{"gone": "gone", "a b": "t"}}, "a b: ")
	h.refuses(h.store, RestoreOptions{Topics: map[string]string{"gone": "gone"}, ReplicationFactor: 2}, "INVALID_REPLICATION_FACTOR")
	if got := h.topics(); !slices.Equal(got, []string{"t"}) {
		t.Fatalf("refused restores leave %q", got)
	}
	c.Time = c.Time.Add(-2 * time.Hour)
	h.check(backup.Finished.Write(h.store, c))
	o := RestoreOptions{Topics: map[string]string{"copy": "t"}, DryRun: true}
	if got := h.restore(h.store, o).Warnings; len(got) != 1 || !strings.Contains(got[0], "older than the retention") {
		t.Errorf("the warnings are %q", got)
	}
	o = RestoreOptions{Topics: o.Topics, Configs: map[string]string{"retention.ms": "-1"}}
	if done := h.restore(h.store, o); len(done.Warnings) > 0 {
		t.Errorf("the warnings are %q", done.Warnings)
	}
	h.expectRecords("copy", before)
	h.write("copy", "own")
	h.expectOffset("g", "t", 3)
	h.refuses(h.store, o, "an earlier run has restored copy")
	if len(h.ReadAll("copy")) != 3 || len(h.ReadAll("t")) != 3 {
		t.Errorf("a second run leaves %q and %q", h.records("copy"), h.records("t"))
	}

	member := h.NewClient(kgo.ConsumerGroup("busy"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	h.check(member.PollFetches(t.Context()).Err())
	o = RestoreOptions{Topics: map[string]string{"gone": "gone"}}
	h.refuses(h.store, o, "the group busy has members")
	member.LeaveGroup()
	h.restore(h.store, o)
	h.expectOffset("busy", "gone", 1)
}

// watched calls a function before each read of many bytes.
type watched struct {
	logview.Store
	before func()
}

func (s watched) ReadAt(name string, into []byte, position int64) error {
	if len(into) > 100<<10 {
		s.before()
	}
	return s.Store.ReadAt(name, into, position)
}

func TestAnInterruptedRestoreResumes(t *testing.T) {
	old := start(t)
	old.CreateTopic("t", 1)
	for range 4 {
		value := make([]byte, 200<<10)
		rand.Read(value)
		old.Write("t", &kgo.Record{Value: value})
		old.create(CreateOptions{}) // an object for each record
	}
	old.commit("g", "t", 2)
	first, saved := old.create(CreateOptions{})
	want := old.records("t")

	h := startAnother(t, embed.Nodes(3))
	ctx, cancel := context.WithCancel(t.Context())
	reads := 0
	_, err := Restore(ctx, h.client, watched{old.store, func() {
		if reads++; reads == 3 {
			cancel()
		}
	}}, RestoreOptions{ReplicationFactor: 3})
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	if err := h.NewClient().ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("a write to the unfinished topic gives %v", err)
	}
	reader := source{client: h.client, topic: &cut.Topic{Name: "t"}, id: message.PartitionID{Topic: saved.Topics[0].ID},
		Partition: cut.Partition{Leader: message.NodeID(h.Leader("t", 0)), LeaderEpoch: -1}}
	if _, err := reader.fetch(t.Context(), 0, 0, readCommitted, 1); !errors.Is(err, kerr.ReplicaNotAvailable) {
		t.Errorf("a read of the unfinished topic gives %v", err)
	}
	if made, c := h.create(CreateOptions{}); len(c.Topics)+len(c.Groups) > 0 || len(made.Warnings) != 1 {
		t.Errorf("a backup of the unfinished topic gives %+v", made)
	}
	old.write("t", "after the first backup")
	old.create(CreateOptions{})

	kill := sync.OnceValue(func() int { return h.KillLeader("t", 0) })
	done := h.restore(watched{old.store, func() { kill() }}, RestoreOptions{})
	h.Restart(kill())
	h.client = h.NewClient() // without a broken connection
	if !done.Resumed || done.Backup.ID != first.ID || done.CopiedBytes > first.Bytes*3/4 {
		t.Errorf("the second run gives %+v", done)
	}
	h.expectRecords("t", want)
	h.commit("g", "t", 4)
	h.refuses(old.store, RestoreOptions{ID: first.ID}, "an earlier run")
	h.expectOffset("g", "t", 4)
}

func TestADamagedTopicStaysClosed(t *testing.T) {
	old := start(t)
	old.CreateTopic("bad", 1)
	old.write("bad", "a")
	old.create(CreateOptions{})
	object := old.store.Objects(remote.Prefix)[0].Name
	old.write("good", "b")
	old.create(CreateOptions{})
	old.store.Damage(object, func(data []byte) []byte {
		data[30] ^= 1
		return data
	})
	h := startAnother(t)
	if done := h.refuses(old.store, RestoreOptions{}, object); done.Topics[0].Error == "" || done.Topics[1].Error != "" {
		t.Errorf("the restore gives %+v", done)
	}
	h.expectRecords("good", old.records("good"))
	reply, err := askRestore(t.Context(), h.client, restoring.Query{Status: &restoring.Status{}}, nil)
	if err != nil || !reply.Cluster.Topics["bad"].Restoring {
		t.Errorf("the status is %+v, %v", reply.Cluster, err)
	}

	source := reply.Cluster.Topics["bad"].Source
	for want, q := range map[*kerr.Error]restoring.Query{
		kerr.InvalidRequest:          {},
		kerr.InvalidRecord:           {Append: &restoring.Append{Topic: "bad", Source: source}},
		kerr.UnknownTopicOrPartition: {Append: &restoring.Append{Topic: "bad", Source: source, Partition: -1}},
		kerr.PolicyViolation:         {Append: &restoring.Append{Topic: "good", Source: reply.Cluster.Topics["good"].Source}},
	} {
		if _, err := askRestore(t.Context(), h.client, q, []byte("no batch")); !errors.Is(err, want) {
			t.Errorf("%+v gives %v, want %v", q, err, want)
		}
	}
	reply, err = askRestore(t.Context(), h.client, restoring.Query{Users: []restoring.User{{Name: "u", Keys: []restoring.Keys{{}}}}}, nil)
	if err != nil || !errors.Is(problemError(reply.Problems[0]), kerr.InvalidRequest) {
		t.Errorf("a user without keys gives %+v, %v", reply, err)
	}
}
