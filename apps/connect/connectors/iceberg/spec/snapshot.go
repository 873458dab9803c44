package spec

import (
	"strconv"
)

// Snapshot is the set of a table's files after a commit.
type Snapshot struct {
	ID int64 `json:"snapshot-id"`
	// ParentID is 0 for the first snapshot.
	ParentID int64 `json:"parent-snapshot-id,omitempty"`
	// SequenceNumber is 0 in format 1.
	SequenceNumber int64             `json:"sequence-number,omitempty"`
	TimestampMS    int64             `json:"timestamp-ms"`
	ManifestList   string            `json:"manifest-list,omitempty"`
	Summary        map[string]string `json:"summary,omitempty"`
	SchemaID       *int              `json:"schema-id,omitempty"`
	// Manifests stands for ManifestList in the oldest tables.
	Manifests []string `json:"manifests,omitempty"`
}

// Summarize returns the summary of a snapshot. It has the totals that the parent has.
func Summarize(operation string, parent *Snapshot, added, removed []DataFile) map[string]string {
	summary := map[string]string{"operation": operation}
	plus, minus := countFiles(added), countFiles(removed)
	for name, n := range plus {
		summary["added-"+name] = strconv.FormatInt(n, 10)
	}
	for name, n := range minus {
		verb := "removed-"
		if name == "records" || name == "data-files" {
			verb = "deleted-"
		}
		summary[verb+name] = strconv.FormatInt(n, 10)
	}
	totals := []string{"records", "files-size", "data-files", "delete-files", "position-deletes", "equality-deletes"}
	for _, name := range totals {
		before := "0"
		if parent != nil {
			before = parent.Summary["total-"+name]
		}
		if n, err := strconv.ParseInt(before, 10, 64); err == nil {
			summary["total-"+name] = strconv.FormatInt(n+plus[name]-minus[name], 10)
		}
	}
	return summary
}

func countFiles(files []DataFile) map[string]int64 {
	counts := map[string]int64{}
	for _, f := range files {
		counts["files-size"] += f.Bytes
		if f.Content == Data {
			counts["data-files"]++
			counts["records"] += f.Records
			continue
		}
		kind := "position"
		if f.Content == EqualityDeletes {
			kind = "equality"
		}
		counts["delete-files"]++
		counts[kind+"-delete-files"]++
		counts[kind+"-deletes"] += f.Records
	}
	return counts
}
