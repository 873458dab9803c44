//go:build integration

package releases

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/tests/broker"
)

// TestDeletedTopics brings back what a release has deleted: a topic with a group's offset, and one
// whose name is in use again. A topic that the release has undeleted or purged stays as it is.
func TestDeletedTopics(t *testing.T) {
	write := func(t *testing.T, _ release, dir string) {
		b := startBroker(t, *recordProgram, filepath.Join(dir, "data"), eagerly...)
		for _, topic := range []string{"invoices", "reused", "returned", "purged"} {
			troupe(t, b, "topic create --partitions 1 --config max.message.bytes=77777", topic)
			produceNumbers(t, b, topic, 0, 5)
		}
		troupe(t, b, "group reset billing --topic invoices --to 3")
		troupe(t, b, "topic delete invoices reused returned")
		troupe(t, b, "topic delete purged --purge")
		troupe(t, b, "topic undelete returned --as renamed")
		troupe(t, b, "topic create reused --partitions 1")
		produceNumbers(t, b, "reused", 5, 7)
		saveExpected(t, dir, map[string][]string{"deleted": deletedTopics(t, b)})
		stop(t, b)
	}
	withFixture(t, "deleted", 6, write, func(t *testing.T, _ release, dir string) {
		b := startBroker(t, thisProgram, filepath.Join(dir, "data"))
		if got := deletedTopics(t, b); len(got) != 2 || !slices.Equal(got, loadExpected(t, dir)["deleted"]) {
			t.Fatalf("the deleted topics are %q", got)
		}
		troupe(t, b, "topic undelete invoices")
		troupe(t, b, "topic undelete reused --as reused-old")
		produceNumbers(t, b, "invoices", 5, 6)
		for topic, want := range map[string][]string{"invoices": numbers(0, 6), "renamed": numbers(0, 5),
			"reused-old": numbers(0, 5), "reused": numbers(5, 7)} {
			equal(t, topic, clients(b.NewClient).values(t, topic), want)
		}
		admin := kadm.NewClient(b.NewClient(t))
		await(t, "the group's offset", func() string {
			offsets, err := admin.FetchOffsets(t.Context(), "billing")
			committed, _ := offsets.Lookup("invoices", 0)
			return difference([]string{fmt.Sprint(committed.At, err)}, []string{"3 <nil>"})
		})
		checkLog(t, b.Log())
	})
}

// deletedTopics returns the name and the ID of each.
func deletedTopics(t *testing.T, b *broker.Broker) (all []string) {
	var listed []struct{ Name, ID string }
	must(t, json.Unmarshal([]byte(troupe(t, b, "topic list --deleted --json")), &listed))
	for _, topic := range listed {
		all = append(all, topic.Name+" "+topic.ID)
	}
	slices.Sort(all)
	return all
}
