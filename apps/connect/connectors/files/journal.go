package files

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	lockPatience = 5 * time.Second
	// startBytes is how much of the first line the journal has, to recognize a part of it.
	startBytes = 256
	// journalHeader has the committed state, the inode, the length before the first line, and the
	// start of that line. The length and CRC-32 of each line follow, in 4 bytes each.
	journalHeader = "troupe-journal-1 %s %d %d %x\n"
)

// journal is a hidden file beside the output. It proves which lines are the sink's own uncommitted
// ones, so it is synced before they are written. Its lock keeps a second writer out.
type journal struct {
	file    *os.File
	entries []byte
	// isEmpty is set from a call of clear to the next lines.
	isEmpty bool
}

func lockJournal(ctx context.Context, d connect.Directories, output string) (*journal, error) {
	directory, base := filepath.Split(output)
	file, _, err := openRegular(d, directory+"."+base+".troupe-journal", os.O_RDWR|os.O_APPEND|os.O_CREATE)
	if err != nil {
		return nil, fmt.Errorf("the sink needs a journal beside %s: %w", output, err)
	}
	for end := time.Now().Add(lockPatience); ; time.Sleep(20 * time.Millisecond) {
		isLocked, err := tryLock(file)
		switch {
		case isLocked:
			return &journal{file: file}, nil
		case err == nil && ctx.Err() == nil && time.Now().Before(end):
			continue
		case err == nil:
			err = fmt.Errorf("another task writes to %s: stop its connector or its worker, or choose another file", output)
		}
		file.Close()
		return nil, err
	}
}

// append notes lines that are about to be written. The first after a commit replace the journal.
func (j *journal) append(state string, output fs.FileInfo, l *lines, isFirst bool) error {
	j.entries = j.entries[:0]
	j.isEmpty = false
	if isFirst {
		if err := j.file.Truncate(0); err != nil {
			return err
		}
		j.entries = fmt.Appendf(j.entries, journalHeader, state, inode(output), output.Size(), l.buffer[:min(l.lengths[0], startBytes)])
	}
	rest := l.buffer
	for _, length := range l.lengths {
		j.entries = binary.LittleEndian.AppendUint32(j.entries, length)
		j.entries = binary.LittleEndian.AppendUint32(j.entries, crc32.ChecksumIEEE(rest[:length]))
		rest = rest[length:]
	}
	if _, err := j.file.Write(j.entries); err != nil {
		return err
	}
	return j.file.Sync()
}

// clear forgets lines that are committed. Restored brokers can have the state before them again,
// without their records, so they must not pass for uncommitted ones.
func (j *journal) clear() error {
	if j.isEmpty {
		return nil
	}
	j.isEmpty = true
	return j.file.Truncate(0)
}

// recover cuts the output back to its committed length, if all that follows is the sink's own.
func (j *journal) recover(t *connect.SinkTask, output string) error {
	var state string
	var number uint64
	var length int64
	var start []byte
	entries := bufio.NewReader(j.file)
	header, err := entries.ReadSlice('\n')
	if err != nil && err != io.EOF && err != bufio.ErrBufferFull {
		return err
	}
	_, err = fmt.Sscanf(string(header), journalHeader, &state, &number, &length, &start)
	isCurrent := slices.ContainsFunc(slices.Collect(maps.Values(t.Checkpoints)), func(c connect.Checkpoint) bool { return c.State == state })
	if err != nil || !isCurrent {
		return nil // nothing was written since the last commit
	}
	name, err := findInode(output, number)
	isCut := false
	if name != "" {
		isCut, err = cutOwnTail(t.Directories, name, length, start, entries)
	}
	if err == nil && !isCut {
		t.Log.Warn("another program has changed the file after an uncommitted write; its lines may repeat", "file", output, "position", length)
		t.Report("repeated", fmt.Sprintf("another program has changed %s: lines after its byte %d may be there twice", output, length))
	}
	return err
}

// findInode returns the name that the output has now, or "".
func findInode(output string, number uint64) (string, error) {
	prefix, _ := filepath.Split(output)
	l := listing{}
	if err := l.addDirectory(prefix); err != nil {
		return "", err
	}
	for name, e := range l {
		if e.inode == number {
			return name, nil
		}
	}
	return "", nil
}

func cutOwnTail(d connect.Directories, name string, length int64, start []byte, entries io.Reader) (isCut bool, err error) {
	file, info, err := openRegular(d, name, os.O_RDWR)
	if err != nil {
		return false, err
	}
	defer file.Close()
	if info.Size() <= length {
		return info.Size() == length, nil
	}
	isOwn, err := isOwnTail(io.NewSectionReader(file, length, info.Size()-length), start, entries)
	if !isOwn {
		return false, err
	}
	if now, err := file.Stat(); err != nil || now.Size() != info.Size() {
		return false, err
	}
	if err := file.Truncate(length); err != nil {
		return false, err
	}
	return true, file.Sync()
}

// isOwnTail reports whether a tail has only lines of the journal. The last can be torn.
func isOwnTail(tail *io.SectionReader, start []byte, entries io.Reader) (bool, error) {
	in := bufio.NewReaderSize(tail, 1<<20)
	var line []byte
	for rest := tail.Size(); rest > 0; rest -= int64(len(line)) {
		var entry [8]byte
		if _, err := io.ReadFull(entries, entry[:]); err == io.EOF || err == io.ErrUnexpectedEOF {
			return false, nil
		} else if err != nil {
			return false, err
		}
		length := int64(binary.LittleEndian.Uint32(entry[:]))
		line = slices.Grow(line[:0], int(min(length, rest)))[:min(length, rest)]
		if _, err := io.ReadFull(in, line); err != nil || length == 0 {
			return false, err
		}
		if length > rest {
			isKnown := rest < tail.Size() || bytes.HasPrefix(line, start) || bytes.HasPrefix(start, line)
			return isKnown && line[len(line)-1] != '\n', nil
		}
		if crc32.ChecksumIEEE(line) != binary.LittleEndian.Uint32(entry[4:]) {
			return false, nil
		}
	}
	return true, nil
}
