package tablestatus

import (
	"testing"
	"time"
)

func TestTasksAreSummedUp(t *testing.T) {
	all := Tables{}
	for _, detail := range []string{
		"committed at 2026-01-01T10:00:00Z, 1 record waiting, behind since 2026-01-01T10:01:00Z",
		"committed at 2026-01-01T10:02:00Z, 0 records waiting",
		"no known commit, 1200 records waiting, behind since 2026-01-01T10:03:00Z",
	} {
		others := all.Add(map[string]string{"table a, b": detail, "table c": "does not exist", "outage": detail})
		if len(others) != 2 {
			t.Errorf("the other details are %v", others)
		}
	}
	const want = "committed at 2026-01-01T10:02:00Z, 1201 records waiting, behind since 2026-01-01T10:01:00Z"
	sum := all["a, b"]
	if len(all) != 1 || sum.Detail() != want || sum.Behind(sum.Committed) != time.Minute {
		t.Errorf("the tables are %v", all)
	}
}
