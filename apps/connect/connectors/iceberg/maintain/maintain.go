package maintain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// stepTime is how long each step of a run starts new work.
	stepTime = 2 * time.Second
	// requestsMax bounds the merges or deletions that run at once.
	requestsMax = 8
	// attemptsMax bounds the commits of a step that lose against other writers.
	attemptsMax = 4
)

// Options are the choices of the sink. All others are table properties.
type Options struct {
	// MemoryBytes limits a merged file to half of it, since files are built in memory.
	MemoryBytes int64
	// IsForeign is set for a table that the sink has not created. Its snapshots expire only by age,
	// and those of other writers only if that age is set.
	IsForeign bool
	// Writers is the number of tasks that commit to the table. Each adds to the snapshots that stay.
	Writers int
	// Now replaces time.Now for the ages of files and snapshots.
	Now func() time.Time
}

// Maintainer looks after one table. One goroutine uses it.
type Maintainer struct {
	options   Options
	uuid      string
	merger    merger
	expirer   expirer
	collector collector
	schemas   schemaRemover
}

// New returns a maintainer.
func New(o Options) *Maintainer {
	if o.Now == nil {
		o.Now = time.Now
	}
	o.MemoryBytes = cmp.Or(o.MemoryBytes, 64<<20)
	return &Maintainer{options: o}
}

// Run does a bounded part of the work that is due, and reports whether more is. It can move rows
// and refresh the table, also if it fails. No error harms the table, but t then needs a refresh.
func (m *Maintainer) Run(ctx context.Context, t *table.Table) (hasMore bool, err error) {
	now := m.options.Now()
	if uuid := t.Metadata().UUID; uuid != m.uuid {
		*m = Maintainer{options: m.options, uuid: uuid, merger: newMerger(m.options.MemoryBytes),
			collector: collector{references: newReferences(), started: now},
			expirer:   expirer{options: m.options}, schemas: schemaRemover{isOff: m.options.IsForeign}}
	}
	for _, step := range []struct {
		name string
		run  func(context.Context, *table.Table, time.Time) (bool, error)
	}{
		{"merging files", m.merger.run},
		{"deleting unused files", m.collector.run}, // it reads snapshots before they expire
		{"expiring snapshots", m.expirer.run},
		{"removing unused schemas", m.schemas.run},
	} {
		more, stepErr := step.run(ctx, t, now)
		hasMore = hasMore || more
		if stepErr != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", step.name, stepErr))
		}
		if isOutage(ctx, stepErr) {
			return false, err
		}
	}
	return hasMore, err
}

func isOutage(ctx context.Context, err error) bool {
	return ctx.Err() != nil || connect.IsUnavailable(err)
}

// policy has the table properties for maintenance.
type policy struct {
	// collects is false if nothing may expire or be deleted.
	collects    bool
	targetBytes int64
	// hasAge is true if the table sets snapshotAgeMS.
	hasAge                                bool
	snapshotAgeMS, refAgeMS, snapshotsMin int64
	// snapshotsMax bounds the snapshots of the sink's branch, unless an age is set for them.
	snapshotsMax int
	// grace is how long the files of an expired snapshot stay for running readers.
	grace time.Duration
}

// Check returns an error if a table property for maintenance is malformed.
func Check(properties map[string]string) error {
	_, err := parsePolicy(properties)
	return err
}

func parsePolicy(properties map[string]string) (p policy, err error) {
	const ageProperty, dayMS = "history.expire.max-snapshot-age-ms", 24 * 3600_000
	number := func(name string, fallback int64) int64 {
		n, numberErr := spec.NumberProperty(properties, name, fallback)
		err = cmp.Or(err, numberErr)
		return n
	}
	p = policy{
		collects:      allowsCollection(properties),
		targetBytes:   number("write.target-file-size-bytes", 128<<20),
		snapshotsMax:  historyMax,
		hasAge:        properties[ageProperty] != "",
		snapshotAgeMS: number(ageProperty, 5*dayMS),
		refAgeMS:      number("history.expire.max-ref-age-ms", math.MaxInt64),
		snapshotsMin:  number("history.expire.min-snapshots-to-keep", 1),
		grace:         time.Duration(min(number("troupe.reader-grace-ms", 3600_000), 36500*dayMS)) * time.Millisecond,
	}
	return p, err
}

func allowsCollection(properties map[string]string) bool {
	value, ok := properties["gc.enabled"]
	return !ok || strings.EqualFold(value, "true")
}

// policyOf does not let the sink's properties override the table's ban on deletion.
func policyOf(t *table.Table) (policy, error) {
	p, err := parsePolicy(t.Properties())
	p.collects = p.collects && allowsCollection(t.Metadata().Properties)
	return p, err
}
