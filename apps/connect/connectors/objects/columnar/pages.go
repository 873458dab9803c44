package columnar

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/internal/format/text"
)

var errPageHeader = errors.New("the header of a page is damaged")

// pageChecker reads pages before the library does, which unpacks them without a limit.
type pageChecker struct {
	unpacker
	in     *bufio.Reader
	header bytes.Buffer
	body   []byte
	// patches are those of the present chunk, and patched counts those of the row group.
	patches []patch
	patched int
}

// checkPages checks the declared and the real sizes of the pages of a row group. The library takes
// the codecs of the first group for all.
func checkPages(in *overlay, group, first *format.RowGroup) error {
	*in = overlay{file: in.file}
	c := &pageChecker{in: bufio.NewReaderSize(nil, 1<<20)}
	defer c.close()
	total := int64(0)
	for i := range group.Columns {
		chunk := &group.Columns[i].MetaData
		if chunk.Codec != first.Columns[i].MetaData.Codec {
			return errors.New("a column changes its codec between row groups, which is not supported")
		}
		c.in.Reset(io.NewSectionReader(in.file, cmp.Or(chunk.DictionaryPageOffset, chunk.DataPageOffset), chunk.TotalCompressedSize))
		largest, err := c.checkChunk(chunk.Codec, total)
		if err != nil {
			return err
		}
		total += largest
		if c.patches != nil {
			in.move(chunk, c.patches)
			c.patches = nil
		}
	}
	return nil
}

// checkChunk returns the memory of a column's largest page. others is that of the columns before.
func (c *pageChecker) checkChunk(codec format.CompressionCodec, others int64) (largest int64, err error) {
	for start := int64(0); ; {
		if _, err := c.in.Peek(1); err == io.EOF {
			return largest, nil
		}
		h, err := c.readHeader()
		if err != nil {
			return 0, err
		}
		largest = max(largest, pageMemory(h))
		if others+largest > pagesBytesMax {
			return 0, pagesTooLarge(others + largest)
		}
		if err := cmp.Or(c.checkBody(codec, h), c.patchEmpty(codec, h, start)); err != nil {
			return 0, err
		}
		start += int64(c.header.Len()) + int64(h.CompressedPageSize)
	}
}

// patchEmpty marks a page as uncompressed if it has only levels. See [overlay].
func (c *pageChecker) patchEmpty(codec format.CompressionCodec, h *format.PageHeader, start int64) error {
	const patchesMax = 1 << 18
	v2 := &h.DataPageHeaderV2.V
	if codec == format.Uncompressed || h.Type != format.DataPageV2 || v2.IsCompressed.Valid && !v2.IsCompressed.V ||
		h.CompressedPageSize != v2.RepetitionLevelsByteLength+v2.DefinitionLevelsByteLength {
		return nil
	}
	c.patched++
	if c.patched > patchesMax {
		return errors.New("a row group has too many empty pages: write it with larger pages")
	}
	v2.IsCompressed.Valid = true
	v2.IsCompressed.V = false
	v2.Statistics = format.Statistics{}
	header, err := thrift.Marshal(&thrift.CompactProtocol{}, &format.PageHeader{Type: h.Type, DataPageHeaderV2: h.DataPageHeaderV2,
		CompressedPageSize: h.CompressedPageSize, UncompressedPageSize: h.CompressedPageSize})
	c.patches = append(c.patches, patch{start, start + int64(c.header.Len()), header})
	return err
}

func (c *pageChecker) readHeader() (*format.PageHeader, error) {
	c.header.Reset()
	w := &walker{in: c.in, passed: &c.header, visit: func([]int64, int64) {}}
	w.fields(make([]int64, 0, 32))
	h := &format.PageHeader{}
	if w.err != nil || thrift.Unmarshal(&thrift.CompactProtocol{}, c.header.Bytes(), h) != nil ||
		min(h.CompressedPageSize, h.UncompressedPageSize) < 0 {
		return nil, errPageHeader
	}
	return h, nil
}

func pagesTooLarge(size int64) error {
	return fmt.Errorf("its pages need at least %s of memory: write it with smaller pages", text.Bytes(size))
}

func pageMemory(h *format.PageHeader) int64 {
	const valueBytes = 8
	values := max(uint32(h.DataPageHeader.V.NumValues), uint32(h.DataPageHeaderV2.V.NumValues), uint32(h.DictionaryPageHeader.V.NumValues))
	return max(int64(h.CompressedPageSize), int64(h.UncompressedPageSize), int64(values)*valueBytes)
}

func (c *pageChecker) checkBody(codec format.CompressionCodec, h *format.PageHeader) error {
	plain, err := c.readBody(h)
	if err != nil {
		return err
	}
	return c.check(codec, c.body[plain:], int(h.UncompressedPageSize))
}

// readBody reads a page into c.body, and returns how many bytes at its start are not compressed.
func (c *pageChecker) readBody(h *format.PageHeader) (plain int, err error) {
	c.body = slices.Grow(c.body[:0], int(h.CompressedPageSize))[:h.CompressedPageSize]
	if _, err := io.ReadFull(c.in, c.body); err != nil {
		return 0, errPageHeader
	}
	if h.CRC != 0 && uint32(h.CRC) != crc32.ChecksumIEEE(c.body) { // the library skips a dictionary's
		return 0, errors.New("a page does not match its checksum")
	}
	if h.Type != format.DataPageV2 {
		return 0, nil
	}
	v2 := &h.DataPageHeaderV2.V
	levels := int64(uint32(v2.RepetitionLevelsByteLength)) + int64(uint32(v2.DefinitionLevelsByteLength))
	if levels > int64(len(c.body)) {
		return 0, errPageHeader
	}
	if v2.IsCompressed.Valid && !v2.IsCompressed.V {
		return len(c.body), nil
	}
	return int(levels), nil
}
