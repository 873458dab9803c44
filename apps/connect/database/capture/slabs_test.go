package capture

import (
	"runtime"
	"testing"
	"weak"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestABatchKeepsNoEarlierOneAlive(t *testing.T) {
	e, schema := NewEvents(&Options{}, ""), &connect.Schema{Type: connect.TypeStruct, Fields: make([]connect.Field, 7)}
	first := weak.Make(e.NewStruct(schema))
	for range 20 {
		for range 100 {
			e.NewStruct(schema).Values[0] = e.NewStruct(schema)
		}
		e.Cut()
	}
	runtime.GC()
	if first.Value() != nil {
		t.Error("the first event is still in memory")
	}
	runtime.KeepAlive(e)
}
