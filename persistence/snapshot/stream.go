package snapshot

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path"

	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// bufferedMax is how much of a body SaveFrom keeps in memory.
const bufferedMax = 1 << 20

// SaveFrom is Save for a body that may be too large to hold in memory. It can call write twice,
// which must write as many bytes each time.
func SaveFrom(files vfs.FS, name string, version uint16, write func(io.Writer) error) error {
	var body smallBody
	if err := write(&body); err != nil {
		return err
	}
	if body.size <= bufferedMax {
		return Save(files, name, version, body.bytes)
	}
	if err := makeDir(files, path.Dir(name)); err != nil {
		return err
	}
	f, err := files.Create(name + tempExt)
	if err != nil {
		return err
	}
	if err := errors.Join(streamBody(f, version, body.size, write), f.Close()); err != nil {
		return errors.Join(err, files.RemoveAll(name+tempExt))
	}
	if err := files.Rename(name+tempExt, name); err != nil {
		return err
	}
	return files.SyncDir(path.Dir(name))
}

// smallBody counts a body, and keeps it unless it exceeds bufferedMax.
type smallBody struct {
	bytes []byte
	size  int64
}

func (b *smallBody) Write(p []byte) (int, error) {
	b.size += int64(len(p))
	if b.size <= bufferedMax {
		b.bytes = append(b.bytes, p...)
	}
	return len(p), nil
}

// streamBody writes and syncs the bytes that Save would write. The checksum comes last.
func streamBody(f vfs.File, version uint16, size int64, write func(io.Writer) error) error {
	const summedFrom = 8
	to, sum := io.NewOffsetWriter(f, summedFrom), crc32.New(record.Castagnoli)
	w := bufio.NewWriterSize(io.MultiWriter(to, sum), bufferedMax)
	head := binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint64(nil, uint64(2+size)), version)
	_, err := w.Write(head)
	if err := errors.Join(err, write(w), w.Flush()); err != nil {
		return err
	}
	if written, _ := to.Seek(0, io.SeekCurrent); written != int64(len(head))+size { // it cannot fail
		return fmt.Errorf("the body had %d bytes, and then %d", size, written-int64(len(head)))
	}
	if _, err := f.WriteAt(sum.Sum([]byte(magic)), 0); err != nil {
		return err
	}
	return f.Sync()
}
