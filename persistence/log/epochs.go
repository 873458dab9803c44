package log

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"slices"
	"sort"

	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// The file "epochs" has the offsets where each leader epoch begins: entries of 16 bytes, in
// ascending order. It is written whole when an epoch begins or is cut. Recovery ignores everything
// from the first bad entry on. A log that has had only one epoch and one segment has no such file.
//
//	 0  4 leader epoch
//	 4  8 offset of its first record
//	12  4 CRC-32C of the whole file up to here, so that a mix of two versions is not valid
const (
	epochsName = "epochs"
	epochSize  = 16
)

// epoch is where a leader epoch begins.
type epoch struct {
	number int32
	start  int64
}

// epochs are a log's leader epochs in ascending order. Views share the slice: a change copies it.
type epochs []epoch

// last is the number of the last epoch; -1 if there is none.
func (e epochs) last() int32 {
	if len(e) == 0 {
		return -1
	}
	return e[len(e)-1].number
}

// at is the epoch at an offset; -1 if it is unknown.
func (e epochs) at(offset int64) int32 {
	return e[:sort.Search(len(e), func(i int) bool { return e[i].start > offset })].last()
}

// end is the largest epoch that is at most number, and the offset at which it ends in a log that
// ends at next; (-1, -1) if there is none.
func (e epochs) end(number int32, next int64) (int32, int64) {
	i := sort.Search(len(e), func(i int) bool { return e[i].number > number })
	switch {
	case i == 0:
		return -1, -1
	case i < len(e):
		next = e[i].start
	}
	return e[i-1].number, next
}

// cut returns the epochs that begin below an offset.
func (e epochs) cut(offset int64) epochs {
	return slices.Clone(e[:sort.Search(len(e), func(i int) bool { return e[i].start >= offset })])
}

// from returns the epochs that end above an offset.
func (e epochs) from(offset int64) epochs {
	i := sort.Search(len(e), func(i int) bool { return e[i].start > offset })
	return e[max(0, i-1):]
}

// with adds an epoch, if it is higher than the last one.
func (e epochs) with(number int32, start int64) epochs {
	if number <= e.last() {
		return e
	}
	return append(e.cut(start), epoch{number, start})
}

func (e epochs) encode() []byte {
	b := make([]byte, 0, epochSize*len(e))
	for _, x := range e {
		b = binary.BigEndian.AppendUint32(b, uint32(x.number))
		b = binary.BigEndian.AppendUint64(b, uint64(x.start))
		b = binary.BigEndian.AppendUint32(b, crc32.Checksum(b, record.Castagnoli))
	}
	return b
}

// decodeEpochs returns the entries up to the first that is bad or out of order.
func decodeEpochs(file []byte) (e epochs) {
	sum := uint32(0)
	for b := file; len(b) >= epochSize; b = b[epochSize:] {
		sum = crc32.Update(sum, record.Castagnoli, b[:12])
		x := epoch{int32(binary.BigEndian.Uint32(b)), int64(binary.BigEndian.Uint64(b[4:]))}
		if sum != binary.BigEndian.Uint32(b[12:]) || x.number < 0 || x.start < 0 {
			return e
		}
		if n := len(e); n > 0 && (x.number <= e[n-1].number || x.start <= e[n-1].start) {
			return e
		}
		e = append(e, x)
		sum = crc32.Update(sum, record.Castagnoli, b[12:epochSize])
	}
	return e
}

// beginEpoch saves a leader epoch that begins.
func (l *Log) beginEpoch(number int32, start int64) error {
	if number <= l.layout.epochs.last() {
		return nil
	}
	e := l.layout.epochs.with(number, start)
	if len(e) > 1 || l.epochsFile.file.Load() != nil { // an existing file must not become stale
		if err := l.saveEpochs(e); err != nil {
			return err
		}
	}
	l.copyLayout().epochs = e
	return nil
}

// saveEpochs writes the whole file in place: it is small and rarely written, and a torn write is
// detected.
func (l *Log) saveEpochs(e epochs) error {
	f, err := l.openEpochs()
	if err != nil {
		return err
	}
	b := e.encode()
	size, err := f.Size()
	if err == nil {
		err = vfs.WriteSmall(f, b, 0)
	}
	if err != nil {
		return err
	}
	l.unsynced.add(&l.epochsFile)
	// XFS writes a file that has grown before it truncates it. After a failover, that would hold up
	// the first append of each partition, and the workers of all others.
	if size < int64(len(b)) {
		return nil
	}
	return f.Truncate(int64(len(b)))
}

func (l *Log) openEpochs() (vfs.File, error) {
	f, err := l.epochsFile.open()
	if errors.Is(err, fs.ErrNotExist) {
		l.unsynced.dir = true
		return l.epochsFile.create()
	}
	return f, err
}

// forgetEpochs drops the epochs below the log start from memory.
func (l *Log) forgetEpochs() {
	if e := l.layout.epochs.from(l.start); len(e) < len(l.layout.epochs) {
		l.copyLayout().epochs = e
	}
}

// cutEpochs drops the epochs that begin at or above an offset.
func (l *Log) cutEpochs(offset int64) error {
	e := l.layout.epochs.cut(offset)
	if len(e) == len(l.layout.epochs) {
		return nil
	}
	l.copyLayout().epochs = e
	return l.saveEpochs(e)
}
