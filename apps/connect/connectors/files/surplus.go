package files

import (
	"bytes"
	"fmt"
	"os"
	"slices"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// surplusBytesMax bounds the memory of a surplus. Later lines can repeat.
const surplusBytesMax = 32 << 20

// surplus has the lines that the file has after its committed length, once a failover or a restore
// has taken the commits back. A record is not written again while its partition repeats them in
// their order. Each line stands for one record at most, so the file still has every record.
type surplus struct {
	file os.FileInfo
	// start is the position of lines in the file. isTaken has an entry for each of their bytes.
	start   int64
	lines   []byte
	isTaken []bool
	// cursors has the place after each partition's last line. A partition leaves at its first new one.
	cursors map[connect.Partition]int
	// end is the highest cursor so far, and taken counts the records.
	end, taken int
}

// readSurplus returns nil if the file has none.
func readSurplus(t *connect.SinkTask, file *os.File) (*surplus, error) {
	info, err := file.Stat()
	if err != nil || !t.MayBeAhead {
		return nil, err
	}
	s := &surplus{file: info, cursors: map[connect.Partition]int{}}
	for p, c := range t.Checkpoints {
		var number uint64
		var length int64
		if _, err := fmt.Sscanf(c.State, "%d:%d:", &number, &length); err == nil && number == inode(info) {
			s.start = max(s.start, length)
			s.cursors[p] = 0
		}
	}
	if len(s.cursors) == 0 || info.Size() <= s.start {
		return nil, nil
	}
	s.lines = make([]byte, min(info.Size()-s.start, surplusBytesMax))
	s.isTaken = make([]bool, len(s.lines))
	if rest := s.start + surplusBytesMax; rest < info.Size() {
		t.Report("repeated", fmt.Sprintf("the brokers have gone back: lines after byte %d may be there twice", rest))
	}
	_, err = file.ReadAt(s.lines, s.start)
	return s, err
}

// take reports whether the file has a partition's next line already.
func (s *surplus) take(p connect.Partition, line []byte) bool {
	for at, isRepeating := s.cursors[p]; isRepeating; {
		end := at + len(line)
		if bytes.HasPrefix(s.lines[at:], line) && !slices.Contains(s.isTaken[at:end], true) {
			for i := at; i < end; i++ {
				s.isTaken[i] = true
			}
			s.cursors[p] = end
			s.end = max(s.end, end)
			s.taken++
			return true
		}
		length := bytes.IndexByte(s.lines[at:], '\n') + 1
		at, isRepeating = at+length, length > 0
	}
	delete(s.cursors, p)
	return false
}

// committedLength returns the length for a checkpoint. It leaves out the rest of the surplus until
// the file grows, so that a task which restarts finds that again.
func (s *surplus) committedLength(file os.FileInfo) int64 {
	if s == nil || !os.SameFile(s.file, file) || s.file.Size() != file.Size() {
		return file.Size()
	}
	return s.start + int64(s.end)
}

// dropRepeated takes back a record's line, which begins at start, if the file has it already.
func (s *sink) dropRepeated(r *connect.Record, start int) {
	if s.surplus == nil || start == len(s.buffer) {
		return
	}
	if s.surplus.take(r.From, s.buffer[start:]) {
		s.buffer = s.buffer[:start]
		s.lengths = s.lengths[:len(s.lengths)-1]
		s.hasDropped = true
	}
}

// settleSurplus reports whether lines were dropped since the last flush.
func (s *sink) settleSurplus() bool {
	hasDropped := s.hasDropped
	s.hasDropped = false
	if hasDropped {
		s.Report("already written", text.Plural(s.surplus.taken, "line")+" from before the brokers went back")
	}
	if s.surplus != nil && len(s.surplus.cursors) == 0 {
		s.surplus = nil
	}
	return hasDropped
}
