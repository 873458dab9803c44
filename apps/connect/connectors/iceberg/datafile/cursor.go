package datafile

import (
	"io"
	"math/bits"

	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/columnar"
)

// cachedMax bounds the values of a dictionary that are converted only once.
const cachedMax = 4096

// cursor stands at a value or a null of a column chunk.
type cursor struct {
	column  *fileNode
	convert func([]byte) any
	pages   columnar.Pages
	// definition and repetition are the present levels.
	definition, repetition   int
	definitions, repetitions runReader
	// left counts the rest of the page, with the present value. It is 0 at the end of the chunk.
	left int
	// decode reads a value. If it is nil, indexes refers to the dictionary.
	decode  func() []byte
	indexes runReader
	// dictionary has values at starts, and cached has the first ones after their conversion.
	dictionary []byte
	starts     []uint32
	cached     []any
}

// nextPage goes to the first value of a page. It passes over pages that lie within the next skip
// rows, and returns how many of those rows remain.
func (c *cursor) nextPage(skip int64) int64 {
	c.left = 0
	c.repetition = 0
	for c.left == 0 {
		h, err := c.pages.Next()
		if err == io.EOF {
			return skip
		}
		check(err)
		count := max(h.DataPageHeader.V.NumValues, h.DataPageHeaderV2.V.NumValues, 0)
		isSkipped := count == 0 || (c.column.repetition == 0 && int64(count) <= skip)
		if isSkipped && h.Type != format.DictionaryPage {
			check(c.pages.Skip())
			skip -= int64(count)
			continue
		}
		body, err := c.pages.Body()
		check(err)
		if h.Type == format.DictionaryPage {
			c.loadDictionary(body, h.DictionaryPageHeader.V.NumValues)
		} else {
			c.left = int(count)
			c.loadPage(body, h)
		}
	}
	c.readLevels()
	return skip
}

func (c *cursor) loadDictionary(body []byte, count int32) {
	need(c.column.Type.V != format.Boolean)
	c.dictionary = body
	c.starts = c.starts[:0]
	for range count {
		c.starts = append(c.starts, uint32(len(c.dictionary)-len(body)))
		_, body = cutValue(body, c.column.size)
	}
	c.cached = make([]any, min(count, cachedMax))
}

func (c *cursor) loadPage(body []byte, h *format.PageHeader) {
	v1, v2 := &h.DataPageHeader.V, &h.DataPageHeaderV2.V
	levels := func(highest int, encoding format.Encoding, size int32) runReader {
		r := runReader{width: uint(bits.Len(uint(highest)))}
		if h.Type == format.DataPageV2 {
			r.data = cutBytes(&body, uint64(size))
		} else if highest > 0 {
			need(encoding == format.RLE)
			r.data, body = cutValue(body, 0)
		}
		return r
	}
	c.repetitions = levels(c.column.repetition, v1.RepetitionLevelEncoding, v2.RepetitionLevelsByteLength)
	c.definitions = levels(c.column.definition, v1.DefinitionLevelEncoding, v2.DefinitionLevelsByteLength)
	encoding := v1.Encoding
	if h.Type == format.DataPageV2 {
		encoding = v2.Encoding
	}
	if len(body) == 0 { // only nulls
		encoding = format.Plain
	}
	if encoding == plainDictionary || encoding == format.RLEDictionary {
		c.decode = nil
		c.indexes = runReader{data: body[1:], width: uint(body[0])}
	} else {
		c.decode = newDecoder(c.column.SchemaElement, encoding, body, c.left)
	}
}

func (c *cursor) readLevels() {
	c.definition = int(c.definitions.next())
	if c.column.repetition > 0 {
		c.repetition = int(c.repetitions.next())
	}
}

func (c *cursor) advance() {
	need(c.left > 0)
	c.left--
	if c.left == 0 {
		c.nextPage(0)
	} else {
		c.readLevels()
	}
}

// read returns the present value, which is not null, and its size.
func (c *cursor) read() (v any, size int) {
	need(c.definition == c.column.definition)
	var plain []byte
	if c.decode != nil {
		plain = c.decode()
		v = c.convert(plain)
	} else {
		i := c.indexes.next()
		plain, _ = cutValue(c.dictionary[c.starts[i]:], c.column.size)
		slot := &v
		if i < cachedMax {
			slot = &c.cached[i]
		}
		if *slot == nil {
			*slot = c.convert(plain)
		}
		v = *slot
	}
	c.advance()
	return v, len(plain)
}

// skip passes over one occurrence of a field that has a repetition level.
func (c *cursor) skip(repetition int) {
	for isFirst := true; isFirst || c.repetition > repetition; isFirst = false {
		switch {
		case c.definition < c.column.definition:
		case c.decode != nil:
			c.decode()
		default:
			c.indexes.next()
		}
		c.advance()
	}
}

func (c *cursor) skipRows(rows int64) {
	if c.left == 0 || (c.column.repetition == 0 && rows >= int64(c.left)) {
		rows = c.nextPage(rows - int64(c.left))
	}
	for range rows {
		c.skip(0)
	}
}
