package message

import (
	"bytes"
	"slices"
)

// BatchOwnerHeader names the owner of a message in an atomic or fast batch. With access control,
// the listener for NATS clients puts it before all other headers. It is not stored.
const BatchOwnerHeader = "Troupe-Batch-Owner: "

var headerLineEnd = []byte("\r\n")

// WithBatchOwner returns a header block, which may be empty, with an owner.
func WithBatchOwner(block []byte, owner string) []byte {
	if len(block) == 0 {
		block = []byte("NATS/1.0\r\n\r\n")
	}
	first, rest, _ := bytes.Cut(block, headerLineEnd)
	return slices.Concat(first, headerLineEnd, []byte(BatchOwnerHeader+owner), headerLineEnd, rest)
}

// CutBatchOwner is the reverse of WithBatchOwner. The owner is empty if the block has none.
func CutBatchOwner(block []byte) (without []byte, owner string) {
	first, rest, _ := bytes.Cut(block, headerLineEnd)
	rest, ok := bytes.CutPrefix(rest, []byte(BatchOwnerHeader))
	if !ok {
		return block, ""
	}
	value, rest, _ := bytes.Cut(rest, headerLineEnd)
	if bytes.Equal(rest, headerLineEnd) {
		return nil, string(value)
	}
	return slices.Concat(first, headerLineEnd, rest), string(value)
}
