package columnar

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"slices"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// File reads the pages of single columns, each page once, within the limits of [Reader].
type File struct {
	format.FileMetaData
	in      io.ReaderAt
	size    int64
	checker pageChecker
	// memory is the sum of the largest page and dictionary of each Pages.
	memory int64
}

// OpenFile reads the footer of a file. Close must follow.
func OpenFile(in io.ReaderAt, size int64) (f *File, err error) {
	const tailBytes = 256 << 10
	defer guard(&err)
	tail, err := readTail(in, size, tailBytes)
	if err != nil {
		return nil, err
	}
	length := int64(8)
	if len(tail) >= 8 {
		length += min(int64(binary.LittleEndian.Uint32(tail[len(tail)-8:])), footerBytesMax)
	}
	if length > tailBytes {
		tail, err = readTail(in, size, length)
		if err != nil {
			return nil, err
		}
	}
	if err := checkFooter(bytes.NewReader(tail), int64(len(tail)), structsMax); err != nil {
		return nil, err
	}
	f = &File{in: in, size: size}
	if int64(len(tail)) == size { // a small file takes one request
		f.in = bytes.NewReader(tail)
	}
	if thrift.Unmarshal(&thrift.CompactProtocol{}, tail[len(tail)-int(length):len(tail)-8], &f.FileMetaData) != nil {
		return nil, errMetadata
	}
	return f, nil
}

func readTail(in io.ReaderAt, size, length int64) ([]byte, error) {
	tail := make([]byte, min(size, length))
	_, err := io.ReadFull(io.NewSectionReader(in, size-int64(len(tail)), int64(len(tail))), tail)
	return tail, err
}

// Close releases the decoders.
func (f *File) Close() { f.checker.close() }

// Pages reads the pages of one column. Body or Skip must follow each Next.
type Pages struct {
	file   *File
	in     *bufio.Reader
	chunk  *format.ColumnMetaData
	header *format.PageHeader
	// data and dictionary hold the last page of each kind.
	data, dictionary pageBuffer
}

type pageBuffer struct {
	bytes   []byte
	largest int64
}

// Open goes to the start of a column chunk. Each read from the file has up to bufferBytes.
func (p *Pages) Open(f *File, chunk *format.ColumnMetaData, bufferBytes int) error {
	start, size := chunk.DataPageOffset, chunk.TotalCompressedSize
	if chunk.DictionaryPageOffset > 0 {
		start = min(start, chunk.DictionaryPageOffset)
	}
	if start < 0 || size < 0 || size > f.size-start {
		return errMetadata
	}
	if want := int(min(int64(bufferBytes), size)); p.in == nil || p.in.Size() < want {
		p.in = bufio.NewReaderSize(nil, want)
	}
	p.in.Reset(io.NewSectionReader(f.in, start, size))
	p.file = f
	p.chunk = chunk
	return nil
}

// Next returns the header of the next page, or io.EOF.
func (p *Pages) Next() (h *format.PageHeader, err error) {
	if _, err := p.in.Peek(1); err != nil {
		return nil, err
	}
	p.file.checker.in = p.in
	p.header, err = p.file.checker.readHeader()
	if err == nil && int64(p.header.CompressedPageSize) > p.chunk.TotalCompressedSize {
		return nil, errPageHeader
	}
	return p.header, err
}

// Skip passes over a page.
func (p *Pages) Skip() error {
	if _, err := p.in.Discard(int(p.header.CompressedPageSize)); err != nil {
		return errPageHeader
	}
	return nil
}

// Body returns the unpacked page. It is valid until the next page of its kind is read.
func (p *Pages) Body() ([]byte, error) {
	c, buffer, size := &p.file.checker, &p.data, int(p.header.UncompressedPageSize)
	if p.header.Type == format.DictionaryPage {
		buffer = &p.dictionary
	}
	growth := max(0, pageMemory(p.header)-buffer.largest)
	buffer.largest += growth
	p.file.memory += growth
	if p.file.memory > pagesBytesMax {
		return nil, pagesTooLarge(p.file.memory)
	}
	plain, err := c.readBody(p.header)
	if err != nil {
		return nil, err
	}
	buffer.bytes = append(slices.Grow(buffer.bytes[:0], size), c.body[:plain]...)
	n := 0
	if plain < len(c.body) {
		n, err = c.unpack(p.chunk.Codec, c.body[plain:], buffer.bytes[plain:max(plain, size)])
	}
	return slices.Clip(buffer.bytes[:plain+n]), err
}
