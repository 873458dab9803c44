package chaos_test

import (
	"flag"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/chaos"
)

func TestSeedsBeginAfterTheFlag(t *testing.T) {
	before := flag.Lookup("chaos.after").Value.String()
	if err := flag.Set("chaos.after", "40"); err != nil {
		t.Fatal(err)
	}
	defer flag.Set("chaos.after", before)
	first := ""
	chaos.Run(t, chaos.Plan{Nodes: 1}, func(t *testing.T, _ *chaos.Cluster) { first = t.Name() })
	if !strings.HasSuffix(first, "seed=41") {
		t.Errorf("the seed is that of %s", first)
	}
}
