package content

import (
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/record"
)

func withHeader(name, value string) []record.Header {
	return []record.Header{{Key: []byte(name), Value: []byte(value)}}
}

func TestParseTTL(t *testing.T) {
	for text, want := range map[string]string{"": "0s true", "5": "5s true", "1m": "1m0s true", "Never": "-1ns true", "0": "0s false", "-5": "0s false",
		"999ms": "0s false", "18446744075": "2562047h47m16s true"} {
		if got := fmt.Sprint(ParseTTL(text)); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

// A follower expires nothing. It forgets the notes of replaced messages all the same.
func TestNotesAreSwept(t *testing.T) {
	c := New(server.StreamConfig{MaxMsgsPer: 1, AllowMsgTTL: true, MaxAge: time.Hour}, 1, index.Files{})
	c.Apply(&Record{Sequence: 1, Subject: "lasting", Headers: withHeader(server.JSMessageTTL, "never")}, Discard)
	c.Apply(&Record{Sequence: 2, Subject: "short", Headers: withHeader(server.JSMessageTTL, "1s")}, Discard)
	kinds := [][]record.Header{withHeader(server.JSMessageTTL, "1h"), withHeader(server.JSMessageTTL, "never"), withHeader(server.JSMarkerReason, "x")}
	for i := range uint64(10 * sweptNotesMin) {
		c.Apply(&Record{Sequence: i + 3, Subject: "replaced", Headers: kinds[i%3]}, Discard)
	}
	if c.countNotes() > sweptNotesMin {
		t.Errorf("%d notes for three messages", c.countNotes())
	}
	pauseEnd := time.UnixMilli(0).Add(2 * time.Hour)
	if _, last := c.Expired(time.UnixMilli(1000), pauseEnd); fmt.Sprint(last) != "[short]" {
		t.Errorf("after a second, %v are gone", last)
	}
	if _, last := c.Expired(pauseEnd, pauseEnd); fmt.Sprint(last) != "[replaced]" || !c.Due(pauseEnd).IsZero() {
		t.Errorf("after MaxAge, %v are gone, and more is due at %v", last, c.Due(pauseEnd))
	}
}

func TestMaxAgeWaitsForAPause(t *testing.T) {
	c := New(server.StreamConfig{MaxAge: time.Hour}, 1, index.Files{})
	c.Apply(&Record{Sequence: 1, Subject: "old"}, Discard)
	pauseEnd := time.UnixMilli(0).Add(5 * time.Hour)
	if removed, _ := c.Expired(pauseEnd.Add(-1), pauseEnd); removed != nil || !c.Due(pauseEnd).Equal(pauseEnd) {
		t.Errorf("within the pause, %v are gone, and more is due at %v", removed, c.Due(pauseEnd))
	}
	if removed, _ := c.Expired(pauseEnd, pauseEnd); len(removed) != 1 {
		t.Errorf("after the pause, %v are gone", removed)
	}
}

func TestSchedulesAreDueInOrder(t *testing.T) {
	const count = 50_000
	c := New(server.StreamConfig{AllowMsgSchedules: true}, 1, index.Files{})
	for i := range uint64(count) {
		c.Apply(&Record{Sequence: i + 1, Subject: fmt.Sprint(i),
			Headers: withHeader(server.JSSchedulePattern, fmt.Sprintf("@every %ds", count-i))}, Discard)
	}
	for sequence := uint64(count); sequence > 0; sequence-- {
		if due := c.DueSchedules(c.Due(time.Time{}), count); len(due) != 1 || due[0] != sequence {
			t.Fatalf("%v are due, want %d", due, sequence)
		}
		c.Apply(&Record{Sequence: c.NextSequence(), Subject: "target",
			Headers: append(withHeader(server.JSScheduler, fmt.Sprint(sequence-1)),
				withHeader(server.JSScheduleNext, server.JSScheduleNextPurge)...)}, Discard)
	}
}
