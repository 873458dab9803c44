//go:build integration

package backups

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
)

// transfer writes one value to two topics, and commits it as metadata of the writer's group.
func transfer(ctx context.Context, client *kgo.Client, writer, value string, commit bool) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	key := []byte(value)
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: "debits", Key: key, Value: key},
		&kgo.Record{Topic: "credits", Key: key, Value: key}).FirstErr(); err != nil {
		return err
	}
	q := kmsg.NewPtrTxnOffsetCommitRequest()
	q.TransactionalID = writer
	q.Group = writer
	q.Generation = -1
	q.ProducerID, q.ProducerEpoch, _ = client.ProducerID(ctx)
	q.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "debits",
		Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{LeaderEpoch: -1, Metadata: &value}}}}
	r, err := q.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
	}
	if err != nil {
		return err
	}
	return client.EndTransaction(ctx, kgo.TransactionEndTry(commit))
}

// keepTransferring begins again with a new producer after an error.
func keepTransferring(ctx context.Context, brokers []string, writer string, commits *atomic.Int64) {
	for n := 0; ctx.Err() == nil; {
		client, _ := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.TransactionalID(writer), kgo.ProducerLinger(0))
		for err := error(nil); err == nil; n++ {
			err = transfer(ctx, client, writer, fmt.Sprintf("%s:%08d", writer, n), n%4 != 0)
			if err == nil && n%4 != 0 {
				commits.Add(1)
			}
		}
		client.Close()
	}
}

func TestNoTransactionIsTorn(t *testing.T) {
	h := start(t, embed.Nodes(3))
	h.CreateTopic("debits", 3)
	h.CreateTopic("credits", 3)
	ctx, stop := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	var commits atomic.Int64
	brokers := h.Addrs()
	for i := range 4 {
		writers.Go(func() { keepTransferring(ctx, brokers, fmt.Sprint("writer", i), &commits) })
	}
	for i := range 12 {
		before := commits.Load()
		wait.Until(h.t, time.Minute, "more transactions are committed", func() bool {
			return commits.Load() > before+10
		})
		o := CreateOptions{ObjectBytes: 1 << 10}
		if i == 10 {
			kill := sync.OnceFunc(func() { _ = h.KillLeader("debits", 0) })
			o.afterCut = func(int, *snapshot) { kill() }
		}
		_, c := h.create(o)
		debits, credits := slices.Sorted(slices.Values(h.committed(c, "debits"))), slices.Sorted(slices.Values(h.committed(c, "credits")))
		if !slices.Equal(debits, credits) || len(debits) <= int(before) {
			t.Fatalf("backup %d has %d debits and %d credits after %d commits", i, len(debits), len(credits), before)
		}
		last := map[string]string{}
		for _, value := range debits {
			writer, _, _ := strings.Cut(value, ":")
			last[writer] = value
		}
		for _, g := range c.Groups {
			if got := string(g.Offsets[0].Metadata); got != last[g.Name] {
				t.Fatalf("backup %d has the offset of %s, and the records of %s", i, got, last[g.Name])
			}
		}
		if len(c.Groups) != len(last) {
			t.Fatalf("backup %d has %d groups for %d writers", i, len(c.Groups), len(last))
		}
	}
}

func TestAnOpenTransactionIsAbortedAndLaterCommitted(t *testing.T) {
	h := start(t)
	h.CreateTopic("t", 1)
	h.write("t", "before")
	open := h.NewClient(kgo.TransactionalID("open"))
	h.check(open.BeginTransaction())
	h.check(open.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("open")}).FirstErr())
	h.write("t", "above")
	var offsets kadm.Offsets
	offsets.AddOffset("t", 0, 1000, -1)
	h.check(kadm.NewClient(h.client).CommitAllOffsets(t.Context(), "ahead", offsets))

	_, first := h.create(CreateOptions{})
	h.expect(first, "t", "before", "above")
	if got := first.Groups[0].Offsets[0].Offset; got != first.Topic("t").Partitions[0].Tier.End {
		t.Errorf("the group's offset is %d", got)
	}
	h.check(open.EndTransaction(t.Context(), kgo.TryCommit))
	_, second := h.create(CreateOptions{})
	h.expect(second, "t", "before", "open", "above")
	h.expect(first, "t", "before", "above")
}

func (h *harness) firstValue(topic string) string { return string(h.ReadAll(topic)[0].Value) }

// dropHolds leaves a round as it is with nodes of 0.3.0, which keep no records for a backup.
func (h *harness) dropHolds(s *snapshot) {
	s.lease.release(h.t.Context())
	for _, one := range s.sources {
		one.bounds.Held = false
	}
}

