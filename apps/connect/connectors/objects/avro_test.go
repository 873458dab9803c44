//go:build integration

package objects

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestFastavroReadsAndWritesAvro(t *testing.T) {
	b := newBench(t)
	row := structOf("p", price(), "d", typed(connect.TypeInt32, connect.DateName, int32(1)), "l", listOf(typed(connect.TypeInt8, "", int8(-1))),
		"s", optionalText(nil, nil), "long", connect.String(strings.Repeat("é", 20000)))
	for _, codec := range []string{"null", "deflate", "snappy", "zstandard"} {
		b.run(recordsOf(row, row, row), "format.class=avro", "avro.codec="+codec, "topics.dir=out/"+codec, fmt.Sprint("connect.meta.data=", codec != "null"))
	}
	b.run(jsonRecords(`{"a":[1,1.5,null,"x",true]}`), "format.class=avro")
	equal(t, b.python(`
import decimal, fastavro, glob, os
for name in sorted(glob.glob("out/*/*/*/*.avro")):
    reader = fastavro.reader(open(name, "rb"))
    rows = list(reader)
    print(reader.codec, len(rows), len(rows[2].pop("long")), *rows[2].values(), "connect.type" in reader.metadata["avro.schema"])
print(next(fastavro.reader(open(glob.glob("topics/*/*/*")[0], "rb")))["map"][0]["value"]["array"][1]["double"])
os.mkdir("in")
schema = {"type": "record", "name": "R", "fields": [{"name": "u", "type": ["null", "int", "string"]},
    {"name": "p", "type": {"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2}}]}
for codec in "null deflate snappy zstandard bzip2 xz".split():
    with open(f"in/{codec == 'xz'}-{codec}.avro", "wb") as out:
        fastavro.writer(out, schema, [{"u": "x", "p": decimal.Decimal("-1.50")}] * 3, codec, sync_interval=10)`),
		`deflate 3 20000 9.50 1970-01-02 [-1, -1] None True
null 3 20000 9.50 1970-01-02 [-1, -1] None False
snappy 3 20000 9.50 1970-01-02 [-1, -1] None True
zstandard 3 20000 9.50 1970-01-02 [-1, -1] None True
1.5`)
	equal(t, b.poll("topic=t", "topics.dir=in", "file.settle.ms=0", "errors.tolerance=all"),
		append(slices.Repeat([]string{`{"u":{"int":null,"string":"x"},"p":-1.50}`}, 15),
			`in/True-xz.avro: the codec "xz" is not supported: write the file with deflate, snappy or zstandard`))
	equal(t, b.restore(), `[{"a":[1,1.5,null,"x",true]}]`)
}
