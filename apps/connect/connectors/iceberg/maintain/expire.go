package maintain

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
)

const (
	// historyMax is the number of snapshots that each task keeps by default in the sink's own table.
	historyMax = 100
	// Snapshots expire once there are expiredMin of them, or after expiryInterval.
	expiredMin, expiredMax = 10, 500
	expiryInterval         = 10 * time.Minute
	// pruneProperty makes a catalog delete its own old metadata files.
	pruneProperty = "write.metadata.delete-after-commit.enabled"
)

// planExpiry returns the refs and the snapshots that are past their retention. The snapshots are
// the oldest first, because only a tag may hold a snapshot before a gap: Java takes any other for
// rolled back, and deletes its files.
func planExpiry(m *spec.Metadata, branch string, p policy, nowMS int64) (refs []string, snapshots []*spec.Snapshot) {
	isKept, isOnBranch := map[int64]bool{}, map[int64]bool{}
	for name, ref := range m.Refs {
		ageMaxMS := cmp.Or(ref.MaxRefAgeMS, p.refAgeMS)
		if isHourlyTag(name, ref) {
			ageMaxMS = p.snapshotAgeMS
		}
		isOld := nowMS-m.Head(name).TimestampMS > ageMaxMS
		if isOld && name != spec.MainBranch && name != branch {
			refs = append(refs, name)
			continue
		}
		isKept[ref.SnapshotID] = true
		if ref.Type == "tag" {
			continue
		}
		isCounted := name == branch && !p.hasAge && ref.MaxSnapshotAgeMS == 0
		keeps := true
		for i, s := range table.Ancestors(m, m.Head(name)) {
			isYoung := nowMS-s.TimestampMS <= cmp.Or(ref.MaxSnapshotAgeMS, p.snapshotAgeMS)
			isNeeded := int64(i) < cmp.Or(int64(ref.MinSnapshotsToKeep), p.snapshotsMin)
			keeps = keeps && (isNeeded || (isYoung && (!isCounted || i < p.snapshotsMax)))
			isKept[s.ID] = isKept[s.ID] || keeps
			isOnBranch[s.ID] = true
		}
	}
	for _, s := range m.Snapshots {
		if !isKept[s.ID] && (isOnBranch[s.ID] || nowMS-s.TimestampMS > p.snapshotAgeMS) {
			snapshots = append(snapshots, s)
		}
	}
	slices.SortStableFunc(snapshots, func(a, b *spec.Snapshot) int {
		return cmp.Or(cmp.Compare(a.SequenceNumber, b.SequenceNumber), cmp.Compare(a.TimestampMS, b.TimestampMS))
	})
	return refs, snapshots
}

// expirer removes snapshots from the metadata. The collector deletes their files later.
type expirer struct {
	options Options
	// last is the time of the last commit.
	last time.Time
	// hasAskedToPrune keeps a catalog that refuses pruneProperty from blocking every expiry.
	hasAskedToPrune bool
}

func (e *expirer) run(ctx context.Context, t *table.Table, now time.Time) (hasMore bool, err error) {
	change, err := e.plan(t, now)
	for attempt := 0; attempt < attemptsMax && !isEmpty(change); attempt++ {
		// A commit cannot assert that there is no new tag or property, so the plan must be fresh.
		if err := t.Refresh(ctx); err != nil {
			return false, err
		}
		change, err = e.plan(t, now)
		if isEmpty(change) {
			break
		}
		before := len(t.Metadata().Snapshots)
		if err := t.Commit(ctx, change); !errors.Is(err, catalog.ErrConflict) {
			e.last = now
			e.hasAskedToPrune = e.hasAskedToPrune || (change.Properties != nil && !isOutage(ctx, err))
			return len(t.Metadata().Snapshots) < before, err
		}
	}
	return false, err
}

func isEmpty(c table.Change) bool { return len(c.Updates)+len(c.Properties) == 0 }

// plan returns an empty change if no commit is due.
func (e *expirer) plan(t *table.Table, now time.Time) (c table.Change, err error) {
	m := t.Metadata()
	p, err := policyOf(t)
	if err != nil || !p.collects {
		return c, err
	}
	// By default a catalog lists 100 old metadata files, and then forgets them.
	isUnset := m.Properties[pruneProperty] == "" && !strings.EqualFold(t.Properties()[pruneProperty], "false")
	if isUnset && len(m.MetadataLog) >= 90 && !e.hasAskedToPrune {
		c.Properties = map[string]string{pruneProperty: "true"}
	}
	p.snapshotsMax *= max(e.options.Writers, 1)
	if e.options.IsForeign {
		p.snapshotsMax = math.MaxInt
	}
	refs, snapshots := planExpiry(m, t.Branch(), p, now.UnixMilli())
	other := slices.IndexFunc(snapshots, func(s *spec.Snapshot) bool { return !t.IsOwn(s.ManifestList) })
	if other >= 0 && e.options.IsForeign && !p.hasAge && m.Refs[t.Branch()].MaxSnapshotAgeMS == 0 {
		snapshots = snapshots[:other]
	}
	var tags []spec.Update
	if !t.IsAside() && !p.hasAge && m.Refs[t.Branch()].MaxSnapshotAgeMS == 0 {
		tags, snapshots = planTags(m, t.Branch(), snapshots, now.UnixMilli(), p.snapshotAgeMS)
	}
	interval := min(expiryInterval.Milliseconds(), p.snapshotAgeMS)
	if len(snapshots) < expiredMin && now.Sub(e.last).Milliseconds() < interval {
		return c, nil
	}
	c.Updates = tags
	for _, name := range refs {
		c.Updates = append(c.Updates, spec.RemoveRef(name))
	}
	for _, s := range snapshots[:min(len(snapshots), expiredMax)] {
		c.Updates = append(c.Updates, spec.RemoveSnapshots([]int64{s.ID})) // older catalogs take only one
	}
	c.Requirements = assertOtherRefs(t)
	return c, nil
}

func assertOtherRefs(t *table.Table) (all []spec.Requirement) {
	for name, ref := range t.Metadata().Refs {
		if name != t.Branch() {
			all = append(all, spec.AssertRef(name, ref.SnapshotID))
		}
	}
	return all
}
