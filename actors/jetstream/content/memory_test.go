package content

import (
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

func TestExpiriesLeaveInOrder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var q expiries
	var want []expiry
	for round := range uint64(30) {
		for i := range random.Uint64N(2 * runLength) {
			e := expiry{random.Int64N(1 << (2 * round)), round<<40 + i}
			q.push(e)
			want = append(want, e)
		}
		if round%4 == 3 {
			q.rewrite(func(e *expiry) bool {
				e.at += int64(e.sequence % 7)
				return e.sequence%3 != 0
			})
			want = slices.DeleteFunc(want, func(e expiry) bool { return e.sequence%3 == 0 })
			for i := range want {
				want[i].at += int64(want[i].sequence % 7)
			}
		}
		slices.SortFunc(want, expiry.compare)
		for left := random.IntN(len(want)+1) * int(min(29-round, 1)); len(want) > left; want = want[1:] {
			if got, ok := q.first(); !ok || got != want[0] || q.count != len(want) {
				t.Fatalf("round %d: the first of %d is %v, want %v of %d", round, q.count, got, want[0], len(want))
			}
			q.dropFirst()
		}
	}
	if q.bytes() != 0 {
		t.Errorf("an empty queue counts %d bytes", q.bytes())
	}
}

func memoryStats() (m runtime.MemStats) {
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m
}

func TestNotesTakeNoMoreThanIsCounted(t *testing.T) {
	const count, slack = 120_000, 128 << 10
	for name, kind := range map[string]struct {
		add      func(c *Content, i uint64)
		bytesMax int
	}{
		"schedules": {func(c *Content, i uint64) { c.schedules.set(fmt.Sprintf("%052d", i), i, time.Unix(1, 0)) }, 180},
		"one TTL":   {func(c *Content, i uint64) { c.addNote(i, index.Note{Expires: int64(1e12 + i)}) }, 3},
		"any TTL":   {func(c *Content, i uint64) { c.addNote(i, index.Note{Expires: int64(1 + i*i*i%1e9)}) }, 8},
		"flags":     {func(c *Content, i uint64) { c.addNote(i, index.Note{Expires: -1, Marker: true}) }, 2},
	} {
		c := New(server.StreamConfig{}, 1, index.Files{})
		before := memoryStats().HeapAlloc
		for i := range uint64(count) {
			kind.add(c, i)
		}
		used := int(memoryStats().HeapAlloc - before)
		if used > c.NoteBytes()+slack || c.NoteBytes() > count*kind.bytesMax {
			t.Errorf("%s: %d take %d bytes, and are counted as %d", name, count, used, c.NoteBytes())
		}
	}
}

var reminderTime = time.Date(2035, 1, 1, 9, 0, 0, 0, time.UTC)

func addReminders(c *Content, count int) {
	for range count {
		c.Apply(&Record{Sequence: c.NextSequence(), Subject: fmt.Sprint("reminders.", c.NextSequence()),
			Headers: withHeader(server.JSSchedulePattern, "@at "+reminderTime.Format(time.RFC3339))}, Discard)
	}
}

func TestRemovedSchedulesMakeRoom(t *testing.T) {
	const count = 6400
	c := New(server.StreamConfig{AllowMsgSchedules: true}, 1, index.Files{})
	addReminders(c, count)
	allowed := c.NoteBytes() - 1
	c.LimitNotes(allowed)
	if c.HasRoomForSchedule("other") || !c.HasRoomForSchedule("reminders.7") || !c.HasRoomForTTL() {
		t.Error("a full stream must refuse new schedules, and nothing else")
	}
	c.RemoveMatching(nil, count/50, 0, Discard)
	c.LimitNotes(allowed)
	if !c.HasRoomForSchedule("other") {
		t.Error("there is no room after a purge of a fiftieth")
	}
	c.RemoveMatching(nil, 0, 0, Discard)
	c.LimitNotes(allowed)
	if c.NoteBytes() != 0 {
		t.Errorf("an empty stream counts %d bytes", c.NoteBytes())
	}
}

func TestSchedulesThatAreDueTogetherTakeRounds(t *testing.T) {
	c := New(server.StreamConfig{AllowMsgSchedules: true}, 1, index.Files{})
	addReminders(c, 5)
	var rounds []string
	for range 4 {
		now := c.Due(time.Time{})
		rounds = append(rounds, fmt.Sprint(now.Sub(reminderTime), c.DueSchedules(now, 2), c.DueSchedules(now, 2)))
	}
	if got := fmt.Sprint(rounds); got != "[0s [1 2] [] 10ms [3 4] [] 20ms [5] [] 10s [1 2] []]" {
		t.Error(got)
	}
}

func TestAScheduleOfTheYearOneIsDue(t *testing.T) {
	c := New(server.StreamConfig{AllowMsgSchedules: true}, 1, index.Files{})
	headers := withHeader(server.JSSchedulePattern, "@at 0001-01-01T00:00:00Z")
	c.Apply(&Record{Sequence: 1, Subject: "a", Headers: headers}, Discard)
	if c.Due(time.Time{}).IsZero() {
		t.Error("nothing is ever due")
	}
}

// plainExtra is extra as every release reads and writes it.
type plainExtra struct {
	Schedules map[string]savedSchedule
	LastID    string
}

func TestSavedSchedulesKeepTheirFormat(t *testing.T) {
	const count = 30_000 // more than a snapshot's buffer holds
	config := server.StreamConfig{AllowMsgSchedules: true}
	files := index.Files{FS: vfs.Memory(vfs.MemoryOptions{}), Dir: "d", BlockSize: count}
	epoch := func(uint64) int32 { return 1 }
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(files.FS.MkdirAll("d"))
	c := New(config, 1, files)
	addReminders(c, count)
	c.FinishUpTo(count)
	before := memoryStats().TotalAlloc
	saving := c.Save(index.SaveOptions{Epoch: epoch})
	if bytes := memoryStats().TotalAlloc - before; bytes > 4*count {
		t.Errorf("the save begins with a copy of %d bytes", bytes)
	}
	c.DueSchedules(reminderTime, count) // later changes are not saved
	must(saving.Run())
	c.Saved(saving)

	_, saved, err := index.Open(files, index.OpenOptions{Epoch: epoch})
	must(err)
	var plain plainExtra
	must(msgpack.Unmarshal(saved, &plain))
	seventh := plain.Schedules["reminders.7"]
	if len(plain.Schedules) != count || !seventh.Due.Equal(reminderTime) {
		t.Fatalf("%d schedules are saved, such as %v", len(plain.Schedules), seventh)
	}

	plain.LastID = "last"
	write := func(w io.Writer) error { return msgpack.NewEncoder(w).Encode(&plain) }
	must(c.Index.Save(index.SaveOptions{Epoch: epoch, Extra: write}).Run())
	opened, err := Open(config, files, index.OpenOptions{Epoch: epoch})
	must(err)
	opened.LimitNotes(1)
	if due := opened.DueSchedules(reminderTime, count); len(due) != count || opened.LastID != "last" {
		t.Errorf("above the limit, %d of %d schedules are due", len(due), count)
	}
}
