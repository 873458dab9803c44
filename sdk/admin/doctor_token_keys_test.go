package admin

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/sdk/vitals"
)

func TestMissingTokenKeysAreAFinding(t *testing.T) {
	var reports []*NodeVitals
	for id, lacksKeys := range []bool{false, true} {
		v := &NodeVitals{ID: int32(id)}
		v.Ports = []vitals.Port{{Name: "CLIENTS", LacksTokenKeys: lacksKeys}}
		reports = append(reports, v)
	}
	if found := checkTokenKeys(reports[:1]); len(found) > 0 {
		t.Errorf("a node with keys has %+v", found)
	}
	if found := checkTokenKeys(reports); len(found) != 1 || !slices.Equal(found[0].Nodes, []int32{1}) {
		t.Errorf("a node without keys has %+v", found)
	}
}
