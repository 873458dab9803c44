package admin

import "testing"

// inRacks returns a change that gives the nodes racks, as rackedFacts does, and then makes others.
func inRacks(racks string, changes ...func(*clusterFacts)) func(*clusterFacts, *NodeVitals) {
	return func(f *clusterFacts, _ *NodeVitals) {
		f.setTestRacks(racks)
		for _, change := range changes {
			change(f)
		}
	}
}

func withClusterSetting(name, value string) func(*clusterFacts) {
	return func(f *clusterFacts) { f.nodes[1].settings[name] = value }
}

func withOrdersSetting(name, value string) func(*clusterFacts) {
	return func(f *clusterFacts) { f.topics["orders"][name] = value }
}

func atLevel(level int16) func(*clusterFacts) { return func(f *clusterFacts) { f.Level = level } }

func TestDiagnoseRacks(t *testing.T) {
	fourthVotes := func(f *clusterFacts) { f.Node(4).Role = Voter }
	crowdedLeaders := func(f *clusterFacts) { f.addTestTopic("x", 30, 1, 2, 3) }
	runDiagnosisCases(t, []diagnosisCase{
		{"three racks", inRacks("abc"), "", ""},
		{"a fourth node", inRacks("abca"), "", ""},
		{"five nodes", inRacks("abcab"), "", ""},
		{"half of the voters", inRacks("abca", fourthVotes), "warning rack-majority", "Of the 4 voters of the metadata quorum, 2 are there: nodes 1 and 4"},
		{"a rack is down", inRacks("abca", fourthVotes, func(f *clusterFacts) {
			f.Node(3).State = Fenced
			f.setTestISR(1, 2)
		}), "warning node-down", ""},
		{"two racks", inRacks("aab"), "warning two-racks", "The loss of rack a (nodes 1 and 2) would stop the whole cluster"},
		{"uneven racks", inRacks("abcaa"), "notice uneven-racks", "2 of 5 nodes would have to carry"},
		{"drained nodes do not count", inRacks("abcaa", func(f *clusterFacts) { f.Node(5).Cordoned = true }), "", ""},
		{"a node without a rack", inRacks("ab-"), "warning no-rack", "If they are in rack a, its loss would stop the whole cluster"},
		{"names that differ in case", inRacks("aAb"), "warning rack-names", "Their loss together would stop the whole cluster"},
		{"a preferred rack", inRacks("abc", withClusterSetting(preferredRacksSetting, "a, b")), "", ""},
		{"a misspelled preferred rack", inRacks("abc", withClusterSetting(preferredRacksSetting, "B,x,a")), "notice preferred-racks",
			"troupe config set broker default preferred.racks=b,a -b a:1"},
		{"a preferred rack without racks", inRacks("---", crowdedLeaders, withClusterSetting(preferredRacksSetting, "a")),
			"notice preferred-racks, notice leader-skew", "troupe config unset broker default preferred.racks"},
	})
}

func TestDiagnoseReplicasInRacks(t *testing.T) {
	crowded := func(f *clusterFacts) { f.addTestTopic("x", 2, 1, 4, 2) }
	runDiagnosisCases(t, []diagnosisCase{
		{"a repair is due", inRacks("abca", crowded), "warning crowded-rack", "The loss of rack a would stop 2 partitions"},
		{"a repair is under way", inRacks("abca", crowded, func(f *clusterFacts) {
			f.Partitions[6].Replicas = []int32{1, 3, 2, 4}
			f.Partitions[6].Adding = []int32{3}
			f.Partitions[6].Removing = []int32{4}
		}), "warning crowded-rack", "under way: 1 partition is moving"},
		{"the repair is off", inRacks("abca", crowded, withClusterSetting(rackRepairSetting, "false")), "warning crowded-rack",
			"troupe config set broker default rack.repair.enable=true"},
		{"Kafka", inRacks("abca", crowded, atLevel(0)), "warning crowded-rack", "Move a replica to another rack: [troupe partition move"},
		{"an explicit placement", inRacks("abca", crowded, func(f *clusterFacts) { f.Partitions[7].Explicit = true }),
			"warning crowded-rack, warning crowded-rack", "troupe partition release x/1 -b a:1"},
		{"writes would go on", inRacks("abca", func(f *clusterFacts) {
			f.addTestTopic(groupStateTopic, 1, 1, 4, 2)
			f.topics[groupStateTopic]["cleanup.policy"] = "compact"
			f.topics[groupStateTopic]["min.insync.replicas"] = "1"
		}), "notice crowded-rack", "in the racks a, a, b"},
		{"three of five in a rack", inRacks("abcaabc", func(f *clusterFacts) { f.addTestTopic("x", 1, 1, 2, 3, 4, 5) }, atLevel(0)),
			"notice crowded-rack", "troupe partition move x/0 --to 1,2,3,"},
		{"two racks are needed", inRacks("abc", withOrdersSetting(minRacksSetting, "2")), "", ""},
		{"all racks are needed", inRacks("abc", withOrdersSetting(minRacksSetting, "3")), "warning no-spare-rack",
			"troupe config set topic orders min.insync.racks=2"},
		{"three of four replicas are needed", inRacks("abca", func(f *clusterFacts) {
			f.addTestTopic("x", 1, 1, 2, 3, 4)
			f.topics["x"]["min.insync.replicas"] = "3"
		}), "warning no-spare-rack", "troupe config set topic x min.insync.replicas=2"},
		{"racks are needed, and there are none", inRacks("---", withOrdersSetting(minRacksSetting, "2")), "critical below-min-racks",
			"troupe config set topic orders min.insync.racks=1"},
		{"a rack is out of sync", inRacks("abc", withOrdersSetting(minRacksSetting, "3"), func(f *clusterFacts) { f.setTestISR(1, 2) }),
			"critical below-min-racks", "Replicas on node 3 are out of sync, so writes are refused"},
		{"a needed rack is down", inRacks("abc", withOrdersSetting(minRacksSetting, "3"), func(f *clusterFacts) {
			f.Node(3).State = Fenced
			f.setTestISR(1, 2)
		}), "critical node-down", "6 partitions are below min.insync.racks"},
	})
}
