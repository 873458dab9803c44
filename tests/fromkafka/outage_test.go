//go:build integration

package fromkafka

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/wait"
)

// testOutage kills Kafka. One mirror fails over meanwhile. Two others find that Kafka has returned
// without the ends of some logs (M3), as after a loss of power.
func testOutage(t *testing.T, k *kafka) {
	client, sizes := k.client(t), map[string]int64{}
	for _, topic := range []string{"intact", "truncated", "regrown"} {
		k.createTopic(t, topic, 1)
		produce(t, client, numbered(topic, "synced", 10)...)
		segment := filepath.Join(k.nodes[0].data, topic+"-0", "00000000000000000000.log")
		info, err := os.Stat(segment)
		must(t, err)
		if topic != "intact" {
			sizes[segment] = info.Size()
		}
		produce(t, client, numbered(topic, "cached", 10)...)
	}
	running, paused := mirrorOf(t, k, "intact,truncated"), mirrorOf(t, k, "regrown")
	running.expectCopies(k, "intact", "truncated")
	paused.expectCopies(k, "regrown")
	paused.pause()
	torn := tearTransaction(t, k)

	k.nodes[0].kill()
	expectTornListed(t, torn)
	for segment, size := range sizes {
		must(t, os.Truncate(segment, size))
	}
	k.startAll(t)

	produce(t, k.client(t), append(numbered("intact", "later", 20), numbered("regrown", "later", 20)...)...)
	paused.mirror("resume")
	running.expectCopies(k, "intact")
	for topic, to := range map[string]*target{"truncated": running, "regrown": paused} {
		to.awaitStopped(topic, "truncated")
		expectSame(t, "the copy of "+topic, valuesOf(to.read(t, topic)), valuesOf(append(numbered("", "synced", 10), numbered("", "cached", 10)...)))
	}
}

// tearTransaction returns a Troupe that has the commit marker of a transaction in debits, and not
// in credits. Its user loses the right to read credits just before the commit.
func tearTransaction(t *testing.T, k *kafka) *target {
	k.addUser(t, "standby", mirrorRights...)
	k.createTopic(t, "debits", 1)
	k.createTopic(t, "credits", 1)
	transfer := func(name string) []*kgo.Record {
		return append(numbered("debits", name, 1), numbered("credits", name, 1)...)
	}
	client := k.client(t, kgo.TransactionalID("teller"), kgo.TransactionTimeout(2*patience))
	transact(t, client, kgo.TryCommit, transfer("whole")...)
	must(t, client.BeginTransaction())
	produce(t, client, transfer("torn")...)

	to := startTarget(t)
	to.mirror("create", "--from", k.properties(t, "standby"), "--topics", "debits,credits")
	to.awaitEnds(k, "debits", "credits")
	wait.For(t, patience, "the transactional ID", func() error {
		loss := ask[protocol.MirrorPromotion](to, "failover", "--dry-run").Loss
		if len(loss.MayBeTorn) != 1 || loss.MayBeTorn[0].ID != "teller" {
			return fmt.Errorf("the loss is %+v", loss)
		}
		return nil
	})
	k.addACL(t, "standby", kmsg.ACLPermissionTypeDeny, "topic credits read")
	to.awaitTopic("credits", func(s protocol.MirrorTopicStatus) bool { return s.Problem != "" })
	must(t, client.EndTransaction(bounded(t), kgo.TryCommit))
	expectSame(t, "credits at the source", valuesOf(k.read(t, "credits")), []string{"whole 0", "torn 0"})
	expectSame(t, "debits at the source", valuesOf(k.read(t, "debits")), []string{"whole 0", "torn 0"})
	to.awaitEnds(k, "debits")
	return to
}

func expectTornListed(t *testing.T, to *target) {
	expectWords(t, to.mirror("failover", "--dry-run"), "may be torn", "teller")
	loss := ask[protocol.MirrorPromotion](to, "failover", "--yes").Loss
	if x := loss.MayBeTorn; loss.WholeTransactions || len(x) != 1 || x[0].ID != "teller" ||
		!slices.Contains(x[0].Committed, "debits/0") || !slices.Equal(x[0].Aborted, []string{"credits/0"}) {
		t.Errorf("the loss is %+v", loss)
	}
	transact(t, to.client(t, kgo.TransactionalID("teller")), kgo.TryCommit, append(numbered("debits", "next", 1), numbered("credits", "next", 1)...)...)
	expectSame(t, "debits", valuesOf(to.read(t, "debits")), []string{"whole 0", "torn 0", "next 0"})
	expectSame(t, "credits", valuesOf(to.read(t, "credits")), []string{"whole 0", "next 0"})
}
