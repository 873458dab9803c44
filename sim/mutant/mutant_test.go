package mutant

import (
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// TestEveryBugIsPlanted checks that every mutant has its own name and at least one edit, and that
// every edit belongs to a mutant.
func TestEveryBugIsPlanted(t *testing.T) {
	places := map[string]int{}
	for _, e := range edits {
		for _, m := range regexp.MustCompile(`planted\.Is\("([^"]*)"\)`).FindAllStringSubmatch(e.new, -1) {
			places[m[1]]++
		}
	}
	names := map[string]bool{}
	for i, m := range All {
		if names[m.Name] || m.What == "" || m.World < Greedy || m.World > 7 || places[m.Name] == 0 {
			t.Errorf("mutant %d: %+v, at %d places", i, m, places[m.Name])
		}
		names[m.Name] = true
		delete(places, m.Name)
	}
	for name := range places {
		t.Errorf("%s is planted, but is no mutant", name)
	}
}

// TestEditsFitTheSource checks that each old text occurs exactly once in the source, and that the
// new text is valid Go.
func TestEditsFitTheSource(t *testing.T) {
	checkFit(t, edits)
	checkFit(t, mirrorEdits())
}

func checkFit(t *testing.T, edits []edit) {
	for _, file := range editedFiles(edits) {
		source, err := os.ReadFile(filepath.Join("..", "..", file))
		if err != nil {
			t.Fatal(err)
		}
		source, err = plant(file, source, edits)
		if err != nil {
			t.Error(err)
			continue
		}
		if _, err := parser.ParseFile(token.NewFileSet(), file, source, 0); err != nil {
			t.Error(err)
		}
	}
}
