package admin

import (
	"fmt"

	"github.com/troupe-broker/troupe/sdk/vitals"
)

const (
	// fullInodes is about what a new partition needs.
	fullInodes = 8
	// A disk is nearly out of inodes with less than a twentieth and less than lowInodes free.
	lowInodes = 100_000
)

func isOutOfInodes(d vitals.Disk) bool { return d.Inodes > 0 && d.FreeInodes < fullInodes }

// checkInodes finds a disk that can take few or no more files, whatever its free space is.
func (f *clusterFacts) checkInodes(id int32, d vitals.Disk) []Finding {
	found := Finding{Kind: FindingDiskFilling, Severity: SeverityWarning, Nodes: []int32{id},
		Summary:  fmt.Sprintf("The disk of node %d is nearly out of inodes.", id),
		Evidence: []string{fmt.Sprintf("%d of %d inodes are free at %s.", d.FreeInodes, d.Inodes, d.Path)},
		Remedy: "Find what has many files on that file system (du --inodes -x). Delete other programs' files, " +
			"delete unused topics with --purge, or enlarge it. A larger segment.bytes or segment.ms makes fewer files."}
	if deleted, _ := f.deletedOn(id); len(deleted) > 0 {
		found.Evidence = append(found.Evidence, fmt.Sprintf("%s files there until a purge: see 'troupe topic list --deleted'.",
			countWithVerb(len(deleted), "deleted topic", "keeps", "keep")))
	}
	switch {
	case isOutOfInodes(d):
		found.Kind = FindingDiskFull
		found.Severity = SeverityCritical
		found.Summary = fmt.Sprintf("The disk of node %d is out of inodes, so it cannot create files.", id)
		return []Finding{f.withConsequences(f.withDrain(found))}
	case d.FreeInodes < min(d.Inodes/20, lowInodes):
		return []Finding{found}
	}
	return nil
}

// lacksOnlyInodes reports whether a disk is out of inodes and has space. File systems that allocate
// inodes on demand run out of both together.
func lacksOnlyInodes(d vitals.Disk) bool {
	return isOutOfInodes(d) && d.Free >= max(d.Reserve, fullBytes)
}
