package mirror

import (
	"bytes"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/saving"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/share/delivery"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

func textOfSteps(steps []mirroring.StateStep) string {
	var all []string
	for _, s := range steps {
		var names []string
		for _, v := range s.Set {
			names = append(names, string(v.Name))
		}
		for _, name := range s.Delete {
			names = append(names, "-"+string(name))
		}
		all = append(all, strings.Join(names, " "))
	}
	return strings.Join(all, " | ")
}

func TestStateIsReplacedInTheOrderOfALeader(t *testing.T) {
	one, large := []byte{1}, bytes.Repeat([]byte{2}, stepBytes)
	stored := values{"c/old": one, "p/old": one, "q/old.1": one, "c/same": one, "p/same": one}
	wanted := values{"c/same": one, "p/same": {2}, "q/same.1": one, "a/": one, "d/1": large, "z/": one}
	if got := textOfSteps(replacement(mirroring.StateStep{}, stored, wanted)); got != "q/same.1 a/ d/1 | p/same z/ -c/old -p/old -q/old.1" {
		t.Errorf("the steps of a stream: %s", got)
	}
	steps := replacement(mirroring.StateStep{OfShares: true}, values{"hold": one, "p1": one}, values{"hnew": one, "p2": one})
	if got := textOfSteps(steps); got != "p2 hnew -hold -p1" {
		t.Errorf("the steps of share groups: %s", got)
	}
	if steps := replacement(mirroring.StateStep{}, wanted, maps.Clone(wanted)); len(steps) > 0 {
		t.Errorf("the steps without a change: %s", textOfSteps(steps))
	}
}

func TestStreamStateIsAboutTheHistoryOfTheCopy(t *testing.T) {
	source := mirroring.NextState(mirroring.State{}, "", values{"c/a": {1}, saving.Election: []byte("900")}, time.Now())
	election := string(streamValues(source, &image.Partition{LeaderEpoch: 4})[saving.Election])
	if !saving.IsCurrentElection(election, &message.Leadership{UncleanEpoch: 4}) || saving.IsCurrentElection(election, &message.Leadership{UncleanEpoch: 5}) {
		t.Errorf("the state is about the election %s", election)
	}
	if saving.IsCurrentElection(election, &message.Leadership{UncleanEpoch: -1, Mirror: &message.MirroredPartition{PromotedEpoch: 5}}) {
		t.Error("the state is not compared with the log after the promotion")
	}
	if none := streamValues(mirroring.State{}, &image.Partition{}); len(none) > 0 {
		t.Errorf("a partition without a state gets %q", none)
	}
}

// shareStateAt returns the state of a group that has finished all records but the last.
func shareStateAt(group string, generation byte, epoch int32, frontier int64) values {
	page := make([]byte, 128)
	page[(frontier-1)/8] = 1 << ((frontier - 1) % 8)
	header := delivery.New(group, uint64(generation), epoch, frontier).Changes(nil)[0]
	return values{header.Name: []byte(header.Value), "p" + string([]byte{7: generation, 15: 0}): page}
}

func TestShareGroupsThatFollowTheSourceAreReplaced(t *testing.T) {
	stored := shareStateAt("moved", 1, 2, 10)
	maps.Copy(stored, shareStateAt("deleted", 2, 2, 20))
	maps.Copy(stored, shareStateAt("workers", 3, 2, 90))
	source := []mirroring.State{mirroring.NextState(mirroring.State{}, "workers", shareStateAt("workers", 3, 77, 30), time.Now())}
	local := &image.Partition{LeaderEpoch: 5, Mirror: &message.MirroredPartition{Rewind: message.Rewind{LeaderEpoch: 4}}}
	follows := func(group string) bool { return group != "moved" }
	wanted, err := shareValues(source, stored, follows, local)
	if err != nil {
		t.Fatal(err)
	}
	describe := func(all values) (text string) {
		var entries []message.StateEntry
		for _, name := range sortedKeys(all) {
			entries = append(entries, message.StateEntry{Name: name, Value: string(all[name])})
		}
		queues, _, err := delivery.Restore(entries)
		for _, q := range queues {
			text += fmt.Sprintf("%s %d@%d, ", q.Group(), q.Start(), q.LeaderEpoch())
		}
		return fmt.Sprint(text, err)
	}
	if got := describe(wanted); got != "moved 9@2, workers 29@5, <nil>" || len(wanted) != 4 {
		t.Errorf("the groups, in %d values: %s", len(wanted), got)
	}
	first := replacement(mirroring.StateStep{OfShares: true}, stored, wanted)[0].Set[0]
	stored[string(first.Name)] = first.Value
	if got := describe(stored); got != "deleted 19@2, moved 9@2, workers 89@2, <nil>" {
		t.Errorf("the groups after the first value: %s", got)
	}

	source[0].Group = "other"
	if _, err := shareValues(source, stored, func(string) bool { return true }, local); err == nil {
		t.Error("a state is taken for another group than its own")
	}
}

func TestGroupSettingsAreFollowedByDifference(t *testing.T) {
	type settings = map[string]string
	for _, c := range []struct {
		own, before, wanted settings
		want                string
	}{
		{settings{"a": "1", "b": "1", "own": "1"}, nil, settings{"a": "1", "b": "2", "c": "3"}, "b=2 c=3"},
		{settings{"a": "changed here", "b": "1"}, settings{"a": "1", "b": "1"}, settings{"a": "1"}, "-b"},
		{settings{"a": "1"}, settings{"a": "2"}, settings{"a": "1"}, "a=1"},
	} {
		var got []string
		for _, change := range settingChanges(c.own, c.before, c.wanted) {
			if change.Value == nil {
				got = append(got, "-"+change.Name)
			} else {
				got = append(got, change.Name+"="+*change.Value)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
