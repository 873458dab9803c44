package admin

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/vitals"
)

// onProbation returns a change of a cluster whose node 1 has stepped aside.
func onProbation(why vitals.ProbationReason, change func(*clusterFacts, *NodeVitals)) func(*clusterFacts, *NodeVitals) {
	return func(f *clusterFacts, v *NodeVitals) {
		f.Node(1).Probation = string(why)
		f.nodes[2].vitals.Probations = []vitals.Probation{
			{Node: 1, Reason: why, Since: factsTime.Add(-time.Hour), Relapses: 1, Length: time.Minute}}
		f.setTestISR(2, 3)
		v.Unready = "6 replicas here have not caught up with their leaders since the start"
		change(f, v)
	}
}

func TestDiagnoseSickNodes(t *testing.T) {
	runDiagnosisCases(t, []diagnosisCase{
		{"an idle disk", onProbation(vitals.DiskSlow, func(*clusterFacts, *NodeVitals) {}),
			"warning node-on-probation", "healthy for 1 min. It has had 1 relapse. 6 partitions stop"},
		{"a slow follower", onProbation(vitals.FollowerSlow, func(*clusterFacts, *NodeVitals) {}),
			"warning node-on-probation", "its CPU for a limit"},
		{"a slow disk", onProbation(vitals.DiskSlow, func(_ *clusterFacts, v *NodeVitals) {
			v.Disk.RecentSyncs = vitals.Syncs{Count: 5, P50: time.Second, Mean: time.Second}
		}), "warning slow-disk", "(in orders). Node 1 has been on probation for 1 h"},
		{"a hanging disk that is needed", onProbation(vitals.DiskHangs, func(f *clusterFacts, v *NodeVitals) {
			v.Disk.Syncing = time.Minute
			f.addTestTopic("single", 1, 1)
			f.clientFindings = []Finding{{Kind: FindingStuckConsumer, Severity: SeverityWarning, Groups: []string{"g"}}}
		}), "critical slow-disk", "depends on it (single/0). This may be what holds up group g."},
		{"a congested link", onProbation(vitals.LinkUnstable, linked(func(f *clusterFacts) {
			changeLinks(f, testLinkKinds, func(l *vitals.Link) { l.RecentResets = 3 }, 1, 2, 3)
		})), "warning link-congested", "(link_unstable)"},
		{"the node was stopped", onProbation(vitals.DiskHangs, func(f *clusterFacts, _ *NodeVitals) {
			f.Node(1).State = Fenced
			f.nodes[1] = nodeFacts{}
		}), "warning node-down", "(disk_hangs)"},
		{"most disks hang", func(f *clusterFacts, v *NodeVitals) {
			f.Controller = -1
			v.Disk.Syncing = time.Minute
			f.nodes[2].vitals.Disk.Syncing = time.Minute
		}, "critical no-majority, critical slow-disk, critical slow-disk", "Repair the disks of nodes 1 and 2"},
	})
}
