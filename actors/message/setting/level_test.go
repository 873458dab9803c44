package setting

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestEverySettingInTheMetadataHasALevel(t *testing.T) {
	b, err := os.ReadFile("testdata/level1.txt")
	if err != nil {
		t.Fatal(err)
	}
	first := strings.Split(string(b), "\n")
	for scope := range Scope(len(scopeNames)) {
		for _, s := range All(scope) {
			stored := scope != OfBroker || s.Dynamic != ReadOnly
			if old := slices.Contains(first, scope.String()+" "+s.Name); stored && !old && Level(s.Name) == 1 {
				t.Errorf("the first release does not know the %s setting %s: give it a level in level.go", scope, s.Name)
			}
		}
	}
}
