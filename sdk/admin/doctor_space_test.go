package admin

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/vitals"
)

func TestDiagnoseWhatFillsADisk(t *testing.T) {
	grown := func(freeGiB, topicGiB, otherGiB int64) func(*clusterFacts, *NodeVitals) {
		return func(f *clusterFacts, v *NodeVitals) {
			f.setTestSizes("orders", 4<<30)
			v.Disk.Free = freeGiB << 30
			v.Disk.Reserve = 2 << 30
			v.Disk.Full = v.Disk.Free < v.Disk.Reserve
			v.Disk.Filling = vitals.Filling{Span: 5 * time.Minute, Topic: "orders", TopicBytes: topicGiB << 30,
				LogBytes: topicGiB << 30, OtherBytes: otherGiB << 30}
		}
	}
	runDiagnosisCases(t, []diagnosisCase{
		{"a topic", grown(1, 5, 0), "critical disk-full", "The topic orders fills the disk"},
		{"its remedy", grown(1, 5, 0), "critical disk-full", "orders retention.bytes=2147483648"},
		{"another program", grown(1, 1, 50), "critical disk-full", "Another program"},
		{"a flood reaches the reserve", grown(23, 10, 0), "critical disk-filling", "in about 10 minutes"},
		{"a burst", grown(100, 1, 0), "", ""},
	})
}

func TestDiagnoseADiskThatAQueueFills(t *testing.T) {
	held := func(bytes int64, isFull bool) func(*clusterFacts, *NodeVitals) {
		return func(f *clusterFacts, v *NodeVitals) {
			counts := QueueCounts{Records: &RecordCounts{Delayed: 1, HeldBytes: bytes}}
			q := queueOf(&groupFacts{name: "mail",
				shared: []QueuePartition{{Topic: "orders", Start: new(int64(7)), QueueCounts: counts}}})
			f.clientFindings = queueFacts{Queue: q}.check()
			f.setTestSizes("orders", 8<<20)
			v.Disk = vitals.Disk{Size: 128 << 20, Free: 64 << 20, Reserve: 8 << 20, Full: isFull}
		}
	}
	runDiagnosisCases(t, []diagnosisCase{
		{"little", held(1000, false), "notice queue-holds-retention", "The job orders/0@7"},
		{"a hundredth", held(1<<20, false), "warning queue-holds-retention", "Queue mail"},
		{"full", held(1<<20, true), "critical disk-full, warning queue-holds-retention",
			"frees nothing. To see them: [troupe queue peek mail]"},
	})
}

func TestDiagnoseADiskWithACappedTopic(t *testing.T) {
	// In MiB. The disk has 128, so a segment has 2. orders has six replicas there.
	capped := func(free, replica, limit, otherGrowth int64) func(*clusterFacts, *NodeVitals) {
		return func(f *clusterFacts, v *NodeVitals) {
			f.setTestSizes("orders", replica<<20)
			f.topics["orders"]["retention.bytes"] = fmt.Sprint(limit << 20)
			f.addTestTopic("other", 1, 1, 2, 3)
			f.setTestSizes("other", (2+otherGrowth)<<20)
			v.Disk = vitals.Disk{Size: 128 << 20, Free: free << 20, Reserve: 8 << 20, Full: free < 8}
			v.Disk.Filling = vitals.Filling{Span: time.Minute, Topic: "orders", TopicBytes: 6 * replica << 20,
				LogBytes: (6*replica + otherGrowth) << 20}
		}
	}
	const waits = "next retention check (log.retention.check.interval.ms). []"
	runDiagnosisCases(t, []diagnosisCase{
		{"at its cap", capped(103, 3, 3, 0), "", ""},
		{"its cap fits", capped(103, 3, 10, 0), "", ""},
		{"its cap does not fit", capped(90, 4, 30, 0), "critical disk-filling", "retention.bytes=2097152"},
		{"another topic grows too", capped(90, 3, 3, 15), "critical disk-filling", ""},
		{"above its cap", capped(9, 18, 9, 0), "warning disk-filling", waits},
		{"above its cap on a full disk", capped(7, 18, 3, 0), "critical disk-full", waits},
		{"half is not lower", capped(9, 2, 1, 0), "critical disk-filling", "or enlarge it. []"},
		{"tiered", tiered(capped(9, 18, 3, 0)), "warning disk-filling", "uploaded by then. []"},
	})
}

func TestDiagnoseInodes(t *testing.T) {
	left := func(inodes, bytes int64, isFull bool) func(*clusterFacts, *NodeVitals) {
		return func(_ *clusterFacts, v *NodeVitals) {
			v.Disk = vitals.Disk{Size: 2 << 30, Free: bytes, Full: isFull, Inodes: 1000, FreeInodes: inodes}
		}
	}
	runDiagnosisCases(t, []diagnosisCase{
		{"none", left(0, 1<<30, false), "critical disk-full", "0 of 1000 inodes"},
		{"a write has failed", left(1, 1<<30, true), "critical disk-full", "out of inodes"},
		{"no space either", left(0, 0, true), "critical disk-full", "is full"},
		{"few", left(49, 1<<30, false), "warning disk-filling", "nearly out of inodes"},
		{"enough", left(50, 1<<30, false), "", ""},
	})
}
