package admin

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// Thresholds for disks. Medians ignore the single slow syncs of a busy machine.
const (
	hangingSync = 5 * time.Second
	// slowRecentMedian counts only if the recent syncs have taken slowRecentSum together.
	slowRecentMedian = 500 * time.Millisecond
	slowRecentSum    = 3 * time.Second
	// slowMedian counts only for slowCount syncs or more.
	slowMedian = 100 * time.Millisecond
	slowCount  = 100
	// saturatedWait is the wait from which a disk at its limit is a finding.
	saturatedWait = 100 * time.Millisecond
	// fullOperationBytes is the mean size from which operations are too large to be the limit. A node
	// cannot always tell the two limits apart below it.
	fullOperationBytes = 192 << 10
	// fullBytes is the free space below which a disk is full, as it is for a node. Not every node
	// reports that.
	fullBytes = 1 << 20
)

// disk returns the node's report of its disk, which is empty if there is none.
func (n nodeFacts) disk() vitals.Disk {
	if n.vitals == nil {
		return vitals.Disk{}
	}
	return n.vitals.Disk
}

// directories returns the data directories, from the node's report if there is one.
func (n nodeFacts) directories() []logDir {
	if n.vitals == nil {
		return n.dirs
	}
	d := n.disk()
	return []logDir{{d.Path, d.Size, d.Free, d.Failed}}
}

func (n nodeFacts) fullDir() (logDir, bool) {
	for _, d := range n.directories() {
		if n.disk().Full || d.size > 0 && d.free < fullBytes {
			return d, true
		}
	}
	return logDir{}, false
}

func (n nodeFacts) failedDir() (logDir, bool) {
	dirs := n.directories()
	if at := slices.IndexFunc(dirs, func(d logDir) bool { return d.offline }); at >= 0 {
		return dirs[at], true
	}
	return logDir{}, false
}

// hasDiskFault reports whether the disk stops the node's replicas.
func (n nodeFacts) hasDiskFault() bool {
	_, full := n.fullDir()
	_, failed := n.failedDir()
	return full || failed || isOutOfInodes(n.disk()) || n.disk().Syncing >= hangingSync
}

// checkDisks returns the worst finding about each node's syncs, and that about its space.
func (f *clusterFacts) checkDisks() (findings []Finding) {
	for _, m := range f.Nodes {
		n := f.nodes[m.ID]
		if d, failed := n.failedDir(); failed {
			findings = append(findings, f.withConsequences(Finding{Kind: FindingDiskFailed, Severity: SeverityCritical, Nodes: []int32{m.ID},
				Summary: fmt.Sprintf("The disk of node %d has failed.", m.ID), Evidence: []string{"Nothing more is stored in " + d.path + "."},
				Remedy: "Check the kernel's log and start the node again. " +
					"If the disk is broken, replace it: see docs/operate/nodes.md."}))
			continue
		}
		if d := n.disk(); d.FailedReplicas > 0 {
			findings = append(findings, replicasFailed(m.ID, d))
		}
		if d, full := n.fullDir(); full && !lacksOnlyInodes(n.disk()) {
			findings = append(findings, f.diskFull(m.ID, d))
			continue
		}
		shortage := f.checkSpace(m.ID)
		if len(shortage) == 0 || isOutOfInodes(n.disk()) {
			shortage = f.checkInodes(m.ID, n.disk())
		}
		findings = slices.Concat(findings, f.checkSyncs(m.ID, n.disk()), checkSaturation(m.ID, n.disk()), shortage)
	}
	return findings
}

func replicasFailed(id int32, d vitals.Disk) Finding {
	replicas := text.Plural(d.FailedReplicas, "replica")
	return Finding{Kind: FindingDiskFailed, Severity: SeverityCritical, Nodes: []int32{id},
		Summary:  fmt.Sprintf("Node %d has stopped %s after repeated errors.", id, replicas),
		Evidence: []string{fmt.Sprintf("It has had %s in %s.", text.Plural(d.FailedSyncs, "failed sync"), d.Path)},
		Remedy:   `Search the node's log for "replica failed too often", fix the cause, and restart the node.`}
}

// withDrain adds the command that empties the node of a finding, if other nodes can take over.
func (f *clusterFacts) withDrain(found Finding) Finding {
	moves, err := f.planDrain(found.Nodes[0], false, nil, &partitionLoads{})
	toImpaired := func(m Move) bool { return slices.ContainsFunc(m.Replicas, f.isImpaired) }
	if err == nil && len(moves) > 0 && !slices.ContainsFunc(moves, toImpaired) && !f.hasNoController() {
		found.Remedy += " Or move the node's replicas away:"
		found.Commands = []string{f.command("node drain", nodeNumbers(found.Nodes), "--wait")}
	}
	return found
}

