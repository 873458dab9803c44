// Package tablediff compares the tables of a source with their copies. It has no stable API.
//
// A first reading sums the hashes of rows in buckets. A second reading sorts the rows of the
// buckets that differ, on disk if they are many. The rows that differ are suspects, which are read
// again until each of their mismatches has a verdict.
//
// # Readings
//
// Equal tables are read once. Differences take a second reading, and are then looked up by key.
// Each further check reads the whole table in Iceberg, for more than 10,000 keys, and for keys
// other than integers, UUIDs and plain ASCII text.
package tablediff

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"regexp"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/apps/connect/tables/tableaddress"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
	"github.com/troupe-broker/troupe/internal/client/delay"
)

// Options are the choices of a comparison.
type Options struct {
	*tableaddress.Pair
	// TargetName is a pattern for the names of the copies, or empty for the names of the sync.
	TargetName string
	// IgnoredColumns has COLUMN, TABLE.COLUMN or SCHEMA.TABLE.COLUMN, with * for any text.
	IgnoredColumns []string
	// Wait is the lag that the target may have.
	Wait time.Duration
	// Samples bounds the rows that a report names, for each table and kind of difference.
	Samples int
	// Progress can be nil.
	Progress *Progress
}

// comparison has what the tables share. One table is read at a time.
type comparison struct {
	Options
	readers [2]stored.Reader
	ignored *regexp.Regexp
	beganAt time.Time
	seed    maphash.Seed
	sums    [2][bucketCount]uint64
}

func (c *comparison) now() time.Duration { return time.Since(c.beganAt) }

// Compare reads both sides. A table that cannot be read is in the report as [Failed].
func Compare(ctx context.Context, o Options) (*Report, error) {
	ignored, err := compileColumns(o.IgnoredColumns)
	if err := cmp.Or(err, o.checkTargetName()); err != nil {
		return nil, UsageError{err}
	}
	o.Progress = cmp.Or(o.Progress, &Progress{})
	database, err := openDatabase(ctx, o.Source)
	if err != nil {
		return nil, err
	}
	defer database.Close()
	copies, err := openTarget(ctx, o.Target)
	if err != nil {
		return nil, err
	}
	defer copies.Close()
	c := &comparison{Options: o, readers: [2]stored.Reader{database, copies}, ignored: ignored,
		beganAt: time.Now(), seed: maphash.MakeSeed()}
	report := &Report{Source: o.Source.String(), Target: o.Target.String()}
	tables, err := c.addTables(ctx, database, report)
	if err == nil {
		err = c.run(ctx, tables)
	}
	if err == nil && report.count(Dropped) > 0 { // a table may have been renamed
		tables, err = c.addTables(ctx, database, report)
		err = cmp.Or(err, c.run(ctx, tables))
	}
	if err != nil {
		return nil, err
	}
	if report.count(Dropped) == len(report.Tables) {
		return nil, errors.New("the source has no table to compare: check its database, the grants and --exclude")
	}
	report.IsEqual = report.count(Equal, Dropped) == len(report.Tables)
	return report, nil
}

// addTables adds the chosen tables that a report lacks.
func (c *comparison) addTables(ctx context.Context, from stored.Database, r *Report) (added []*tableDiff, err error) {
	chosen, err := takeInventory(ctx, from, c.Tables)
	if err != nil {
		return nil, err
	}
	r.LeftOut = chosen.LeftOut
	known := map[string]bool{}
	for _, t := range r.Tables {
		known[t.Table] = true
	}
	for _, entry := range chosen.Tables {
		name := entry.Name
		if known[name.String()] {
			continue
		}
		t := &tableDiff{comparison: c, names: [2]stored.Name{{Schema: name.Schema, Table: name.Table}, c.copyOf(name)}}
		if other := t.names[target]; c.IsOneDatabase() && other.Table == name.Table &&
			cmp.Or(other.Schema, name.Schema) == name.Schema {
			return nil, fmt.Errorf("%s would be compared with itself: name the copy's schema in --target-name", name)
		}
		t.report = &TableReport{Table: name.String(), Copy: t.names[target].String()}
		added = append(added, t)
		r.Tables = append(r.Tables, t.report)
	}
	return added, nil
}

func (c *comparison) run(ctx context.Context, tables []*tableDiff) error {
	defer func() {
		for _, t := range tables {
			t.suspects.discard()
		}
	}()
	for total := len(tables); len(tables) > 0; {
		t := slices.MinFunc(tables, func(a, b *tableDiff) int { return cmp.Compare(a.dueAt, b.dueAt) })
		c.Progress.setTable(t, total-len(tables), total)
		if !delay.For(ctx, t.dueAt-c.now()) || ctx.Err() != nil {
			break
		}
		t.step(ctx)
		tables = slices.DeleteFunc(tables, func(t *tableDiff) bool { return t.report.Result != "" })
	}
	return ctx.Err()
}

// onBothSides runs a function for the source and the target at once.
func onBothSides(ctx context.Context, do func(ctx context.Context, side int) error) error {
	group, ctx := errgroup.WithContext(ctx)
	for side, name := range [...]string{"source", "target"} {
		group.Go(func() error {
			if err := do(ctx, side); err != nil {
				return fmt.Errorf("in the %s: %w", name, err)
			}
			return nil
		})
	}
	return group.Wait()
}
