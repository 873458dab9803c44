package capture

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestOnlyALastingLossIsDue(t *testing.T) {
	a, b, now := connect.Loss{Table: "a"}, connect.Loss{Table: "b"}, time.Unix(1, 0)
	var seen lastingLosses
	seen, _ = seen.next([]connect.Loss{a, b}, now)
	seen, due := seen.next([]connect.Loss{a}, now.Add(lossGrace/2))
	if due != nil {
		t.Errorf("%v are due within the grace", due)
	}
	_, due = seen.next([]connect.Loss{a, b}, now.Add(lossGrace))
	if len(due) != 1 || due[0] != a {
		t.Errorf("got %v, want only a", due)
	}
}
