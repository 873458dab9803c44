//go:build integration

package mirror

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/long"
)

// preview returns what a failover would do, whether or not the standby has gaps.
func (r *region) preview() (p protocol.MirrorPromotion) {
	r.t.Helper()
	out, _ := r.try("mirror", "failover", "m", "--dry-run", "--json")
	r.must(json.Unmarshal([]byte(out), &p))
	return p
}

// wantGap requires the same answer of all commands.
func (r *region) wantGap(words string) {
	r.t.Helper()
	r.refused(words, "mirror", "verify", "m")
	r.refused(words, "mirror", "promote", "m", "--dry-run")
	r.refused(words, "mirror", "failover", "m", "--dry-run")
	for _, command := range [][]string{{"mirror", "status", "m"}, {"doctor", "--json"}} {
		if out, _ := r.try(command...); !strings.Contains(out, words) {
			r.t.Errorf("%v lacks %q:\n%s", command, words, out)
		}
	}
}

func TestAFailoverOpensAllItCanAndReportsTheRest(t *testing.T) {
	t.Parallel()
	east := newRegion(t, 1)
	west := newRegion(t, 1, "group.share.max.delivery.count.limit=6", "group.share.max.record.lock.duration.ms=30000")
	east.create("events", 1, "nats.subjects=events.>")
	east.fill("orders", 5)
	east.troupe("config", "set", "group", "workers", "share.delivery.count.limit=9",
		"share.record.lock.duration.ms=50000")
	west.create("own", 1, "nats.subjects=events.eu")
	gaps := []string{"events cannot become writable", "share.delivery.count.limit", "share.record.lock.duration.ms"}
	plan := strings.Join(west.mirror(east, "--dry-run").LeftBehind, " ")
	west.mirror(east)
	west.awaitCopy(east, "orders")
	west.wantGap(gaps[0])
	west.refused(gaps[1], "mirror", "promote", "m", "--yes", "--quiet-for", "100ms")
	west.wantReadOnly("orders")

	east.kill()
	out, err := west.try("mirror", "failover", "m", "--yes")
	for _, gap := range gaps {
		if err == nil || !strings.Contains(out, gap) || !strings.Contains(plan, gap) {
			t.Errorf("%q is not reported. The plan: %s\nThe failover ends with %v:\n%s", gap, plan, err, out)
		}
	}
	west.write("orders", 0, "west", 1)
	west.troupe("topic", "delete", "own")
	west.awaitTopic("events", protocol.MirrorPromoted, "")
}

func TestTheNewerStreamGetsTheSubjectsWithoutTheSource(t *testing.T) {
	east, west := newPair(t)
	east.create("first", 1, "nats.subjects=orders.>,old.>")
	west.mirror(east)
	east.troupe("topic", "delete", "first")
	east.create("second", 1, "nats.subjects=orders.>")
	west.awaitTopic("second", protocol.MirrorCopying, "")
	east.kill()
	west.restart()
	if notes := strings.Join(west.failover().Notes, " "); !strings.Contains(notes, "Not checked") {
		t.Errorf("the failover does not admit what it cannot know: %s", notes)
	}
	for topic, want := range map[string]string{"first": "old.>", "second": "orders.>"} {
		if got := west.setting(topic, "nats.subjects"); got != want {
			t.Errorf("%s has the subjects %q, want %q", topic, got, want)
		}
	}
}

func TestWhatTheSourceHidesIsAGap(t *testing.T) {
	t.Parallel()
	east, west := newSecureRegion(t), newSecureRegion(t)
	east.fill("orders", 5)
	copier := east.addUser("copier", "of-the-copier")
	east.allowCopying()
	east.troupe("config", "set", "group", "workers", "share.delay.max.ms=1000")
	west.refused("DescribeConfigs on the group workers", "mirror", "create", "m", "--from", copier.bootstrap)
	east.troupe("acl", "allow", "copier", "describe-configs", "group", "*")
	west.mirror(copier)
	west.troupe("mirror", "verify", "m")

	east.troupe("acl", "deny", "copier", "all", "topic", "salaries")
	east.fill("salaries", 5)
	west.wantGap("salaries is named by an ACL")
	west.refused("salaries", "mirror", "promote", "m", "--yes", "--quiet-for", "100ms")
	watcher := west.addUser("watcher", "of-the-watcher")
	west.troupe("acl", "allow", "watcher", "describe", "cluster")
	out := watcher.troupe("mirror", "status", "m")
	if strings.Contains(out, "salaries") || !strings.Contains(out, "Not ready") {
		t.Errorf("a user without rights on topics sees:\n%s", out)
	}
	east.troupe("acl", "deny", "copier", "all", "topic", "orders")
	west.refused("orders has become hidden", "mirror", "verify", "m")
}

