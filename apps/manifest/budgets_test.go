package manifest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestBudgetsComeBack(t *testing.T) {
	m := mustRead(t, "budgets:\n  pay.: {partitions: 1e+06, retention: 30d, bytes: 5000}\n"+
		"  state: {retention: unlimited}\n")
	want := []protocol.Budget{{Prefix: "pay.", Partitions: 1e6, RetentionMillis: 30 * 86_400_000, Bytes: 5000},
		{Prefix: "state", RetentionMillis: protocol.NoRetentionLimit}}
	for _, m := range []*Manifest{m, mustRead(t, written(t, m))} {
		if len(m.Budgets) != 2 || m.Budgets[0].Budget != want[0] || m.Budgets[1].Budget != want[1] {
			t.Errorf("the budgets are %+v, want %+v", m.Budgets, want)
		}
	}
}

func TestBudgetsThatLimitNothingAreRefused(t *testing.T) {
	for items, want := range map[string]string{
		"{prefix: a}":                                  "needs a limit",
		"{prefix: 'a*', bytes: 1}":                     "no topic begins with",
		"{prefix: a, bytes: 0}":                        "is no limit for bytes",
		"{prefix: a, retention: 30}":                   "is no limit for retention",
		"{prefix: a, bytes: 1}, {prefix: a, bytes: 2}": "budget",
	} {
		if _, err := readText("budgets: [" + items + "]\n"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", items, err, want)
		}
	}
}
