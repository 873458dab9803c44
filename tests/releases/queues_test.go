//go:build integration

package releases

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	centuryMillis = "3153600000000"
	// smallQueues is not among the settings in small, since releases below level 4 lack it.
	smallQueues = "share.coordinator.state.topic.num.partitions=2"
)

// queueSettings has those of two share groups, which both read the topic "jobs".
var queueSettings = map[string][]string{
	"workers": {
		"share.priority.enable=true", "share.key.order.enable=true", "share.delivery.count.limit=2",
		"share.delay.max.ms=" + centuryMillis, "share.record.ttl.ms=" + centuryMillis,
		"share.isolation.level=read_committed",
		"errors.deadletterqueue.topic.name=dlq.jobs", "errors.deadletterqueue.copy.record.enable=true",
	},
	"retries": {"share.retry.backoff.ms=" + centuryMillis},
}

// TestQueues continues the share groups of a release after a stop, a kill and a restore.
func TestQueues(t *testing.T) {
	write := func(t *testing.T, _ release, dir string) {
		n := withoutLogins(startBroker(t, *recordProgram, filepath.Join(dir, "stopped"), smallQueues))
		n.fillQueues(t)
		lists := n.describeQueues(t)
		n.Kill()
		must(t, os.CopyFS(filepath.Join(dir, "killed"), os.DirFS(n.Data)))
		n.Start()
		checkLists(t, n.describeQueues(t), lists)
		stop(t, n.Broker)
		saveExpected(t, dir, lists)

		// A copy makes the backup, since the node stores the backup's path.
		n.Data = t.TempDir()
		must(t, os.CopyFS(n.Data, os.DirFS(filepath.Join(dir, "stopped"))))
		n.Start()
		n.troupe(t, "backup create", filepath.Join(dir, "backups"))
	}
	withFixture(t, "queues", 4, write, func(t *testing.T, _ release, dir string) {
		for _, data := range []string{"stopped", "killed", "restored"} {
			t.Run(data, func(t *testing.T) {
				t.Parallel()
				n := withoutLogins(startBroker(t, thisProgram, filepath.Join(dir, data), smallQueues))
				if data == "restored" {
					n.troupe(t, "restore", filepath.Join(dir, "backups"))
				}
				checkLists(t, n.describeQueues(t), loadExpected(t, dir))
				n.checkQueuesWork(t)
				checkLog(t, n.Log())
			})
		}
	})
}

// job returns a record of the topic "jobs". Each header is NAME=VALUE.
func job(key, value string, headers ...string) *kgo.Record {
	r := &kgo.Record{Topic: "jobs", Key: []byte(key), Value: []byte(value), Timestamp: epoch}
	for _, header := range headers {
		name, text, _ := strings.Cut(header, "=")
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(text)})
	}
	return r
}

// takeJob has a group accept, release or reject its next job, which must have a certain value.
func (n *node) takeJob(t *testing.T, group, ack, want string) {
	t.Helper()
	if got := n.troupe(t, "consume jobs --count 1 --queue "+group+" --ack "+ack); got != want {
		t.Fatalf("%s got the job %q, want %q", group, got, want)
	}
}

// fillQueues leaves a job in each state, and names it after that. The first job stays unfinished in
// both groups, so a start offset alone cannot show which others are finished.
func (n *node) fillQueues(t *testing.T) {
	n.createTopic(t, "jobs", 1)
	n.createTopic(t, "dlq.jobs", 1, "errors.deadletterqueue.group.enable", "true")
	for group, settings := range queueSettings {
		n.troupe(t, "config set group "+group, settings...)
		n.troupe(t, "queue reset "+group+" --topic jobs --to start")
	}
	n.troupe(t, "config set group retries share.delay.max.ms=0") // or 0.5.0 obeys delays
	produce(t, n.clients(t), job("a", "delayed", "troupe-deliver-at=2110-01-01T00:00:00Z"), job("a", "blocked"),
		job("b", "expired", "troupe-ttl-ms=1"), job("c", "accepted", "troupe-priority=malformed"),
		job("d", "rejected"), job("e", "exhausted"), job("f", "released"), job("g", "ready"))
	n.takeJob(t, "workers", "accept", "accepted")
	n.takeJob(t, "workers", "reject", "rejected")
	n.awaitDeadLetters(t, "expired", "rejected")
	n.troupe(t, "queue redrive workers --reason rejected")
	n.takeJob(t, "workers", "release", "exhausted")
	n.takeJob(t, "workers", "release", "exhausted")
	n.awaitDeadLetters(t, "expired", "rejected", "exhausted")
	n.takeJob(t, "workers", "release", "released")
	produce(t, n.clients(t), job("h", "urgent", "troupe-priority=9"))

	n.takeJob(t, "retries", "release", "delayed")
	n.takeJob(t, "retries", "accept", "blocked")
}

func (n *node) checkQueuesWork(t *testing.T) {
	n.takeJob(t, "retries", "accept", "expired")
	n.takeJob(t, "workers", "accept", "urgent")
	// The stored failure makes this delivery the last one.
	n.takeJob(t, "workers", "release", "released")
	n.awaitDeadLetters(t, "expired", "rejected", "exhausted", "released")
	n.takeJob(t, "workers", "accept", "ready")
	// The release has redriven this job, so it does not return a second time.
	n.takeJob(t, "workers", "accept", "rejected")
	n.troupe(t, "queue redrive workers --reason rejected")
	produce(t, n.clients(t), job("i", "new"))
	n.takeJob(t, "workers", "accept", "new")
}

func (n *node) awaitDeadLetters(t *testing.T, want ...string) {
	t.Helper()
	await(t, "the dead letters", func() string { return difference(n.values(t, "dlq.jobs"), want) })
}

// describeQueues returns the settings, totals, unfinished jobs and dead letters of both groups.
func (n *node) describeQueues(t *testing.T) map[string][]string {
	lists := map[string][]string{}
	for group, settings := range queueSettings {
		var queues []struct {
			Settings   map[string]string
			Partitions []struct {
				Start   int
				Records map[string]any
			}
		}
		await(t, "the index of "+group, func() string {
			out := n.troupe(t, "queue describe --json "+group)
			if strings.Contains(out, `"indexing"`) || strings.Contains(out, `"problem"`) {
				return out
			}
			must(t, json.Unmarshal([]byte(out), &queues))
			return ""
		})
		var lines []string
		for _, setting := range settings {
			name, _, _ := strings.Cut(setting, "=")
			lines = append(lines, name+"="+queues[0].Settings[name])
		}
		for _, p := range queues[0].Partitions {
			lines = append(lines, fmt.Sprint("start ", p.Start))
			for _, total := range []string{"rejected", "exhausted", "expired", "malformed_headers"} {
				lines = append(lines, fmt.Sprint(total, " ", p.Records[total]))
			}
		}
		lists["queue "+group] = slices.Concat(lines, n.unfinishedJobs(t, group))
	}
	n.describeTopic(t, "dlq.jobs", lists)
	return lists
}

func (n *node) unfinishedJobs(t *testing.T, group string) (lines []string) {
	var jobs []struct {
		Offset, Priority, Deliveries int
		Value, State                 string
		Until                        time.Time
	}
	must(t, json.Unmarshal([]byte(n.troupe(t, "queue peek --json "+group)), &jobs))
	for _, j := range jobs {
		j.Until = j.Until.UTC()
		lines = append(lines, fmt.Sprintf("%+v", j))
	}
	return lines
}
