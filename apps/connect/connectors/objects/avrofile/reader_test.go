package avrofile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"testing"
)

func fileOf(schema, codec string, count int64, block []byte) []byte {
	out, marker := binary.AppendVarint([]byte(magic), 2), make([]byte, syncBytes)
	for _, item := range []string{schemaKey, schema, codecKey, codec} {
		out = appendBytes(out, []byte(item))
	}
	return slices.Concat(out, []byte{0}, marker, appendBytes(binary.AppendVarint(nil, count), block), marker)
}

// readAll returns the number of records, and the error that ends them.
func readAll(file []byte) (count int, err error) {
	r, err := NewReader(bytes.NewReader(file), 1<<10)
	if err != nil {
		return 0, err
	}
	defer r.Close()
	for ; err == nil; count++ {
		_, err = r.Next()
	}
	return count - 1, err
}

func TestClaimsAreBounded(t *testing.T) {
	huge := binary.AppendVarint(nil, 1<<40)
	files := map[string][]byte{
		"header":    slices.Concat([]byte(magic), huge, huge),
		"records":   fileOf(`"null"`, "null", 1<<40, nil),
		"items":     fileOf(`{"type":"array","items":"null"}`, "null", 1, append(bytes.Repeat(binary.AppendVarint(nil, 1<<20), 100), 0)),
		"record":    fileOf(`"bytes"`, "null", 1, appendBytes(nil, make([]byte, 2<<10))),
		"rest":      fileOf(`"int"`, "null", 0, []byte{2}),
		"recursion": fileOf(`{"type":"record","name":"R","fields":[{"name":"r","type":["null","R"]}]}`, "null", 1, []byte{0}),
	}
	zeros := make([]byte, blockBytesMax+1)
	for _, name := range []string{"deflate", "snappy", "zstandard"} {
		c, _ := newCodec(name)
		block, err := c.Compress(zeros)
		if err := errors.Join(err, c.Close()); err != nil {
			t.Fatal(err)
		}
		files[name] = fileOf(`"int"`, name, 1, block)
	}
	for name, file := range files {
		if count, err := readAll(file); count > 0 || err == io.EOF {
			t.Errorf("%s: %d records, %v", name, count, err)
		}
	}
}

func TestACutFileIsAnError(t *testing.T) {
	file := fileOf(`"int"`, "null", 2, []byte{2, 4})
	for size := range len(file) + 1 {
		isWhole := size == len(file) || size == len(file)-syncBytes-4 // a file can have no blocks
		if _, err := readAll(file[:size]); (err == io.EOF) != isWhole {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
}
