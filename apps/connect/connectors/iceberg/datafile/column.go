package datafile

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"math/bits"
	"slices"
	"sync"
	"unsafe"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/rle"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
)

//lint:ignore SA1019 Java's writer uses this encoding in pages of version 1, so all readers know it.
const plainDictionary = format.PlainDictionary

// column holds the open page of a leaf.
type column struct {
	// values are in the plain encoding, but a boolean takes a byte.
	values                   []byte
	definitions, repetitions []byte
	// count includes the nulls.
	count, nulls int32
	// chunk is nil until a page of the row group has ended.
	chunk *chunk
}

// chunk holds the finished pages of a leaf in the open row group.
type chunk struct {
	statistics
	pages      [][]byte
	dictionary dictionary
	// indexed counts the pages that refer to the dictionary. They come first.
	indexed int
	// unpacked is the size of the pages before compression, and plain that before encoding.
	unpacked, plain int64
}

// scratch has the buffers for encoding a page, which all writers share.
type scratch struct {
	body, part []byte
	indexes    []int32
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

func (c *column) addLevels(n *node, repetition, definition byte) {
	c.count++
	if n.definition > 0 {
		c.definitions = append(c.definitions, definition)
	}
	if n.repetition > 0 {
		c.repetitions = append(c.repetitions, repetition)
	}
}

func (c *column) addValue(n *node, v any) {
	order := binary.LittleEndian
	if cap(c.values)-len(c.values) < len(c.values)/64 { // append grows large slices in small steps
		c.values = append(make([]byte, 0, 2*len(c.values)), c.values...)
	}
	switch value := v.(type) {
	case int64:
		c.values = order.AppendUint64(c.values, uint64(value))
	case float64:
		c.values = order.AppendUint64(c.values, math.Float64bits(value))
	case string:
		c.values = append(order.AppendUint32(c.values, uint32(len(value))), value...)
	case []byte:
		switch {
		case n.size == 0:
			c.values = append(order.AppendUint32(c.values, uint32(len(value))), value...)
		case n.Type.Kind != spec.Decimal:
			c.values = append(c.values, value...)
		case n.physical == format.FixedLenByteArray:
			c.values = spec.AppendDecimal(c.values, value, n.size)
		default:
			_, low := spec.DecimalWords(value)
			c.values = order.AppendUint64(c.values, low)[:len(c.values)+n.size]
		}
	default:
		c.values = spec.AppendValue(c.values, n.Type, v)
	}
}

// cutValue splits the first value from values in the plain encoding. See [valueSize].
func cutValue(values []byte, size int) (value, rest []byte) {
	if size == 0 {
		size, values = int(binary.LittleEndian.Uint32(values)), values[4:]
	}
	return values[:size], values[size:]
}

func (c *column) pageBytes() int { return len(c.values) + len(c.definitions) + len(c.repetitions) }

// sizes estimates the bytes of the column in the file and in memory.
func (c *column) sizes() (stored, memory int) {
	const smallestBuffers = 24
	memory = int(unsafe.Sizeof(*c)) + smallestBuffers + cap(c.values) + cap(c.definitions) + cap(c.repetitions)
	k := c.chunk
	if k == nil {
		return c.pageBytes(), memory
	}
	d := &k.dictionary
	return int(k.bytes+int64(c.pageBytes())*k.bytes/max(k.plain, 1)) + len(d.values),
		memory + int(unsafe.Sizeof(*k)) + int(k.bytes) + k.memory() + cap(d.values) + 4*(cap(d.starts)+cap(d.slots))
}

// endPage encodes the open page as Java does: in version 1, with a dictionary or plainly.
func (c *column) endPage(n *node, o *options) error {
	if c.count == 0 {
		return nil
	}
	if c.chunk == nil {
		c.chunk = &chunk{}
	}
	s, k := scratches.Get().(*scratch), c.chunk
	defer scratches.Put(s)
	k.plain += int64(c.pageBytes())
	k.values += int64(c.count)
	k.nulls += int64(c.nulls)
	s.body = s.body[:0]
	s.addLevels(c.repetitions, n.repetition)
	s.addLevels(c.definitions, n.definition)
	header := format.DataPageHeader{NumValues: c.count, Encoding: k.encode(n, o, s, c.values),
		DefinitionLevelEncoding: format.RLE, RepetitionLevelEncoding: format.RLE,
		Statistics: format.Statistics{NullCount: int64(c.nulls)}}
	*c = column{values: c.values[:0], definitions: c.definitions[:0], repetitions: c.repetitions[:0], chunk: k}
	page, err := k.pack(o, s, s.body, &format.PageHeader{Type: format.DataPage, DataPageHeader: thrift.New(header)})
	k.pages = append(k.pages, page)
	return err
}

func (s *scratch) addLevels(levels []byte, highest byte) {
	if highest > 0 {
		// The width is valid.
		s.part, _ = (&rle.Encoding{BitWidth: bits.Len8(highest)}).EncodeLevels(s.part, levels)
		s.body = append(binary.LittleEndian.AppendUint32(s.body, uint32(len(s.part))), s.part...)
	}
}

// encode appends values to the page in s.body, and adds them to the statistics.
func (k *chunk) encode(n *node, o *options, s *scratch, values []byte) format.Encoding {
	d, known := &k.dictionary, len(k.dictionary.values)
	mayIndex := n.physical != format.Boolean && n.physical != format.FixedLenByteArray &&
		k.indexed == len(k.pages) && known < o.dictionaryBytes
	if mayIndex && d.index(s, values, n.size) {
		if !n.isReal() { // every NaN is counted
			values = d.values[known:]
		}
		k.observe(n, values)
		k.indexed++
		s.part, _ = parquet.RLEDictionary.EncodeInt32(s.part, s.indexes) // it chooses a valid width
		s.body = append(s.body, s.part...)
		return plainDictionary
	}
	*d = dictionary{values: d.values, starts: d.starts}
	k.observe(n, values)
	if n.physical != format.Boolean {
		s.body = append(s.body, values...)
		return format.Plain
	}
	for i, b := range values {
		if i%8 == 0 {
			s.body = append(s.body, 0)
		}
		s.body[len(s.body)-1] |= b << (i % 8)
	}
	return format.Plain
}

// pack returns a compressed page after its header.
func (k *chunk) pack(o *options, s *scratch, body []byte, h *format.PageHeader) (page []byte, err error) {
	s.part, err = o.codec.Encode(s.part, body)
	if err != nil {
		return nil, err
	}
	h.UncompressedPageSize = int32(len(body))
	h.CompressedPageSize = int32(len(s.part))
	h.CRC = int32(crc32.ChecksumIEEE(s.part))
	header, err := thrift.Marshal(&thrift.CompactProtocol{}, h)
	k.unpacked += int64(len(header) + len(body))
	k.bytes += int64(len(header) + len(s.part))
	return slices.Concat(header, s.part), err
}

// endChunk completes the pages of a chunk that starts at an offset, and describes them in m.
func (c *column) endChunk(n *node, o *options, offset int64, m *format.ColumnMetaData) error {
	if err := c.endPage(n, o); err != nil {
		return err
	}
	k := c.chunk
	*m = format.ColumnMetaData{Type: n.physical, PathInSchema: n.path, Codec: o.codec.CompressionCodec(),
		NumValues: k.values, DataPageOffset: offset, Statistics: k.stored(n), Encoding: []format.Encoding{format.RLE}}
	count := func(t format.PageType, e format.Encoding, pages int) {
		m.EncodingStats = append(m.EncodingStats,
			format.PageEncodingStats{PageType: t, Encoding: e, Count: int32(pages)})
		m.Encoding = slices.Compact(append(m.Encoding, e))
	}
	if len(k.pages) > k.indexed {
		count(format.DataPage, format.Plain, len(k.pages)-k.indexed)
	}
	if k.indexed > 0 {
		count(format.DictionaryPage, plainDictionary, 1)
		count(format.DataPage, plainDictionary, k.indexed)
		s := scratches.Get().(*scratch)
		defer scratches.Put(s)
		header := format.DictionaryPageHeader{NumValues: int32(len(k.dictionary.starts)),
			Encoding: plainDictionary}
		page, err := k.pack(o, s, k.dictionary.values,
			&format.PageHeader{Type: format.DictionaryPage, DictionaryPageHeader: thrift.New(header)})
		if err != nil {
			return err
		}
		k.pages = slices.Insert(k.pages, 0, page)
		m.DictionaryPageOffset = offset
		m.DataPageOffset += int64(len(page))
	}
	m.TotalCompressedSize = k.bytes
	m.TotalUncompressedSize = k.unpacked
	return nil
}
