package node

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// An idle disk publishes nothing, so its last saturation must expire.
func TestOnlyARecentSaturationIsReported(t *testing.T) {
	last := plan.Saturation{Limit: plan.OperationsLimit, End: time.Unix(1000, 0), Wait: time.Second}
	s := diskSaturation(last, nil, last.End.Add(plan.SaturationSpan))
	if s == nil || s.Budget != vitals.OperationsBudget {
		t.Errorf("the report is %+v", s)
	}
	if s := diskSaturation(last, nil, last.End.Add(2*plan.SaturationSpan)); s != nil {
		t.Errorf("an old saturation is reported: %+v", s)
	}
}
