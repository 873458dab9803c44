package log

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// A missing or shortened .txnindex looks valid, and its aborted records would pass for committed.
// So an index that covers abort markers ends with their number:
//
//	0 4 number of abort markers
//	4 4 CRC-32C of 0 to 4
const abortCountSize = 8

// addAbortCount completes an index that a release before 0.6.0 has written. After an error the next
// Open tries again.
func (s *segment) addAbortCount(h head) {
	if h.count == 0 || h.abortCount >= s.abortCount {
		return
	}
	if f, err := s.index.open(); err == nil {
		_, _ = f.WriteAt(appendAbortCount(nil, s.abortCount), indexHeader+entrySize*int64(h.count))
	}
}

func appendAbortCount(b []byte, n int) []byte {
	if n == 0 {
		return b
	}
	b = binary.BigEndian.AppendUint32(b, uint32(n))
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b[len(b)-4:], record.Castagnoli))
}

// readAbortCount reads what follows the entries in an index file of this size.
func (h *head) readAbortCount(f io.ReaderAt, size int64) error {
	at := indexHeader + entrySize*int64(h.count)
	if size == at {
		return nil
	}
	if size != at+abortCountSize {
		return fmt.Errorf("%w: %d entries in %d bytes", errIndex, h.count, size)
	}
	raw := make([]byte, abortCountSize)
	if _, err := io.ReadFull(io.NewSectionReader(f, at, abortCountSize), raw); err != nil {
		return shortIndex(err)
	}
	h.abortCount = int(binary.BigEndian.Uint32(raw))
	if !slices.Equal(raw, appendAbortCount(nil, h.abortCount)) {
		return fmt.Errorf("%w: the checksum of its abort count does not match", errIndex)
	}
	return nil
}

// activeAbortCount returns the number of abort markers in the active segment.
func (l *Log) activeAbortCount() int {
	earlier, _ := slices.BinarySearch(l.aborts.unindexed, l.index.base)
	return len(l.aborts.list) + len(l.aborts.unindexed) - earlier
}

// storedAborts returns the number of entries in a segment's .txnindex.
func (s *segment) storedAborts() (int, error) {
	if !s.hasAborts {
		return 0, nil
	}
	info, err := s.aborts.dir.fs.Stat(s.aborts.path())
	if err != nil {
		return 0, err
	}
	return int(info.Size() / abortSize), nil
}

// checkAbortCount notes a sealed segment whose .txnindex has fewer entries than its index counts.
func (r *recovery) checkAbortCount(seg *segment, h head) error {
	stored, err := seg.storedAborts()
	seg.abortCount = max(stored, h.abortCount)
	seg.addAbortCount(h)
	if err == nil && stored < h.abortCount {
		r.lostAborts = append(r.lostAborts, seg)
	}
	return err
}

// restoreAborts writes the .txnindex of those sealed segments again.
func (r *recovery) restoreAborts() error {
	for _, seg := range r.lostAborts {
		all, err := r.log.view(logview.Bounds{}).scanAborts(seg.base, seg.bound)
		if err != nil {
			return err
		}
		seg.aborted.Store(&all)
		if err := r.log.saveAborts(seg, all); err != nil {
			return err
		}
		r.report.Rebuilt++
	}
	return nil
}
