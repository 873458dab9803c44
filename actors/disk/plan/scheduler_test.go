package plan

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

const testUnit = 256 << 10

var epoch = time.Unix(1000, 0)

// beginSlice begins a full slice of one large log.
func beginSlice(s *Scheduler, now time.Time, class Class) (JobID, Load) {
	slice := s.NewSlice(now, class)
	slice.Take(1, 1<<40)
	return s.Begin(now, class, slice.Load), slice.Load
}

func TestTheDeviceGetsTwoSlices(t *testing.T) {
	s := NewScheduler(testUnit)
	for _, want := range []Class{Foreground, Foreground, NoWork} {
		if got := s.Next(epoch, true, false); got != want {
			t.Fatalf("class %d may begin, want %d", got, want)
		}
		beginSlice(s, epoch, Foreground)
	}
	if s.Next(epoch.Add(stuckAfter), true, false) != Foreground {
		t.Error("jobs that hang hold up all others")
	}
}

func TestBackgroundWorkNeverStarves(t *testing.T) {
	for due, want := range map[float64]int{0: 25, 1: 50} {
		s, got := NewScheduler(testUnit), 0
		s.Hurry(0.5, due)
		for range 100 {
			class := s.Next(epoch, true, true)
			job, _ := beginSlice(s, epoch, class)
			s.End(epoch, job)
			if class == Background {
				got++
			}
		}
		if got != want {
			t.Errorf("with %v of a checkpoint due, background work got %d of 100 slices, want %d", due, got, want)
		}
	}
}

// A slice takes a few milliseconds on any disk. It is not smaller because of a high latency.
func TestSlicesFollowTheDisk(t *testing.T) {
	for _, c := range []struct {
		mib         float64
		latency     time.Duration
		least, most int64
	}{
		{100, time.Millisecond, 256 << 10, 1 << 20},
		{3000, 50 * time.Microsecond, 8 << 20, 32 << 20},
		{200, 20 * time.Millisecond, 2 << 20, 8 << 20},
	} {
		s, now, last := NewScheduler(testUnit), epoch, Load{}
		for range 500 {
			s.lastQuiet = now
			var job JobID
			job, last = beginSlice(s, now, Foreground)
			now = now.Add(c.latency + seconds(float64(last.Bytes)/(1<<20)/c.mib))
			s.End(now, job)
		}
		if last.Bytes < c.least || last.Bytes > c.most {
			t.Errorf("%+v: a slice has %d bytes", c, last.Bytes)
		}
	}
}

func TestOnlyTheSmallestTopicsAreQuiet(t *testing.T) {
	s := NewScheduler(testUnit)
	const topics = 100
	for i := range topics {
		s.Arrived(epoch, message.TopicID{byte(i)}, int64(1000+i))
	}
	s.advance(epoch.Add(periodMin))
	for i := range topics {
		if got := s.IsQuiet(message.TopicID{byte(i)}); got != (i < topics/quietShare) {
			t.Errorf("topic %d is quiet: %v", i, got)
		}
	}
}

// The plan does not even probe a direct sync while files have much to write back.
func TestNoDirectSyncWhileMuchIsUnwritten(t *testing.T) {
	p, now := New(16), epoch
	for range 100_000 {
		partitions := []Partition{{Files: 1, Bytes: 1000, Unwritten: 16 << 20}}
		if p.Choose(now, partitions, 1<<20); partitions[0].Way != Journal {
			t.Fatalf("%v: chose %v", now, partitions[0].Way)
		}
		p.JournalWritten(now, 1000, 500*time.Microsecond)
		now = now.Add(time.Millisecond)
	}
}
