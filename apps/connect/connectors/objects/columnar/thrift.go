package columnar

import (
	"bufio"
	"bytes"
	"encoding/binary"
)

// The types of Thrift's compact protocol that Parquet uses.
const (
	thriftTrue = iota + 1
	thriftFalse
	thriftByte
	thriftInt16
	thriftInt32
	thriftInt64
	thriftDouble
	thriftBinary
	thriftList
	thriftStruct = 12
)

// walker passes over Thrift without allocating. A size that the input does not have is an error.
type walker struct {
	in *bufio.Reader
	// visit gets each integer with the numbers of the fields that lead to it. It also gets the end
	// of each struct, as field 0.
	visit func(path []int64, n int64)
	// items counts the structs.
	items int
	err   error
	// passed gets a copy of the input, unless it is nil.
	passed *bytes.Buffer
}

// ReadByte implements io.ByteReader. It returns 0 after an error, which ends any struct.
func (w *walker) ReadByte() (b byte, err error) {
	if w.err == nil {
		b, w.err = w.in.ReadByte()
		if w.passed != nil {
			w.passed.WriteByte(b)
			if w.passed.Len() > footerBytesMax {
				w.fail()
			}
		}
	}
	return b, w.err
}

func (w *walker) fail() { w.err = errMetadata }

func (w *walker) size() int {
	n, err := binary.ReadUvarint(w)
	if err != nil || n > footerBytesMax {
		w.fail()
		return 0
	}
	return int(n)
}

func (w *walker) integer() int64 {
	n, err := binary.ReadVarint(w)
	if err != nil {
		w.fail()
	}
	return n
}

func (w *walker) skip(count int) {
	for ; count > 0 && w.err == nil; count-- {
		_, _ = w.ReadByte() // it keeps the error
	}
}

func (w *walker) value(kind byte, path []int64) {
	const pathMax = 16
	switch {
	case len(path) > pathMax || w.items > structsMax:
		w.fail()
	case kind == thriftTrue, kind == thriftFalse, kind == thriftByte:
		w.skip(1)
	case kind == thriftInt16, kind == thriftInt32, kind == thriftInt64:
		w.visit(path, w.integer())
	case kind == thriftDouble:
		w.skip(8)
	case kind == thriftBinary:
		w.skip(w.size())
	case kind == thriftList:
		head, _ := w.ReadByte()
		count := int(head >> 4)
		if count == 15 {
			count = w.size()
		}
		if head&15 == thriftList {
			w.fail()
		}
		for ; count > 0 && w.err == nil; count-- {
			w.value(head&15, path)
		}
	case kind == thriftStruct:
		w.fields(path)
	default:
		w.fail()
	}
}

func (w *walker) fields(path []int64) {
	w.items++
	for id := int64(0); ; {
		head, _ := w.ReadByte()
		switch {
		case head == 0:
			w.visit(append(path, 0), 0)
			return
		case head>>4 == 0:
			id = int64(int16(w.integer()))
		default:
			id += int64(head >> 4)
		}
		if kind := head & 15; kind != thriftTrue && kind != thriftFalse {
			w.value(kind, append(path, id))
		}
	}
}
