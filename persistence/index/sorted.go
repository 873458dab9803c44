package index

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"sort"
	"strings"

	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// sortedFile has subjects in the order of their text. For each, in unsigned varints:
//
//	length of the text, the text, length of the state, and the state:
//	  with messages: last sequence, its size
//	  with several: their number, first sequence (signed), its size, the history as it is
//
// Only the index that wrote the file reads it. So it is not synced, and the list of its pages with
// their checksums is in memory.
type sortedFile struct {
	files *Files
	name  string
	count int
	names filter
	pages []page
	// lookups belongs to the goroutine that uses the index. All other fields do not change.
	lookups pageReader
}

// page is a part of a sortedFile that is read as a whole.
type page struct {
	first string // the text of its first subject
	start int64
	size  uint32
	sum   uint32
}

const (
	sortedPrefix = "stream-subjects-"
	// A page ends when it has pageBytes and pageSubjects. The second keeps long subjects from all
	// being in memory as the first of a page.
	pageBytes    = 2 << 10
	pageSubjects = 32
	// pageEntryBytes is about the memory of a page in the list.
	pageEntryBytes = 48
	// writeBytes is how much is written at once.
	writeBytes = 256 << 10
)

func (f *sortedFile) path() string { return f.files.Dir + "/" + f.name }

// get returns the state that the file has for a text.
func (f *sortedFile) get(text string) (s Subject, found bool, err error) {
	if !f.names.mayHave(text) {
		return Subject{}, false, nil
	}
	n := sort.Search(len(f.pages), func(i int) bool { return f.pages[i].first > text }) - 1
	if n < 0 {
		return Subject{}, false, nil
	}
	rest, err := f.lookups.read(f, n)
	for len(rest) > 0 {
		var name, state []byte
		name, state, rest = cutSubject(rest)
		if string(name) == text {
			return decodeSubject(state), true, nil
		}
	}
	return Subject{}, false, err
}

// pageReader reads the pages of one file. The file stays open until close.
type pageReader struct {
	file   vfs.File
	buffer []byte
}

// read returns a page, which is valid until the next call.
func (r *pageReader) read(f *sortedFile, n int) (_ []byte, err error) {
	if r.file == nil {
		r.file, err = f.files.FS.Open(f.path())
		if err != nil {
			return nil, err
		}
	}
	p := &f.pages[n]
	r.buffer = slices.Grow(r.buffer[:0], int(p.size))[:p.size]
	read, err := r.file.ReadAt(r.buffer, p.start)
	if err == nil || errors.Is(err, io.EOF) {
		if read == len(r.buffer) && crc32.Checksum(r.buffer, record.Castagnoli) == p.sum {
			return r.buffer, nil
		}
		err = errDamaged
	}
	return nil, fmt.Errorf("%s: %w", f.path(), err)
}

func (r *pageReader) close() {
	if r.file != nil {
		_ = r.file.Close() // it was only read
		r.file = nil
	}
}

func appendSubject(out []byte, text string, s Subject) []byte {
	put := binary.AppendUvarint
	var room [40]byte
	state, earlier := room[:0], history("")
	if s.Count > 0 {
		state = put(put(state, s.Last), uint64(s.lastSize))
	}
	if s.Count > 1 {
		state = put(binary.AppendVarint(put(state, s.Count), s.first), uint64(s.firstSize))
		earlier = s.earlier
	}
	out = append(put(out, uint64(len(text))), text...)
	return append(append(put(out, uint64(len(state)+len(earlier))), state...), earlier...)
}

// cutSubject returns the first subject in the rest of a page.
func cutSubject(in []byte) (text, state, rest []byte) {
	length, n := binary.Uvarint(in)
	text, in = in[n:n+int(length)], in[n+int(length):]
	length, n = binary.Uvarint(in)
	return text, in[n : n+int(length)], in[n+int(length):]
}

func decodeSubject(in []byte) Subject {
	take := func() uint64 {
		v, n := binary.Uvarint(in)
		in = in[n:]
		return v
	}
	if len(in) == 0 {
		return Subject{}
	}
	s := oneMessage(take(), uint32(take()))
	if len(in) > 0 {
		s.Count = take()
		first, n := binary.Varint(in)
		in = in[n:]
		s.first = first
		s.firstSize = uint32(take())
		s.earlier = history(in)
	}
	return s
}

// sortedWriter writes a sortedFile.
type sortedWriter struct {
	sorted *sortedFile
	file   vfs.File
	// out follows the bytes that are written.
	out     []byte
	written int64
	// inPage is the number of subjects in the last page; 0: it has ended.
	inPage int
}

// createSorted begins a file for at most so many subjects.
func createSorted(files *Files, number uint64, most int) (*sortedWriter, error) {
	if err := files.checkDir(); err != nil {
		return nil, err
	}
	f := &sortedFile{files: files, name: fmt.Sprintf("%s%016x-%d.index", sortedPrefix, files.Instance, number), names: makeFilter(most)}
	file, err := files.FS.Create(f.path())
	return &sortedWriter{sorted: f, file: file}, err
}

// add adds a subject whose text is above all others.
func (w *sortedWriter) add(text string, s Subject) error {
	f := w.sorted
	if w.inPage == 0 {
		f.pages = append(f.pages, page{first: strings.Clone(text), start: w.written + int64(len(w.out))})
	}
	w.out = appendSubject(w.out, text, s)
	w.inPage++
	f.count++
	f.names.add(text)
	if w.inPage < pageSubjects || len(w.lastPage()) < pageBytes {
		return nil
	}
	w.endPage()
	if len(w.out) < writeBytes {
		return nil
	}
	return w.flush()
}

func (w *sortedWriter) lastPage() []byte {
	return w.out[w.sorted.pages[len(w.sorted.pages)-1].start-w.written:]
}

func (w *sortedWriter) endPage() {
	p, content := &w.sorted.pages[len(w.sorted.pages)-1], w.lastPage()
	p.size = uint32(len(content))
	p.sum = crc32.Checksum(content, record.Castagnoli)
	w.inPage = 0
}

func (w *sortedWriter) flush() error {
	_, err := w.file.WriteAt(w.out, w.written)
	w.written += int64(len(w.out))
	w.out = w.out[:0]
	return err
}

// finish closes the file. err is that of the additions. After an error it removes the file, which
// may have taken the last space of the disk.
func (w *sortedWriter) finish(err error) (*sortedFile, error) {
	if w.inPage > 0 {
		w.endPage()
	}
	if err == nil && len(w.out) > 0 {
		err = w.flush()
	}
	if err := errors.Join(err, w.file.Close()); err != nil {
		return nil, errors.Join(err, w.sorted.files.FS.Remove(w.sorted.path()))
	}
	return w.sorted, nil
}
