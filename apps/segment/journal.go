package segment

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/journal"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// InJournal is the position of a batch that is read from the journal.
const InJournal = -1

// ErrNoJournal is the error for segments that were separated from their journal.
var ErrNoJournal = errors.New("no journal found: unless the node was stopped cleanly, its newest records are missing")

// Journal is the journal of a data directory. After a kill, it has the only copy of the newest
// records. The zero Journal is empty.
type Journal struct {
	files vfs.FS
	open  *journal.Journal
	// logs has the partitions by their folders.
	logs map[string]journal.PartitionReplay
}

// OpenJournal reads the journal of a data directory. With an error it returns an empty Journal.
func OpenJournal(files vfs.FS) (Journal, error) {
	if _, err := files.Stat("journal"); errors.Is(err, fs.ErrNotExist) {
		return Journal{}, ErrNoJournal
	}
	j := Journal{files: files, logs: map[string]journal.PartitionReplay{}}
	var found []journal.PartitionReplay
	checkpoint, err := journal.LoadCheckpoint(files, "journal.checkpoint")
	if err == nil {
		j.open, found, err = journal.Open(journal.Options{FS: files, Dir: "journal"}, checkpoint)
	}
	if err != nil {
		return Journal{}, fmt.Errorf("the journal cannot be read, so the newest records may be missing: %w", err)
	}
	for _, p := range found {
		j.logs[p.Partition.Dir()] = p
	}
	return j, nil
}

// Close closes the journal's files.
func (j Journal) Close() {
	if j.open != nil {
		_ = j.open.Close() // it was only read
	}
}

// ListPartitions returns the partitions in a data directory, and those that a power failure has
// left only in the journal. Each of the latter gets an empty segment for Attach.
func (j Journal) ListPartitions(files vfs.FS) ([]Partition, error) {
	all, err := ListPartitions(files)
	places := map[string]int{}
	for i, p := range all {
		places[path.Join("topics", p.Name())] = i
		all[i].start, all[i].synced = j.syncedRange(p)
	}
	for _, folder := range slices.Sorted(maps.Keys(j.logs)) {
		entries := j.logs[folder].Entries
		first := slices.IndexFunc(entries, func(e journal.EntryRef) bool { return e.Kind == journal.Batch })
		at, exists := places[folder]
		if first < 0 || j.logs[folder].Partition == message.MetadataLog || (exists && len(all[at].Segments) > 0) {
			continue
		}
		if !exists {
			at = len(all)
			all = append(all, Partition{Topic: path.Base(path.Dir(folder)), Index: path.Base(folder)})
		}
		base := entries[first].Offset
		all[at].Segments = []Segment{{Path: fmt.Sprintf("%s/%020d.log", folder, base), Base: base, Active: true}}
	}
	return all, err
}

// syncedRange returns the offsets that a partition's files must have.
func (j Journal) syncedRange(p Partition) (start, end int64) {
	known := j.logs[path.Join("topics", p.Name())]
	start, end = known.LogStart, known.RecoveryPoint
	for _, e := range known.Entries {
		if e.Kind == journal.Truncate {
			end = min(end, e.Offset)
		}
	}
	return start, end
}

// continuation is what a replay of the journal would change in one segment.
type continuation struct {
	// cut is the offset from which the file's batches were truncated.
	cut int64
	// start is the offset below which records were deleted or compacted.
	start int64
	// gaps is set if offsets may be missing between batches.
	gaps bool
	// batches are the journal's batches that belong before the next segment.
	batches []journal.EntryRef
}

// Attach makes Walk apply the journal to the segments, which must be all those of one partition.
func (j Journal) Attach(segments []Segment) error {
	if len(segments) == 0 {
		return nil
	}
	folder := path.Dir(segments[0].Path)
	p := j.logs[folder]
	if len(p.Entries) == 0 {
		return nil
	}
	rewritten, gaps, err := log.StoredCompaction(j.files, folder)
	if err != nil {
		return fmt.Errorf("the journal cannot be applied to %s, so its newest records may be missing: %w", folder, err)
	}
	cut := int64(math.MaxInt64)
	var batches []journal.EntryRef
	for _, e := range p.Entries {
		switch e.Kind {
		case journal.Truncate:
			cut = min(cut, e.Offset)
		case journal.Batch:
			batches = append(batches, e)
		}
	}
	for i := range segments {
		n := slices.IndexFunc(batches, func(e journal.EntryRef) bool {
			return i+1 < len(segments) && segments[i+1].Base <= min(e.Offset, cut)
		})
		if n < 0 {
			n = len(batches)
		}
		segments[i].journal = &continuation{cut, max(p.LogStart, min(rewritten, cut)), gaps, batches[:n]}
		batches = batches[n:]
	}
	return nil
}

// walk calls each with the batches from offset next on. It returns a *Corruption at the end if
// records are missing before one of them.
func (c *continuation) walk(next, size int64, each func(at int64, b record.Batch) error) (gap error) {
	next = min(next, c.cut)
	for i, ref := range c.batches {
		if ref.Offset < next {
			continue
		}
		loaded, err := journal.LoadEntries(c.batches[i : i+1])
		if err != nil {
			return err
		}
		b := record.Batch(loaded[0].Batch)
		if b.NextOffset() <= c.start {
			continue
		}
		if ref.Offset > max(next, c.start) && !c.gaps {
			why := fmt.Sprintf("the records end at offset %d, and the journal continues at %d", next, ref.Offset)
			gap = &Corruption{At: size, Why: why, lost: true}
		}
		if err := each(InJournal, b); err != nil {
			return err
		}
		next = b.NextOffset()
	}
	return gap
}
