//go:build integration

package objects

import (
	"bytes"
	"compress/gzip"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"
)

func TestDamagedDictionaryIsRefused(t *testing.T) {
	b := newBench(t)
	type row struct {
		N string `parquet:"n,dict"`
	}
	var file bytes.Buffer
	must(t, parquet.Write(&file, []row{{"amount1000"}}))
	b.save("a.parquet", strings.Replace(file.String(), "amount1000", "amount9000", 1))
	equal(t, b.poll("topic=t", "errors.tolerance=all"), "[a.parquet: a page does not match its checksum]")
}

func TestDamagedGzipGivesNoRows(t *testing.T) {
	b := newBench(t)
	for _, lines := range []int{2, 5000} { // the second is over one block
		clear(b.offsets)
		var file bytes.Buffer
		w, _ := gzip.NewWriterLevel(&file, gzip.NoCompression)
		w.Write([]byte(strings.Repeat(strings.Repeat("1", 1000)+"\n", lines)))
		must(t, w.Close())
		b.save("a.txt.gz", strings.Replace(file.String(), "1111", "1911", 1))
		equal(t, b.poll("topic=t", "errors.tolerance=all"), "[a.txt.gz: gzip: invalid checksum]")
		b.save("a.txt.gz", file.String())
		equal(t, len(b.poll("topic=t")), lines)
	}
}

func TestOtherCompressionsAreNoText(t *testing.T) {
	b := newBench(t)
	for start, kind := range map[string]string{"BZh91AY&SY": "bzip2", "\x04\x22\x4d\x18": "LZ4", "7z\xbc\xaf": "a 7z archive"} {
		clear(b.offsets)
		b.save("a.log", start+"rest\n")
		equal(t, b.poll("topic=t", "errors.tolerance=all"), "[a.log is "+kind+", and not text: unpack or export it]")
	}
}
