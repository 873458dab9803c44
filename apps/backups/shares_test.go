//go:build integration

package backups

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/share/delivery"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/wait"
)

var fewShareCoordinators = embed.Set("share.coordinator.state.topic.num.partitions", "2")

// configure sets pairs of names and values.
func (h *harness) configure(kind kmsg.ConfigResourceType, name string, pairs ...string) {
	h.t.Helper()
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kind, ResourceName: name}}
	for pair := range slices.Chunk(pairs, 2) {
		q.Resources[0].Configs = append(q.Resources[0].Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: pair[0], Value: &pair[1]})
	}
	r, err := q.RequestWith(h.t.Context(), h.client)
	h.check(err)
	h.check(refusalError(r.Resources[0].ErrorCode, r.Resources[0].ErrorMessage))
}

// work takes some records of "jobs" for the group "workers", and returns them with their delivery
// counts. It accepts those without an outcome.
func (h *harness) work(count int, outcomes map[string]kgo.AckStatus) (got []string) {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(h.t.Context(), time.Minute)
	defer cancel()
	client := h.NewClient(kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"), kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict(),
		kgo.FetchMaxWait(200*time.Millisecond))
	defer client.Close()
	for len(got) < count {
		fetches := client.PollFetches(ctx)
		h.check(fetches.Err())
		for r := range fetches.RecordsAll() {
			got = append(got, fmt.Sprint(string(r.Value), r.DeliveryCount()))
			r.Ack(max(outcomes[string(r.Value)], kgo.AckAccept))
		}
		h.check(client.FlushAcks(ctx))
	}
	return got
}

// awaitUnfinished waits for the values and states of the unfinished records, and returns these.
func (h *harness) awaitUnfinished(want string) (records []admin.QueuedRecord) {
	h.t.Helper()
	wait.Until(h.t, time.Minute, "the queue has "+want, func() bool {
		var got []string
		records, _ = admin.NewClient(h.client).PeekQueue(h.t.Context(), "workers", admin.PeekOptions{})
		for _, r := range records {
			if r.Record != nil {
				got = append(got, fmt.Sprintf("%s:%s", r.Record.Value, r.State))
			}
		}
		return strings.Join(got, " ") == want
	})
	return records
}

func isDeadOffset(h kgo.RecordHeader) bool { return h.Key == protocol.DeadOffsetHeader }

func TestQueuesAreRestored(t *testing.T) {
	old := start(t, noAutoCreation, fewShareCoordinators)
	old.CreateTopic("jobs", 1)
	old.CreateTopic("dlq.jobs", 1)
	old.configure(kmsg.ConfigResourceTypeTopic, "dlq.jobs", "errors.deadletterqueue.group.enable", "true")
	old.configure(kmsg.ConfigResourceTypeGroupConfig, "workers", "share.auto.offset.reset", "earliest", "share.delay.max.ms", "3600000",
		"errors.deadletterqueue.topic.name", "dlq.jobs")
	delayed := &kgo.Record{Topic: "jobs", Value: []byte("later"), Headers: []kgo.RecordHeader{{Key: "troupe-delay-ms", Value: []byte("3600000")}}}
	old.check(old.client.ProduceSync(t.Context(), delayed).FirstErr())
	old.write("jobs", "done", "bad", "failed", "late", "new")
	old.work(3, map[string]kgo.AckStatus{"bad": kgo.AckReject, "failed": kgo.AckRelease})
	const unfinished = "later:delayed failed:ready late:ready new:ready"
	before := old.awaitUnfinished(unfinished)
	// A record that dies after the cut has its letter beyond it.
	made, _ := old.create(CreateOptions{afterCut: func(int, *snapshot) {
		old.work(2, map[string]kgo.AckStatus{"late": kgo.AckReject})
		old.awaitUnfinished("later:delayed new:ready")
	}})
	if stored, _ := old.store.Bytes(string(backup.Finished) + made.ID); !bytes.HasPrefix(stored, []byte("troupe-backup 3 ")) || made.Groups != 1 {
		t.Errorf("the backup %+v begins with %.20q", made, stored)
	}

	h := startAnother(t, fewShareCoordinators)
	if done := h.restore(old.store, RestoreOptions{}); done.Counts[Groups] != 1 || len(done.Warnings) > 0 {
		t.Errorf("the restore gives %+v", done)
	}
	if after := h.awaitUnfinished(unfinished); !after[0].Until.Equal(before[0].Until) {
		t.Errorf("the delay ends at %v instead of %v", after[0].Until, before[0].Until)
	}
	// The first worker may have fetched "late" ahead, and released it when it closed.
	want := []string{"failed2", fmt.Sprint("late", before[2].Deliveries+1), "new1"}
	if got := h.work(3, nil); !slices.Equal(got, want) {
		t.Errorf("the group gets %q, want %q", got, want)
	}
	h.awaitUnfinished("later:delayed")
	q, err := admin.NewClient(h.client).DescribeQueue(t.Context(), "workers")
	h.check(err)
	dead := map[string]bool{} // a letter from just before the cut may be written again
	for _, letter := range h.ReadAll("dlq.jobs") {
		dead[string(letter.Headers[slices.IndexFunc(letter.Headers, isDeadOffset)].Value)] = true
	}
	if q.Records.Rejected != 1 || len(dead) != 1 || !dead["2"] {
		t.Errorf("the queue has %+v, and letters for the offsets %v", q.Records, dead)
	}

	// A partial backup has the group's settings too, and its topic gets another id in its own cluster.
	partial, _ := old.create(CreateOptions{Topics: []string{"jobs"}})
	if len(partial.Warnings) != 1 || !strings.Contains(partial.Warnings[0], "dlq.jobs") {
		t.Errorf("the partial backup warns of %q", partial.Warnings)
	}
	old.deleteTopic("jobs")
	// That a letter was written is stored a moment later, so the backup may still owe that of "late".
	other := startAnother(t, fewShareCoordinators)
	other.CreateTopic("dlq.jobs", 1)
	other.configure(kmsg.ConfigResourceTypeTopic, "dlq.jobs", "errors.deadletterqueue.group.enable", "true")
	for _, h := range []*harness{old, other} {
		h.restore(old.store, RestoreOptions{ID: partial.ID})
		h.awaitUnfinished("later:delayed new:ready")
	}

	taken := startAnother(t)
	taken.CreateTopic("other", 1)
	taken.commit("workers", "other", 0)
	taken.refuses(old.store, RestoreOptions{DryRun: true}, "groups of another type in place of the share groups workers")
	if done := taken.restore(old.store, RestoreOptions{Skip: []Part{Groups}}); done.Counts[Groups] != 0 {
		t.Errorf("without groups the restore gives %+v", done)
	}
}

