package setting

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestEverySettingInTheMetadataHasALevel(t *testing.T) {
	b, err := os.ReadFile("testdata/floor.txt")
	if err != nil {
		t.Fatal(err)
	}
	known := strings.Split(string(b), "\n")
	for scope := range Scope(len(scopeNames)) {
		for _, s := range All(scope) {
			stored := scope != OfBroker || s.Dynamic != ReadOnly
			if old := slices.Contains(known, scope.String()+" "+s.Name); stored && !old && !IsAboveFloor(s.Name) {
				t.Errorf("the previous release does not know the %s setting %s: add it to aboveFloor", scope, s.Name)
			}
		}
	}
}
