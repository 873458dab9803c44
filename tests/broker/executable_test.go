package broker

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestSourcesCoverTheCommand(t *testing.T) {
	const module = "github.com/troupe-broker/troupe/"
	list, err := exec.Command("go", "list", "-deps", module+"cmd/troupe").Output()
	if err != nil {
		t.Fatal(err)
	}
	for path := range strings.FieldsSeq(string(list)) {
		inside, isOurs := strings.CutPrefix(path, module)
		if folder, _, _ := strings.Cut(inside, "/"); isOurs && !slices.Contains(sources, folder) {
			t.Errorf("the command is built from %s, which sources lacks", inside)
		}
	}
}
