package admin

import (
	"cmp"
	"slices"
)

// Diagnosis is the result of [Client.Diagnose].
type Diagnosis struct {
	Findings []Finding `json:"findings"` // the most harmful first; none in a healthy cluster
	// Advice suggests features that the cluster does not use. Nothing is wrong, so it has no
	// effect on [Diagnosis.Severity].
	Advice []Finding `json:"advice"`
	// NotChecked lists the checks that lacked their facts. They have not passed.
	NotChecked []SkippedCheck `json:"not_checked"`
	// Err is the cause if no broker could be used, such as a refused login. It is also a finding.
	Err error `json:"-"`
}

// Severity returns the severity of the first finding. It is empty if there is none.
func (d Diagnosis) Severity() Severity {
	if len(d.Findings) == 0 {
		return ""
	}
	return d.Findings[0].Severity
}

// Finding is one cause of trouble with its consequences. Its texts have no control characters.
type Finding struct {
	Kind     FindingKind `json:"kind"`
	Severity Severity    `json:"severity"`
	Summary  string      `json:"summary"`  // one sentence
	Evidence []string    `json:"evidence"` // a sentence each
	Remedy   string      `json:"remedy"`   // the step that fixes it; it introduces Commands
	Commands []string    `json:"commands"` // lines for a shell; none if no command helps
	// Runbook is the URL of the runbook for this kind of incident; empty if there is none.
	Runbook string `json:"runbook,omitempty"`

	// These fields list the resources that the finding is about. Their names are not escaped.
	Nodes        []int32  `json:"nodes,omitempty"`
	Topics       []string `json:"topics,omitempty"`
	Groups       []string `json:"groups,omitempty"`
	Transactions []string `json:"transactions,omitempty"` // transactional IDs
	Mirrors      []string `json:"mirrors,omitempty"`

	// heldBytes is the size of the logs that a queue keeps from retention.
	heldBytes int64
}

// SkippedCheck is a check that could not run, or not for the whole cluster.
type SkippedCheck struct {
	Check  string `json:"check"`  // what was not checked, such as "disks"
	Reason string `json:"reason"` // such as "node 2 does not answer"
}

// Severity is how much harm a finding does.
type Severity string

// Severities, the worst first.
const (
	SeverityCritical Severity = "critical" // clients stop or records are lost, now or in hours
	SeverityWarning  Severity = "warning"  // clients are slowed, or may soon be stopped
	SeverityNotice   Severity = "notice"   // the cluster works, but not as well as it could
)

// rank is lower for a worse severity.
func (s Severity) rank() int {
	return slices.Index([]Severity{SeverityCritical, SeverityWarning, SeverityNotice}, s)
}

// FindingKind names a kind of finding for programs. The values do not change.
type FindingKind string

