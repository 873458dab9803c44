package admin

import (
	"testing"

	"github.com/troupe-broker/troupe/sdk/vitals"
)

func TestDiagnoseDeletedTopics(t *testing.T) {
	const alias = "clicks~0a"
	deleted := func(leader int32, isr ...int32) func(*clusterFacts, *NodeVitals) {
		return func(f *clusterFacts, _ *NodeVitals) {
			f.deleted = []Partition{{Topic: alias, Leader: leader, Replicas: []int32{1, 2, 3}, ISR: isr}}
		}
	}
	filling := func(inodes int64) func(*clusterFacts, *NodeVitals) {
		return func(f *clusterFacts, v *NodeVitals) {
			deleted(1, 1, 2, 3)(f, v)
			f.nodes[v.ID].sizes[partitionRef{alias, 0}] = 110 << 20
			v.Disk = vitals.Disk{Size: 128 << 20, Free: 10 << 20, Inodes: 1000, FreeInodes: inodes}
		}
	}
	runDiagnosisCases(t, []diagnosisCase{
		{"whole", deleted(1, 1, 2, 3), "", ""},
		{"not copied yet", deleted(1, 1), "warning out-of-sync", "of a deleted topic lacks"},
		{"without a leader", deleted(-1), "warning no-leader", "troupe topic delete clicks --purge --id 0a"},
		{"it fills the disk", filling(900), "warning disk-filling", "the largest is the deleted topic clicks"},
		{"its remedy", filling(900), "warning disk-filling", "troupe topic delete clicks --purge --id 0a"},
		{"inodes", func(f *clusterFacts, v *NodeVitals) {
			filling(20)(f, v)
			v.Disk.Free = 100 << 20
		}, "warning disk-filling", "1 deleted topic keeps files"},
	})
}
