package journal

import (
	"errors"
	"io"
	"slices"

	"github.com/troupe-broker/troupe/persistence/ids"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// scanner collects the entries of each partition, file by file.
type scanner struct {
	// firstRound is the first round that is needed.
	firstRound uint64
	// files are all files of the journal. Their headers show which rounds may never have been
	// synced.
	files []*file
	// only limits the scan to one partition; nil for all.
	only *ids.PartitionID

	partitions []PartitionReplay
	index      map[ids.PartitionID]int
}

func newScanner(c Checkpoint) *scanner {
	s := &scanner{firstRound: c.FirstRound, index: make(map[ids.PartitionID]int, len(c.Partitions))}
	for _, p := range c.Partitions {
		*s.partition(p.Partition) = PartitionReplay{PartitionCheckpoint: p}
	}
	return s
}

// partition returns the state of a partition. The pointer is valid until the next call.
func (s *scanner) partition(p ids.PartitionID) *PartitionReplay {
	i, ok := s.index[p]
	if !ok {
		i = len(s.partitions)
		s.index[p] = i
		s.partitions = append(s.partitions, PartitionReplay{PartitionCheckpoint: PartitionCheckpoint{Partition: p}})
	}
	return &s.partitions[i]
}

// maybeUnsynced reports whether a round may never have been synced, although later rounds were.
func (s *scanner) maybeUnsynced(sequence uint64) bool {
	for _, f := range s.files {
		if f.number > 0 && f.syncedBefore <= sequence && sequence < f.firstRound {
			return true
		}
	}
	return false
}

// markUnsynced marks the partitions with entries in the last round that was found, which may never
// have been synced. It returns the first such round.
func (s *scanner) markUnsynced(last uint64) uint64 {
	for i := range s.partitions {
		if f := &s.partitions[i]; f.LastRound == last {
			f.MaybeUnsynced = true
		}
	}
	first := last
	for _, f := range s.files {
		if f.number > 0 && f.syncedBefore < f.firstRound && f.firstRound > s.firstRound {
			first = min(first, f.syncedBefore)
		}
	}
	return first
}

// readFile reads the rounds of one file before voidFrom, and sets the file's lastRound, lastCRC and
// end. Rounds before syncedBefore were synced, so it is damage if they are missing.
func (s *scanner) readFile(f *file, voidFrom, syncedBefore uint64) error {
	w := window{f: f.f, end: f.end}
	at, expect, crc := int64(pageSize), f.firstRound, uint32(0)
	for expect < voidFrom {
		r, body, err := w.readRound(at)
		if err != nil {
			return &Damaged{File: f.path, From: at, To: f.end, FirstRound: expect, LastRound: expect, Why: err.Error(), cause: err}
		}
		if body == nil || r.seed != f.seed || r.sequence != expect || r.previousCRC != crc {
			resume, next, err := w.findRound(at, f.seed, expect)
			if err != nil || next.sequence > max(s.firstRound, expect) || next.sequence == 0 && syncedBefore > max(s.firstRound, expect) {
				return s.damage(f, at, resume, expect, next.sequence, syncedBefore, err)
			}
			if next.sequence == 0 { // a torn tail, or the end
				break
			}
			at, expect, crc = resume, next.sequence, next.previousCRC
			continue
		}
		if err := s.addRound(f, &r, body, at+roundSize); err != nil {
			return err
		}
		at, expect, crc = at+r.size(), expect+1, r.crc
	}
	f.lastRound = expect - 1
	f.end = at
	f.lastCRC = crc
	return nil
}

// damage returns the error for the rounds from expect on. They end before the next readable round
// in this file or, without one, before syncedBefore in the next file.
func (s *scanner) damage(f *file, at, resume int64, expect, next, syncedBefore uint64, err error) error {
	d := &Damaged{File: f.path, From: at, To: resume, FirstRound: expect, LastRound: next - 1, Why: "checksum or sequence does not match"}
	if next == 0 {
		d.To = f.end
		d.LastRound = syncedBefore - 1
	}
	if err != nil {
		d.Why = err.Error()
		d.LastRound = expect
		d.cause = err
	}
	return d
}

// checkHeaderless checks a file without a valid header. A crash leaves such a file when it was just
// started. Then it has at most the round that was being written, which is next. A later round
// proves that the header was valid once, so the file is damaged.
func (s *scanner) checkHeaderless(f *file, next uint64) error {
	w := window{f: f.f, end: f.end}
	at, r, err := w.findRound(0, 0, next)
	if err != nil || r.sequence != 0 {
		return s.damage(f, 0, at, next, r.sequence, 0, err)
	}
	return nil
}

// addRound adds the entries of a valid round.
func (s *scanner) addRound(f *file, r *round, body []byte, at int64) error {
	if r.sequence < s.firstRound {
		return nil
	}
	for rest := body; len(rest) > 0; {
		e, after, ok := decodeEntry(rest)
		if !ok {
			return &Damaged{File: f.path, From: at, To: at + int64(len(body)), FirstRound: r.sequence, LastRound: r.sequence, Why: "an entry is malformed"}
		}
		if s.only == nil || *s.only == e.Partition {
			start := at + int64(len(body)-len(after)-len(e.Batch))
			s.addEntry(r.sequence, &e, EntryRef{Kind: e.Kind, LeaderEpoch: e.LeaderEpoch, Offset: e.Offset, file: f.f,
				position: start, length: len(e.Batch), isPacked: e.isPacked})
		}
		rest = after
	}
	return nil
}

// addEntry updates the state of a partition with one entry.
func (s *scanner) addEntry(sequence uint64, e *Entry, ref EntryRef) {
	p := s.partition(e.Partition)
	switch e.Kind {
	case SyncMarker:
		p.RecoveryPoint = e.Offset
		p.FirstRound = 0
		p.LastRound = 0
		p.Entries = nil
		p.MaybeUnsynced = false
		return
	case Truncate:
		p.RecoveryPoint = min(p.RecoveryPoint, e.Offset)
		p.LogStart = min(p.LogStart, e.Offset)
		// Batches above the truncation are not replayed first. The files may not even have the
		// records before them.
		p.Entries = slices.DeleteFunc(p.Entries, func(r EntryRef) bool { return r.Kind == Batch && r.Offset >= e.Offset })
	case MoveLogStart:
		p.LogStart = max(p.LogStart, e.Offset)
	}
	if p.FirstRound == 0 {
		p.FirstRound = sequence
	}
	p.MaybeUnsynced = p.MaybeUnsynced || s.maybeUnsynced(sequence)
	p.LastRound = sequence
	p.Entries = append(p.Entries, ref)
}

// window reads a file in large pieces.
type window struct {
	f vfs.File
	// end is the size of the file.
	end int64
	buf []byte
	// at is the position of buf in the file.
	at int64
}

const windowBytes = 1 << 20

// read returns n bytes at a position, or fewer at the end of the file. They are valid until the
// next call.
func (w *window) read(at, n int64) ([]byte, error) {
	if at < w.at || at+n > w.at+int64(len(w.buf)) {
		want := max(n, min(windowBytes, w.end-at))
		if int64(cap(w.buf)) < want {
			w.buf = make([]byte, want)
		}
		got, err := w.f.ReadAt(w.buf[:want], at)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		w.buf = w.buf[:got]
		w.at = at
	}
	b := w.buf[at-w.at:]
	return b[:min(n, int64(len(b)))], nil
}

// readRound reads the round at a position. body is nil if there is no valid round.
func (w *window) readRound(at int64) (r round, body []byte, err error) {
	head, err := w.read(at, roundSize)
	if err != nil || len(head) < roundSize {
		return r, nil, err
	}
	r = decodeRound(head)
	if r.sequence == 0 || int64(r.length) > w.end-at-roundSize {
		return r, nil, nil
	}
	whole, err := w.read(at, roundSize+int64(r.length))
	if err != nil || len(whole) < roundSize+int(r.length) || !r.valid(whole, whole[roundSize:]) {
		return r, nil, err
	}
	return r, whole[roundSize:], nil
}

// findRound finds the next valid round after a position, with this seed (0 for any) and a sequence
// above last. The sequence of the result is 0 if there is none.
func (w *window) findRound(at int64, seed, last uint64) (int64, round, error) {
	for at += pageSize; at < w.end; at += pageSize {
		head, err := w.read(at, roundSize)
		if err != nil {
			return at, round{}, err
		}
		if len(head) < roundSize {
			break
		}
		if r := decodeRound(head); r.sequence <= last || seed != 0 && r.seed != seed {
			continue
		}
		if r, body, err := w.readRound(at); err != nil || body != nil {
			return at, r, err
		}
	}
	return at, round{}, nil
}
