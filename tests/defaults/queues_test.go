//go:build integration

package defaults

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// startForQueues starts a node with small internal topics.
func startForQueues(t *testing.T, settings ...string) cluster {
	t.Parallel()
	return start(t, 1, append(settings, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
		"share.coordinator.state.topic.num.partitions=1")...)
}

// plainGroup creates the topic mails, and a share group of that name without settings.
func (c cluster) plainGroup() {
	c.run("topic create mails -p 1")
	c.run("queue reset mails --topic mails --to start")
}

// try is run for a command that may fail.
func (c cluster) try(line string) (string, error) {
	var out strings.Builder
	command := broker.Command(c.t, append(strings.Fields(line), "-b", c.Nodes[0].Addr)...)
	command.Stdout = &out
	command.Stderr = &out
	c.must(command.Start())
	defer time.AfterFunc(patience, func() { command.Process.Kill() }).Stop()
	err := command.Wait()
	return out.String(), err
}

func (c cluster) awaitOutput(line, want string) {
	c.t.Helper()
	wait.Until(c.t, patience, line+" prints "+want, func() bool {
		out, _ := c.try(line)
		return strings.Contains(out, want)
	})
}

// answer has a worker of the group mails answer so many deliveries, which must be of one job.
func (c cluster) answer(job string, deliveries int, status kgo.AckStatus) {
	c.t.Helper()
	worker := c.NewClient(c.t, kgo.ShareGroup("mails"), kgo.ConsumeTopics("mails"),
		kgo.FetchMaxWait(100*time.Millisecond))
	defer worker.Close()
	ctx, cancel := context.WithTimeout(c.ctx, patience)
	defer cancel()
	for deliveries > 0 && ctx.Err() == nil {
		worker.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			if string(r.Value) != job {
				c.t.Errorf("the worker has got %q, want %q", r.Value, job)
			}
			r.Ack(status)
			deliveries--
		})
		c.must(worker.FlushAcks(ctx))
	}
	c.must(ctx.Err())
}

func (c cluster) writeAborted(value string) {
	producer := c.NewClient(c.t, kgo.TransactionalID("aborts"))
	c.must(producer.BeginTransaction())
	c.must(producer.ProduceSync(c.ctx, &kgo.Record{Topic: "mails", Value: []byte(value)}).FirstErr())
	c.must(producer.EndTransaction(c.ctx, kgo.TryAbort))
}

func TestAPlainShareGroupKeepsAFailedJob(t *testing.T) {
	c := startForQueues(t)
	c.plainGroup()
	c.writeAborted("aborted")
	c.write("mails", 0, "invoice")
	c.answer("invoice", 5, kgo.AckRelease)
	c.awaitOutput("consume dlq.mails --from start --until-end", "invoice")
	c.run("queue redrive mails")
	c.answer("invoice", 1, kgo.AckAccept)
}

func TestAPlainShareGroupKeepsAnExpiredJob(t *testing.T) {
	c := startForQueues(t, "log.initial.task.delay.ms=0", "log.retention.check.interval.ms=200")
	c.plainGroup()
	c.write("mails", 0, "invoice")
	c.run("config set topic mails retention.ms=1 --yes")
	wait.Until(t, patience, "the chosen retention applies", func() bool {
		starts, err := c.admin.ListStartOffsets(c.ctx, "mails")
		return err == nil && starts["mails"][0].Offset == 1
	})
	c.awaitOutput("consume dlq.mails --from start --until-end", "invoice")
}

func TestAFailedJobWaitsForItsDeadLetterTopic(t *testing.T) {
	c := startForQueues(t)
	c.plainGroup()
	c.run("topic create dlq.mails") // it does not take dead letters
	c.write("mails", 0, "invoice")
	c.answer("invoice", 1, kgo.AckReject)
	c.write("mails", 0, "next")
	c.answer("next", 1, kgo.AckAccept)
	c.awaitOutput("queue describe mails --json", "lacks errors.deadletterqueue.group.enable")
	c.run("config set topic dlq.mails errors.deadletterqueue.group.enable=true")
	c.awaitOutput("consume dlq.mails --from start --until-end", "invoice")
}

func TestDeadLettersGetNoNewReaders(t *testing.T) {
	c := startForQueues(t, "authorizer.class.name=acl", "super.users=User:ANONYMOUS")
	c.plainGroup()
	readers := kadm.NewACLs().Topics("dlq.").ResourcePatternType(kadm.ACLPatternPrefixed).Allow("User:support").
		AllowHosts().Operations(kadm.OpRead)
	_, err := c.admin.CreateACLs(c.ctx, readers)
	c.must(err)
	c.write("mails", 0, "secret")
	c.answer("secret", 1, kgo.AckReject)
	const letters = "consume dlq.mails --from start --until-end --format %k%v%h"
	c.awaitOutput(letters, "__dlq.errors.omitted")
	if out := c.run(letters); strings.Contains(out, "secret") {
		t.Errorf("the dead letter is %s", out)
	}
	c.run("queue redrive mails")
	c.answer("secret", 1, kgo.AckAccept)
}

func TestWithoutSafeguardsAShareGroupDropsJobsAsOnKafka(t *testing.T) {
	c := startForQueues(t, "safeguards.enable=false")
	c.plainGroup()
	c.writeAborted("aborted")
	c.answer("aborted", 5, kgo.AckRelease)
	c.awaitOutput("queue describe mails --json", `"exhausted": 1`)
	if out := c.run("topic list"); strings.Contains(out, "dlq.") {
		t.Errorf("the topics are %s", out)
	}
}

func TestADeletedQueueRunsNoFinishedJob(t *testing.T) {
	c := startForQueues(t)
	c.run("queue create mails -p 1")
	c.write("mails", 0, "invoice")
	c.answer("invoice", 1, kgo.AckAccept)
	wait.Until(t, patience, "the group is deleted", func() bool {
		deleted, err := c.admin.DeleteGroup(c.ctx, "mails")
		return err == nil && deleted.Err == nil
	})
	for _, line := range []string{"consume mails --queue mails --count 1", "queue create mails"} {
		if out, err := c.try(line); err == nil || !strings.Contains(out, "finished jobs would run again") {
			t.Fatalf("%s: %v: %s", line, err, out)
		}
	}
	c.awaitOutput("queue reset mails --topic mails --to end", "TO")
	c.write("mails", 0, "next")
	c.answer("next", 1, kgo.AckAccept)
}
