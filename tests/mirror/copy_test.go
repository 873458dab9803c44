//go:build integration

package mirror

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/long"
)

func TestM3RecreatedSourceStopsTheTopic(t *testing.T) {
	east, west := newPair(t)
	east.fill("orders", 10)
	east.fill("other", 10)
	west.mirror(east)
	west.awaitCopy(east, "orders")
	before := west.read("orders")

	east.troupe("topic", "delete", "orders")
	east.create("orders", 1)
	east.write("orders", 0, "second", 30)
	west.awaitTopic("orders", protocol.MirrorStopped, "troupe topic delete orders")
	east.write("other", 0, "more", 5)
	west.awaitCopy(east, "other")
	west.awaitRecords("orders", before)
	west.refused("orders is stopped", "mirror", "promote", "m", "--yes")
	west.refused("created again", "mirror", "verify", "m")

	west.troupe("topic", "delete", "orders")
	west.awaitCopy(east, "orders")
}

// TestM3TruncatedSourceStopsTheTopic gives the source an older copy of its disk. One topic stays
// shorter than its copy, and the other grows beyond it.
func TestM3TruncatedSourceStopsTheTopic(t *testing.T) {
	east, west := newPair(t)
	topics := []string{"shorter", "longer"}
	for _, topic := range topics {
		east.fill(topic, 10)
	}
	east.kill()
	older := filepath.Join(t.TempDir(), "older")
	east.must(os.CopyFS(older, os.DirFS(east.Node(1).Data)))
	east.StartAll()
	west.mirror(east)
	before := map[string][]*kgo.Record{}
	for _, topic := range topics {
		east.write(topic, 0, "lost", 10)
		west.awaitCopy(east, topic)
		before[topic] = west.read(topic)
	}

	west.troupe("mirror", "pause", "m")
	east.Node(1).Data = older
	east.restart()
	east.write("longer", 0, "other", 10)
	east.write("longer", 0, "beyond", 10)
	west.troupe("mirror", "resume", "m")
	for _, topic := range topics {
		west.awaitTopic(topic, protocol.MirrorStopped, "truncated")
		west.awaitRecords(topic, before[topic])
	}
	west.refused("longer/0 has another record at offset 10", "mirror", "verify", "m")

	west.failover("--topic", "shorter")
	west.awaitRecords("shorter", before["shorter"])
	west.write("shorter", 0, "here", 1)
	west.wantReadOnly("longer")
}

func TestM3DeletionOfUncopiedRecordsStopsTheTopic(t *testing.T) {
	east, west := newPair(t)
	east.create("orders", 1)
	west.mirror(east)
	east.write("orders", 0, "first", 10)
	west.awaitCopy(east, "orders")
	before := west.read("orders")
	west.troupe("mirror", "pause", "m")
	west.restart() // no fetch from before the pause is left
	east.write("orders", 0, "missed", 10)
	east.troupe("topic", "delete-records", "orders=15")
	west.troupe("mirror", "resume", "m")
	west.awaitTopic("orders", protocol.MirrorStopped, "deleted the offsets 10 to 14")
	west.awaitRecords("orders", before)
}

func TestRecordsThatRetentionMayHaveTakenAreReported(t *testing.T) {
	east, west := newPair(t)
	east.create("orders", 1, "retention.bytes=1000000")
	west.mirror(east)
	east.write("orders", 0, "first", 10)
	west.awaitCopy(east, "orders")
	west.troupe("mirror", "pause", "m")
	west.restart() // no fetch from before the pause is left
	east.write("orders", 0, "missed", 10)
	east.troupe("topic", "delete-records", "orders=15")
	west.troupe("mirror", "resume", "m")
	west.awaitTopic("orders", protocol.MirrorCopying, "deleted the offsets 10 to 14")
	west.awaitBounds("orders", 15, 20)
	west.awaitCopy(east, "orders")
	west.Node(1).AwaitLog("a copy lacks records")
}