// Kinds of findings. docs/operate/doctor-reference.md has their thresholds.
const (
	FindingNoBroker            FindingKind = "no-broker"
	FindingNoMajority          FindingKind = "no-majority"
	FindingDiskFull            FindingKind = "disk-full"
	FindingDiskFailed          FindingKind = "disk-failed"
	FindingNodeCutOff          FindingKind = "node-cut-off"
	FindingLinkDown            FindingKind = "link-down"
	FindingLinkCongested       FindingKind = "link-congested"
	FindingNATSRouteDown       FindingKind = "nats-route-down"
	FindingSharedAddress       FindingKind = "shared-address"
	FindingNodeOnProbation     FindingKind = "node-on-probation"
	FindingNoReport            FindingKind = "no-report"
	FindingNodeDown            FindingKind = "node-down"
	FindingNodeSilent          FindingKind = "node-silent"
	FindingNoLeader            FindingKind = "no-leader"
	FindingBelowMinISR         FindingKind = "below-min-isr"
	FindingBelowMinRacks       FindingKind = "below-min-racks"
	FindingDamagedLog          FindingKind = "damaged-log"
	FindingDamagedObject       FindingKind = "damaged-object"
	FindingStoreCopied         FindingKind = "store-copied"
	FindingStoreLost           FindingKind = "store-lost"
	FindingStoreMismatch       FindingKind = "store-mismatch"
	FindingStoreDown           FindingKind = "store-down"
	FindingUploadsBehind       FindingKind = "uploads-behind"
	FindingUnfinishedRestore   FindingKind = "unfinished-restore"
	FindingOldBackup           FindingKind = "old-backup"
	FindingSlowDisk            FindingKind = "slow-disk"
	FindingDiskSaturated       FindingKind = "disk-saturated"
	FindingCertificate         FindingKind = "certificate"
	FindingHangingTransaction  FindingKind = "hanging-transaction"
	FindingBlockedRebalance    FindingKind = "blocked-rebalance"
	FindingStuckConsumer       FindingKind = "stuck-consumer"
	FindingUnreadRecords       FindingKind = "unread-records"
	FindingGrowingLag          FindingKind = "growing-lag"
	FindingQueueLosesRecords   FindingKind = "queue-loses-records"
	FindingQueueBacklog        FindingKind = "queue-backlog"
	FindingDeadLettersFail     FindingKind = "dead-letters-fail"
	FindingQueueIndexFull      FindingKind = "queue-index-full"
	FindingQueueRetention      FindingKind = "queue-retention"
	FindingNoDeadLetterTopic   FindingKind = "no-dead-letter-topic"
	FindingMalformedHeaders    FindingKind = "malformed-headers"
	FindingMirrorSourceDown    FindingKind = "mirror-source-down"
	FindingMirrorStopped       FindingKind = "mirror-topic-stopped"
	FindingMirrorLateRecords   FindingKind = "mirror-late-records"
	FindingMirrorBehind        FindingKind = "mirror-behind"
	FindingMirrorIncomplete    FindingKind = "mirror-incomplete"
	FindingMirrorNotReady      FindingKind = "mirror-not-ready"
	FindingMirrorKeepsAccess   FindingKind = "mirror-keeps-access"
	FindingMirrorPaused        FindingKind = "mirror-paused"
	FindingMirrorEnded         FindingKind = "mirror-ended"
	FindingRiskySetting        FindingKind = "risky-setting"
	FindingStateTopicExpires   FindingKind = "state-topic-expires"
	FindingExpiredOnArrival    FindingKind = "expired-on-arrival"
	FindingNodeNotReady        FindingKind = "node-not-ready"
	FindingDiskFilling         FindingKind = "disk-filling"
	FindingSetAside            FindingKind = "records-set-aside"
	FindingOpenPort            FindingKind = "open-port"
	FindingDeletedUsersStay    FindingKind = "deleted-users-stay"
	FindingGroupRulesUnmatched FindingKind = "group-rules-unmatched"
	FindingOldPasswordsStay    FindingKind = "old-passwords-stay"
	FindingMirrorLoginsInClear FindingKind = "mirror-logins-in-clear"
	FindingUnsignedTokens      FindingKind = "unsigned-tokens"
	FindingCrossRackTraffic    FindingKind = "cross-rack-traffic"
	FindingThrottledClients    FindingKind = "throttled-clients"
	FindingFragileQuorum       FindingKind = "fragile-quorum"
	FindingAtMinISR            FindingKind = "at-min-isr"
	FindingOutOfSync           FindingKind = "out-of-sync"
	FindingOneReplica          FindingKind = "one-replica"
	FindingOneRack             FindingKind = "one-rack"
	FindingCrowdedRack         FindingKind = "crowded-rack"
	FindingRackMajority        FindingKind = "rack-majority"
	FindingTwoRacks            FindingKind = "two-racks"
	FindingNoRack              FindingKind = "no-rack"
	FindingRackNames           FindingKind = "rack-names"
	FindingNoSpareRack         FindingKind = "no-spare-rack"
	FindingUnevenRacks         FindingKind = "uneven-racks"
	FindingPreferredRacks      FindingKind = "preferred-racks"
	FindingStuckMove           FindingKind = "stuck-move"
	FindingClock               FindingKind = "clock"
	FindingFewReplicas         FindingKind = "few-replicas"
	FindingMixedVersions       FindingKind = "mixed-versions"
	FindingLevelHeld           FindingKind = "level-held"
	FindingLeaderSkew          FindingKind = "leader-skew"
	FindingReplicaSkew         FindingKind = "replica-skew"
	FindingDiskSkew            FindingKind = "disk-skew"
	FindingPartitionSkew       FindingKind = "partition-skew"
	FindingHotPartition        FindingKind = "hot-partition"

	FindingCertificateRefused FindingKind = "certificate-refused"
	FindingNoTokenKeys        FindingKind = "no-token-keys"
	FindingOldAuthority       FindingKind = "old-ca"

	FindingMemoryFull              FindingKind = "memory-full"
	FindingTooManyProducers        FindingKind = "too-many-producers"
	FindingTooManyGroups           FindingKind = "too-many-groups"
	FindingTooManyTransactionalIDs FindingKind = "too-many-transactional-ids"

	FindingQueueHoldsRetention FindingKind = "queue-holds-retention"
	FindingQueuePaused         FindingKind = "queue-paused"
	FindingQueueTTL            FindingKind = "queue-ttl"

	FindingBudgetFull    FindingKind = "budget-full"
	FindingBudgetFilling FindingKind = "budget-filling"
)

