package index

import (
	"io"

	"github.com/vmihailenco/msgpack/v5"
)

// extraBytes is what the index's owner saves with it. A list that was read has the bytes, and one
// that is saved has a function for them, so that a large value is never in memory as a whole.
type extraBytes struct {
	bytes []byte
	write func(io.Writer) error
}

// EncodeMsgpack implements msgpack.CustomEncoder. The encoding is the same as for a []byte.
func (x *extraBytes) EncodeMsgpack(e *msgpack.Encoder) error {
	if x.write == nil {
		return e.EncodeBytes(x.bytes)
	}
	var size byteCounter
	if err := x.write(&size); err != nil {
		return err
	}
	if err := e.EncodeBytesLen(int(size)); err != nil {
		return err
	}
	return x.write(e.Writer())
}

// DecodeMsgpack implements msgpack.CustomDecoder.
func (x *extraBytes) DecodeMsgpack(d *msgpack.Decoder) (err error) {
	x.bytes, err = d.DecodeBytes()
	return err
}

type byteCounter int

func (n *byteCounter) Write(p []byte) (int, error) {
	*n += byteCounter(len(p))
	return len(p), nil
}
