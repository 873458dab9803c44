package admin

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/vitals"
)

// tiered gives all nodes a store that works and tiers orders, before a change.
func tiered(change func(f *clusterFacts, first *NodeVitals)) func(*clusterFacts, *NodeVitals) {
	return func(f *clusterFacts, first *NodeVitals) {
		for _, n := range f.nodes {
			n.vitals.HasTieredTopics = true
			n.vitals.Store = &vitals.Store{URL: "s3://b/p", Marks: []string{"a"},
				Uploads: vitals.Uploads{Bytes: 1 << 20, Age: 11 * time.Minute, Interval: 10 * time.Minute, Oldest: "orders/2"}}
		}
		f.topics["orders"]["remote.storage.enable"] = "true"
		change(f, first)
	}
}

func failFor(s *vitals.Store, d time.Duration) {
	s.Failure = "no route"
	s.Failing = d
}

func TestDiagnoseStore(t *testing.T) {
	lost := vitals.DamagedRange{Topic: "orders", Partition: 1, First: 10, Last: 19, Object: "topics/x", Cause: "the object does not exist"}
	runDiagnosisCases(t, []diagnosisCase{
		{"healthy", tiered(func(*clusterFacts, *NodeVitals) {}), "", ""},
		{"one failed request", tiered(func(_ *clusterFacts, v *NodeVitals) { failFor(v.Store, 4*time.Second) }), "", ""},
		{"down is one finding", tiered(func(f *clusterFacts, _ *NodeVitals) {
			for _, n := range f.nodes {
				failFor(n.store(), time.Hour)
				n.store().Uploads.Age = time.Hour
			}
		}), "warning store-down", "no route. Node 1 has 1 MiB to upload, and 100 GiB of 200 GiB free."},
		{"down, and the disk fills", tiered(func(_ *clusterFacts, v *NodeVitals) {
			failFor(v.Store, time.Hour)
			v.Store.Uploads = vitals.Uploads{Bytes: 50 << 30, Age: time.Hour}
		}), "critical store-down", "full in about 2 hours"},
		{"behind", tiered(func(_ *clusterFacts, v *NodeVitals) { v.Store.Uploads.Age = 20 * time.Minute }),
			"warning uploads-behind", "orders/2 have waited on node 1 for 20 minutes"},
		{"taken over", tiered(func(_ *clusterFacts, v *NodeVitals) {
			v.Store.Marks = nil
			v.Store.Refusal = "a restored cluster has taken over"
		}), "critical store-lost", "taken over"},
		{"copied", tiered(func(_ *clusterFacts, v *NodeVitals) { v.Store.IsCopied = true }), "warning store-copied", "claims/copied"},
		{"no URL", tiered(func(_ *clusterFacts, v *NodeVitals) { v.Store = nil }),
			"critical store-mismatch", "Node 1 has no remote.storage.url. The store of nodes 2 and 3 is s3://b/p."},
		{"no URL anywhere", func(_ *clusterFacts, v *NodeVitals) { v.HasTieredTopics = true }, "critical store-mismatch", "Node 3 has no"},
		{"a store is being introduced", func(_ *clusterFacts, v *NodeVitals) { v.Store = &vitals.Store{URL: "s3://b/p"} }, "", ""},
		{"another URL", tiered(func(_ *clusterFacts, v *NodeVitals) { v.Store = &vitals.Store{URL: "s3://b/q"} }),
			"critical store-mismatch", "Node 1 has s3://b/q."},
		{"another URL with the same claims", tiered(func(_ *clusterFacts, v *NodeVitals) { v.Store.URL = "file:///mnt/b" }),
			"warning store-mismatch", "is file:///mnt/b."},
		{"another endpoint", tiered(func(_ *clusterFacts, v *NodeVitals) { v.Store.Endpoint = "http://old" }),
			"warning store-mismatch", "is s3://b/p at http://old."},
		{"another store at the same URL", tiered(func(_ *clusterFacts, v *NodeVitals) { v.Store.Marks = []string{"b"} }),
			"critical store-mismatch", "Node 1 finds another store"},
		{"two nodes have met one missing object", tiered(func(f *clusterFacts, v *NodeVitals) {
			earlier := lost
			earlier.First = 0
			earlier.Last = 9
			v.Store.DamagedRanges = 2
			v.Store.Damaged = []vitals.DamagedRange{lost, earlier}
			f.nodes[2].store().DamagedRanges = 1
			f.nodes[2].store().Damaged = []vitals.DamagedRange{lost}
		}), "critical damaged-object", "[troupe topic delete-records orders/1=20 -b a:1]"},
		{"damage in a hidden topic", tiered(func(_ *clusterFacts, v *NodeVitals) { v.Store.DamagedRanges = 1 }),
			"critical damaged-object", "1 range that only its log names"},
		{"a restore", func(_ *clusterFacts, v *NodeVitals) { v.Restoring = []string{"orders"} }, "warning unfinished-restore", "of orders"},
	})
}

func TestDiagnoseBackups(t *testing.T) {
	aged := func(days time.Duration) func(*clusterFacts, *NodeVitals) {
		return func(f *clusterFacts, _ *NodeVitals) {
			value, _ := json.Marshal(Backup{ID: "x", Time: factsTime.Add(-days * 24 * time.Hour), URL: "s3://b/q"})
			f.nodes[1].settings[lastBackupSetting] = string(value)
		}
	}
	runDiagnosisCases(t, []diagnosisCase{
		{"weekly", aged(7), "", ""},
		{"old", aged(9), "warning old-backup", "[troupe backup create s3://b/q -b a:1]"},
		{"not a backup", func(f *clusterFacts, _ *NodeVitals) { f.nodes[1].settings[lastBackupSetting] = "{}" }, "", ""},
	})
}

func TestForecastForTieredTopics(t *testing.T) {
	growing := func(localMillis string, failing time.Duration) func(*clusterFacts, *NodeVitals) {
		return tiered(func(f *clusterFacts, v *NodeVitals) {
			f.setTestSizes("orders", 5<<30)
			f.topics["orders"]["local.retention.ms"] = localMillis
			v.Disk.Growth = float64(1<<30) / 3600
			v.Disk.GrowthSpan = time.Hour
			failFor(v.Store, failing)
		})
	}
	runDiagnosisCases(t, []diagnosisCase{
		{"local retention ends it", growing("86400000", 0), "", ""},
		{"the remedy loses no records", growing("-2", 0), "warning disk-filling", "orders local.retention.bytes="},
		{"nothing leaves the disk", growing("86400000", time.Hour), "warning store-down, warning disk-filling", "or enlarge it. []"},
	})
}
