package columnar

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/sdk/text"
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
func checkFooter(in io.ReaderAt, size int64) error {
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
			if len(missing) > nestingMax || children < 0 || children > columnsMax {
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

// checkPages checks the sizes in the headers of the pages of a row group.
func checkPages(in io.ReaderAt, group *format.RowGroup) error {
	buffer, total := bufio.NewReaderSize(nil, 64<<10), int64(0)
	for i := range group.Columns {
		chunk := &group.Columns[i].MetaData
		pages := io.NewSectionReader(in, cmp.Or(chunk.DictionaryPageOffset, chunk.DataPageOffset), chunk.TotalCompressedSize)
		buffer.Reset(pages)
		largest := int64(0)
		for at := int64(0); at < pages.Size(); {
			header, body, memory, err := readPageHeader(buffer)
			at += header + body
			if err != nil || at > pages.Size() {
				return errors.New("the header of a page is damaged")
			}
			largest = max(largest, memory)
			if body <= int64(buffer.Buffered()) {
				_, _ = buffer.Discard(int(body)) // it reads nothing
			} else {
				buffer.Reset(io.NewSectionReader(pages, at, pages.Size()-at))
			}
		}
		total += largest
	}
	if total > pagesBytesMax {
		return fmt.Errorf("its pages need %s of memory: write it with smaller pages", text.Bytes(total))
	}
	return nil
}

// readPageHeader returns the bytes of the header and of the body, and those of the page in memory.
func readPageHeader(in *bufio.Reader) (header, body, memory int64, err error) {
	const unpackedField, packedField, countField, valueBytes = 2, 3, 1, 8
	w := &walker{in: in}
	w.visit = func(path []int64, n int64) {
		isSize := len(path) == 1 && (path[0] == unpackedField || path[0] == packedField)
		switch {
		case !isSize && (len(path) != 2 || path[1] != countField):
		case n < 0 || n > math.MaxInt32:
			w.fail()
		case !isSize:
			memory = max(memory, n*valueBytes)
		case path[0] == packedField:
			body = n
			fallthrough
		default:
			memory = max(memory, n)
		}
	}
	w.fields(make([]int64, 0, 32))
	return w.bytes, body, memory, w.err
}
