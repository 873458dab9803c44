package sdk

import (
	"encoding/base64"
	"encoding/binary"
	"math"
	"math/bits"
	"strings"

	"github.com/troupe-broker/troupe/internal/client/offsets"
)

// position is what a group has committed for a partition.
type position struct {
	offset   int64 // negative if there is no commit
	epoch    int32
	metadata string
}

// origin identifies the log that offsets belong to.
type origin struct {
	cluster uint32   // a hash of the cluster's id
	topicID [16]byte // zero if the broker has no ids
	// partitions is the number that the topic had when the group began. Later ones are read from
	// their start.
	partitions int32
}

// checkpoint is the content of a position that this package has committed. Keys are handled in
// parallel, so the offset alone does not tell which records are handled. The metadata has the rest.
type checkpoint struct {
	origin
	done progress
	// newest is the highest leader epoch of the handled records. A record from a later epoch has
	// replaced them.
	newest int32
}

// checkpointHeader begins the metadata. Each span follows as two numbers in Elias' gamma code.
type checkpointHeader struct {
	Offset     int64
	Cluster    uint32
	TopicID    [16]byte
	Partitions int32
	Newest     int32
}

// metadataBytesMax is the default of the broker setting offset.metadata.max.bytes.
const metadataBytesMax = 4096

// spanBits returns the room for spans in metadata of a size. It is negative if the header does not
// fit.
func spanBits(metadataBytes int) int {
	room := base64.RawURLEncoding.DecodedLen(metadataBytes - len(offsets.CheckpointPrefix))
	return 8 * (room - binary.Size(checkpointHeader{}))
}

// position encodes the checkpoint.
func (c *checkpoint) position() position {
	spans := c.done.spans
	// Append fails only for types without a fixed size.
	header, _ := binary.Append(nil, binary.BigEndian, checkpointHeader{c.done.offset(), c.cluster, c.topicID, c.partitions, c.newest})
	w := bitWriter{bytes: header}
	for i := 1; i < len(spans); i++ {
		w.writeGamma(spans[i].from - spans[i-1].to)
		w.writeGamma(spans[i].to - spans[i].from)
	}
	metadata := offsets.CheckpointPrefix + base64.RawURLEncoding.EncodeToString(w.bytes)
	return position{c.done.offset(), spans[0].epoch, metadata}
}

// checkpoint decodes the position. ok is false if another program has committed it, or has changed
// the offset and kept the metadata.
func (p position) checkpoint() (c checkpoint, ok bool) {
	text, ours := strings.CutPrefix(p.metadata, offsets.CheckpointPrefix)
	data, err := base64.RawURLEncoding.DecodeString(text)
	if !ours || err != nil {
		return c, false
	}
	var h checkpointHeader
	size, err := binary.Decode(data, binary.BigEndian, &h)
	if err != nil || h.Offset != p.offset || p.offset < 0 {
		return c, false
	}
	c = checkpoint{origin{h.Cluster, h.TopicID, h.Partitions}, newProgress(p.offset, p.epoch), h.Newest}
	r := bitReader{bytes: data[size:]}
	for {
		distance, length := r.readGamma(), r.readGamma()
		if length == 0 {
			return c, distance == 0
		}
		if distance == 0 || distance > math.MaxInt64-c.done.end()-length {
			return c, false
		}
		from := c.done.end() + distance
		c.done.add(span{from, from + length, -1})
	}
}

type bitWriter struct {
	bytes []byte
	free  int // bits of the last byte
}

// writeGamma writes a positive number after as many zeros as it has further digits.
func (w *bitWriter) writeGamma(n int64) {
	digits := bits.Len64(uint64(n))
	for i := 2*digits - 2; i >= 0; i-- {
		if w.free == 0 {
			w.bytes = append(w.bytes, 0)
			w.free = 8
		}
		w.free--
		w.bytes[len(w.bytes)-1] |= byte(n>>i&1) << w.free
	}
}

type bitReader struct {
	bytes []byte
	at    int // in bits
}

// readGamma returns the next number, or 0 if there is none.
func (r *bitReader) readGamma() (n int64) {
	for zeros := 0; r.at < 8*len(r.bytes) && zeros < 62; {
		bit := int64(r.bytes[r.at/8] >> (7 - r.at%8) & 1)
		r.at++
		n = n<<1 | bit
		if n == 0 {
			zeros++
		} else if bits.Len64(uint64(n)) > zeros {
			return n
		}
	}
	return 0
}