func TestShareStateThatAnEarlierReleaseHasCopiedIsLeftOut(t *testing.T) {
	h := start(t, noAutoCreation)
	h.CreateTopic("jobs", 1)
	_, c := h.create(CreateOptions{})
	c.Topics = append(c.Topics, backup.Topic{Name: message.ShareStateTopic, ReplicationFactor: 1, Partitions: make([]backup.Partition, 1)})
	h.check(backup.Finished.Write(h.store, c))
	if done := startAnother(t).restore(h.store, RestoreOptions{}); len(done.Topics) != 1 || len(done.Warnings) != 1 {
		t.Errorf("the restore gives %+v", done)
	}
}

func TestTheStateOfAQueueEndsWithTheBackup(t *testing.T) {
	values := map[string][]byte{}
	for _, e := range delivery.New("workers", 77, 3, 100).Changes(nil) {
		values[e.Name] = []byte(e.Value)
	}
	for _, c := range []struct {
		end, want    int64
		uncleanEpoch int32
		warnings     int
	}{{200, 100, -1, 0}, {60, 60, 3, 0}, {200, 10, 4, 1}} {
		shares, warnings := sharesOf(values, &backup.Partition{Tier: logview.Tier{Start: 10, End: c.end}}, c.uncleanEpoch)
		header := shares[0].Values[0]
		queues, _, err := delivery.Restore([]message.StateEntry{{Name: string(header.Name), Value: string(header.Value)}})
		if err != nil || queues[0].Start() != c.want || len(warnings) != c.warnings {
			t.Errorf("%+v gives %v, %q, %v", c, queues, warnings, err)
		}
	}
	if shares, warnings := sharesOf(map[string][]byte{"x": {1}}, &backup.Partition{}, -1); shares != nil || len(warnings) != 1 {
		t.Errorf("a damaged state gives %v, %q", shares, warnings)
	}
}

func TestABackupHasAQueueForBothLevels(t *testing.T) {
	oneCancelled := map[string][]byte{
		"hworkers": {1, 1, 0, 4, 1, 0, 0, 0, 0, 0},
		"p\x00\x00\x00\x00\x00\x00\x00\x01\x60\x00\x00\x00\x00\x00\x00\x00": {1, 0, 0, 0},
	}
	shares, warnings := sharesOf(oneCancelled, &backup.Partition{Tier: logview.Tier{End: 4}}, -1)
	if len(shares) != 1 {
		t.Fatal(shares, warnings)
	}
	stored := map[string][]byte{}
	restore := func(values []backup.Value, want message.ShareTotals) {
		for _, v := range values {
			stored[string(v.Name)] = v.Value
		}
		queues, err := queuesOf(stored)
		if err != nil {
			t.Fatal(err)
		}
		if got := queues[0].Describe(&message.DescribeShare{}, 4).Totals; got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	restore(shares[0].Values, message.ShareTotals{Cancelled: 1})
}
