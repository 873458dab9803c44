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
		b := startBroker(t, *recordProgram, filepath.Join(dir, "data"), smallQueues)
		troupe(t, b, "queue create jobs --partitions 1 --topic-config deletion.protection=true "+
			"--config share.delay.max.ms="+centuryMillis)
		produce(t, b.NewClient(t), job("a", "delayed", "troupe-delay-ms=P30000D"), job("b", "accepted"),
			job("c", "cancelled"), job("d", "ready"))
		takeJob(t, b, "jobs", "accept", "accepted")
		troupe(t, b, "queue cancel jobs jobs/0@2")
		awaitDeadLetters(t, b, "cancelled")
		troupe(t, b, "queue pause jobs")
		saveExpected(t, dir, map[string][]string{"jobs": unfinishedJobs(t, b, "jobs")})
		stop(t, b)
	}
	withFixture(t, "created-queue", 5, write, func(t *testing.T, _ release, dir string) {
		b := startBroker(t, thisProgram, filepath.Join(dir, "data"), smallQueues)
		want := loadExpected(t, dir)["jobs"]
		await(t, "the jobs", func() string { return difference(unfinishedJobs(t, b, "jobs"), want) })
		if out := troupe(t, b, "queue list"); !strings.Contains(strings.ToLower(out), "paused") {
			t.Errorf("the queue is not paused:\n%s", out)
		}
		if _, err := kadm.NewClient(b.NewClient(t)).DeleteTopic(t.Context(), "jobs"); err == nil {
			t.Fatal("the protected topic was deleted")
		}
		troupe(t, b, "queue resume jobs")
		takeJob(t, b, "jobs", "accept", "ready")
		// A cancelled job is not redriven.
		troupe(t, b, "queue redrive jobs")
		produce(t, b.NewClient(t), job("e", "new"))
		takeJob(t, b, "jobs", "accept", "new")
		checkLog(t, b.Log())
	})
}
