package columnar

import (
	"bytes"
	"cmp"
	"io"
	"sort"

	"github.com/parquet-go/parquet-go/format"
)

// overlayStart is beyond the end of any file.
const overlayStart = 1 << 60

// patch replaces a range of a column chunk.
type patch struct {
	start, end int64
	data       []byte
}

// overlay is a file with patched copies of some column chunks after its end. The library tries to
// unpack a page of only nulls, which has no bytes, unless its header marks it as uncompressed. That
// mark can lengthen the header, so it cannot be set in place.
type overlay struct {
	file   io.ReaderAt
	pieces []piece
	// size is that of all pieces.
	size int64
}

type piece struct {
	*io.SectionReader
	start int64
}

// move makes a chunk refer to a patched copy of itself.
func (o *overlay) move(chunk *format.ColumnMetaData, patches []patch) {
	start, before, done := cmp.Or(chunk.DictionaryPageOffset, chunk.DataPageOffset), o.size, int64(0)
	for _, p := range patches {
		o.addPiece(o.file, start+done, p.start-done)
		o.addPiece(bytes.NewReader(p.data), 0, int64(len(p.data)))
		done = p.end
	}
	o.addPiece(o.file, start+done, chunk.TotalCompressedSize-done)
	chunk.TotalCompressedSize = o.size - before
	chunk.DataPageOffset += overlayStart + before - start
	if chunk.DictionaryPageOffset != 0 {
		chunk.DictionaryPageOffset = overlayStart + before
	}
}

func (o *overlay) addPiece(in io.ReaderAt, start, size int64) {
	if size > 0 {
		o.pieces = append(o.pieces, piece{io.NewSectionReader(in, start, size), overlayStart + o.size})
		o.size += size
	}
}

func (o *overlay) ReadAt(p []byte, offset int64) (int, error) {
	if offset < overlayStart {
		return o.file.ReadAt(p, offset)
	}
	done := 0
	first := sort.Search(len(o.pieces), func(i int) bool { return o.pieces[i].start+o.pieces[i].Size() > offset })
	for _, next := range o.pieces[first:] {
		n, err := next.ReadAt(p[done:], offset+int64(done)-next.start)
		done += n
		if done == len(p) {
			return done, nil
		}
		if err != io.EOF {
			return done, err
		}
	}
	return done, io.EOF
}
