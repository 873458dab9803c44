package datafile

import (
	"encoding/binary"
	"fmt"

	"github.com/parquet-go/parquet-go/format"
)

// The decoders return one value at a time and allocate nothing for a claimed count. They panic at
// the end of their input: see [Reader.guard].

func cutUvarint(data *[]byte) uint64 {
	n, size := binary.Uvarint(*data)
	need(size > 0)
	*data = (*data)[size:]
	return n
}

func cutVarint(data *[]byte) int64 {
	n := cutUvarint(data)
	return int64(n>>1) ^ -int64(n&1)
}

// cutBytes returns up to size bytes. Some writers leave out the padding at the end of a page.
func cutBytes(data *[]byte, size uint64) []byte {
	size = min(size, uint64(len(*data)))
	start := (*data)[:size:size]
	*data = (*data)[size:]
	return start
}

// bitReader reads packed numbers.
type bitReader struct {
	data      []byte
	at, width uint
}

func (b *bitReader) next() (n uint64) {
	for done := uint(0); done < b.width; {
		at := b.at + done
		n |= uint64(b.data[at/8]>>(at%8)) << done
		done += 8 - at%8
	}
	b.at += b.width
	return n & (1<<b.width - 1)
}

// runReader reads the hybrid of runs and packed numbers.
type runReader struct {
	data  []byte
	width uint
	// left counts the rest of a run. It repeats value unless isPacked is set.
	left, value uint64
	isPacked    bool
	packed      bitReader
}

func (r *runReader) next() uint64 {
	if r.width == 0 {
		return 0
	}
	for r.left == 0 {
		header := cutUvarint(&r.data)
		r.left = header >> 1
		r.isPacked = header&1 == 1
		if r.isPacked {
			r.packed = bitReader{data: cutBytes(&r.data, r.left*uint64(r.width)), width: r.width}
			r.left *= 8
		} else {
			r.value = (&bitReader{data: cutBytes(&r.data, uint64(r.width+7)/8), width: r.width}).next()
		}
	}
	r.left--
	if r.isPacked {
		return r.packed.next()
	}
	return r.value
}

// deltaReader reads DELTA_BINARY_PACKED.
type deltaReader struct {
	data []byte
	// A block has miniblocks of one size. widths belongs to the unread ones.
	miniblocks, size uint64
	widths           []byte
	packed           bitReader
	// left counts all unread values, and packedLeft those of the miniblock.
	left, packedLeft uint64
	value, least     int64
}

func newDeltaReader(data []byte, countMax int) *deltaReader {
	block, miniblocks, count, first := cutUvarint(&data), cutUvarint(&data), cutUvarint(&data), cutVarint(&data)
	need(miniblocks > 0 && block >= miniblocks && count <= uint64(countMax))
	return &deltaReader{data: data, miniblocks: miniblocks, size: block / miniblocks, left: count, value: first}
}

func (d *deltaReader) next() int64 {
	need(d.left > 0)
	value := d.value
	d.left--
	if d.left == 0 {
		return value
	}
	if d.packedLeft == 0 {
		if len(d.widths) == 0 {
			d.least = cutVarint(&d.data)
			d.widths = cutBytes(&d.data, d.miniblocks)
		}
		width := cutBytes(&d.widths, 1)[0]
		d.packed = bitReader{data: cutBytes(&d.data, d.size*uint64(width)/8), width: uint(width)}
		d.packedLeft = d.size
	}
	d.packedLeft--
	d.value += d.least + int64(d.packed.next())
	return value
}

// rest returns the bytes after the numbers.
func (d *deltaReader) rest() []byte {
	ahead := *d
	for ahead.left > 0 {
		ahead.next()
	}
	return ahead.data
}

// newDecoder returns a function that reads the next of at most count values, in the plain encoding
// and without a length. Its result is valid until the next call.
func newDecoder(e *format.SchemaElement, encoding format.Encoding, data []byte, count int) func() []byte {
	size, isBoolean, value := valueSize(e), e.Type.V == format.Boolean, make([]byte, 0, 8)
	switch {
	case encoding == format.Plain && isBoolean:
		packed := bitReader{data: data, width: 1}
		return func() []byte { return append(value, byte(packed.next())) }
	case encoding == format.Plain:
		return func() (value []byte) {
			value, data = cutValue(data, size)
			return value
		}
	case encoding == format.RLE && isBoolean:
		runs := runReader{data: data[4:], width: 1}
		return func() []byte { return append(value, byte(runs.next())) }
	case encoding == format.DeltaBinaryPacked:
		numbers := newDeltaReader(data, count)
		return func() []byte { return binary.LittleEndian.AppendUint64(value, uint64(numbers.next()))[:size] }
	case encoding == format.DeltaLengthByteArray:
		lengths := newDeltaReader(data, count)
		data = lengths.rest()
		return func() []byte {
			length := int32(lengths.next())
			return cutBytes(&data, uint64(length))[:length]
		}
	case encoding == format.DeltaByteArray:
		prefixes := newDeltaReader(data, count)
		suffix := newDecoder(e, format.DeltaLengthByteArray, prefixes.rest(), count)
		return func() []byte {
			prefix := int(int32(prefixes.next()))
			need(prefix <= len(value))
			value = append(value[:prefix], suffix()...)
			return value
		}
	case encoding == format.ByteStreamSplit:
		stride, at := len(data)/size, 0
		return func() []byte {
			need(at < stride)
			value = value[:0]
			for i := range size {
				value = append(value, data[i*stride+at])
			}
			at++
			return value
		}
	}
	panic(fmt.Errorf("the column %q has the encoding %s, which is not supported", e.Name, encoding))
}
