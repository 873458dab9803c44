package partition

import (
	"math"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// TestAnIdleLogIsClosed checks that a log that is not used between two sweeps releases its memory,
// and its files at the next sweep. Until then a view of it can be read. A later request opens it
// again.
func TestAnIdleLogIsClosed(t *testing.T) {
	h := newHarness(t)
	h.ask(batch(3, 7, 0))
	h.sync()
	h.send(&message.Sweep{})
	kept := h.published.(logview.View)
	h.send(&message.Sweep{})
	if p := h.actor.(*Partition); p.phase != closed || h.published != nil {
		t.Fatalf("phase %d, %v is published", p.phase, h.published)
	}
	s, err := kept.Read(0, 3, 1<<20, true)
	if err != nil || s.Next != 3 {
		t.Fatalf("%+v, %v", s, err)
	}
	if _, err := s.File.ReadAt(make([]byte, s.Bytes), s.Position); err != nil {
		t.Fatal(err)
	}
	h.send(&message.Sweep{})
	if open, _ := h.fs.Descriptors(); open != 0 {
		t.Errorf("%d files are open", open)
	}
	waits := h.askAs(2, &message.WatchLog{HighWatermark: -1})
	answerTo[*message.LogChanged](h, waits)
	if b := h.bounds(); b.HighWatermark != 3 || b.LogEnd != 3 {
		t.Errorf("%+v", b)
	}
	again, next := h.ask(batch(3, 7, 0)), h.ask(batch(1, 7, 3))
	h.sync()
	if a := answerTo[*message.Appended](h, again); a.Code != message.OK || a.BaseOffset != 0 {
		t.Errorf("the duplicate: %+v", a)
	}
	if a := answerTo[*message.Appended](h, next); a.Code != message.OK || a.BaseOffset != 3 {
		t.Errorf("%+v", a)
	}
}

// TestAUsedLogStaysOpen checks that a waiting request and an append keep the log open. Records that
// are only in the page cache are synced before the log is closed.
func TestAUsedLogStaysOpen(t *testing.T) {
	h := newHarness(t, func(_ *harness, o *message.Leadership) { o.Config.Fsync = false })
	h.ask(plain(1))
	h.send(&message.Sweep{})
	waits := h.askAs(2, &message.WatchLog{HighWatermark: 1, LeaderEpoch: 5})
	for range 3 {
		h.send(&message.Sweep{})
	}
	if h.unanswered(waits); h.actor.(*Partition).phase != open {
		t.Fatal("the log was closed while a connection waited")
	}
	h.mailbox = append(h.mailbox, delivery{what: &message.UnwatchLog{}, from: stage.Caller{Address: message.ConnectionAt(1, 2)}})
	h.run()
	h.send(&message.Sweep{})
	if len(h.commits()) != 1 || h.actor.(*Partition).phase != open {
		t.Fatalf("%d commits", len(h.commits()))
	}
	h.sync()
	h.send(&message.Sweep{})
	if h.actor.(*Partition).phase != closed {
		t.Error("the log is still open")
	}
}

// TestStoppedWhileOpening checks that a partition that is stopped before its log is open leaves no
// file open.
func TestStoppedWhileOpening(t *testing.T) {
	h := newHarness(t)
	h.ask(plain(1))
	h.sync()
	h.send(&stage.Stopping{})
	h.restart(message.Recovered{RecoveryPoint: 1})
	h.mailbox = append(h.mailbox, delivery{what: plain(1), from: stage.Caller{Address: message.ConnectionAt(1, 1), Request: 99}}, delivery{what: &stage.Stopping{}})
	for range 2 { // the result of opening is never delivered
		h.current = h.mailbox[0]
		h.mailbox = h.mailbox[1:]
		h.deliver()
	}
	if open, _ := h.fs.Descriptors(); open != 0 {
		t.Errorf("%d files are open", open)
	}
}

// TestReplayWaitsForDiskSpace checks that all requests are refused while there is no disk space to
// replay the journal. Then the log opens by itself, and a sync that has failed before is not
// forgotten.
func TestReplayWaitsForDiskSpace(t *testing.T) {
	redo := logsync.JournalEntry{LeaderEpoch: 5, Batch: plain(2).Batch}
	h := newHarness(t, func(x *harness, _ *message.Leadership) {
		x.fs = vfs.Memory(vfs.MemoryOptions{})
		x.recovered = message.Recovered{Entries: []logsync.JournalEntry{redo}, Suspect: true}
		x.fs.Inject(vfs.Fault{Op: vfs.OpCreate, Err: vfs.ErrDiskFull})
	})
	h.recovered.Suspect = false // the disk reports it once
	id := h.ask(plain(1))
	if a := answerTo[*message.Appended](h, id); a.Code != message.KafkaStorageError || h.failed != nil {
		t.Fatalf("%+v, %v", a, h.failed)
	}
	h.sleep(time.Minute)
	if p := h.actor.(*Partition); p.phase != open || p.log.End() != 2 || !p.carried.suspect {
		t.Fatalf("phase %d, suspect %v", p.phase, p.carried.suspect)
	}
	id = h.ask(plain(1))
	h.sync()
	if a := answerTo[*message.Appended](h, id); a.BaseOffset != 2 || h.actor.(*Partition).carried.suspect {
		t.Errorf("%+v", a)
	}
	if s, err := h.published.(logview.View).Read(0, math.MaxInt64, 1<<20, true); err != nil || s.Next != 3 {
		t.Errorf("%+v, %v", s, err)
	}
}

// TestASweepOpensOnlyLogsThatAreDue checks that a sweep opens an idle log only when its oldest
// segment is due.
func TestASweepOpensOnlyLogsThatAreDue(t *testing.T) {
	h := newHarness(t, short)
	h.ask(plain(1))
	h.sync()
	for range 3 {
		h.send(&message.Sweep{})
	}
	opened := 0
	h.fsOverride = counting{h.fs, &opened}
	h.send(&message.Sweep{})
	if opened != 0 {
		t.Errorf("%d files were opened", opened)
	}
	h.now = noon.Add(2 * time.Hour)
	h.send(&message.Sweep{})
	if b := h.bounds(); opened == 0 || b.LogStart != 1 {
		t.Errorf("%+v", b)
	}
}

// counting counts the files that are opened.
type counting struct {
	*vfs.MemoryFS
	opened *int
}

func (c counting) Open(path string) (vfs.File, error) {
	*c.opened++
	return c.MemoryFS.Open(path)
}

// TestASweepAmongWaitingRequests checks a sweep that waits for the log together with other
// requests. It does not close the log before those are served.
func TestASweepAmongWaitingRequests(t *testing.T) {
	h := newHarness(t, short)
	h.ask(plain(1))
	h.sync()
	h.send(&stage.Stopping{})
	h.restart(message.Recovered{RecoveryPoint: 1})
	client := stage.Caller{Address: message.ConnectionAt(1, 1), Request: 99}
	h.mailbox = append(h.mailbox, delivery{what: &message.Sweep{}}, delivery{what: &message.Sweep{}}, delivery{what: plain(1), from: client}, delivery{what: &message.Sweep{}})
	h.run()
	h.sync()
	if a := answerTo[*message.Appended](h, 99); a.Code != message.OK || a.BaseOffset != 1 {
		t.Errorf("%+v", a)
	}
}