func TestM5LogStartFollowsTheSource(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	east, west := newRegion(t, 1), newRegion(t, 3)
	east.fill("orders", 100)
	east.troupe("topic", "delete-records", "orders=10")
	west.mirror(east)
	west.awaitBounds("orders", 10, 100)
	east.troupe("topic", "delete-records", "orders=20")
	west.awaitBounds("orders", 20, 100)

	west.Node(west.awaitInSync("orders", 3)[0]).Kill()
	west.awaitBounds("orders", 20, 100)
	east.troupe("topic", "delete-records", "orders=30")
	west.awaitBounds("orders", 30, 100)

	east.restart()
	east.troupe("topic", "delete-records", "orders=end")
	west.awaitBounds("orders", 100, 100)
	east.write("orders", 0, "more", 5)
	west.awaitBounds("orders", 100, 105)
	west.awaitCopy(east, "orders")
}

// TestM6LargeBatchesAndOldTimestampsPass also checks that the copy's retention waits for the
// promotion.
func TestM6LargeBatchesAndOldTimestampsPass(t *testing.T) {
	t.Parallel()
	east := newRegion(t, 1)
	west := newRegion(t, 1, "message.max.bytes=2000", "log.message.timestamp.before.max.ms=1000", "log.retention.check.interval.ms=100")
	east.create("large", 1, "max.message.bytes=16000000", "message.timestamp.after.max.ms=9000000000000")
	east.create("old", 1, "retention.ms=-1")
	east.produce(&kgo.Record{Topic: "large", Value: bytes.Repeat([]byte("large"), 2<<20)},
		&kgo.Record{Topic: "large", Value: []byte("future"), Timestamp: time.Now().AddDate(1, 0, 0)},
		&kgo.Record{Topic: "old", Value: []byte("past"), Timestamp: time.Now().AddDate(-20, 0, 0)})
	east.troupe("topic", "alter", "large", "-c", "max.message.bytes=1000", "-c", "message.timestamp.after.max.ms=1000")
	east.troupe("topic", "alter", "old", "-c", "message.timestamp.before.max.ms=1000")
	west.mirror(east)
	west.troupe("topic", "alter", "old", "-c", "retention.ms=1000")
	west.awaitCopy(east, "large", "old")
	west.awaitGroupsCopied(east, "large") // retention has been checked meanwhile
	west.awaitBounds("old", 0, 1)
	west.promote()
	west.awaitBounds("old", 1, 1)
}

// table returns the last value of each key that has one.
func table(records []*kgo.Record) map[string]string {
	values := map[string]string{}
	for _, r := range records {
		values[string(r.Key)] = string(r.Value)
		if r.Value == nil {
			delete(values, string(r.Key))
		}
	}
	return values
}

func TestM11NoDeletedKeySurvivesALongPause(t *testing.T) {
	east, west := newPair(t, "log.cleaner.backoff.ms=100", "log.retention.check.interval.ms=100")
	east.fill("users", 10, "cleanup.policy=compact", "delete.retention.ms=500", "segment.ms=100", "min.cleanable.dirty.ratio=0")
	west.mirror(east)
	west.awaitCopy(east, "users")
	west.troupe("mirror", "pause", "m")
	west.restart() // no fetch from before the pause is left

	east.produce(&kgo.Record{Topic: "users", Key: []byte("first-3")})
	east.eventually(func() error {
		east.write("users", 0, "filler", 1)
		return unless(!slices.ContainsFunc(east.read("users"), func(r *kgo.Record) bool { return string(r.Key) == "first-3" }), "the tombstone is still there")
	})
	east.write("users", 0, "last", 1)
	if table(west.read("users"))["first-3"] == "" {
		t.Fatal("the paused copy lacks the key already")
	}
	west.troupe("mirror", "resume", "m")
	want := table(east.read("users"))
	west.eventually(func() error {
		got := table(west.read("users"))
		return unless(maps.Equal(got, want), "the copy has %v, want %v", got, want)
	})
	west.troupe("mirror", "verify", "m")
}

