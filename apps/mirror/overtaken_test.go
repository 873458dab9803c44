package mirror

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// M3.
func TestWhichMissedRecordsAreReported(t *testing.T) {
	stream := func(definition string) message.MirroredTopic {
		settings := []message.ConfigEntry{{Name: "nats.stream", Value: &definition}}
		return message.MirroredTopic{CaughtUp: true, Settings: settings}
	}
	for name, one := range map[string]struct {
		topic message.MirroredTopic
		want  bool
	}{
		"plain":         {message.MirroredTopic{CaughtUp: true}, true},
		"first-pass":    {message.MirroredTopic{}, false},
		"a-repartition": {message.MirroredTopic{CaughtUp: true}, false},
		"stream":        {stream("{}"), false},
		"shared":        {stream(`{"shared":true}`), true},
	} {
		c := newCopyTest(t, -1, batchOf(0, "ab"))
		c.topic = name
		c.rules.topic = &one.topic
		c.bounded(5, 9, c.now)
		if got := c.noteMissed(c.now); got != one.want || (c.progress(false, c.now).Missed != "") != got {
			t.Errorf("%s: reported: %t, as %q", name, got, c.missed)
		}
	}
}

// M3.
func TestOnlyRecordsThatCanHaveExpiredArePassed(t *testing.T) {
	for away, want := range map[time.Duration]phase{time.Minute: stopping, time.Hour: overtaken} {
		c := newCopyTest(t, -1, batchOf(0, "ab"))
		c.rules.topic = &message.MirroredTopic{CaughtUp: true, CompleteMillis: c.now.UnixMilli()}
		c.rules.keptFor = time.Hour
		c.bounded(5, 9, c.now.Add(away))
		if c.phase != want {
			t.Errorf("after %v the phase is %d, want %d", away, c.phase, want)
		}
	}
}

func TestNoCutWithSkippedRecordsCounts(t *testing.T) {
	cut := &message.MirroredPartition{Limited: true, End: 2}
	first, next := newCopyTest(t, time.Hour, batchOf(0, "ab")), newCopyTest(t, -1, batchOf(5, "fg"))
	first.rules.partition = cut
	first.now = first.now.Add(2 * time.Hour)
	first.bounded(5, 7, first.now)
	first.pass(false, first.now)
	first.commit(first.fetch(5, 7, batchOf(6, "g")), 7)
	next.rules.partition = cut
	next.fetch(5, 7, batchOf(5, "fg"))
	for _, leader := range []*copyTest{first, next} {
		skipped := leader.progress(false, leader.now).Skipped
		for at, want := range map[[2]int64]bool{{0, 2}: false, {0, 3}: true, {4, 7}: true, {5, 7}: false} {
			if hasHole(skipped, mirroring.CutPartition{Start: at[0], End: at[1]}) != want {
				t.Errorf("with %v skipped, the cut %v has a hole: %t", skipped, at, !want)
			}
		}
	}
	for n := range int64(3 * skippedMax) {
		next.noteSkipped(10+2*n, 11+2*n)
	}
	if len(next.skipped) != skippedMax || !hasHole(next.skipped, mirroring.CutPartition{End: 3}) {
		t.Errorf("it remembers %v", next.skipped)
	}
}
