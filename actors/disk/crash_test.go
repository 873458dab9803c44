package disk

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/persistence/logsync"
)

// replica is a minimal partition: a file of batches with one record each, without indexes or
// segments.
type replica struct {
	id          message.PartitionID
	path        string
	file        vfs.File
	incarnation uint64
	epoch       int32
	log         []record.Batch
	start       int64

	// states has the last acknowledged state of the log, and all later ones.
	states []state
	// sent has the index of the state of every unanswered commit.
	sent []int
	// acked is the index of the last state that was synced in this incarnation.
	acked int
	// down is set from a SyncFailed until the replica has recovered.
	down bool
	// dirty is set when the file was truncated and no commit has listed it since.
	dirty bool
	// cut is the offset that the log is truncated to once the disk has synced the truncation; -1 if
	// there is none.
	cut int64
}

// state is the content of a log.
type state struct {
	text  string
	end   int64
	start int64
}

func describe(log []record.Batch) (s string) {
	for _, b := range log {
		s += fmt.Sprintf(" %d/%d/%x", b.BaseOffset(), b.LeaderEpoch(), b.CRC())
	}
	return s
}

func (r *replica) size() (n int64) {
	for _, b := range r.log {
		n += int64(len(b))
	}
	return n
}

func (r *replica) end() int64 { return int64(len(r.log)) }

// addState adds the current state.
func (r *replica) addState() {
	r.states = append(r.states, state{describe(r.log), r.end(), r.start})
}

func makeBatch(base int64, epoch int32, size int, fill byte) record.Batch {
	b := make(record.Batch, record.HeaderSize+size)
	for i := record.HeaderSize; i < len(b); i++ {
		b[i] = fill
	}
	b[10], b[11] = byte((len(b)-12)>>8), byte(len(b)-12)
	b[16] = 2
	b.SetBaseOffset(base)
	b.SetLeaderEpoch(epoch)
	b.UpdateChecksum()
	return b
}

// folder syncs a directory.
type folder struct {
	files vfs.FS
	path  string
}

func (f folder) Sync() error { return f.files.SyncDir(f.path) }

// tester is a *rapid.T or a *testing.T.
type tester interface {
	Fatal(args ...any)
	Fatalf(format string, args ...any)
}

// world is one disk actor, its file system and some replicas.
type world struct {
	t        tester
	files    *vfs.MemoryFS
	chance   *rand.Rand
	fake     *fakeStage
	replicas []*replica
	seed     uint64
	// unit is the scheduler's. With a small one, appends are written in slices.
	unit int64
}

var small = Options{FileBytes: 8 * 4096, Files: 3, GrowBytes: 4096, Reserve: 4096, RoundBytes: 2000, Parallel: 2}

// No crash loses an acknowledged state, whichever way it became durable and whatever failed before.
func TestNothingAcknowledgedIsLost(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorldWithUnit(t, rapid.Uint64().Draw(t, "seed"), 1<<rapid.IntRange(8, 16).Draw(t, "unit"))
		one := func(t *rapid.T) *replica { return rapid.SampledFrom(w.replicas).Draw(t, "replica") }
		t.Repeat(map[string]func(*rapid.T){
			"append":   func(t *rapid.T) { w.append(one(t), rapid.IntRange(0, 3000).Draw(t, "size"), true) },
			"append2":  func(t *rapid.T) { w.append(one(t), rapid.IntRange(0, 100).Draw(t, "size"), true) },
			"large":    func(t *rapid.T) { w.append(one(t), 40_000, true) },
			"lazy":     func(t *rapid.T) { w.append(one(t), 50, false) },
			"start":    func(t *rapid.T) { w.moveStart(one(t)) },
			"truncate": func(t *rapid.T) { w.truncate(one(t), rapid.Int64Range(0, 4).Draw(t, "by")) },
			"steps":    func(t *rapid.T) { w.steps(rapid.IntRange(1, 20).Draw(t, "n")) },
			"timers": func(*rapid.T) {
				w.fake.runAll(true)
				w.read()
			},
			"answers": func(*rapid.T) { w.awaitAnswers() },
			"bulk": func(t *rapid.T) {
				w.fake.Instance.(*Disk).opts.BulkBytes = 1 << rapid.IntRange(6, 18).Draw(t, "bits")
			},
			"prefer":  func(t *rapid.T) { w.prefer(rapid.Bool().Draw(t, "journal")) },
			"restart": func(t *rapid.T) { w.restart(one(t)) },
			"fail": func(t *rapid.T) {
				w.files.Inject(vfs.Fault{Op: vfs.OpSync, Path: rapid.SampledFrom([]string{"journal/*", "log*"}).Draw(t, "path")})
			},
			"full":  func(*rapid.T) { w.files.SetCapacity(1) },
			"room":  func(*rapid.T) { w.files.SetCapacity(1 << 40) },
			"crash": func(*rapid.T) { w.crash(w.files.Crash(w.chance)) },
			"kill":  func(*rapid.T) { w.crash(w.files.Kill()) },
			"stop":  func(*rapid.T) { w.stop() },
		})
		w.crash(w.files.Crash(w.chance))
	})
}

