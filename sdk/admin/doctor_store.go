package admin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// Thresholds for the object store and for backups.
const (
	// storeFailingMin leaves out a failure that the node's next try has ended.
	storeFailingMin = 10 * time.Second
	// uploadDelayMax is how long an upload may be overdue.
	uploadDelayMax = 5 * time.Minute
	// backupAgeMax lets weekly backups pass.
	backupAgeMax = 8 * 24 * time.Hour
)

// store returns the node's report of its object store; nil if it has none or has not reported.
func (n nodeFacts) store() *vitals.Store {
	if n.vitals == nil {
		return nil
	}
	return n.vitals.Store
}

// StoreTrouble returns the kind of finding for which a node's uploads do not proceed. It is empty
// if they do, and for nil.
func StoreTrouble(s *vitals.Store) FindingKind {
	switch {
	case s == nil:
	case s.Refusal != "":
		return FindingStoreLost
	case s.Failing >= storeFailingMin:
		return FindingStoreDown
	case s.Uploads.Age >= s.Uploads.Interval+uploadDelayMax:
		return FindingUploadsBehind
	}
	return ""
}

// checkUploads returns one finding for each cause that stops the uploads of nodes.
func (f *clusterFacts) checkUploads() (findings []Finding) {
	for _, found := range []Finding{
		{Kind: FindingStoreLost, Severity: SeverityCritical,
			Summary: "This cluster does not hold its object store, so it uploads and deletes nothing.",
			Remedy:  "Fix the error that the node reports. Each cluster needs its own prefix: see docs/operate/storage.md."},
		{Kind: FindingStoreDown, Severity: SeverityWarning,
			Summary: "The object store fails, so records stay on disk, and those that are only in the store may be unreadable.",
			Remedy:  "Fix what the error names: the store, an object, the network or the credentials. The nodes then resume automatically."},
		{Kind: FindingUploadsBehind, Severity: SeverityWarning,
			Summary: "Uploads to the object store are behind, so records stay on disk.",
			Remedy: "Look for 'object store not updated' in the node's log. Otherwise check the store's speed, and the limit " +
				"remote.log.manager.copy.max.bytes.per.second."},
	} {
		var causes, waiting []string
		for _, m := range f.Nodes {
			s := f.nodes[m.ID].store()
			if StoreTrouble(s) != found.Kind {
				continue
			}
			found.Nodes = append(found.Nodes, m.ID)
			causes = append(causes, troubleEvidence(m.ID, s))
			if s.Uploads.Bytes == 0 {
				continue
			}
			line, isUrgent := waitingEvidence(m.ID, s.Uploads, f.nodes[m.ID].disk())
			waiting = append(waiting, line)
			if isUrgent {
				found.Severity = SeverityCritical
			}
		}
		if len(found.Nodes) > 0 {
			found.Evidence = slices.Concat(firstLines(causes), firstLines(waiting))
			findings = append(findings, found)
		}
	}
	return findings
}

func troubleEvidence(id int32, s *vitals.Store) string {
	switch StoreTrouble(s) {
	case FindingStoreLost:
		return fmt.Sprintf("Node %d reports of %s: %s.", id, s.URL, s.Refusal)
	case FindingStoreDown:
		return fmt.Sprintf("Requests of node %d to %s have failed for %s: %s.", id, s.URL, text.Duration(s.Failing.Round(time.Second)), s.Failure)
	}
	return fmt.Sprintf("Records of %s have waited on node %d for %s; an upload is due after %s.", cmp.Or(s.Uploads.Oldest, "a partition"), id,
		roughDuration(s.Uploads.Age), text.Duration(s.Uploads.Interval))
}

// waitingEvidence describes how near a disk is to full while nothing leaves it. isUrgent is set if
// that is hours away.
func waitingEvidence(id int32, u vitals.Uploads, d vitals.Disk) (line string, isUrgent bool) {
	line = fmt.Sprintf("Node %d has %s to upload", id, text.Bytes(u.Bytes))
	if d.Size == 0 {
		return line + ".", false
	}
	line += fmt.Sprintf(", and %s of %s free", text.Bytes(d.Free), text.Bytes(d.Size))
	rate := float64(u.Bytes) / max(u.Age, time.Minute).Seconds()
	if d.GrowthSpan >= growthSpanMin { // it includes the replicas that the node follows
		rate = max(rate, d.Growth)
	}
	if seconds := float64(d.Free) / rate; seconds < (forecastReach * time.Hour).Seconds() {
		left := time.Duration(seconds * float64(time.Second))
		return line + ": its disk will be full in about " + roughDuration(left) + ".", left < fullSoon
	}
	return line + ".", false
}

