package columnar

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
)

// The library allocates whatever size a file claims, so the claims are checked before it reads.
const (
	footerBytesMax = 16 << 20
	structsMax     = 1 << 20
	nestingMax     = 100
	// pagesBytesMax bounds the sum of the largest page of each column.
	pagesBytesMax = 512 << 20
)

var errMetadata = errors.New("its metadata is damaged, or too large")

// checkFooter checks that a file ends in a whole footer, with a schema of a bounded depth.
func checkFooter(in io.ReaderAt, size, childrenMax int64) error {
	const schemaField, childrenField = 2, 5
	var end [8]byte
	if n, _ := in.ReadAt(end[:], size-8); n < len(end) || string(end[4:]) != "PAR1" {
		return errors.New("it is no whole Parquet file")
	}
	length := int64(binary.LittleEndian.Uint32(end[:]))
	if length > min(footerBytesMax, size-8) {
		return errMetadata
	}
	w := &walker{in: bufio.NewReaderSize(io.NewSectionReader(in, size-8-length, length), int(length))}
	var children int64
	var missing []int64 // the children that each open group still has to come
	w.visit = func(path []int64, n int64) {
		switch {
		case len(path) != 2 || path[0] != schemaField:
		case path[1] == childrenField:
			children = n
		case path[1] == 0:
			for missing = append(missing, children); len(missing) > 0 && missing[len(missing)-1] == 0; {
				missing = missing[:len(missing)-1]
			}
			if len(missing) > 0 {
				missing[len(missing)-1]--
			}
			if len(missing) > nestingMax || children < 0 || children > childrenMax {
				w.fail()
			}
			children = 0
		}
	}
	w.fields(make([]int64, 0, 32))
	if w.err != nil {
		return errMetadata
	}
	return nil
}
