//go:build integration

package queues

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/wait"
)

func TestLimitOfSessions(t *testing.T) {
	q := startNode(t, "group.share.max.share.sessions=2").newQueue(t)
	a, b, c, d := q.newMember(), q.newMember(), q.newMember(), q.newMember()
	q.must(a.fetch(1, 0).err)
	q.must(b.fetch(1, 0).err)
	began := time.Now()
	q.fails(c.fetch(1, 200*time.Millisecond).err, kerr.ShareSessionLimitReached)
	q.notBefore(began.Add(200 * time.Millisecond)) // or clients would repeat the request at once
	a.closeSession()
	q.must(c.fetch(1, 0).err)
	b.conn.Close()
	wait.Until(q, patience, "the closed connection's session has ended", func() bool {
		return d.fetch(1, 0).err == nil
	})
}

func TestLimitOfMembers(t *testing.T) {
	q := startNode(t, "group.share.max.size=2", "group.share.session.timeout.ms=60000").newQueue(t)
	heartbeat := func(member int, epoch int32) error {
		request := kmsg.ShareGroupHeartbeatRequest{GroupID: q.group, MemberID: fmt.Sprint("member-", member), MemberEpoch: epoch,
			SubscribedTopicNames: []string{q.topic}}
		r, err := request.RequestWith(q.limited(), q.client)
		q.must(err)
		return kerr.ErrorForCode(r.ErrorCode)
	}
	q.must(heartbeat(1, 0))
	q.must(heartbeat(2, 0))
	q.fails(heartbeat(3, 0), kerr.GroupMaxSizeReached)
	q.must(heartbeat(1, -1))
	q.must(heartbeat(3, 0))
}

// deny denies everybody an operation, and returns the function that allows it again.
func (q *queue) deny(resource *kadm.ACLBuilder, op kadm.ACLOperation) (undo func()) {
	q.Helper()
	rule := resource.ResourcePatternType(kadm.ACLPatternLiteral).Operations(op).Deny("User:*").DenyHosts("*")
	created, err := q.admin.CreateACLs(q.limited(), rule)
	q.must(err)
	q.must(created[0].Err)
	return func() {
		_, err := q.admin.DeleteACLs(q.limited(), rule)
		q.must(err)
	}
}

func TestACLs(t *testing.T) {
	startNode(t, "authorizer.class.name=acl", "allow.everyone.if.no.acl.found=true").runAll(t, []scenario{
		{"topic", func(q *queue) { revokedRight(q, kadm.NewACLs().Topics(q.topic), kerr.TopicAuthorizationFailed) }},
		{"group", func(q *queue) { revokedRight(q, kadm.NewACLs().Groups(q.group), kerr.GroupAuthorizationFailed) }},
		{"dead-letter topic", func(q *queue) {
			undo := q.deny(kadm.NewACLs().Topics("dlq.secret"), kadm.OpWrite)
			q.fails(q.alter(kmsg.ConfigResourceTypeGroupConfig, q.group, "errors.deadletterqueue.topic.name=dlq.secret"), kerr.TopicAuthorizationFailed)
			undo()
			q.set("errors.deadletterqueue.topic.name=dlq.secret")
		}},
	})
}

// revokedRight revokes a right while a fetch waits. A record then becomes ready without a write,
// which the rule would refuse.
func revokedRight(q *queue, resource *kadm.ACLBuilder, want error) {
	q.produce(jobs(2)...)
	holder, m := q.newMember(), q.newMember()
	holder.getsOf(1, "0")
	m.gets("1")
	q.must(m.send(m.fetchRequest(1, patience)))
	undo := q.deny(resource, kadm.OpRead)
	holder.conn.Close()
	if f := m.receiveFetch(); f.err == nil || len(f.acquired) > 0 {
		q.Fatalf("the waiting fetch gives %v and the records %v", f.err, f.acquired)
	}
	q.fails(m.fetch(1, 0).err, want)
	q.fails(m.tryAcknowledge(one(1, accept)), want)
	q.fails(q.newMember().fetch(1, patience).err, want)
	undo()
	m.gets("0#2")
	m.acknowledge(span(0, 1, accept))
}

func TestFetchQuota(t *testing.T) {
	q := startNode(t, "quota.window.num=2").newQueue(t)
	for range 20 {
		q.produce(jobs(10)...) // about 2,200 bytes
	}
	m := q.newMember()
	_, err := q.admin.AlterClientQuotas(q.limited(), []kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: &m.name}},
		Ops: []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 1500}}}})
	q.must(err)
	began := time.Now()
	f := m.gets("0-9") // one batch exceeds the quota of a window
	if f.ThrottleMillis == 0 {
		t.Fatal("the response reports no throttle time")
	}
	m.gets("10-19")
	q.notBefore(began.Add(time.Duration(f.ThrottleMillis) * time.Millisecond))
	q.newMember().gets("20-199")
}
