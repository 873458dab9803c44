package overview

import (
	"testing"

	"github.com/troupe-broker/troupe/sdk/vitals"
)

func TestReservedSpaceIsNotUsed(t *testing.T) {
	for want, d := range map[string]vitals.Disk{
		"35 %":  {Size: 270, Free: 65, RootReserve: 170},
		"76 %":  {Size: 270, Free: 65},
		"100 %": {Size: 270, RootReserve: 270},
	} {
		if got := percent(usedShare(d)); got != want {
			t.Errorf("%s is used, want %s: %+v", got, want, d)
		}
	}
}

func TestASaturatedDiskShowsItsBudgetAndTopics(t *testing.T) {
	s := saturationStat(&vitals.Saturation{Budget: vitals.OperationsBudget, Operations: 480,
		Topics: []vitals.TopicShare{{Topic: "orders", Share: 0.7}, {Topic: "clicks", Share: 0.3}}})
	if s.Value != "480 IOPS" || s.Note != "orders 70 %, clicks 30 %" {
		t.Errorf("%+v", s)
	}
}
