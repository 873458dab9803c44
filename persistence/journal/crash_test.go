package journal

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/persistence/vfs"
	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/persistence/ids"
)

// scene writes rounds, makes some fail, and recycles files. At any operation on the disk it may
// check what a loss of power would leave.
type scene struct {
	t        *rapid.T
	files    *vfs.MemoryFS
	chance   *rand.Rand
	journal  *Journal
	seed     uint64
	checking bool

	// rounds are the acknowledged rounds.
	rounds map[uint64][]Entry
	// unsynced are those among them that were found after a kill and may never have been synced.
	unsynced []uint64
	// uncertain is the round that is being written, or that failed with no durable round after it.
	uncertain []Entry
	// durable is the checkpoint whose Save has returned.
	durable Checkpoint
	saving  *Checkpoint
	next    int64
}

// A replay after a crash has every entry whose sync returned, in order, and no stale entries.
func TestCrashKeepsSyncedRounds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := &scene{t: t, rounds: map[uint64][]Entry{}, durable: Checkpoint{FirstRound: 1}}
		s.chance = rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		s.files = vfs.Memory(vfs.MemoryOptions{Trace: func(op vfs.Op, _ string, _ int64, _ int, _ error) {
			if !s.checking && (op == vfs.OpWrite || op == vfs.OpSync) && s.chance.IntN(3) == 0 {
				s.checkCrash()
			}
		}})
		s.open()
		t.Repeat(map[string]func(*rapid.T){
			"write":   func(t *rapid.T) { s.write(rapid.SliceOfN(rapid.IntRange(0, 4000), 1, 5).Draw(t, "sizes")) },
			"fail":    func(t *rapid.T) { s.fail(rapid.SampledFrom([]vfs.Op{vfs.OpSync, vfs.OpWrite}).Draw(t, "op")) },
			"recycle": func(t *rapid.T) { s.recycle(rapid.Uint64Range(0, 5).Draw(t, "kept")) },
			"restart": func(*rapid.T) { s.restart() },
		})
	})
}

func (s *scene) open() {
	s.seed++
	j, _, err := Open(options(s.files, s.seed), s.durable)
	if err != nil {
		s.t.Fatal(err)
	}
	s.journal = j
	s.journal.Recycle(s.durable.FirstRound)
}

func (s *scene) entries(sizes []int) (entries []Entry) {
	for i, size := range sizes {
		entries = append(entries, entryOf(i, s.next, size))
		s.next++
	}
	return entries
}

func (s *scene) write(sizes []int) {
	before := s.uncertain
	entries := s.entries(sizes)
	s.uncertain = entries
	if before != nil { // a replay may find either until the new one is durable
		s.checking = true
		defer func() { s.checking = false }()
	}
	sequence, err := s.journal.Write(entries)
	if err != nil {
		return
	}
	s.rounds[sequence], s.uncertain = entries, nil
}

func (s *scene) fail(op vfs.Op) {
	if s.uncertain != nil {
		return
	}
	s.files.Inject(vfs.Fault{Op: op, Path: dir + "/*", Short: op == vfs.OpWrite})
	s.write([]int{100, 5000})
}

func (s *scene) recycle(kept uint64) {
	if s.uncertain != nil {
		return
	}
	c := Checkpoint{FirstRound: max(s.durable.FirstRound, s.journal.Next()-min(kept, s.journal.Next()-1))}
	s.saving = &c
	if err := c.Save(s.files, checkpointFile); err != nil {
		return
	}
	s.durable = c
	s.saving = nil
	s.journal.Recycle(c.FirstRound)
}

// restart goes on with one of the disks that a crash may leave.
func (s *scene) restart() {
	s.unsynced = slices.DeleteFunc(s.unsynced, func(sequence uint64) bool { return sequence < s.durable.FirstRound })
	if len(s.unsynced) > 0 {
		return
	}
	s.checking = true
	if s.chance.IntN(2) == 0 {
		s.files = s.files.Kill()
	} else {
		s.files = s.files.Crash(s.chance)
	}
	s.checking = false
	found := s.replay(s.files, s.durable)
	if s.uncertain != nil && maps.Equal(found, s.want(s.durable.FirstRound, true, nil)) {
		s.unsynced = append(s.unsynced, s.nextRound())
		s.rounds[s.nextRound()] = s.uncertain
	}
	s.uncertain = nil
	s.open()
}

func (s *scene) nextRound() uint64 {
	next := s.durable.FirstRound
	for sequence := range s.rounds {
		next = max(next, sequence+1)
	}
	return next
}

// checkCrash crashes a copy of the disk and replays it twice.
func (s *scene) checkCrash() {
	s.checking = true
	defer func() { s.checking = false }()
	crashed := s.files.CrashClone(s.chance)
	c, err := LoadCheckpoint(crashed, checkpointFile)
	if err != nil {
		s.t.Fatal(err)
	}
	if c.FirstRound != s.durable.FirstRound && (s.saving == nil || c.FirstRound != s.saving.FirstRound) && (c.FirstRound != 0 || s.durable.FirstRound != 1) {
		s.t.Fatalf("the checkpoint starts at round %d, want %d", c.FirstRound, s.durable.FirstRound)
	}
	first := s.replay(crashed, c)
	if second := s.replay(crashed, c); !maps.Equal(first, second) {
		s.t.Fatalf("second replay: %v, first: %v", second, first)
	}
}

