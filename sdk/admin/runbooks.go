package admin

const runbooksURL = "https://github.com/troupe-broker/troupe/blob/main/docs/runbooks.md"

// runbooks has the anchors in docs/runbooks.md.
var runbooks = map[FindingKind]string{
	FindingDiskFull:                "disk-full",
	FindingDiskFilling:             "disk-filling",
	FindingSlowDisk:                "slow-or-hanging-disk",
	FindingDiskSaturated:           "disk-at-its-limit",
	FindingDiskFailed:              "failed-disk",
	FindingNodeDown:                "node-down",
	FindingNodeCutOff:              "cut-off-node",
	FindingLinkDown:                "cut-link",
	FindingLinkCongested:           "congested-link",
	FindingNATSRouteDown:           "blocked-nats-route",
	FindingNoMajority:              "lost-quorum",
	FindingNoReport:                "no-report",
	FindingNodeSilent:              "no-report",
	FindingSharedAddress:           "shared-address",
	FindingNodeOnProbation:         "node-on-probation",
	FindingTooManyProducers:        "producer-flood",
	FindingTooManyGroups:           "group-flood",
	FindingMemoryFull:              "memory-full",
	FindingTooManyTransactionalIDs: "transactional-id-flood",
	FindingQueueHoldsRetention:     "queue-holds-retention",
	FindingBudgetFull:              "budget-full",
	FindingBudgetFilling:           "budget-full",
	FindingCertificateRefused:      "refused-certificate",
	FindingStateTopicExpires:       "state-topics",
	FindingExpiredOnArrival:        "expiring-records",
}

// Runbook returns the URL of the runbook for findings of this kind; empty if there is none.
func (k FindingKind) Runbook() string {
	if anchor := runbooks[k]; anchor != "" {
		return runbooksURL + "#" + anchor
	}
	return ""
}
