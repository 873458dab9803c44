package maintain

import (
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
)

const (
	// hourlyPrefix and a time in UTC name a tag that the sink expires: a stored format.
	hourlyPrefix = "troupe_hourly_"
	hourMS       = 3600_000
	// hourlyRefAgeMS keeps other programs from expiring such a tag. If Java's expiry removes the
	// last tag, it takes that snapshot for rolled back, and can delete files that are still live.
	hourlyRefAgeMS = 100 * 365 * 24 * hourMS
)

func isHourlyTag(name string, ref spec.Ref) bool {
	return ref.Type == "tag" && strings.HasPrefix(name, hourlyPrefix)
}

// planTags saves the last snapshot of each hour, and the table's first, from expiring before ageMS.
// It returns their tags, and the snapshots that still expire.
func planTags(m *spec.Metadata, branch string, expiring []*spec.Snapshot,
	nowMS, ageMS int64) (tags []spec.Update, rest []*spec.Snapshot) {
	isWanted, laterMS := map[int64]bool{}, nowMS
	for _, s := range table.Ancestors(m, m.Head(branch)) {
		// A compaction has no offsets, from which the sink would continue after a rollback.
		if s.Summary["operation"] != "replace" {
			isWanted[s.ID] = nowMS-s.TimestampMS <= ageMS && (s.TimestampMS/hourMS < laterMS/hourMS || s.ParentID == 0)
			laterMS = s.TimestampMS
		}
	}
	for _, s := range expiring {
		name := hourlyPrefix + time.UnixMilli(s.TimestampMS).UTC().Format("20060102_150405")
		if branch != spec.MainBranch {
			name += "_" + branch
		}
		_, isTaken := m.Refs[name]
		isTaken = isTaken || slices.ContainsFunc(tags, func(u spec.Update) bool { return u.RefName == name })
		if !isWanted[s.ID] || isTaken {
			rest = append(rest, s)
			continue
		}
		tags = append(tags, spec.SetRef(name, spec.Ref{Type: "tag", SnapshotID: s.ID, MaxRefAgeMS: hourlyRefAgeMS}))
	}
	return tags, rest
}
