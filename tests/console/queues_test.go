//go:build integration

package console

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/console/browser"
)

// queuesFill makes a queue whose partitions have ready, blocked and delayed records. It returns a
// member that has rejected one record, and holds another.
func queuesFill(t *testing.T, n *node, group string) *kgo.Client {
	t.Helper()
	topicsFill(t, n, "jobs", 0, 0, 0)
	_, err := n.Admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"errors.deadletterqueue.group.enable": new("true")}, "dlq.jobs")
	must(t, err)
	for _, args := range [][]string{
		{"config", "set", "group", group, "share.delay.max.ms=3600000", "share.key.order.enable=true", "share.record.lock.duration.ms=60000",
			"errors.deadletterqueue.topic.name=dlq.jobs"},
		{"queue", "reset", group, "--topic", "jobs", "--to", "start"},
	} {
		args = append(args, "-b", n.Addr, "--user", administrator, "--password-file", passwordFile(t, administrator))
		if out, err := broker.Command(t, args...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	var records []*kgo.Record
	for i := range int32(60) {
		r := &kgo.Record{Topic: "jobs", Partition: i % 6 % 4 % 3, Key: fmt.Append(nil, "customer-", i%30), Value: []byte(browser.Hostile)}
		if i%5 == 4 {
			r.Headers = []kgo.RecordHeader{{Key: "troupe-delay-ms", Value: []byte("3600000")}}
		}
		records = append(records, r)
	}
	must(t, n.NewClient(t, loginOf(administrator), kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(t.Context(), records...).FirstErr())
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	worker := n.NewClient(t, loginOf(administrator), kgo.ShareGroup(group), kgo.ConsumeTopics("jobs"), kgo.ShareMaxRecords(1),
		kgo.ShareMaxRecordsStrict(), kgo.ClientID(browser.Hostile))
	must(t, worker.PollRecords(ctx, 1).Err())
	worker.MarkAcks(kgo.AckReject)
	must(t, worker.PollRecords(ctx, 1).Err())
	must(t, worker.FlushAcks(ctx))
	broker.AwaitCoordinators(t, n.Kafka)
	for {
		q, err := admin.NewClient(n.Kafka).DescribeQueue(ctx, group)
		must(t, err)
		if q.Records.Rejected == 1 && q.Records.DeadPending == 0 {
			return worker
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func TestQueues(t *testing.T) {
	n := startSecured(t, "offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2", "share.coordinator.state.topic.num.partitions=2")
	const group = browser.Hostile
	tab := n.openAs(t, administrator)
	tab.Visit("queues")
	tab.Expect("There are no queues yet")
	worker := queuesFill(t, n, group)
	tab.Visit("queues")
	tab.Expect(group, "jobs")
	tab.Audit("queues")
	tab.Visit("groups")
	tab.Expect("queue", "59")
	tab.Follow(group)
	tab.Expect("Unfinished records", "59 records in", "jobs 0–2", "share.key.order.enable=true")
	tab.Audit("queue")
	tab.Follow("Peek")
	tab.Expect("customer-", "Blocked", "In flight")
	tab.Audit("queue-peek")
	tab.Fill("state", "delayed", "topic", "jobs/0")
	tab.Follow("Show")
	tab.Expect("customer-4")
	tab.ExpectNot("jobs/1@", "customer-0")
	if status := tab.Visit(web.URL("queue-records", "name", group, "state", "lost")); status != http.StatusBadRequest {
		t.Errorf("an unknown state has the status %d", status)
	}
	if status := tab.Visit(web.URL("delete-queue", "group", group)); status != http.StatusConflict {
		t.Errorf("the deletion of a queue with a member has the status %d", status)
	}
	worker.Close()
	t.Run("few rights", func(t *testing.T) {
		n.addUser(t, "ann", kadm.NewACLs().Topics("jobs").Groups(group).Operations(kadm.OpDescribe))
		tab := n.openAs(t, "ann")
		tab.Visit(web.QueueURL(group))
		tab.Expect("Unfinished records")
		tab.ExpectNot("Reset offsets", "Delete queue", "Redrive", "share.key.order.enable")
		tab.Follow("Peek")
		tab.Expect("You do not have permission")
		tab.ExpectNot("customer-")
	})
	t.Run("changes", func(t *testing.T) { queuesChanges(t, n, group) })
	t.Run("controls", func(t *testing.T) { queuesControls(t, n) })
	t.Run("rights to create", func(t *testing.T) { queuesRightsToCreate(t, n) })
}

func queuesControls(t *testing.T, n *node) {
	tab := n.openAs(t, administrator)
	tab.Visit("queues")
	tab.Follow("Create queue")
	tab.Fill("name", "mail", "settings", "share.retry.backoff.ms=soon")
	tab.Follow("Continue")
	tab.Expect("soon")
	tab.Fill("settings", "share.retry.backoff.ms=3600000")
	tab.Follow("Continue")
	tab.Expect("dlq.mail", "troupe queue create")
	tab.Audit("queue-create")
	tab.Confirm()
	tab.Expect("mail is created")
	for range 3 {
		must(t, n.Kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "mail"}).FirstErr())
	}
	must(t, broker.Command(t, "consume", "mail", "--queue", "mail", "--count", "1", "--ack", "release",
		"-b", n.Addr, "--user", administrator, "--password-file", passwordFile(t, administrator)).Run())
	press := func(button, question, result string) {
		tab.Follow(button)
		tab.Expect(question)
		tab.Confirm()
		tab.Expect(result)
	}
	press("Pause", "troupe queue pause", "Paused")
	tab.Audit("queue-paused")
	press("Retry now", "Retry 1 job", "1 job made ready")
	tab.Visit(web.URL("queue-records", "name", "mail", "from", "2"))
	press("Cancel job", "mail/0@2", "1 job cancelled")
	tab.Follow("Purge")
	tab.Expect("Purge 2 jobs", "dlq.mail")
	must(t, n.Kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "mail"}).FirstErr())
	tab.Confirm()
	tab.Expect("2 jobs purged")
	press("Resume", "troupe queue resume", "mail is resumed")
}

// queuesRightsToCreate leaves out each of the rights in docs/develop/queues-reference.md, and then
// none.
func queuesRightsToCreate(t *testing.T, n *node) {
	wants := []string{"CREATE on the topic sms", "READ on the topic sms", "DESCRIBE_CONFIGS on the topic sms",
		"CREATE on the topic dlq.sms", "write to the topic dlq.sms", "DESCRIBE_CONFIGS on the topic dlq.sms",
		"READ on the group sms", "ALTER_CONFIGS on the group sms", "<nil>"}
	for missing, want := range wants {
		topic := func(name string, op kadm.ACLOperation) *kadm.ACLBuilder {
			return kadm.NewACLs().Topics(name).Operations(op)
		}
		group := func(ops ...kadm.ACLOperation) *kadm.ACLBuilder {
			return kadm.NewACLs().Groups("sms").Operations(ops...)
		}
		rights := []*kadm.ACLBuilder{topic("sms", kadm.OpCreate), topic("sms", kadm.OpRead),
			topic("sms", kadm.OpDescribeConfigs), topic("dlq.sms", kadm.OpCreate), topic("dlq.sms", kadm.OpWrite),
			topic("dlq.sms", kadm.OpDescribeConfigs), group(kadm.OpRead), group(kadm.OpAlterConfigs),
			group(kadm.OpDescribe), group(kadm.OpDescribeConfigs)}
		rights[missing] = group(kadm.OpDescribe).Topics("sms", "dlq.sms")
		user := fmt.Sprint("creator", missing)
		n.addUser(t, user, rights...)
		client := admin.NewClient(n.NewClient(t, loginOf(user)))
		made, err := client.CreateQueue(t.Context(), "sms", admin.CreateQueueOptions{})
		if !strings.Contains(fmt.Sprint(err), want) || (err == nil && len(made.Changes) != 4) {
			t.Errorf("got %+v and %v, want %s", made, err, want)
		}
	}
}

func queuesChanges(t *testing.T, n *node, group string) {
	// These are the rights in docs/develop/queues-reference.md.
	n.addUser(t, "bob", kadm.NewACLs().Groups(group).Operations(kadm.OpDescribe, kadm.OpDescribeConfigs),
		kadm.NewACLs().Topics("jobs", "dlq.jobs").Groups(group+".redrive").Operations(kadm.OpRead),
		kadm.NewACLs().Topics("jobs").TransactionalIDs(group+".redrive").Operations(kadm.OpWrite))
	tab := n.openAs(t, "bob")
	tab.Visit(web.QueueURL(group))
	tab.Expect("No worker is in the group", "even if redriven")
	tab.Visit(web.RecordsURL("dlq.jobs"))
	if reason := tab.Text(".records-reason"); !strings.Contains(reason, "rejected") {
		t.Errorf("the dead letter's reason is %q", reason)
	}
	tab.Audit("queue-letters")
	tab.Follow("Redrive for " + group[:40] + "…")
	tab.Follow("Continue")
	tab.Expect("Return 1 dead letter", "troupe queue redrive")
	tab.Visit(web.QueueURL(group))
	tab.Follow("Redrive")
	tab.Follow("Continue")
	tab.Expect("Return 1 dead letter", "Other groups", "troupe queue redrive")
	tab.Confirm()
	tab.Expect("Returned 1 letter", "60 records in")
	tab = n.openAs(t, administrator)
	tab.Visit(web.QueueURL(group))
	for _, c := range []struct {
		to, want string
		do       func()
	}{{"end", "0\t0\t0\t0\t0", func() { topicsShown(t, tab)() }}, {"start", "61 records in", func() { tab.Confirm() }}} {
		tab.Follow("Reset offsets")
		tab.Fill("to", c.to)
		tab.Follow("Preview")
		tab.Expect("is redelivered")
		c.do()
		tab.Visit(web.QueueURL(group))
		tab.Expect(c.want)
	}
	tab.Follow("Delete queue")
	tab.Audit("queue-delete")
	tab.Confirm()
	tab.Expect("is deleted", "There are no queues yet")
}
