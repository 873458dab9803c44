package declare

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func completeQueue() *facts {
	own := protocol.QueueSettings("dlq.jobs")
	return &facts{groupExists: true, reads: []string{"jobs"}, own: own, inForce: own,
		topic: topic{"jobs", true, 2, 3, settings{"max.message.bytes": "1000"}, "id"},
		letters: topic{"dlq.jobs", true, 1, 3,
			settings{takesLettersSetting: "true", "retention.ms": "-1", "max.message.bytes": "66536"}, ""}}
}

func TestPlans(t *testing.T) {
	const limit = "share.delivery.count.limit"
	deleted := func(f *facts) {
		f.groupExists = false
		f.reads = nil
	}
	finished := func(topicID string, records int64) func(*facts) {
		return func(f *facts) {
			deleted(f)
			f.records = records
			f.own[protocol.QueueFinishedTopic] = topicID
		}
	}
	for name, c := range map[string]struct {
		change func(*facts)
		spec   Spec
		// want matches the changes, the differences, the warnings, and the settings that are set.
		want string
	}{
		"a tuned setting": {func(f *facts) { f.own[limit] = "3" }, Spec{Partitions: 2}, `^\[] \[] \[] $`},
		"a removed one":   {func(f *facts) { delete(f.own, protocol.QueueKeepAlive) }, Spec{}, `^\[] \[] \[] $`},
		"a pause":         {func(f *facts) { f.own[protocol.QueuePaused] = "true" }, Spec{}, `^\[] .*is paused.* $`},
		"other wishes": {func(*facts) {}, Spec{Partitions: 4, Replicas: 1, Settings: settings{limit: "3"}},
			`^\[] .*2 partitions, not 4.*3 replicas, not 1.*limit=10, not 3] \[] $`},
		"an interrupted run": {deleted, Spec{}, `^\[subscribe[^]]*] \[] \[] $`},
		"a deleted topic": {func(f *facts) { f.topic.exists = false }, Spec{},
			`^\[create the topic.*subscribe[^]]*] \[] \[] $`},
		"a deleted queue": {func(f *facts) {
			deleted(f)
			f.records = 7
			f.own[protocol.QueuePaused] = "true"
		}, Spec{Settings: settings{limit: "3"}}, `^\[remove share.paused.*has 7 records.*] ` + limit + `=3$`},
		"finished jobs": {finished("id", 7), Spec{}, `^the queue jobs was deleted.*--to end.*7 records`},
		"expired ones":  {finished("id", 0), Spec{}, `^\[remove share.finished.*subscribe[^]]*] \[] \[] $`},
		"another topic": {finished("old", 7), Spec{}, `^\[remove share.finished.*subscribe.*has 7 records`},
		"a start at the end": {finished("id", 7), Spec{Settings: settings{"share.auto.offset.reset": "latest"}},
			`begins when its first worker does`},
		"a reset": {func(f *facts) { f.own[protocol.QueueFinishedTopic] = "id" }, Spec{},
			`^\[remove share.finished[^]]*] \[] \[] $`},
		"a queue of 0.4.0": {func(f *facts) {
			f.own = settings{"share.record.ttl.ms": "5", "share.retry.backoff.ms": "900000"}
			f.letters.settings["retention.ms"] = "604800000"
		}, Spec{}, `^\[add to.*after 7 days.*keeps its earlier.*] .*from=timestamp \S+ \S+backoff.max.ms=900000$`},
		"a group of other topics": {func(f *facts) {
			f.own = nil
			f.reads = []string{"mail"}
		}, Spec{}, `^the share group jobs exists and reads mail`},
		"a foreign topic": {func(f *facts) {
			deleted(f)
			f.letters.settings = nil
		}, Spec{}, `^the topic dlq.jobs exists and cannot take`},
	} {
		f := completeQueue()
		c.change(f)
		p, err := newPlan(f, c.spec)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(p.Changes, p.Differences, p.Warnings, p.settings.set)
		}
		if !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("%s: got %q, want a match of %s", name, got, c.want)
		}
	}
}
