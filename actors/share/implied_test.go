package share

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/share/delivery"
)

func TestImpliedClaimsGiveWay(t *testing.T) {
	all := setting.Layers{}.Implied(nil)
	for facts, want := range map[claimFacts]delivery.Claim{
		{isInUse: true}:                     {Holds: true, Letters: true},
		{}:                                  {},
		{isInUse: true, isCompacted: true}:  {},
		{isInUse: true, isDiskShort: true}:  {},
		{isInUse: true, hasChosenAge: true}: {Letters: true},
		{isInUse: true, lettersFail: true}:  {Holds: true},
	} {
		if got := facts.claim(all); got != want {
			t.Errorf("%+v: %+v, want %+v", facts, got, want)
		}
		if got := facts.claim(setting.Implied{}); got != (delivery.Claim{}) {
			t.Errorf("%+v: %+v without the safeguards", facts, got)
		}
	}
}
