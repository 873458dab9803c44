//go:build integration

package releases

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// TestCreatedQueue opens what level 5 has added: a queue from "troupe queue create" with a pause, a
// cancelled job and a protected topic.
func TestCreatedQueue(t *testing.T) {
	write := func(t *testing.T, _ release, dir string) {
		n := withoutLogins(startBroker(t, *recordProgram, filepath.Join(dir, "data"), smallQueues))
		n.troupe(t, "queue create jobs --partitions 1 --topic-config deletion.protection=true "+
			"--config share.delay.max.ms="+centuryMillis)
		produce(t, n.clients(t), job("a", "delayed", "troupe-delay-ms=P30000D"), job("b", "accepted"),
			job("c", "cancelled"), job("d", "ready"))
		n.takeJob(t, "jobs", "accept", "accepted")
		n.troupe(t, "queue cancel jobs jobs/0@2")
		n.awaitDeadLetters(t, "cancelled")
		n.troupe(t, "queue pause jobs")
		saveExpected(t, dir, map[string][]string{"jobs": n.unfinishedJobs(t, "jobs")})
		stop(t, n.Broker)
	}
	withFixture(t, "created-queue", 5, write, func(t *testing.T, _ release, dir string) {
		n := withoutLogins(startBroker(t, thisProgram, filepath.Join(dir, "data"), smallQueues))
		want := loadExpected(t, dir)["jobs"]
		await(t, "the jobs", func() string { return difference(n.unfinishedJobs(t, "jobs"), want) })
		if out := n.troupe(t, "queue list"); !strings.Contains(strings.ToLower(out), "paused") {
			t.Errorf("the queue is not paused:\n%s", out)
		}
		if _, err := kadm.NewClient(n.clients(t)).DeleteTopic(t.Context(), "jobs"); err == nil {
			t.Fatal("the protected topic was deleted")
		}
		n.troupe(t, "queue resume jobs")
		n.takeJob(t, "jobs", "accept", "ready")
		// A cancelled job is not redriven.
		n.troupe(t, "queue redrive jobs")
		produce(t, n.clients(t), job("e", "new"))
		n.takeJob(t, "jobs", "accept", "new")
		checkLog(t, n.Log())
	})
}
