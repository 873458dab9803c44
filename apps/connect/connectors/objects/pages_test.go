//go:build integration

package objects

import (
	"bytes"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"

	"github.com/troupe-broker/troupe/tests/servers"
)

// swelling is a codec whose pages unpack to more than they declare.
type swelling struct{ compress.Codec }

func (c swelling) Encode(dst, _ []byte) ([]byte, error) {
	return c.Codec.Encode(dst, make([]byte, 100_000))
}

func TestPagesCannotUnpackToMoreThanTheyDeclare(t *testing.T) {
	b := newBench(t)
	type row struct{ N *int64 }
	for _, codec := range []compress.Codec{&parquet.Snappy, &parquet.Gzip, &parquet.Zstd, &parquet.Brotli, &parquet.Lz4Raw} {
		for _, version := range []int{1, 2} {
			var file bytes.Buffer
			must(t, parquet.Write(&file, []row{{new(int64)}}, parquet.Compression(swelling{codec}), parquet.DataPageVersion(version)))
			name := fmt.Sprint(codec, version, ".parquet")
			b.save(name, file.String())
			equal(t, b.poll("topic=t", "errors.tolerance=all"), []string{name + ": a page is damaged, or unpacks to more than it declares"})
		}
	}
}

func TestSourceReadsCodecsAndTypesOfPyarrow(t *testing.T) {
	b := newBench(t)
	python := exec.Command(servers.Python(t), "-c", `
import struct, pyarrow as pa, pyarrow.parquet as pq
half = pa.Array.from_buffers(pa.float16(), 3, [None, pa.py_buffer(struct.pack("<3e", -1.5, 65504, 2**-24))])
table = pa.table({"l": [["a" * 99], None, []], "h": half, "u": pa.array([2**32-1, 0, None], pa.uint32()), "none": [None] * 3})
for codec in "none", "snappy", "gzip", "zstd", "brotli", "lz4":
    for version in "1.0", "2.0":
        pq.write_table(table, codec + version + ".parquet", compression=codec, data_page_version=version, row_group_size=2)
`)
	python.Dir = b.dir
	out, err := python.CombinedOutput()
	equal(t, string(out), "")
	must(t, err)
	rows := `{"l":["` + strings.Repeat("a", 99) + `"],"h":-1.5,"u":4294967295,"none":null}{"l":null,"h":65504.0,"u":0,"none":null}` +
		`{"l":[],"h":5.9604645E-8,"u":null,"none":null}`
	equal(t, strings.Join(b.poll("topic=t", "file.settle.ms=0"), ""), strings.Repeat(rows, 12))
}

func TestSourceReadsIntervalsAndUUIDs(t *testing.T) {
	b := newBench(t)
	var file bytes.Buffer
	w := parquet.NewWriter(&file, parquet.NewSchema("row", parquet.Group{"i": parquet.IntervalNode(), "u": parquet.UUID()}))
	_, err := w.WriteRows([]parquet.Row{{parquet.FixedLenByteArrayValue([]byte{1, 0, 0, 0, 2, 0, 0, 0, 0xbc, 0x0b, 0, 0}).Level(0, 0, 0),
		parquet.FixedLenByteArrayValue([]byte("0123456789abcdef")).Level(0, 0, 1)}})
	must(t, err)
	must(t, w.Close())
	b.save("f.parquet", file.String())
	equal(t, b.poll("topic=t"), `[{"i":"P1M2DT3.004S","u":"30313233-3435-3637-3839-616263646566"}]`)
}

// TestPagesOfOnlyNulls marks pyarrow's empty pages as compressed, as Java writes them.
func TestPagesOfOnlyNulls(t *testing.T) {
	b := newBench(t)
	b.python(`
import io, pyarrow as pa, pyarrow.parquet as pq
for codec in "snappy", "gzip":
    out, values = io.BytesIO(), [None, None, 1, 2, None, None] * 2
    pq.write_table(pa.table({"a": values, "b": values}), out, compression=codec, data_page_version="2.0", use_dictionary=False,
        write_statistics=False, data_page_size=1, write_batch_size=2, max_rows_per_page=2, row_group_size=6)
    empty = bytes.fromhex("15 04 15 04 15 04 15 00 15 04 15 00")
    assert out.getvalue().count(empty + b"\x12") == 8
    with open(codec + ".parquet", "wb") as f:
        f.write(out.getvalue().replace(empty + b"\x12", empty + b"\x11"))`)
	const none = `{"a":null,"b":null}`
	equal(t, b.poll("topic=t", "file.settle.ms=0", "errors.tolerance=all"),
		slices.Repeat([]string{none, none, `{"a":1,"b":1}`, `{"a":2,"b":2}`, none, none}, 4))
}
