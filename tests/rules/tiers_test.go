package rules

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// quickNodesMax bounds the test binaries of the quick tier that contain a broker. Each takes
// several seconds to link, in every run.
const quickNodesMax = 12

func TestQuickTierLinksLittleAndNeedsOnlyGo(t *testing.T) {
	enterRoot(t)
	const format = `{{.ImportPath}} {{join .Deps " "}}`
	list, err := exec.Command("go", "list", "-tags=", "-test", "-f", format, "./...").Output()
	if err != nil {
		t.Fatal(err)
	}
	var withNode []string
	for line := range strings.Lines(string(list)) {
		packages := strings.Fields(strings.ReplaceAll(line, module, ""))
		folder, isBinary := strings.CutSuffix(packages[0], ".test")
		if !isBinary {
			continue
		}
		if slices.Contains(packages, "node") {
			withNode = append(withNode, folder)
		}
		if slices.Contains(packages, "tests/servers") {
			t.Errorf("quick tests of %s start other servers: give their files the tag integration", folder)
		}
	}
	if len(withNode) == 0 || len(withNode) > quickNodesMax {
		t.Errorf("the quick tests of %d packages link the node, want up to %d: use broker.Serve, or the tag integration\n%s",
			len(withNode), quickNodesMax, withNode)
	}
}
