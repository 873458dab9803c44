//go:build integration

package kinds

// operation is a column of the table.
type operation struct {
	// name is one word, for flags, subtests and the column's head.
	name string
	// steps describes it in the manual's page.
	steps string
	// perform begins and ends with running workloads and a healthy cluster of three nodes.
	perform func(*run)
	// needsLastLevel is set if the cluster must have the feature level of the last release.
	needsLastLevel bool
	// raisesLevel is set if the cluster has the newest level afterwards.
	raisesLevel bool
}

var allOperations = []operation{
	{name: "restart", perform: (*run).restartNodes,
		steps: "A [rolling restart](../operate/upgrade.md#rolling-restart) of all nodes."},
	{name: "balance", perform: (*run).drainAndBalance,
		steps: "A fourth node joins, and another is [drained](../operate/nodes.md#decommission-a-node) " +
			"and returned to service. " +
			"The cluster is [balanced](../operate/balance.md), and the fourth node is decommissioned."},
	{name: "disk", perform: (*run).replaceDisk,
		steps: "A node is killed, [returns with an empty disk](../operate/nodes.md#replace-a-node), and leads again."},
	{name: "rack", perform: (*run).loseRack,
		steps: "A [rack is lost](../operate/racks.md#when-a-zone-is-lost). " +
			"The workloads are also checked before it returns."},
	{name: "partitions", perform: (*run).addPartitions,
		steps: "The workload's [topics](../develop/topics.md) each get another partition. Not tried for NATS streams " +
			"that would [become several](../develop/nats-reference.md#several-partitions)."},
	{name: "recreate", perform: (*run).recreate,
		steps: "Everything is deleted, and created again under the same names. Nothing old may reappear."},
	{name: "undelete", perform: (*run).undelete,
		steps: "All topics are deleted, and new ones take their names for a moment. After a rolling restart, " +
			"the old topics are [undeleted](../operate/undelete.md)."},
	{name: "restore", perform: (*run).backUpAndRestore,
		steps: "A full and an incremental [backup](../operate/backup.md) are taken under load, " +
			"and restored to a new cluster."},
	{name: "promotion", perform: (*run).promoteStandby,
		steps: "A new cluster [mirrors](../operate/mirrors.md) the old one and is promoted. Nothing may be lost."},
	{name: "failover", perform: disaster{roundTrip: distance}.perform,
		steps: "The [disaster recovery](../operate/disaster-recovery.md) runbook, " +
			"over a round trip of 60 ms: a failover that " +
			"loses the newest records, a failback, a promotion, and a new mirror on the standby."},
	{name: "pause", perform: disaster{hasPauses: true}.perform,
		steps: "The same runbook without the distance. The link stalls once, and the failback waits until " +
			"retention has deleted the old primary's short-lived records."},
	{name: "upgrade", perform: (*run).upgrade, needsLastLevel: true, raisesLevel: true,
		steps: "A [rolling upgrade](../operate/upgrade.md#rolling-upgrade) from 0.7.0, " +
			"which then raises the feature level."},
	{name: "rollback", perform: (*run).rollBack, needsLastLevel: true,
		steps: "An upgrade with a held level, and a [rollback](../operate/upgrade.md#roll-back) " +
			"of nodes and workers to 0.7.0."},
}
