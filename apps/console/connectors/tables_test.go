package connectors

import (
	"strings"
	"testing"
)

func TestMasksHideTheCausesOfSyncedTables(t *testing.T) {
	shown := withoutCauses(map[string]string{"sync s.t": "stopped: the row Ann", "outage": "Ann"})
	if got := shown["sync s.t"]; len(shown) != 1 || !strings.HasPrefix(got, "stopped") || strings.Contains(got, "Ann") {
		t.Errorf("the details are %q", shown)
	}
}
