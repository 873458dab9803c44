package columnar

import (
	"bytes"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestALongValueIsReadBack(t *testing.T) {
	long := strings.Repeat("a", 9<<20)
	file, err := FromJSON([]byte(`{"v":"`+long+`","short":"b"}`+"\n"), "snappy")
	if err != nil {
		t.Fatal(err)
	}
	r, err := NewReader(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if d, err := r.Next(); err != nil || d.Value.(*connect.Struct).Values[0] != long {
		t.Errorf("the value differs: %v", err)
	}
	columns := r.file.Metadata().RowGroups[0].Columns
	if long, short := columns[0].MetaData.Statistics, columns[1].MetaData.Statistics; long.MaxValue != nil || string(short.MaxValue) != "b" {
		t.Errorf("the maxima are %.10q and %q", long.MaxValue, short.MaxValue)
	}
}

func TestTimestampsKeepUnitAndZone(t *testing.T) {
	for _, unit := range []parquet.TimeUnit{parquet.Millisecond, parquet.Microsecond, parquet.Nanosecond} {
		for _, isUTC := range []bool{false, true} {
			read := parquet.TimestampAdjusted(unit, isUTC)
			s, _ := leafSource(read.Type(), &format.SchemaElement{})
			if written := int64Node(s); written.Type().String() != read.Type().String() {
				t.Errorf("%v becomes %v", read.Type(), written.Type())
			}
		}
	}
}