func TestCompactionAfterTheCutLosesNoKey(t *testing.T) {
	h := start(t, embed.Set("log.cleaner.backoff.ms", "10"))
	h.CreateTopic("t", 1, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0")
	h.write("t", "a=1", "b=1")
	_, c := h.create(CreateOptions{afterCut: func(round int, s *snapshot) {
		h.dropHolds(s)
		if round == 1 {
			h.write("t", "a=2")
			wait.Until(h.t, time.Minute, "a=1 is compacted", func() bool {
				h.write("t", "c=1")
				return h.firstValue("t") != "a=1"
			})
		}
	}})
	if got := h.committed(c, "t"); !slices.Contains(got, "a=2") || !slices.Contains(got, "b=1") {
		t.Fatalf("the backup has %q", got)
	}
}

func TestEndlessCompactionFailsABackup(t *testing.T) {
	long.Skip(t)
	h := start(t, embed.Set("log.cleaner.backoff.ms", "10"))
	h.CreateTopic("t", 1, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0")
	h.write("t", "a=0")
	var isNamed atomic.Bool
	_, err := Create(t.Context(), h.client, h.store, CreateOptions{DraftInterval: 50 * time.Millisecond,
		Progress: func(p Progress) { isNamed.Store(p.Missed == "t/0") },
		afterCut: func(round int, s *snapshot) {
			h.dropHolds(s)
			value := fmt.Sprint("a=", round)
			wait.Until(h.t, time.Minute, "earlier values are compacted", func() bool {
				h.write("t", value)
				return h.firstValue("t") == value
			})
		}})
	if !strings.Contains(fmt.Sprint(err), "t/0 is compacted faster") || !isNamed.Load() {
		t.Errorf("the error is %v, and the progress names the partition: %v", err, isNamed.Load())
	}
}

func TestADeletedKeyDoesNotReturn(t *testing.T) {
	h := start(t, embed.Set("log.cleaner.backoff.ms", "10"))
	h.CreateTopic("t", 1, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0", "delete.retention.ms=0")
	h.write("t", "gone=1", "kept=1")
	h.create(CreateOptions{})
	if again, _ := h.create(CreateOptions{}); again.CopiedBytes != 0 {
		t.Errorf("%d bytes of an unchanged topic are copied", again.CopiedBytes)
	}
	h.Write("t", &kgo.Record{Key: []byte("gone")})
	wait.Until(h.t, time.Minute, "the tombstone is gone", func() bool {
		h.write("t", "other=1")
		return !slices.ContainsFunc(h.ReadAll("t"), func(r *kgo.Record) bool { return string(r.Key) == "gone" })
	})
	_, c := h.create(CreateOptions{})
	if got := h.committed(c, "t"); slices.Contains(got, "gone=1") || !slices.Contains(got, "kept=1") {
		t.Fatalf("the backup has %q", got)
	}
}

func (h *harness) deleteRecords(topic string, before int64) {
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, before, -1)
	deleted, err := kadm.NewClient(h.client).DeleteRecords(h.t.Context(), offsets)
	h.check(err)
	h.check(deleted.Error())
}

func TestDeletionAfterTheCut(t *testing.T) {
	h := start(t)
	h.CreateTopic("t", 1)
	h.write("t", "0", "1")
	overtake := func(rounds int, held bool) CreateOptions {
		return CreateOptions{Full: true, afterCut: func(round int, s *snapshot) {
			if !held {
				h.dropHolds(s)
			}
			if round <= rounds {
				h.deleteRecords("t", -1)
				h.write("t", "later")
			}
		}}
	}
	_, held := h.create(overtake(roundsMax, true))
	h.expect(held, "t", "0", "1")
	_, once := h.create(overtake(1, false))
	h.expect(once, "t", "later")
	if len(held.Warnings)+len(once.Warnings) != 0 {
		t.Errorf("the warnings are %q and %q", held.Warnings, once.Warnings)
	}
	if _, err := Create(t.Context(), h.client, h.store, overtake(roundsMax, false)); !strings.Contains(fmt.Sprint(err), "t/0 are deleted faster") {
		t.Errorf("a backup that always misses records gives %v", err)
	}
}

func TestALostHoldLeadsToAnotherCut(t *testing.T) {
	h := start(t)
	h.CreateTopic("t", 1)
	h.write("t", "0")
	var lose sync.Once
	_, c := h.create(CreateOptions{afterCut: func(_ int, s *snapshot) {
		lose.Do(func() {
			s.lease.release(t.Context())
			h.write("t", "1")
		})
	}})
	h.expect(c, "t", "0", "1")
}

func TestALogThatShrinksDuringTheCutNeedsAHold(t *testing.T) {
	one := &source{topic: &cut.Topic{Name: "t"}}
	earlier := map[string]cut.Bounds{one.id.String(): {Start: 5}}
	for bounds, valid := range map[cut.Bounds]bool{{Start: 5}: true, {Start: 6}: false, {Start: 6, Held: true}: true} {
		one.bounds = bounds
		if err := (&snapshot{sources: []*source{one}}).checkStarts(earlier); (err == nil) != valid || err != nil && !isTransient(err) {
			t.Errorf("%+v gives %v", bounds, err)
		}
	}
}

func TestABackupOfTheLastReleaseThatLacksRecordsIsNotWhole(t *testing.T) {
	h := start(t)
	h.CreateTopic("t", 1)
	h.write("t", "0", "1", "2")
	h.create(CreateOptions{})
	h.deleteRecords("t", 2)
	_, c := h.create(CreateOptions{})
	c.Warnings = []string{"t/0 lacks records that the cluster deleted right after the cut", "the setting x has a secret, and is left out"}
	h.check(backup.Finished.Write(h.store, c))
	if got := h.verify(c.ID); len(got) != 1 || got[0].Topic != "t" || got[0].Last != 1 {
		t.Errorf("the damage is %+v", got)
	}
	if got, err := Prune(t.Context(), h.store, PruneOptions{Keep: 1}); err == nil || len(got.Backups) > 0 {
		t.Errorf("a prune gives %+v, %v", got, err)
	}
}
