package avrofile

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	headerBytesMax = 4 << 20
	// emptyRecordsMax bounds the records of a block that take no bytes.
	emptyRecordsMax = 1 << 16
)

var (
	errHeader = errors.New("it is no Avro container file, or its header has more than 4 MiB")
	errBlock  = errors.New("a block of the Avro file is damaged, cut off, or has more than 64 MiB")
)

// Reader reads the records of a file.
type Reader struct {
	in             *bufio.Reader
	avro           *convert.AvroCodec
	codec          codec
	sync           [syncBytes]byte
	recordBytesMax int
	// block has the unread records of a block, and left counts them.
	block []byte
	left  int64
}

// NewReader reads the header of a file. Close must follow.
func NewReader(in io.Reader, recordBytesMax int) (*Reader, error) {
	r := &Reader{in: bufio.NewReader(in), recordBytesMax: recordBytesMax}
	metadata, ok := r.readHeader()
	if !ok {
		return nil, errHeader
	}
	var err error
	r.avro, err = convert.ParseAvroCodec(metadata[schemaKey])
	if err != nil {
		return nil, fmt.Errorf("its schema: %w", err)
	}
	r.codec, err = newCodec(metadata[codecKey])
	return r, err
}

func (r *Reader) readHeader() (metadata map[string]string, ok bool) {
	const entryBytes = 64
	if !r.accept([]byte(magic)) {
		return nil, false
	}
	metadata = map[string]string{}
	for room := headerBytesMax; ; {
		count, err := binary.ReadVarint(r.in)
		if err == nil && count < 0 { // a size follows
			count = -count
			_, err = binary.ReadVarint(r.in)
		}
		if err != nil || count <= 0 {
			_, syncErr := io.ReadFull(r.in, r.sync[:])
			return metadata, err == nil && syncErr == nil && count == 0
		}
		for range count {
			key, hasKey := r.readBytes(room)
			value, hasValue := r.readBytes(room)
			if !hasKey || !hasValue {
				return nil, false
			}
			metadata[string(key)] = string(value)
			room -= entryBytes + len(key) + len(value)
		}
	}
}

// accept reports whether some bytes follow, and passes them.
func (r *Reader) accept(want []byte) bool {
	got := make([]byte, len(want))
	_, err := io.ReadFull(r.in, got)
	return err == nil && bytes.Equal(got, want)
}

// readBytes reads bytes after their length. It allocates for those that exist, not for the claim.
func (r *Reader) readBytes(sizeMax int) (data []byte, ok bool) {
	size, err := binary.ReadVarint(r.in)
	if err != nil || size > int64(sizeMax) {
		return nil, false
	}
	data, err = io.ReadAll(io.LimitReader(r.in, size))
	return data, err == nil && int64(len(data)) == size
}

func (r *Reader) readBlock() error {
	count, err := binary.ReadVarint(r.in)
	if err == io.EOF {
		return err
	}
	packed, ok := r.readBytes(blockBytesMax)
	if err != nil || !ok || !r.accept(r.sync[:]) {
		return errBlock
	}
	r.block, err = r.codec.DecompressBounded(packed, blockBytesMax)
	if err != nil || count < 0 || count > int64(max(len(r.block), emptyRecordsMax)) {
		return errBlock
	}
	r.left = count
	return nil
}

// Next returns a record, or io.EOF.
func (r *Reader) Next() (connect.Data, error) {
	for r.left == 0 {
		if len(r.block) > 0 {
			return connect.Data{}, errBlock
		}
		if err := r.readBlock(); err != nil {
			return connect.Data{}, err
		}
	}
	d, size, err := r.avro.Read(r.block[:min(len(r.block), r.recordBytesMax)])
	if err != nil {
		return d, fmt.Errorf("a record is damaged, or longer than record.max.bytes: %w", err)
	}
	r.block = r.block[size:]
	r.left--
	return d, nil
}

// Close releases the codec.
func (r *Reader) Close() {
	_ = r.codec.Close() // nothing was written
}