// checkCopies reports a store on which an older copy of the cluster has started.
func (f *clusterFacts) checkCopies() []Finding {
	for _, m := range f.Nodes {
		if s := f.nodes[m.ID].store(); s != nil && s.IsCopied {
			return []Finding{{Kind: FindingStoreCopied, Severity: SeverityWarning,
				Summary:  "An older copy of this cluster has started on its object store, so no object is deleted.",
				Evidence: []string{fmt.Sprintf("Node %d finds the object claims/copied in %s.", m.ID, s.URL)},
				Remedy: "Make sure that only one of the two uses the store, and that its retention is right. " +
					"Then delete that object; this finding clears within a minute."}}
		}
	}
	return nil
}

// checkStoreAgreement finds nodes without the object store of the others. That matters only once
// topics are tiered.
func (f *clusterFacts) checkStoreAgreement() []Finding {
	reports := f.reports()
	if !slices.ContainsFunc(reports, func(v *NodeVitals) bool { return v.HasTieredTopics }) {
		return nil
	}
	agreeing := func(a *NodeVitals) (ids []int32) {
		for _, b := range reports {
			if isSameStore(a.Store, b.Store) {
				ids = append(ids, b.ID)
			}
		}
		return ids
	}
	usual := slices.MaxFunc(reports, func(a, b *NodeVitals) int { return cmp.Compare(len(agreeing(a)), len(agreeing(b))) })
	found := Finding{Kind: FindingStoreMismatch, Severity: SeverityCritical,
		Summary: "Topics are tiered, but not all nodes have the cluster's object store, so some records cannot be read.",
		Remedy: "Give all nodes the same remote.storage.url and remote.storage.endpoint, and restart those that change. " +
			"A directory must be shared by all nodes. Copy the objects below topics/ that a node has uploaded to another store."}
	for _, v := range reports {
		switch {
		case v.Store == nil:
			found.Evidence = append(found.Evidence, fmt.Sprintf("Node %d has no remote.storage.url.", v.ID))
		case isSameStore(v.Store, usual.Store):
			continue
		case v.Store.URL == usual.Store.URL:
			found.Evidence = append(found.Evidence, fmt.Sprintf("Node %d finds another store at %s.", v.ID, v.Store.URL))
		default:
			found.Evidence = append(found.Evidence, fmt.Sprintf("Node %d has %s.", v.ID, v.Store.URL))
		}
		found.Nodes = append(found.Nodes, v.ID)
	}
	if len(found.Nodes) == 0 {
		return checkStoreAddresses(reports)
	}
	found.Evidence = firstLines(found.Evidence)
	if usual.Store != nil {
		found.Evidence = append(found.Evidence, fmt.Sprintf("The store of %s is %s.", nodesInWords(agreeing(usual)), usual.Store.URL))
	}
	return []Finding{found}
}

// checkStoreAddresses warns of nodes that find the same claims at different addresses, since a copy
// of the store has them too.
func checkStoreAddresses(reports []*NodeVitals) []Finding {
	found := Finding{Kind: FindingStoreMismatch, Severity: SeverityWarning,
		Summary: "The nodes have different addresses for the object store. If one is a copy, each lacks the uploads to the other.",
		Remedy: "Give all nodes the same remote.storage.url and remote.storage.endpoint. Keep both places until they have started with " +
			"it, and copy the objects below topics/ that only one has."}
	nodes := map[string][]int32{}
	for _, v := range reports {
		address := v.Store.URL
		if v.Store.Endpoint != "" {
			address += " at " + v.Store.Endpoint
		}
		nodes[address] = append(nodes[address], v.ID)
	}
	if len(nodes) < 2 {
		return nil
	}
	for _, address := range slices.Sorted(maps.Keys(nodes)) {
		found.Evidence = append(found.Evidence, fmt.Sprintf("The store of %s is %s.", nodesInWords(nodes[address]), address))
	}
	found.Evidence = firstLines(found.Evidence)
	return []Finding{found}
}

