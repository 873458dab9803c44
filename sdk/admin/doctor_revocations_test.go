package admin

import (
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestAdviceOnANewFeatureIsNoFinding(t *testing.T) {
	f := healthyFacts()
	n := f.nodes[1]
	n.unchosenDefaults = []string{"deleted.user.disconnect.enable", "changed.password.disconnect.enable"}
	f.nodes[1] = n
	f.count()
	if d := f.diagnose(); len(d.Advice) > 0 {
		t.Errorf("below the setting's level, there is the advice %+v", d.Advice)
	}
	f.Level = 6
	d := f.diagnose()
	const command = "troupe config set broker default deleted.user.disconnect.enable=true -b a:1"
	if d.Severity() != "" || len(d.Advice) != 1 || d.Advice[0].Commands[0] != command {
		t.Errorf("got %+v", d)
	}
}

func TestDiagnoseRevocations(t *testing.T) {
	runDiagnosisCases(t, []diagnosisCase{
		{"a moved user", func(f *clusterFacts, _ *NodeVitals) {
			f.mirrors = []protocol.MirrorStatus{{Name: "old", State: protocol.MirrorCopying, At: factsTime,
				Gaps: []protocol.MirrorGap{{Kind: protocol.GapUnknown, IsRevocation: true, Problem: "anna stays"}}}}
		}, "notice mirror-keeps-access", "anna stays"},
	})
}