// setting returns the value of a topic's setting.
func (r *region) setting(topic, name string) string {
	r.t.Helper()
	admin := r.admin()
	defer admin.Close()
	all, err := admin.DescribeTopicConfigs(r.bounded(), topic)
	r.must(err)
	for _, c := range all[0].Configs {
		if c.Key == name {
			return c.MaybeValue()
		}
	}
	return ""
}

func TestLaterTopicsPartitionsAndSettingsAreFollowed(t *testing.T) {
	east, west := newPair(t)
	east.fill("orders", 10, "retention.ms=7200000", "retention.bytes=5000000", "segment.ms=3600000")
	west.mirror(east)
	west.wantReadOnly("orders")
	west.refused("mirror", "topic", "alter", "orders", "--partitions", "5")
	west.refused("read-only copy", "topic", "delete-records", "orders=0")
	west.troupe("topic", "alter", "orders", "-c", "retention.bytes=6000000")

	east.fill("later", 10, "cleanup.policy=compact")
	east.troupe("topic", "alter", "orders", "--partitions", "3", "-c", "retention.ms=9000000", "--unset", "segment.ms")
	east.write("orders", 2, "added", 10)
	east.commit("later", "later", 4)
	west.awaitCopy(east, "orders", "later")
	west.awaitOffset("later", "later", 4)
	want := []string{"compact", "9000000", "6000000", east.setting("orders", "segment.ms")}
	west.eventually(func() error {
		got := []string{west.setting("later", "cleanup.policy"), west.setting("orders", "retention.ms"), west.setting("orders", "retention.bytes"),
			west.setting("orders", "segment.ms")}
		return unless(slices.Equal(got, want), "the settings are %v, want %v", got, want)
	})
	west.refused("orders has retention.bytes=5000000 at the source", "mirror", "verify", "m")
}

func TestFiltersChooseTopicsAndGroups(t *testing.T) {
	east, west := newPair(t)
	for _, topic := range []string{"shop.orders", "shop.secret", "mail"} {
		east.fill(topic, 5)
	}
	for _, group := range []string{"shop-billing", "shop-test", "mailer"} {
		east.commit(group, "shop.orders", 3)
	}
	west.refused("regular expressions are not supported", "mirror", "create", "m", "--from", east.bootstrap, "--topics", "^shop.+")
	west.refused("more than 10000 names", "mirror", "create", "m", "--from", east.bootstrap, "--groups", strings.Repeat("g,", 10_000)+"g")
	west.mirror(east, "--topics", "shop.*", "--exclude-topics", "*.secret", "--groups", "shop-*,sentinel-*", "--exclude-groups", "shop-test")
	east.fill("mail.later", 5)
	east.fill("shop.later", 5)
	west.awaitCopy(east, "shop.orders", "shop.later")
	west.awaitGroupsCopied(east, "shop.orders")
	if got := west.topics(); !slices.Equal(got, []string{"shop.later", "shop.orders"}) {
		t.Errorf("the topics are %v", got)
	}
	west.wantOffset("shop-billing", "shop.orders", 3)
	west.wantOffset("shop-test", "shop.orders", -1)
	west.wantOffset("mailer", "shop.orders", -1)
}

func TestDryRunReportsAndChangesNothing(t *testing.T) {
	east, west := newPair(t)
	east.create("orders", 3)
	east.write("orders", 1, "first", 40)
	east.commit("billing", "orders", 0)
	plan := west.mirror(east, "--dry-run")
	if len(plan.Topics) != 1 || plan.Topics[0].Partitions != 3 || plan.Topics[0].Records != 40 || plan.Topics[0].Bytes < 400 ||
		!slices.Equal(plan.Groups, []string{"billing"}) || !plan.HasCuts {
		t.Errorf("the plan is %+v", plan)
	}
	west.refused("there is no mirror m", "mirror", "status", "m")
	if got := west.topics(); len(got) > 0 {
		t.Errorf("the dry run has created %v", got)
	}

	west.mirror(east)
	west.awaitCopy(east, "orders")
	for _, p := range []protocol.MirrorPromotion{west.promote("--dry-run"), west.failover("--dry-run")} {
		if !slices.Equal(p.Topics, []string{"orders"}) {
			t.Errorf("a dry run reports %+v", p)
		}
	}
	west.refused("add --yes", "mirror", "failover", "m")
	west.wantReadOnly("orders")
	east.write("orders", 0, "more", 1)
	west.awaitCopy(east, "orders")
}

