package journal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/persistence/ids"
	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// PartitionReplay is what the checkpoint and the journal have of one partition.
type PartitionReplay struct {
	// PartitionCheckpoint is from the checkpoint, updated by the markers, truncations and log
	// starts in the journal.
	PartitionCheckpoint
	// FirstRound is the first round that must be kept until Entries are replayed; 0 if there are
	// none.
	FirstRound uint64
	// LastRound is the last round with Entries.
	LastRound uint64
	Entries   []EntryRef
	// MaybeUnsynced is set if the last of Entries may never have been synced. The log's own files
	// must be synced then, before any later write is acknowledged.
	MaybeUnsynced bool
}

// EntryRef is an entry whose batch is still in the journal's file.
type EntryRef struct {
	Kind        Kind
	LeaderEpoch int32
	Offset      int64

	file     vfs.File
	position int64
	length   int
	isPacked bool
}

// Open reads the journal and prepares it for writing. Rounds before c.FirstRound are not needed.
// The partitions are in the order of the checkpoint, then in the order in which the journal names
// them. After an error, which may be a *Damaged, nothing may be written.
func Open(o Options, c Checkpoint) (*Journal, []PartitionReplay, error) {
	o.FileBytes = max(padToPage(min(o.FileBytes, vfs.SpaceOf(o.FS).FileBytesMax())), 2*pageSize)
	j := &Journal{opts: o, rand: rand.New(rand.NewPCG(o.Seed, 0)), nextRound: max(c.FirstRound, 1)}
	files, err := j.openFiles()
	if err != nil {
		return nil, nil, err
	}
	// The process that created the files may have been killed before their names were durable.
	j.dirUnsynced = len(files) > 0
	s := newScanner(c)
	s.files = files
	if err := j.scanFiles(files, s); err != nil {
		return nil, nil, errors.Join(err, j.Close())
	}
	if j.nextRound > max(c.FirstRound, 1) {
		j.unsyncedFrom = s.markUnsynced(j.nextRound - 1)
	}
	j.giveUpSpace()
	j.keepRingOpen()
	return j, s.partitions, nil
}

// openFiles opens the file of every slot. Files with a valid header come first, by number.
func (j *Journal) openFiles() ([]*file, error) {
	names, err := j.opts.FS.List(j.opts.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("journal %s: %w", j.opts.Dir, err)
	}
	var files []*file
	for _, name := range names {
		slot, err := strconv.ParseUint(name, 10, 64)
		if err != nil {
			continue // not a file of the journal
		}
		f, err := j.openFile(j.opts.Dir + "/" + name)
		if err != nil {
			return nil, err
		}
		j.slot = max(j.slot, slot)
		j.fileNumber = max(j.fileNumber, f.number)
		files = append(files, f)
	}
	slices.SortStableFunc(files, func(a, b *file) int { return cmp.Compare(a.number-1, b.number-1) })
	return files, nil
}

// openFile opens one file. Without a valid header its number is 0, which no valid file has.
func (j *Journal) openFile(path string) (*file, error) {
	f, err := j.opts.FS.Open(path)
	if err != nil {
		return nil, fmt.Errorf("journal %s: %w", path, err)
	}
	size, err := f.Size()
	if err != nil {
		return nil, fmt.Errorf("journal %s: %w", path, err)
	}
	var head [headerSize]byte
	if _, err := f.ReadAt(head[:], 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("journal %s: %w", path, err)
	}
	h, _ := decodeHeader(head[:])
	return &file{header: h, f: f, path: path, allocated: min(size, j.opts.FileBytes), end: size,
		surplus: size > max(j.opts.FileBytes, vfs.SpaceOf(j.opts.FS).FileBytesMax())}, nil
}

// scanFiles reads the files in order and sorts them into live and free.
func (j *Journal) scanFiles(files []*file, s *scanner) error {
	torn := files
	for i, f := range files {
		if f.number == 0 {
			break
		}
		torn = files[i+1:]
		voidFrom, syncedBefore := uint64(math.MaxUint64), uint64(0)
		if len(torn) > 0 && torn[0].number != 0 {
			voidFrom, syncedBefore = torn[0].firstRound, torn[0].syncedBefore
		}
		if voidFrom <= s.firstRound { // the checkpoint covers all rounds of the file
			f.lastRound = voidFrom - 1
			j.free = append(j.free, f)
			continue
		}
		if f.syncedBefore > max(j.nextRound, s.firstRound) {
			return &Damaged{File: f.path, FirstRound: max(j.nextRound, s.firstRound), LastRound: f.firstRound - 1, Why: "the rounds before it are missing"}
		}
		if err := s.readFile(f, voidFrom, syncedBefore); err != nil {
			return err
		}
		j.live = append(j.live, f)
		j.nextRound = max(j.nextRound, f.lastRound+1)
	}
	for _, f := range torn {
		if err := s.checkHeaderless(f, j.nextRound); err != nil {
			return err
		}
		j.free = append(j.free, f)
	}
	return nil
}

// ReadPartition reads the entries of one partition from round first on, while the journal is in
// use.
func (j *Journal) ReadPartition(p ids.PartitionID, first uint64) (PartitionReplay, error) {
	s := newScanner(Checkpoint{FirstRound: first})
	s.only = &p
	for _, f := range j.live {
		if f.lastRound < first {
			continue
		}
		if err := s.readFile(&file{header: f.header, f: f.f, path: f.path, end: f.end}, f.lastRound+1, 0); err != nil {
			return PartitionReplay{}, err
		}
	}
	return *s.partition(p), nil
}

// LoadEntries reads the batches of entries from their files.
func LoadEntries(refs []EntryRef) ([]logsync.JournalEntry, error) {
	total := 0
	for _, r := range refs {
		total += r.length
	}
	slab := make([]byte, total)
	entries := make([]logsync.JournalEntry, len(refs))
	for i, r := range refs {
		entries[i] = logsync.JournalEntry{LeaderEpoch: r.LeaderEpoch, BaseOffset: r.Offset, MoveLogStart: r.Kind == MoveLogStart}
		if r.Kind != Batch {
			continue
		}
		b := slab[:r.length:r.length]
		slab = slab[r.length:]
		_, err := r.file.ReadAt(b, r.position)
		if err == nil && r.isPacked {
			b, err = unpack(b)
		}
		if err != nil {
			return nil, fmt.Errorf("journal %s: %d bytes at %d: %w", r.file.Path(), r.length, r.position, err)
		}
		if _, err := record.Check(b); err != nil {
			return nil, fmt.Errorf("journal %s: %d bytes at %d: %w", r.file.Path(), r.length, r.position, err)
		}
		entries[i].Batch = b
	}
	return entries, nil
}