func (s *scene) replay(files vfs.FS, c Checkpoint) map[ids.PartitionID]string {
	_, found, err := Open(options(files, 99), c)
	if err != nil {
		s.t.Fatal(err)
	}
	got := map[ids.PartitionID]string{}
	for _, f := range found {
		entries, err := LoadEntries(f.Entries)
		if err != nil {
			s.t.Fatal(err)
		}
		for i, r := range entries {
			got[f.Partition] += fmt.Sprintf(" %d@%d/%x", f.Entries[i].Kind, r.BaseOffset, crcOf(r.Batch))
		}
	}
	for mask := range 1 << len(s.unsynced) {
		without := map[uint64]bool{}
		for i, sequence := range s.unsynced {
			without[sequence] = mask>>i&1 == 1
		}
		if maps.Equal(got, s.want(c.FirstRound, false, without)) || s.uncertain != nil && maps.Equal(got, s.want(c.FirstRound, true, without)) {
			return got
		}
	}
	s.t.Fatalf("from %d: replayed %v, want %v", c.FirstRound, got, s.want(c.FirstRound, false, nil))
	return nil
}

// want returns what a replay must find, with or without the uncertain round.
func (s *scene) want(from uint64, uncertain bool, without map[uint64]bool) map[ids.PartitionID]string {
	want := map[ids.PartitionID]string{}
	add := func(entries []Entry) {
		for _, e := range entries {
			want[e.Partition] += fmt.Sprintf(" %d@%d/%x", e.Kind, e.Offset, crcOf(e.Batch))
		}
	}
	for sequence := max(from, 1); sequence < s.nextRound(); sequence++ {
		if !without[sequence] {
			add(s.rounds[sequence])
		}
	}
	if uncertain {
		add(s.uncertain)
	}
	return want
}

// FuzzReplay checks that any file is replayed or refused, in bounded memory.
func FuzzReplay(f *testing.F) {
	files := vfs.Memory(vfs.MemoryOptions{})
	j, _ := mustOpen(f, files, Checkpoint{}, 1)
	mustWrite(f, j, entryOf(1, 0, 10), Entry{Kind: Truncate, Partition: partition(2), Offset: 9})
	mustWrite(f, j, Entry{Kind: SyncMarker, Partition: partition(1), Offset: 1}, Entry{Kind: MoveLogStart, Partition: partition(1), Offset: 1})
	whole := make([]byte, j.live[0].end)
	if _, err := j.live[0].f.ReadAt(whole, 0); err != nil {
		f.Fatal(err)
	}
	f.Add(whole)
	f.Add(whole[:pageSize+100])
	f.Add([]byte("troupejl"))
	f.Fuzz(func(t *testing.T, b []byte) {
		files := vfs.Memory(vfs.MemoryOptions{})
		if err := files.MkdirAll(dir); err != nil {
			t.Fatal(err)
		}
		file, err := files.Create(dir + "/00000001")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := file.WriteAt(b, 0); err != nil {
			t.Fatal(err)
		}
		again, found, err := Open(options(files, 2), Checkpoint{})
		if err != nil {
			return
		}
		for _, one := range found {
			if _, err := LoadEntries(one.Entries); err != nil {
				return // the batch is invalid: its own checksum refuses it
			}
		}
		mustWrite(t, again, entryOf(1, 0, 10))
	})
}

// FuzzRound tests the decoding of entries, which checksums protect in FuzzReplay.
func FuzzRound(f *testing.F) {
	var b [entrySize]byte
	e := Entry{Kind: MoveLogStart, Partition: partition(1), Offset: 3}
	e.encode(b[:])
	f.Add(b[:])
	e = entryOf(1, 2, 3)
	e.encode(b[:])
	f.Add(append(b[:], e.Batch...))
	f.Fuzz(func(t *testing.T, body []byte) {
		for rest := body; len(rest) > 0; {
			e, after, ok := decodeEntry(rest)
			if !ok {
				return
			}
			if len(after) >= len(rest) || int64(len(rest)-len(after)) != EntryBytes(len(e.Batch)) {
				t.Fatalf("%+v takes %d bytes", e, len(rest)-len(after))
			}
			rest = after
		}
	})
}

func FuzzCheckpoint(f *testing.F) {
	f.Add(Checkpoint{FirstRound: 7, Partitions: []PartitionCheckpoint{{Partition: partition(1), RecoveryPoint: 3, LogStart: 1}}}.Encode())
	f.Add([]byte{0, 0, 0, 1})
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := DecodeCheckpoint(b)
		if err != nil {
			return
		}
		if string(c.Encode()) != string(b) {
			t.Fatalf("%+v does not encode to its input", c)
		}
	})
}
