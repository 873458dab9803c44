package admin

import (
	"fmt"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// settingRisk is a setting of topics with which acknowledged records can be lost.
type settingRisk struct {
	severity Severity
	// risky and safe are the setting with its value.
	risky, safe string
	// loss is how records get lost, and price what the safe value costs.
	loss, price string
	applies     func(s Partition, settings settingMap) bool
}

// isUnsynced reports whether a topic acknowledges records that are in no file yet.
func isUnsynced(s settingMap) bool {
	return s["durability"] == "replicated" && s["flush.messages"] != "1"
}

// settingRisks returns the risks. One that a single failure makes real is a warning. A topic with
// one replica is a finding of its own, and one with two cannot require both and survive a restart.
func settingRisks() []settingRisk {
	const unsynced, synced, syncPrice = "durability=replicated", "durability=fsync", "Writes then wait for the disks"
	return []settingRisk{
		{SeverityWarning, "unclean.leader.election.enable=true", "unclean.leader.election.enable=false",
			"If the in-sync replicas fail, another replica becomes the leader, and the acknowledged records that it lacks are lost.",
			"A partition then waits for an in-sync replica",
			func(s Partition, of settingMap) bool {
				return len(s.Replicas) > 1 && of["unclean.leader.election.enable"] == "true"
			}},
		{SeverityWarning, unsynced, synced, "With one replica, a power loss or a crash of the machine loses acknowledged records.", syncPrice,
			func(s Partition, of settingMap) bool { return len(s.Replicas) == 1 && isUnsynced(of) }},
		{SeverityNotice, unsynced, synced, "A power loss of all in-sync replicas at once loses acknowledged records.", syncPrice,
			func(s Partition, of settingMap) bool { return len(s.Replicas) > 1 && isUnsynced(of) }},
		{SeverityNotice, "min.insync.replicas=1", "min.insync.replicas=2",
			"While followers are out of sync, the leader alone acknowledges records, even with acks=all. They are lost with its disk.",
			"Writes then need two replicas in sync",
			func(s Partition, of settingMap) bool { return len(s.Replicas) > 2 && of["min.insync.replicas"] == "1" }},
	}
}

// checkSettings finds settings that put acknowledged records at risk. It leaves out the topics of
// coordinators, and partitions whose replicas are not well: a stricter setting could stop those.
func (f *clusterFacts) checkSettings() (findings []Finding) {
	for _, risk := range settingRisks() {
		topics := f.livePartitionsWhere(func(s Partition) bool {
			return s.Topic != groupStateTopic && s.Topic != txnStateTopic && s.Topic != shareStateTopic &&
				f.isAtRest(s) && risk.applies(s, f.topics[s.Topic])
		}).topics()
		if len(topics) == 0 {
			continue
		}
		found := Finding{Kind: FindingRiskySetting, Severity: risk.severity, Topics: topics, Evidence: []string{risk.loss},
			Summary: fmt.Sprintf("%s %s, which puts acknowledged records at risk: %s.",
				countWithVerb(len(topics), "topic", "has", "have"), risk.risky, text.List(topics)),
			Remedy: "Unless that is intended, change it. " + risk.price + ":"}
		for _, topic := range topics[:min(len(topics), moveCommandsMax)] {
			found.Commands = append(found.Commands, f.command("config set topic", []string{topic, risk.safe}))
		}
		findings = append(findings, found)
	}
	return findings
}