// sortByHarm orders findings by severity, and then by kind.
func sortByHarm(findings []Finding) {
	kinds := []FindingKind{
		FindingNoBroker, FindingNoMajority, FindingDiskFull, FindingDiskFailed,
		FindingNodeCutOff, FindingLinkDown, FindingLinkCongested, FindingNATSRouteDown, FindingSharedAddress,
		FindingNodeDown, FindingNodeSilent, FindingNoReport, FindingNodeOnProbation, FindingNoLeader,
		FindingBelowMinISR, FindingBelowMinRacks, FindingStoreMismatch, FindingStoreLost, FindingDamagedObject, FindingStoreDown, FindingUploadsBehind,
		FindingDamagedLog, FindingSlowDisk, FindingDiskSaturated, FindingCertificate, FindingCertificateRefused,
		FindingOldAuthority, FindingNoTokenKeys, FindingHangingTransaction, FindingBlockedRebalance,
		FindingStuckConsumer, FindingStateTopicExpires, FindingExpiredOnArrival, FindingUnreadRecords,
		FindingGrowingLag,
		FindingMemoryFull, FindingTooManyProducers, FindingTooManyGroups, FindingTooManyTransactionalIDs,
		FindingQueueLosesRecords, FindingQueueBacklog, FindingDeadLettersFail, FindingQueueIndexFull, FindingQueueRetention,
		FindingQueuePaused, FindingQueueHoldsRetention, FindingQueueTTL,
		FindingNoDeadLetterTopic, FindingMalformedHeaders, FindingBudgetFull, FindingBudgetFilling,
		FindingMirrorLateRecords, FindingMirrorSourceDown, FindingMirrorStopped, FindingMirrorBehind, FindingMirrorIncomplete,
		FindingMirrorNotReady, FindingMirrorKeepsAccess, FindingMirrorPaused, FindingMirrorEnded,
		FindingNodeNotReady, FindingDiskFilling, FindingSetAside, FindingOpenPort, FindingFragileQuorum, FindingAtMinISR, FindingOutOfSync,
		FindingStoreCopied, FindingUnfinishedRestore, FindingOldBackup,
		FindingOneReplica, FindingRiskySetting, FindingUnsignedTokens, FindingGroupRulesUnmatched,
		FindingDeletedUsersStay, FindingOldPasswordsStay, FindingMirrorLoginsInClear,
		FindingRackNames, FindingNoRack, FindingRackMajority, FindingTwoRacks, FindingOneRack, FindingCrowdedRack, FindingNoSpareRack,
		FindingUnevenRacks, FindingPreferredRacks, FindingCrossRackTraffic, FindingThrottledClients,
		FindingStuckMove, FindingClock, FindingFewReplicas, FindingMixedVersions, FindingLevelHeld,
		FindingHotPartition, FindingLeaderSkew, FindingReplicaSkew, FindingDiskSkew, FindingPartitionSkew,
	}
	slices.SortStableFunc(findings, func(a, b Finding) int {
		return cmp.Or(
			cmp.Compare(a.Severity.rank(), b.Severity.rank()),
			cmp.Compare(slices.Index(kinds, a.Kind), slices.Index(kinds, b.Kind)))
	})
}
