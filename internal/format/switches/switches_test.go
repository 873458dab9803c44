package switches

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestSwitchesAreListedWithoutAValue(t *testing.T) {
	root, list := &cobra.Command{Use: "root"}, &cobra.Command{Use: "list"}
	root.AddCommand(list)
	root.PersistentFlags().Bool("tls", true, "encrypt")
	isJSON := list.Flags().Bool("json", false, "write JSON")
	ListPlainly(root)
	for _, want := range []string{" --json   write JSON\n", " --tls   encrypt (default true)\n"} {
		if got := list.UsageString(); !strings.Contains(got, want) {
			t.Errorf("the help lacks %q:\n%s", want, got)
		}
	}
	if err := list.ParseFlags([]string{"--json", "name"}); err != nil || !*isJSON {
		t.Errorf("--json gives %v: %v", *isJSON, err)
	}
}