func newWorld(t tester, seed uint64) *world { return newWorldWithUnit(t, seed, 256<<10) }

func newWorldWithUnit(t tester, seed uint64, unit int64) *world {
	w := &world{t: t, unit: unit, chance: rand.New(rand.NewPCG(seed, 0)), files: vfs.Memory(vfs.MemoryOptions{})}
	for i := range 3 {
		id := message.PartitionID{Topic: message.TopicID{9, byte(i / 2)}, Index: int32(i)}
		w.replicas = append(w.replicas, &replica{id: id, path: fmt.Sprintf("log%d", i), cut: -1})
	}
	w.boot()
	return w
}

func (w *world) boot() {
	w.seed++
	w.fake = newFakeStage(w.files, w.seed, small)
	w.fake.Instance.(*Disk).scheduler = plan.NewScheduler(w.unit)
	for _, r := range w.replicas {
		w.fake.deliver(message.PartitionAt(1, r.id), &message.Recover{Partition: r.id})
	}
	w.drain()
}

// read delivers the disk's messages to the replicas.
func (w *world) read() {
	sent := w.fake.Sent
	w.fake.Sent = nil
	for _, l := range sent {
		for _, r := range w.replicas {
			if l.To == message.PartitionAt(1, r.id) {
				w.receive(r, l.Message)
			}
		}
	}
	if len(w.fake.Sent) > 0 {
		w.read()
	}
}

func (w *world) receive(r *replica, m any) {
	switch m := m.(type) {
	case *message.Synced:
		if m.Incarnation == r.incarnation && !r.down {
			r.acked = r.sent[m.Commits-1]
			r.sent = r.sent[m.Commits:]
			switch {
			case r.cut >= 0:
				w.cut(r)
			case r.states[r.acked].end != m.End:
				w.t.Fatalf("%s: synced to %d, the commit ended at %d", r.path, m.End, r.states[r.acked].end)
			}
		}
	case *message.SyncFailed:
		if m.Incarnation == r.incarnation {
			r.down = true
			w.fake.deliver(message.PartitionAt(1, r.id), &message.Recover{Partition: r.id})
		}
	case *message.Recovered:
		w.recovered(r, m)
	}
}

func (w *world) recovered(r *replica, m *message.Recovered) {
	if m.Err != nil {
		w.t.Fatal(m.Err)
	}
	// A replica that restarts on a full disk would have to wait.
	w.files.SetCapacity(1 << 40)
	w.openFile(r)
	r.log = readLog(w.t, r.file)
	if r.end() < m.RecoveryPoint {
		w.t.Fatalf("%s: the log ends at %d, below the recovery point %d", r.path, r.end(), m.RecoveryPoint)
	}
	r.start = m.LogStart
	for _, e := range m.Entries {
		w.replay(r, e)
	}
	w.check(r)
	r.incarnation++
	r.epoch++
	r.down = false
	r.cut = -1
	r.states = r.states[min(r.acked, len(r.states)):]
	r.acked = 0
	r.sent = nil
	r.addState()
	w.rewrite(r)
	files := []logsync.Syncer{logFile{r.file}, folder{w.files, "."}}
	if m.Entries != nil {
		w.fake.deliver(message.PartitionAt(1, r.id), &message.Replayed{Partition: r.id, LogEnd: r.end(), Files: files})
	}
	// The recovered log is committed like any other change. Until then only the acknowledged state
	// is guaranteed.
	w.commit(r, &message.Commit{BaseOffset: r.end(), LogEnd: r.end(), Files: files})
}

