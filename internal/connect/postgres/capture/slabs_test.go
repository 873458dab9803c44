package capture

import (
	"runtime"
	"testing"
	"weak"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestABatchKeepsNoEarlierOneAlive(t *testing.T) {
	e, schema := newEvents(&options{}), &connect.Schema{Type: connect.TypeStruct, Fields: make([]connect.Field, 7)}
	first := weak.Make(e.newStruct(schema))
	for range 20 {
		for range 100 {
			e.newStruct(schema).Values[0] = e.newStruct(schema)
		}
		e.cut()
	}
	runtime.GC()
	if first.Value() != nil {
		t.Error("the first event is still in memory")
	}
	runtime.KeepAlive(e)
}
