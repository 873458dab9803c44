//go:build integration

package releases

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// level4Delays has the share.delay.max.ms of two queues of release 0.4.0. Only workers has set it.
var level4Delays = map[string]string{"workers": "1", "audit": "0"}

// level4Settings returns the settings with which a queue reads its jobs as release 0.4.0 does.
func level4Settings(group string) []string {
	return []string{"share.delay.max.ms=" + level4Delays[group], "share.delay.too.long=shorten",
		"share.delay.unreadable=ignore", "share.header.formats=basic", "share.priority.out.of.range=ignore",
		"share.retention.letters.enable=false"}
}

// TestQueuesOfLevel4 continues queues of release 0.4.0, whose waiting jobs would be delayed,
// expired or reordered under today's defaults. That release leaves a data directory and a backup.
// So do 0.6.0 and 0.7.0: at the held level 4, and after they have stored the queues' edition.
func TestQueuesOfLevel4(t *testing.T) {
	variants := func(r release) []string {
		if r.level == 4 {
			return []string{"level-4"}
		}
		return []string{"level-4", "raised"}
	}
	write := func(t *testing.T, r release, dir string) {
		n := withoutLogins(startBroker(t, releaseOf(4).program(t), t.TempDir(), smallQueues))
		n.fillLevel4Queues(t)
		lists := n.describeLevel4Queues(t)
		saveExpected(t, dir, lists)
		stop(t, n.Broker)
		for _, name := range variants(r) {
			settings, level := []string{smallQueues}, r.level
			if name == "level-4" {
				settings, level = append(settings, "feature.level.hold=4"), 4
			}
			// A copy makes the backup, since the node stores the backup's path.
			data, copied := filepath.Join(dir, name, "data"), t.TempDir()
			run := func(from, to string) *node {
				must(t, os.CopyFS(to, os.DirFS(from)))
				n := withoutLogins(startBroker(t, *recordProgram, to, settings...))
				n.awaitLevel(t, level)
				checkLists(t, n.describeLevel4Queues(t), lists)
				return n
			}
			stop(t, run(n.Data, data).Broker)
			run(data, copied).troupe(t, "backup create", filepath.Join(dir, name, "backups"))
		}
	}
	some := []release{releaseOf(4), releaseOf(6), releaseOf(7)}
	withFixtureOf(t, "level-4-queues", some, write, func(t *testing.T, r release, dir string) {
		for _, name := range variants(r) {
			t.Run(name+"/data", func(t *testing.T) {
				t.Parallel()
				n := withoutLogins(startBroker(t, thisProgram, filepath.Join(dir, name, "data"), smallQueues))
				n.awaitLevel(t, newestLevel)
				n.checkLevel4Queues(t, loadExpected(t, dir))
			})
			t.Run(name+"/backup", func(t *testing.T) {
				t.Parallel()
				n := withoutLogins(startBroker(t, thisProgram, t.TempDir(), smallQueues))
				n.awaitLevel(t, newestLevel)
				// A backup from level 4 names no level, so the operator sets the rules.
				if name == "level-4" {
					for group := range level4Delays {
						n.troupe(t, "config set group "+group, level4Settings(group)...)
					}
				}
				n.troupe(t, "restore", filepath.Join(dir, name, "backups"))
				n.checkLevel4Queues(t, loadExpected(t, dir))
			})
		}
	})
}

// level4Jobs are the values of the waiting jobs, in the order of their offsets.
var level4Jobs = []string{"unreadable-delay", "printed-delay", "long-delay", "printed-ttl", "priority-100"}

func (n *node) fillLevel4Queues(t *testing.T) {
	n.createTopic(t, "jobs", 1)
	n.troupe(t, "config set group workers share.delay.max.ms=1 share.record.ttl.ms="+centuryMillis)
	n.troupe(t, "config set group audit share.priority.enable=true")
	for group := range level4Delays {
		n.troupe(t, "queue reset "+group+" --topic jobs --to start")
	}
	headers := []string{"troupe-delay-ms=None", "troupe-delay-ms=P30000D", "troupe-delay-ms=" + centuryMillis,
		"troupe-ttl-ms=1ms", "troupe-priority=100"}
	client := n.clients(t)
	for i, value := range level4Jobs {
		produce(t, client, job(value, value, headers[i]))
	}
}

// describeLevel4Queues waits until all jobs are ready in both queues, and returns them.
func (n *node) describeLevel4Queues(t *testing.T) map[string][]string {
	lists := map[string][]string{}
	for group := range level4Delays {
		await(t, "the jobs of "+group, func() string {
			lists[group] = n.unfinishedJobs(t, group)
			if all := fmt.Sprint(lists[group]); strings.Count(all, "State:ready") != len(level4Jobs) {
				return all
			}
			return ""
		})
	}
	return lists
}

func (n *node) checkLevel4Queues(t *testing.T, expected map[string][]string) {
	checkLists(t, n.describeLevel4Queues(t), expected)
	produce(t, n.clients(t), job("new", "new", "troupe-ttl-ms=1ms"))
	for _, group := range slices.Sorted(maps.Keys(level4Delays)) {
		var queues []struct{ Settings map[string]string }
		must(t, json.Unmarshal([]byte(n.troupe(t, "queue describe --json "+group)), &queues))
		for _, setting := range level4Settings(group) {
			if name, want, _ := strings.Cut(setting, "="); queues[0].Settings[name] != want {
				t.Errorf("%s has %s=%s, want %s", group, name, queues[0].Settings[name], want)
			}
		}
		want := slices.Concat(level4Jobs, []string{"new"})
		got := n.troupe(t, fmt.Sprintf("consume jobs --count %d --queue %s", len(want), group))
		equal(t, "the jobs that "+group+" gets", strings.Fields(got), want)
	}
	checkLog(t, n.Log())
}
