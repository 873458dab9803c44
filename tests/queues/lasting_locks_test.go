//go:build integration

package queues

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/wait"
)

// reconnect gives the member a new connection, which has no session.
func (m *member) reconnect(node int32) {
	m.Helper()
	other, err := m.dial(node)
	m.must(err)
	m.conn = other.conn
}

func TestLocksAndErrorsSurviveARestart(t *testing.T) {
	q := startNode(t).newQueue(t, "share.key.order.enable=true", "share.delivery.count.limit=2")
	q.keepDeadLetters()
	q.produce(job("a"), job("a"), job(""), job(""))
	m := q.newMember()
	m.gets("0 2-3")
	failure, text := m.acknowledgeRequest(one(3, release)), strings.Repeat("e", protocol.JobErrorBytesMax)
	failure.Topics[0].Partitions[0].AcknowledgementBatches[0].UnknownTags.Set(protocol.JobErrorTag, []byte(text+"cut"))
	q.must(m.sendAcknowledge(failure))

	q.Node(1).Signal(syscall.SIGTERM)
	q.Node(1).Wait()
	q.Node(1).Start()
	q.awaitProgress(0, 4)
	other := q.newMember()
	other.gets("3#2")
	other.acknowledge(one(3, release))
	other.getsNothing()
	m.reconnect(1)
	m.acknowledge(one(0, renew), one(2, accept))
	q.fails(m.fetch(1, 0, one(0, accept)).err, kerr.ShareSessionNotFound)
	other.gets("1")
	if got := header(q.deadLetters(1)[0], protocol.DeadErrorHeader); got != text {
		t.Errorf("the letter has the error %q", got)
	}
}

func TestAFormerLeaderRelaysAcknowledgements(t *testing.T) {
	q := startCluster(t).newQueueOn(t, []int32{1, 2, 3}, "share.key.order.enable=true")
	q.produce(job("a"), job("a"), job(""))
	m := q.newMember()
	m.getsOf(1, "0")
	_, err := q.admin.AlterPartitionAssignments(q.limited(), kadm.AlterPartitionAssignmentsReq{q.topic: {0: {2, 3}}})
	q.must(err)
	wait.Until(q, patience, "the leader has moved", func() bool { return q.leaderOf(q.topic, 0) != 1 })
	q.awaitProgress(0, 3)
	other, err := q.dial(q.leaderOf(q.topic, 0))
	q.must(err)
	other.gets("2")
	q.fails(m.tryAcknowledge(one(2, accept)), kerr.NotLeaderForPartition)
	m.acknowledge(one(0, accept))
	other.gets("1")
}

func TestLocksLiveAsLongAsTheirMember(t *testing.T) {
	s := startNode(t, "connections.max.idle.ms=2000")
	q := s.newQueue(t, "share.record.lock.duration.ms=1000", protocol.QueueKeepAlive+"="+hour)
	q.produce(jobs(2)...)
	q.heartbeat("slow", 0)
	// A connection without records is closed when it is idle, so each fetch has a new one.
	fetch := func(name string) (*member, string) {
		m := q.newMember()
		m.name = name
		return m, m.fetch(plenty, 200*time.Millisecond).acquired.String()
	}
	var m *member
	var got string
	wait.Until(q, patience, "the records arrive", func() bool {
		m, got = fetch("slow")
		return got != ""
	})
	for end := time.Now().Add(3 * time.Second); time.Now().Before(end); {
		if _, stolen := fetch("second"); stolen != "" {
			t.Fatalf("a second member gets %s", stolen)
		}
	}
	m.acknowledge(one(0, accept)) // its idle connection is still open
	q.heartbeat("slow", -1)
	wait.Until(q, patience, "the other record returns", func() bool {
		_, got = fetch("second")
		return strings.HasPrefix(got, "1#")
	})
}

// heartbeat lets a member join the group with epoch 0, and leave it with -1.
func (q *queue) heartbeat(member string, epoch int32) {
	wait.For(q, patience, "the heartbeat is answered", func() error {
		request := kmsg.ShareGroupHeartbeatRequest{GroupID: q.group, MemberID: member, MemberEpoch: epoch,
			SubscribedTopicNames: []string{q.topic}}
		r, err := request.RequestWith(q.limited(), q.client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(r.ErrorCode)
	})
}

func TestAMemberKeepsItsJobThroughALostConnection(t *testing.T) {
	q := startNode(t).newQueue(t, "share.key.order.enable=true", protocol.QueueKeepAlive+"="+hour)
	q.produce(job("a"), job("a"))
	m, other := q.newMember(), q.newMember()
	q.heartbeat(m.name, 0)
	m.gets("0")
	m.conn.Close()
	if stolen := other.fetch(plenty, 2*time.Second); stolen.err != nil || len(stolen.acquired) > 0 {
		t.Fatalf("a second member gets %v, %v", stolen.acquired, stolen.err)
	}
	m.reconnect(1)
	m.acknowledge(one(0, accept))

	q.heartbeat(other.name, 0)
	other.gets("1")
	other.conn.Close()
	q.heartbeat(other.name, -1)
	q.newMember().gets("1#2") // long before the end of its lock
}

func TestTheJobOfASilentMemberReturnsBeforeItsSessionEnds(t *testing.T) {
	s := startNode(t, "group.share.min.heartbeat.interval.ms=500", "group.share.max.session.timeout.ms="+hour)
	q := s.newQueue(t, protocol.QueueKeepAlive+"="+hour, "share.session.timeout.ms="+hour,
		"share.heartbeat.interval.ms=500")
	q.produce(jobs(1)...)
	m := q.newMember()
	q.heartbeat(m.name, 0)
	m.gets("0")
	m.conn.Close()
	q.newMember().gets("0#2")
}
