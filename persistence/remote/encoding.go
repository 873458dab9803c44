package remote

import (
	"encoding/binary"
	"hash/crc32"
	"math"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	format       = 1
	kindIndex    = 'I'
	kindManifest = 'M'
	kindPin      = 'P'
	magic        = "TRO"
	trailerBytes = 20
)

// The limits on what an object may claim.
const (
	// MaxBytes limits the batches of one object.
	MaxBytes         = 1 << 30
	maxIndexBytes    = 64 << 20
	maxManifestBytes = 1 << 20
	maxObjectBytes   = MaxBytes + maxIndexBytes + 2*maxManifestBytes
	maxNameBytes     = 160
	maxLevel         = 63
)

func checksum(data []byte) uint32 { return crc32.Checksum(data, record.Castagnoli) }

func appendNumbers(dst []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		dst = binary.AppendVarint(dst, n)
	}
	return dst
}

// decoder reads the fields of an index or a manifest. After its first error all fields are zero.
type decoder struct {
	rest []byte
	err  error
}

// newDecoder checks a section's bytes, kind and format.
func newDecoder(s logview.Section, data []byte, kind byte) *decoder {
	switch {
	case int64(len(data)) != s.Length || checksum(data) != s.CRC:
		return &decoder{err: ErrChecksum}
	case len(data) < 2 || data[0] != kind || data[1] < format:
		return &decoder{err: ErrMalformed}
	case data[1] > format:
		return &decoder{err: ErrFormat}
	}
	return &decoder{rest: data[2:]}
}

// require fails unless a condition holds.
func (d *decoder) require(holds bool) {
	if !holds && d.err == nil {
		*d = decoder{err: ErrMalformed}
	}
}

// number reads a number from least to most.
func (d *decoder) number(least, most int64) int64 {
	n, size := binary.Varint(d.rest)
	d.require(size > 0 && least <= n && n <= most)
	if d.err != nil {
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

// offsetAfter reads an offset that is stored as its distance from another, which is at least least.
func (d *decoder) offsetAfter(from, least int64) int64 {
	return from + d.number(least, math.MaxInt64-from)
}

func (d *decoder) millis() int64 { return d.number(-1, math.MaxInt64) }
func (d *decoder) epoch() int32  { return int32(d.number(math.MinInt32, math.MaxInt32)) }

// count reads the length of a list whose items have at least itemBytes each.
func (d *decoder) count(least, itemBytes int) int {
	return int(d.number(int64(least), int64(len(d.rest)/itemBytes)))
}

func (d *decoder) bytes(n int64) []byte {
	d.require(n <= int64(len(d.rest)))
	if d.err != nil {
		return make([]byte, n)
	}
	b := d.rest[:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) crc() uint32 { return binary.BigEndian.Uint32(d.bytes(4)) }

// finish returns the first error. Bytes that remain are one.
func (d *decoder) finish() error {
	d.require(len(d.rest) == 0)
	return d.err
}
