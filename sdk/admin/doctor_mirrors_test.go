package admin

import (
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestDiagnoseMirrors(t *testing.T) {
	type status = protocol.MirrorStatus
	with := func(changes ...func(*status)) func(*clusterFacts, *NodeVitals) {
		return func(f *clusterFacts, _ *NodeVitals) {
			s := status{Name: "old", State: protocol.MirrorCopying, At: factsTime, Source: "kafka:9092", MeasuredSeconds: 10,
				Topics: []protocol.MirrorTopicStatus{{Name: "orders", State: protocol.MirrorCopying, IsCopy: true}}}
			for _, change := range changes {
				change(&s)
			}
			f.mirrors = []status{s}
		}
	}
	behind := func(seconds float64) func(*status) {
		return func(s *status) {
			s.MirrorLag = protocol.MirrorLag{LagRecords: 5000, LagSeconds: seconds}
			s.Topics[0].MirrorLag = s.MirrorLag
			s.SecondsLeft = -1
		}
	}
	down := func(s *status) { s.SourceError = "connection refused" }
	paused := func(s *status) { s.State = protocol.MirrorPaused }
	problem := func(s *status) { s.Problems = []string{"the ACLs are not copied: refused"} }
	promoted := func(s *status) {
		s.State = protocol.MirrorPromoted
		s.Topics[0].State = protocol.MirrorPromoted
	}
	group := func(s *status) {
		s.Groups = []protocol.MirrorGroupStatus{{Name: "billing", State: protocol.MirrorCopying}}
	}
	gap := func(kind string) func(*status) {
		return func(s *status) { s.Gaps = []protocol.MirrorGap{{Kind: kind, Problem: "The user anna is missing."}} }
	}
	runDiagnosisCases(t, []diagnosisCase{
		{"caught up", with(), "", ""},
		{"a gap", with(gap("user")), "warning mirror-not-ready", "anna is missing"},
		{"something is not checked", with(gap(protocol.GapUnknown)), "", ""},
		{"a problem is a gap too", with(problem, gap(protocol.GapMirror)), "warning mirror-incomplete", ""},
		{"a burst", with(behind(59)), "", ""},
		{"catching up", with(behind(9000), func(s *status) { s.SecondsLeft = 600 }), "", ""},
		{"just begun", with(behind(9000), func(s *status) { s.MeasuredSeconds = 2 }), "", ""},
		{"behind", with(behind(60), problem), "warning mirror-behind", "the ACLs are not copied: refused. orders: 5,000 records and"},
		{"at its limit", with(behind(60), func(s *status) {
			s.BytesPerSecond = 990
			s.BytesPerSecondMax = 1000
		}), "warning mirror-behind", "troupe mirror update old --rate 0 -b a:1"},
		{"a problem", with(problem), "warning mirror-incomplete", "the ACLs are not copied"},
		{"the source is down", with(behind(600), down), "warning mirror-source-down", "troupe mirror failover --dry-run old -b a:1"},
		{"paused", with(behind(600), paused), "notice mirror-paused", "troupe mirror resume old -b a:1"},
		{"paused for long", with(behind(3600), paused), "warning mirror-paused", "5,000 records"},
		{"a stopped topic explains its lag", with(behind(600), func(s *status) {
			s.Topics[0].State = protocol.MirrorStopped
			s.Topics[0].Problem = "it was truncated. Delete it"
		}), "warning mirror-topic-stopped", "orders: it was truncated. Delete it."},
		{"a topic is deleted at the source", with(func(s *status) { s.Topics[0].State = protocol.MirrorSourceDeleted }), "", ""},
		{"ended", with(promoted), "notice mirror-ended", "troupe mirror delete old -b a:1"},
		{"a group has yet to move", with(promoted, group), "", ""},
		{"ended, and its source is gone", with(promoted, group, down), "notice mirror-ended", ""},
		{"a failover is under way", with(func(s *status) { s.State = protocol.MirrorFailedOver }), "", ""},
		{"late records", with(promoted, func(s *status) { s.Topics[0].LateRecords = 3 }), "warning mirror-late-records", "orders: 3 records"},
	})
}
