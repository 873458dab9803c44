package columnar

import (
	"bytes"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestALongValueIsReadBack(t *testing.T) {
	long := strings.Repeat("a", 5<<20)
	file, err := FromJSON([]byte(`{"v":"`+long+"\"}\n"), "snappy")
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
}
