package files

import (
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// deletedFile is one that the source keeps open after it has lost its name, because its writer may
// have it open too.
type deletedFile struct {
	file *os.File
	name string
	// read is the track that has its content so far: a missing one, or that of a packed copy.
	read  *track
	since time.Time
}

// keepOpen takes the file from a track.
func (s *source) keepOpen(t *track) {
	if t.file != nil && !isPacked(t.name) && len(s.deleted) < openFilesMax {
		s.deleted = append(s.deleted, deletedFile{t.file, t.name, t, time.Now()})
		t.file = nil
	}
	t.close()
}

// followDeleted makes tracks of the deleted files that have grown, and closes those that are idle.
func (s *source) followDeleted() {
	s.deleted = slices.DeleteFunc(s.deleted, func(d deletedFile) bool {
		if !d.read.isMissing && isPacked(d.read.name) && !d.read.isComplete {
			return false
		}
		info, err := d.file.Stat()
		hasReturned := !d.read.isMissing && !isPacked(d.read.name)
		if err == nil && !hasReturned {
			if info.Size() > d.read.position.Byte && s.reopen(d, info) {
				return true
			}
			if time.Since(d.since) < idleTime {
				return false
			}
		}
		d.file.Close()
		return true
	})
}

// reopen begins a track after the known content, unless the file has other content by now.
func (s *source) reopen(d deletedFile, info os.FileInfo) bool {
	isSame, _ := d.read.print.matches(d.file, false)
	mark, err := takeFingerprint(d.file, false, d.read.position.Byte)
	if !isSame || err != nil {
		return false
	}
	t := &track{entry: entry{name: d.name, inode: inode(info), size: info.Size(), modified: info.ModTime().UnixNano()},
		origin: d.read.origin, position: d.read.position, print: mark, digest: d.read.digest, isDetached: true, file: d.file}
	if !t.isSpent() {
		t.name = fmt.Sprint(t.name, detachedMark, t.inode, ")")
	}
	// A file that returns must not continue two tracks.
	if d.read.isMissing && s.tracks[d.read.name] == d.read {
		delete(s.tracks, d.read.name)
		s.changes = append(s.changes, connect.Offset{Partition: partitionOf(d.read.name)})
	}
	s.tracks[t.name] = t
	s.changes = append(s.changes, s.offsetOf(t))
	return true
}
