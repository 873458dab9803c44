package log

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

const week = 7 * 24 * time.Hour

// importedLog is a log whose records have timestamps in seconds, and arrived at epoch0.
type importedLog struct {
	*Log
	t       *testing.T
	options Options
	now     time.Time
	hold    logview.Hold
}

func newImportedLog(t *testing.T) *importedLog {
	l := &importedLog{t: t, now: epoch0}
	l.options = keyed(vfs.Memory(vfs.MemoryOptions{Now: func() time.Time { return l.now }}), 400)
	l.Log, _ = mustOpen(t, l.options)
	for i := range 30 {
		b := record.NewBuilder(l.End())
		b.LeaderEpoch = 0
		b.Add(epoch0.Unix(), []byte{byte(i % 3)}, make([]byte, 50))
		batch, _ := b.Build(nil)
		if err := l.Append(batch, l.now); err != nil {
			t.Fatal(err)
		}
	}
	return l
}

// startAfter applies the retention of a week, some time after epoch0.
func (l *importedLog) startAfter(age time.Duration) int64 {
	l.t.Helper()
	l.now = epoch0.Add(age)
	r := Retention{Age: week, Bytes: -1, Below: l.End(), ByArrival: true, Hold: l.hold}
	if _, err := l.DeleteOld(r, l.now); err != nil {
		l.t.Fatal(err)
	}
	return l.Start()
}

func TestAgeCountsFromTheArrival(t *testing.T) {
	for name, onDayThree := range map[string]func(*importedLog){
		"nothing": func(*importedLog) {},
		"a restart": func(l *importedLog) {
			if err := l.Close(); err != nil {
				l.t.Fatal(err)
			}
			l.Log, _ = mustOpen(l.t, l.options)
		},
		"compaction": func(l *importedLog) {
			d := &diary{t: l.t, log: l.Log}
			if stats := d.clean(d.options()); stats.After >= stats.Before {
				l.t.Fatalf("nothing was rewritten: %+v", stats)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newImportedLog(t)
			l.now = epoch0.Add(3 * 24 * time.Hour)
			onDayThree(l)
			if start := l.startAfter(week); start != 0 {
				t.Errorf("within a week the log starts at %d", start)
			}
			if start := l.startAfter(week + time.Second); start != l.End() {
				t.Errorf("after a week the log starts at %d of %d", start, l.End())
			}
		})
	}
}

func TestACopyAgesLikeItsOriginal(t *testing.T) {
	l := newImportedLog(t)
	if err := l.Backdate(0, epoch0.Add(-week)); err != nil {
		t.Fatal(err)
	}
	at, err := l.View(logview.Bounds{}).(logview.InspectableView).ArrivedBy(5)
	if err != nil || !at.Equal(epoch0.Add(-week)) {
		t.Errorf("the record has arrived by %v: %v", at, err)
	}
	if start := l.startAfter(time.Second); start != l.End() {
		t.Errorf("the log starts at %d of %d", start, l.End())
	}
}

func TestAHoldYieldsOnlyToTheSize(t *testing.T) {
	l := newImportedLog(t)
	l.hold = logview.HoldFrom(10)
	if start := l.startAfter(2 * week); start == 0 || start > 10 {
		t.Errorf("the log starts at %d", start)
	}
	_, err := l.DeleteOld(Retention{Age: week, Bytes: 500, Below: l.End(), Hold: l.hold}, l.now)
	if err != nil || l.Start() <= 10 {
		t.Errorf("beyond its size the log starts at %d: %v", l.Start(), err)
	}
}