// isSameStore compares the URLs only if marks are missing: one store can have several URLs, and one
// URL can name a directory on each machine.
func isSameStore(a, b *vitals.Store) bool {
	switch {
	case a == nil || b == nil:
		return false
	case len(a.Marks) == 0 || len(b.Marks) == 0:
		return a.URL == b.URL
	}
	return slices.ContainsFunc(a.Marks, func(mark string) bool { return slices.Contains(b.Marks, mark) })
}

// checkObjects lists the damaged and missing objects that reads and the collector have met.
func (f *clusterFacts) checkObjects() []Finding {
	found := Finding{Kind: FindingDamagedObject, Severity: SeverityCritical,
		Summary: "Objects in the store are damaged or missing, so their records cannot be read.",
		Remedy: "A replica that has all records of an object uploads it again. " +
			"If this finding lasts for more than a minute, restore the objects from an earlier version or a copy " +
			"of the bucket. Otherwise move consumers past the offsets; a backup may still have the records."}
	var ranges []vitals.DamagedRange
	var unnamed []string
	for _, m := range f.Nodes {
		if s := f.nodes[m.ID].store(); s != nil && s.DamagedRanges > 0 {
			found.Nodes = append(found.Nodes, m.ID)
			ranges = append(ranges, s.Damaged...)
			if more := s.DamagedRanges - len(s.Damaged); more > 0 {
				unnamed = append(unnamed, fmt.Sprintf("Node %d has found %s that only its log names.", m.ID, text.Plural(more, "range")))
			}
		}
	}
	if len(found.Nodes) == 0 {
		return nil
	}
	slices.SortFunc(ranges, func(a, b vitals.DamagedRange) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Last, b.Last))
	})
	ranges = slices.Compact(ranges)
	var cuts []string
	for i, r := range ranges {
		line := fmt.Sprintf("Offsets %d to %d of %s/%d: %s", r.First, r.Last, r.Topic, r.Partition, r.Cause)
		if r.Object != "" {
			line += " (" + r.Object + ")"
		}
		found.Evidence = append(found.Evidence, line+".")
		found.Topics = append(found.Topics, r.Topic)
		if i == len(ranges)-1 || ranges[i+1].Topic != r.Topic || ranges[i+1].Partition != r.Partition {
			cuts = append(cuts, fmt.Sprintf("%s/%d=%d", r.Topic, r.Partition, r.Last+1))
		}
	}
	found.Topics = slices.Compact(found.Topics)
	found.Evidence = append(firstLines(found.Evidence), unnamed...)
	if len(cuts) > 0 {
		found.Remedy += " As a last resort, delete each partition's records up to that point, " +
			"which also removes the intact records before it from the store and all disks:"
		found.Commands = []string{f.command("topic delete-records", cuts)}
	}
	return []Finding{found}
}

// checkRestores finds topics that are being restored. No node knows whether the command still runs.
func (f *clusterFacts) checkRestores() []Finding {
	for _, m := range f.Nodes {
		if v := f.nodes[m.ID].vitals; v != nil && len(v.Restoring) > 0 && m.State == Alive {
			return []Finding{{Kind: FindingUnfinishedRestore, Severity: SeverityWarning, Topics: v.Restoring,
				Summary:  fmt.Sprintf("The restore of %s is not finished.", text.List(v.Restoring)),
				Evidence: []string{countWithVerb(len(v.Restoring), "topic", "is", "are") + " closed to clients until then."},
				Remedy:   "If 'troupe restore' is no longer running, run it again with the same arguments to resume. Or delete the topics."}}
		}
	}
	return nil
}

// checkBackupAge judges only a cluster that has had a backup.
func (f *clusterFacts) checkBackupAge() []Finding {
	for _, m := range f.Nodes {
		n := f.nodes[m.ID]
		last := parseBackup(n.settings[lastBackupSetting])
		if last == nil || last.Time.IsZero() || n.vitals == nil {
			continue
		}
		age := n.vitals.Clock.Sub(last.Time)
		if age < backupAgeMax {
			return nil
		}
		return []Finding{{Kind: FindingOldBackup, Severity: SeverityWarning,
			Summary:  fmt.Sprintf("The last backup is %s old.", roughDuration(age)),
			Evidence: []string{fmt.Sprintf("It is %s in %s, from %s.", last.ID, last.URL, last.Time.UTC().Format(time.RFC3339))},
			Remedy: "Check the backup job. If you stopped backups on purpose, 'troupe config unset broker default backup.last' clears this finding. " +
				"To make one now:",
			Commands: []string{f.command("backup create", []string{last.URL})}}}
	}
	return nil
}
