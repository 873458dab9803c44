package admin

import (
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestDiagnoseRevocations(t *testing.T) {
	runDiagnosisCases(t, []diagnosisCase{
		{"a moved user", func(f *clusterFacts, _ *NodeVitals) {
			f.mirrors = []protocol.MirrorStatus{{Name: "old", State: protocol.MirrorCopying, At: factsTime,
				Gaps: []protocol.MirrorGap{{Kind: protocol.GapUnknown, IsRevocation: true, Problem: "anna stays"}}}}
		}, "notice mirror-keeps-access", "anna stays"},
	})
}
