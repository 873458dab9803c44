//go:build integration

package mirror

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/manifest"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/long"
)

func TestAMissedMarkerLeavesNoTransactionOpen(t *testing.T) {
	long.Skip(t)
	east, west := newPair(t)
	east.create("orders", 1, "retention.bytes=1000000")
	end := east.begin("x", numbered("orders", 0, "open", 3)...)
	west.mirror(east)
	west.awaitStatus("the open records", func(s protocol.MirrorStatus) bool {
		return len(s.Topics) == 1 && !s.At.IsZero() && s.LagRecords == 0
	})
	west.kill()
	end(kgo.TryCommit)
	east.awaitBounds("orders", 0, 4)
	east.write("orders", 0, "later", 6)
	east.troupe("topic", "delete-records", "orders=6")
	west.StartAll()
	west.awaitCopy(east, "orders")
}

// wantLeftBehind fails over with a conductor that has never seen the source.
func (r *region) wantLeftBehind(source *region, topic string) {
	r.t.Helper()
	source.kill()
	r.restart()
	p := r.failover()
	if p.Loss.WholeTransactions || !strings.Contains(strings.Join(p.Notes, " "), topic+" is behind the others") {
		r.t.Errorf("the failover reports %+v and %q", p.Loss, p.Notes)
	}
	r.restart()
	for _, again := range []protocol.MirrorPromotion{r.preview(), r.failover()} {
		notes := strings.Join(again.Notes, " ")
		if !reflect.DeepEqual(again.Loss, p.Loss) || !strings.Contains(notes, topic+" is behind the others") {
			r.t.Errorf("the repeated failover reports %+v and %q, want %+v", again.Loss, notes, p.Loss)
		}
	}
}

func TestAnUnreadableTopicHoldsBackNoOther(t *testing.T) {
	t.Parallel()
	east, west := newSecureRegion(t), newRegion(t, 1, "authorizer.class.name=acl", "super.users=User:ANONYMOUS")
	copier := east.addUser("copier", "of-the-copier")
	east.allowCopying()
	east.fill("orders", 5)
	east.fill("secret", 5)
	west.mirror(copier)
	west.awaitCopy(east, "orders", "secret")
	west.kill()
	east.troupe("acl", "deny", "copier", "read", "topic", "secret")
	east.write("secret", 0, "more", 5)
	east.write("orders", 0, "more", 5)
	east.commit("billing", "orders", 8)
	west.StartAll()
	west.awaitOffset("billing", "orders", 8)
	west.wantLeftBehind(east, "secret")
	west.awaitBounds("orders", 0, 10)
	west.awaitBounds("secret", 0, 5)
}

func TestATopicWithoutALeaderHoldsBackNoOther(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	east, west := newRegion(t, 3), newRegion(t, 1)
	east.fill("orders", 5)
	east.troupe("topic", "create", "lonely", "--partitions", "1", "--replicas", "1",
		"--config", "min.insync.replicas=1")
	east.write("lonely", 0, "first", 5)
	west.mirror(east)
	west.awaitCopy(east, "orders", "lonely")
	node := east.Node(east.awaitInSync("lonely", 1)[0])
	producer := east.client(kgo.TransactionalID("x"))
	defer producer.Close()
	east.must(producer.BeginTransaction())
	east.must(east.send(producer, numbered("lonely", 0, "open", 1)))
	node.Kill()
	ctx, ended := east.bounded(), make(chan error, 1)
	go func() { ended <- producer.EndTransaction(ctx, kgo.TryCommit) }() // its marker has to wait
	east.awaitInSync("orders", 2)
	east.write("orders", 0, "more", 5)
	west.awaitBounds("orders", 0, 10)
	isBehind := func(s protocol.MirrorStatus) bool {
		return slices.ContainsFunc(s.Gaps, func(g protocol.MirrorGap) bool { return g.Name == "lonely" })
	}
	west.awaitStatus("the gap", isBehind)
	node.Start()
	t.Log("the commit:", <-ended)
	west.awaitStatus("the return", func(s protocol.MirrorStatus) bool { return !isBehind(s) })
	if p := west.failover(); !p.Loss.WholeTransactions {
		t.Errorf("the failover reports %+v and %q", p.Loss, p.Notes)
	}
}