func (f *clusterFacts) checkSyncs(id int32, d vitals.Disk) []Finding {
	found := Finding{Kind: FindingSlowDisk, Severity: SeverityWarning, Nodes: []int32{id},
		Summary: fmt.Sprintf("The disk of node %d is slow, and every acknowledgement waits for it.", id),
		Remedy:  "Find what else is using the disk of " + d.Path + " (iostat -x 1), and check the kernel's log and the volume's IOPS limit."}
	describe := func(s vitals.Syncs, span string) []string {
		return []string{fmt.Sprintf("%s in the last %s took %s on average; a good disk needs under 10 ms.",
			text.Plural(s.Count, "sync"), span, text.Duration(s.Mean))}
	}
	switch recent := d.RecentSyncs; {
	case d.Syncing >= hangingSync:
		found.Severity = SeverityCritical
		found.Summary = fmt.Sprintf("The disk of node %d hangs.", id)
		found.Evidence = []string{fmt.Sprintf("A sync or write has not ended after %s.", text.Duration(d.Syncing))}
		return []Finding{f.withConsequences(f.withDrain(found))}
	case recent.P50 >= slowRecentMedian && recent.Mean*time.Duration(recent.Count) >= slowRecentSum:
		found.Evidence = describe(recent, "ten seconds")
	case d.Syncs.P50 >= slowMedian && d.Syncs.Count >= slowCount && (recent.Count == 0 || recent.P50 >= slowMedian):
		found.Evidence = describe(d.Syncs, "five minutes")
	default:
		return nil
	}
	if f.isOnProbation(id) {
		found.Summary = fmt.Sprintf("The disk of node %d is slow, so the node has stepped aside.", id)
		found = f.withConsequences(found)
	}
	return []Finding{f.withDrain(found)}
}

// checkSaturation finds a disk that has used up a budget, and the topics that use it.
func checkSaturation(id int32, d vitals.Disk) []Finding {
	s := d.Saturation
	if s == nil || s.Wait < saturatedWait {
		return nil
	}
	found := Finding{Kind: FindingDiskSaturated, Severity: SeverityWarning, Nodes: []int32{id},
		Summary: fmt.Sprintf("The disk of node %d is at its limit of %s a second, and writes wait %s for it.",
			id, s.Budget, text.Duration(s.Wait)),
		Evidence: []string{fmt.Sprintf(
			"The node writes %s a second, in about %s. Reads and the file system's own operations come on top.",
			text.Bytes(s.Bytes), text.Plural(int(s.Operations), "operation"))},
		Remedy: "Raise the throughput of the volume with " + d.Path + ", or add nodes. Or have producers compress, or set quotas."}
	if s.Budget == vitals.OperationsBudget {
		found.Remedy = "Raise the IOPS of the volume with " + d.Path + ", or add nodes. Or have producers send larger batches."
	}
	if s.Budget == vitals.BytesBudget && s.Bytes < s.Operations*fullOperationBytes {
		found.Evidence = append(found.Evidence,
			"Operations of this size can use up the IOPS too: compare both figures with the volume's limits.")
	}
	for _, t := range s.Topics {
		found.Topics = append(found.Topics, t.Topic)
		found.Evidence = append(found.Evidence,
			fmt.Sprintf("Topic %s uses %.0f %% of the %s.", t.Topic, 100*t.Share, s.Budget))
	}
	return []Finding{found}
}

// checkDamage finds damaged logs, and records that replicas have given up.
func (f *clusterFacts) checkDamage() (findings []Finding) {
	aside := Finding{Kind: FindingSetAside, Severity: SeverityWarning,
		Summary: "Replicas have set records aside that their leaders lack, so consumers do not get them.",
		Remedy:  "List the files on each node's machine, write them back once with 'troupe salvage produce', and delete them:"}
	for _, m := range f.Nodes {
		d := f.nodes[m.ID].disk()
		if d.SetAsideRecords > 0 {
			aside.Nodes = append(aside.Nodes, m.ID)
			aside.Evidence = append(aside.Evidence, fmt.Sprintf("Node %d has set %s aside.", m.ID, text.Plural(d.SetAsideRecords, "record")))
			aside.Commands = append(aside.Commands, text.Command{Name: "troupe salvage list", Flags: []string{"--data", d.Path}}.String())
		}
		if d.DamagedRanges == 0 {
			continue
		}
		damaged := f.partitionsWhere(func(s Partition) bool { return slices.Contains(d.Damaged, s.Name()) })
		findings = append(findings, Finding{Kind: FindingDamagedLog, Severity: SeverityCritical, Nodes: []int32{m.ID}, Topics: damaged.topics(),
			Summary:  fmt.Sprintf("Node %d has damaged logs that are not repaired yet.", m.ID),
			Evidence: []string{fmt.Sprintf("%s cannot be read, in %s.", text.Plural(d.DamagedRanges, "range"), text.List(d.Damaged))},
			Remedy: "Check the disk. The node copies the ranges from another live replica, which in a compacted topic " +
				"must be whole up to the last removed tombstone. " +
				"If there is none, stop the node, find the files with 'troupe log verify --data DIRECTORY', and restore them from a backup. " +
				"If all replicas lack their oldest records, 'troupe topic delete-records' lets readers begin after them."})
	}
	if len(aside.Nodes) > 0 {
		findings = append(findings, aside)
	}
	return findings
}