func (w *world) replay(r *replica, e logsync.JournalEntry) {
	switch {
	case e.MoveLogStart:
		r.start = max(r.start, e.BaseOffset)
	case e.Batch == nil:
		r.log = r.log[:min(r.end(), e.BaseOffset)]
	case e.BaseOffset > r.end():
		w.t.Fatalf("%s: gap: the log ends at %d and the journal continues at %d", r.path, r.end(), e.BaseOffset)
	case e.BaseOffset < r.end() && bytes.Equal(r.log[e.BaseOffset], e.Batch):
	default:
		r.log = append(r.log[:e.BaseOffset:e.BaseOffset], bytes.Clone(e.Batch))
	}
}

// check compares the recovered log with the acknowledged states.
func (w *world) check(r *replica) {
	if r.states == nil {
		return
	}
	text := describe(r.log)
	for _, s := range r.states[r.acked:] {
		if s.text == text && r.start >= r.states[r.acked].start {
			return
		}
	}
	w.t.Fatalf("%s: recovered%s from %d, acknowledged%s from %d, last state%s",
		r.path, text, r.start, r.states[r.acked].text, r.states[r.acked].start, r.states[len(r.states)-1].text)
}

func (w *world) openFile(r *replica) {
	f, err := w.files.Open(r.path)
	if err != nil {
		f, err = w.files.Create(r.path)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	r.file = f
}

// readLog returns the longest valid prefix.
func readLog(t tester, f vfs.File) (log []record.Batch) {
	size, err := f.Size()
	if err != nil {
		t.Fatal(err)
	}
	b := make([]byte, size)
	if _, err := f.ReadAt(b, 0); err != nil && size > 0 && !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	epoch := int32(0)
	for len(b) > 0 {
		batch, err := record.Check(b)
		if err != nil || batch.BaseOffset() != int64(len(log)) || batch.LeaderEpoch() < epoch {
			break
		}
		epoch = batch.LeaderEpoch()
		log = append(log, bytes.Clone(batch))
		b = b[len(batch):]
	}
	return log
}

// rewrite writes the log to the file.
func (w *world) rewrite(r *replica) {
	var all []byte
	for _, b := range r.log {
		all = append(all, b...)
	}
	if err := r.file.Truncate(int64(len(all))); err != nil {
		w.t.Fatal(err)
	}
	if len(all) > 0 {
		if _, err := r.file.WriteAt(all, 0); err != nil {
			w.t.Fatal(err)
		}
	}
}

func (w *world) commit(r *replica, m *message.Commit) {
	m.Partition = r.id
	m.Incarnation = r.incarnation
	m.LeaderEpoch = r.epoch
	r.sent = append(r.sent, len(r.states)-1)
	r.dirty = r.dirty && m.Files == nil
	w.fake.deliver(message.PartitionAt(1, r.id), m)
}

func (w *world) append(r *replica, size int, journal bool) {
	if r.down || r.cut >= 0 {
		return
	}
	b := makeBatch(r.end(), r.epoch, size, byte(w.chance.Uint32()))
	if _, err := r.file.WriteAt(b, r.size()); errors.Is(err, vfs.ErrDiskFull) {
		if err := r.file.Truncate(r.size()); err != nil {
			w.t.Fatal(err)
		}
		return
	} else if err != nil {
		w.t.Fatal(err)
	}
	r.log = append(r.log[:r.end():r.end()], b)
	r.addState()
	m := &message.Commit{BaseOffset: r.end() - 1, LogEnd: r.end(),
		Files: []logsync.Syncer{logFile{r.file}, folder{w.files, "."}}}
	if journal {
		m.Batch = b
	}
	w.commit(r, m)
}

func (w *world) moveStart(r *replica) {
	if r.down || r.cut >= 0 || r.start >= r.end() {
		return
	}
	r.start++
	r.addState()
	m := &message.Commit{BaseOffset: r.start, LogEnd: r.end(), MoveLogStart: true}
	if r.dirty {
		m.Files = []logsync.Syncer{logFile{r.file}}
	}
	w.commit(r, m)
}

// truncate starts a truncation when no commit is in flight. Until the first commit after it is
// answered, a crash may leave any prefix of the records above the cut.
func (w *world) truncate(r *replica, by int64) {
	w.drain()
	if r.down || by == 0 || r.end()-by < r.start {
		return
	}
	if len(r.sent) > 0 {
		w.t.Fatalf("%s: %d commits were not answered", r.path, len(r.sent))
	}
	r.cut = r.end() - by
	r.states = r.states[r.acked:]
	r.acked = 0
	w.commit(r, &message.Commit{BaseOffset: r.cut, LogEnd: r.cut, Truncate: true})
	r.sent[0] = r.acked // a crash may still undo an earlier truncation without a commit after it
	for end := r.end() - 1; end >= r.cut; end-- {
		r.states = append(r.states, state{describe(r.log[:end]), end, r.start})
	}
}

// cut truncates the log. A crash may undo that as long as nothing is appended.
func (w *world) cut(r *replica) {
	r.log = r.log[:r.cut]
	r.cut = -1
	r.dirty = true
	r.epoch++
	if err := r.file.Truncate(r.size()); err != nil {
		w.t.Fatal(err)
	}
	if w.chance.IntN(2) == 0 {
		w.commit(r, &message.Commit{BaseOffset: r.end(), LogEnd: r.end(), Files: []logsync.Syncer{logFile{r.file}}})
	}
}

// drain runs everything that does not wait for a timer.
func (w *world) drain() {
	for len(w.fake.Inbox)+len(w.fake.Work)+len(w.fake.Sent) > 0 {
		w.fake.runAll(false)
		w.read()
	}
}

// awaitAnswers fails if a commit needs a timer or a further commit to be answered.
func (w *world) awaitAnswers() {
	w.drain()
	for _, r := range w.replicas {
		if len(r.sent) > 0 || r.down {
			w.t.Fatalf("%s: %d commits were not answered", r.path, len(r.sent))
		}
	}
	if !w.fake.Instance.(*Disk).idle() {
		w.t.Fatal("the disk is not idle")
	}
}

func (w *world) steps(n int) {
	for range n {
		w.fake.step(true)
	}
	w.read()
}

// prefer makes the plan prefer one way, by expensive measurements of the other.
func (w *world) prefer(journal bool) {
	d := w.fake.Instance.(*Disk)
	for range 30 {
		if journal {
			d.plan.FilesSynced(w.fake.Time, 1, 100, 1e9)
			d.plan.JournalWritten(w.fake.Time, 100, 1e3)
		} else {
			d.plan.FilesSynced(w.fake.Time, 1, 100, 1e3)
			d.plan.JournalWritten(w.fake.Time, 100, 1e9)
		}
	}
}

// restart restarts a replica that has not failed, as a supervisor does after a panic.
func (w *world) restart(r *replica) {
	if !r.down {
		r.down = true
		w.fake.deliver(message.PartitionAt(1, r.id), &message.Recover{Partition: r.id})
		w.drain()
	}
}

func (w *world) crash(after *vfs.MemoryFS) {
	w.files = after
	for _, r := range w.replicas {
		r.down = true
	}
	w.boot()
}

// stop shuts the disk down cleanly, and then crashes the machine.
func (w *world) stop() {
	w.drain()
	w.fake.deliver(message.BrokerAt(1), &message.CloseDisk{})
	w.fake.runAll(true)
	done := false
	for _, l := range w.fake.Sent {
		if _, ok := l.Message.(*message.DiskClosed); ok {
			done = true
		}
	}
	if !done {
		w.t.Fatal("the disk did not finish its shutdown")
	}
	w.read()
	w.crash(w.files.Crash(w.chance))
}