func TestFiltersCanBeChanged(t *testing.T) {
	east, west := newPair(t)
	east.fill("orders", 5)
	east.fill("logs", 5)
	west.mirror(east, "--topics", "logs")
	west.awaitCopy(east, "logs")
	west.refused("regular expressions", "mirror", "update", "m", "--topics", "a|b")
	out := west.troupe("mirror", "update", "m", "--topics", "*", "--exclude-topics", "logs")
	if !strings.Contains(out, "- logs") {
		t.Errorf("the update prints %s", out)
	}
	west.awaitTopic("logs", protocol.MirrorLeftOut, "filters leave it out")
	east.write("logs", 0, "more", 5)
	east.write("orders", 0, "more", 5)
	west.awaitCopy(east, "orders")
	west.awaitBounds("logs", 0, 5)
	west.wantReadOnly("logs")
	west.troupe("mirror", "verify", "m")
	west.troupe("mirror", "update", "m", "--exclude-topics", "")
	west.awaitCopy(east, "logs")

	west.troupe("mirror", "update", "m", "--exclude-topics", "logs")
	defer east.keepWriting("logs", 1)()
	west.promote()
	west.write("logs", 0, "here", 1)
	west.refused("has ended", "mirror", "update", "m", "--topics", "*")
}

func TestDeletedOffsetsFollow(t *testing.T) {
	east, west := newPair(t)
	east.fill("orders", 10)
	east.fill("other", 10)
	for _, group := range []string{"whole", "part", "away", "advanced"} {
		east.commit(group, "orders", 5)
	}
	east.commit("part", "other", 5)
	west.mirror(east)
	west.awaitGroupsCopied(east, "orders")
	west.commit("own", "orders", 5)
	west.commit("advanced", "orders", 7)
	admin := east.admin()
	defer admin.Close()
	east.troupe("group", "delete", "advanced", "whole")
	west.awaitOffset("whole", "orders", -1)
	_, err := admin.DeleteOffsets(east.bounded(), "part", kadm.TopicsSet{"orders": {0: {}}})
	east.must(err)
	west.awaitOffset("part", "orders", -1)
	east.commit("whole", "orders", 5)
	west.awaitOffset("whole", "orders", 5)

	west.commit("away", "other", 3)
	west.kill()
	east.troupe("group", "delete", "away")
	west.StartAll()
	west.awaitOffset("away", "orders", -1)
	west.wantOffset("away", "other", 3)
	west.wantOffset("part", "other", 5)
	west.wantOffset("own", "orders", 5)
	west.wantOffset("advanced", "orders", 7)
}

func TestTheResetOfAnApplicationFollows(t *testing.T) {
	east, west := newPair(t)
	const store = "shop-sums-changelog"
	run := func(records int) {
		east.create("shop-topology", 2, "cleanup.policy=compact")
		manifests := manifest.Client(func(more ...kgo.Opt) (*kgo.Client, error) { return east.client(more...), nil })
		claim := manifest.Entry{Type: manifest.Changelog, Name: "sums", Topic: store}
		east.must(manifests.Write(east.bounded(), "shop", claim))
		east.fill(store, records)
		east.commit("shop", "orders", int64(records))
	}
	for _, topic := range []string{"orders", "network-topology", "shop-own-changelog"} {
		east.fill(topic, 10)
	}
	run(8)
	west.mirror(east)
	west.awaitOffset("shop", "orders", 8)

	west.kill()
	east.troupe("topic", "delete", "network-topology", "shop-own-changelog")
	east.troupe("streams", "reset", "shop")
	run(3)
	west.StartAll()
	west.awaitOffset("shop", "orders", 3)
	west.awaitBounds(store, 0, 3) // a read of the old copy would wait for its timeout
	west.awaitCopy(east, store, "shop-topology")

	east.troupe("streams", "reset", "shop")
	west.awaitOffset("shop", "orders", -1)
	west.eventually(func() error {
		left := west.topics()
		return unless(slices.Equal(left, []string{"network-topology", "orders", "shop-own-changelog"}), "%q", left)
	})
}