// TestRateIsLimitedUntilAnUpdate has a backlog that would take half an hour.
func TestRateIsLimitedUntilAnUpdate(t *testing.T) {
	east, west := newPair(t)
	const count, size, rate = 1000, 8000, 4096
	east.create("orders", 1)
	client := east.client(kgo.ProducerBatchMaxBytes(size+1000), kgo.ProducerBatchCompression(kgo.NoCompression()))
	records := numbered("orders", 0, "first", count)
	for _, r := range records {
		r.Value = make([]byte, size)
	}
	east.must(east.send(client, records))
	west.mirror(east, "--rate", fmt.Sprint(rate))
	s := west.awaitStatus("the time left", func(s protocol.MirrorStatus) bool { return s.SecondsLeft > 0 && s.BytesPerSecond > 0 })
	if s.BytesPerSecondMax != rate || s.LagRecords < count/2 || s.SecondsLeft < 60 {
		t.Errorf("the status is %+v", s)
	}
	west.troupe("mirror", "update", "m", "--rate", "0")
	west.awaitCopy(east, "orders")
}

func TestPauseLastsUntilResume(t *testing.T) {
	east, west := newPair(t)
	east.fill("orders", 10)
	west.mirror(east)
	west.awaitCopy(east, "orders")
	west.troupe("mirror", "pause", "m")
	east.write("orders", 0, "more", 7)
	east.commit("billing", "orders", 15)
	west.restart()
	west.awaitStatus("a paused lag", func(s protocol.MirrorStatus) bool {
		return s.State == protocol.MirrorPaused && topicOf(s, "orders").State == protocol.MirrorPaused && s.LagRecords == 7 && s.LagSeconds > 1
	})
	west.awaitBounds("orders", 0, 10)
	west.wantOffset("billing", "orders", -1)
	west.refused("mirror resume m", "mirror", "promote", "m", "--yes")
	west.troupe("mirror", "resume", "m")
	west.awaitCopy(east, "orders")
	west.awaitOffset("billing", "orders", 15)
	west.awaitStatus("no lag", func(s protocol.MirrorStatus) bool { return s.LagRecords == 0 && s.LagSeconds == 0 })

	var v protocol.MirrorVerification
	west.decode(&v, "mirror", "verify", "m")
	if v.Records != 17 || v.Groups != 1 {
		t.Errorf("the verification is %+v", v)
	}
	west.commit("billing", "orders", 17)
	west.refused("billing has a higher offset here", "mirror", "verify", "m")
}

func TestTieredCopyLeavesTheDisk(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	tiered := func() *region {
		return newRegion(t, 1, "remote.storage.url=file://"+t.TempDir(), "remote.storage.upload.interval.ms=200", "log.retention.check.interval.ms=100")
	}
	east, west := tiered(), tiered()
	east.fill("orders", 50, "remote.storage.enable=true", "local.retention.ms=100", "segment.ms=100")
	west.mirror(east)
	east.begin("shop", numbered("orders", 0, "aborted", 5)...)(kgo.TryAbort)
	east.write("orders", 0, "more", 50)
	west.awaitCopy(east, "orders")
	admin := west.admin()
	west.eventually(func() error {
		local, err := admin.ListLocalLogStartOffsets(west.bounded(), "orders")
		return unless(local["orders"][0].Offset >= 56, "the disk has the records from %+v on: %v", local, err)
	})
	west.awaitCopy(east, "orders")
	west.promote()
	west.write("orders", 0, "here", 1)
	if got := len(west.read("orders")); got != 101 {
		t.Errorf("the topic has %d records, want 101", got)
	}
}