func TestADryRunHasTheControllersRefusals(t *testing.T) {
	east, west := newPair(t)
	east.fill("a.b", 1)
	west.create("a_b", 1)
	west.refused("collides", "mirror", "create", "m", "--from", east.bootstrap, "--dry-run")
	west.refused("name of a mirror", "mirror", "create", "m m", "--from", east.bootstrap, "--dry-run")
}

func TestAGroupBeyondTheSourcesEndIsPromoted(t *testing.T) {
	east, west := newPair(t)
	east.fill("orders", 10)
	east.commit("billing", "orders", 99)
	west.mirror(east)
	west.promote("--group", "billing")
	west.wantOffset("billing", "orders", 10)
}

func TestVerifyFindsOffsetsThatTheSourceLacks(t *testing.T) {
	long.Skip(t)
	east, west := newPair(t)
	east.fill("orders", 10)
	east.fill("invoices", 10)
	east.commit("billing", "orders", 5)
	west.mirror(east)
	west.awaitOffset("billing", "orders", 5)
	west.commit("billing", "invoices", 3) // it stays, however soon it follows the first copy
	west.commit("reader", "orders", 3)
	west.refused("offsets here that the source lacks", "mirror", "verify", "m")
	west.wantOffset("billing", "invoices", 3)

	admin := west.admin()
	defer admin.Close()
	_, err := admin.DeleteOffsets(west.bounded(), "billing", kadm.TopicsSet{"invoices": {0: {}}})
	west.must(err)
	west.wantPrinted(west.troupe("mirror", "verify", "m"), "reader, which only this cluster has", true)
}

func TestTheLagIsUnknownWhileTheSourceHasNoQuorum(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	east, west := newRegion(t, 3), newRegion(t, 1)
	east.fill("orders", 10)
	west.mirror(east)
	west.awaitCopy(east, "orders")
	leader := int(east.awaitInSync("orders", 3)[0])
	for i, node := range east.Nodes {
		if i+1 != leader {
			node.Kill()
		}
	}
	west.awaitStatus("the lost quorum", func(s protocol.MirrorStatus) bool {
		return strings.Contains(s.SourceError, "quorum") && s.LagSeconds > 1
	})
}

func TestADryRunCountsTheBytesInTheTier(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	east := newRegion(t, 1, "remote.storage.url=file://"+t.TempDir(), "remote.storage.upload.interval.ms=1000",
		"log.retention.check.interval.ms=200")
	west := newRegion(t, 1)
	east.fill("orders", 1000, "remote.storage.enable=true", "local.retention.ms=1", "segment.ms=100")
	east.eventually(func() error {
		admin := east.admin()
		defer admin.Close()
		starts, err := admin.ListLocalLogStartOffsets(east.bounded(), "orders")
		return unless(starts["orders"][0].Offset == 1000, "the disk still has records: %v, %v", starts, err)
	})
	if plan := west.mirror(east, "--dry-run"); plan.Topics[0].Bytes < 5000 {
		t.Errorf("the plan is %+v", plan)
	}
}

func TestOffsetsThatCannotBeReadAreNotEqual(t *testing.T) {
	t.Parallel()
	east, west := newSecureRegion(t), newRegion(t, 1)
	copier := east.addUser("copier", "of-the-copier")
	east.allowCopying()
	east.fill("orders", 10)
	east.commit("billing", "orders", 5)
	west.mirror(copier, "--skip-acls")
	west.awaitOffset("billing", "orders", 5)
	west.commit("reader", "orders", 3)
	east.troupe("acl", "deny", "copier", "all", "group", "reader")
	west.wantPrinted(west.troupe("mirror", "verify", "m"), "reader, which only this cluster has", true)
	east.troupe("acl", "deny", "copier", "all", "group", "billing")
	west.wantPrinted(west.followRights(), "group billing cannot be read at the source", true)
}
