package capture

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// definitions knows the tables at the position: their columns, masks, and which are captured.
type definitions struct {
	options *options
	task    *connect.SourceTask
	db      *mysql.Conn
	log     *serverLog
	status  *reporter

	history *schema.History
	// dialect reads the server's DDL.
	dialect      *schema.Server
	guards       *guards
	sourceSchema *connect.Schema
	// hasStrictKeys is [scope.HasStrictKeys].
	hasStrictKeys bool
	// generations is nil without table.sync. It also knows the tables that are gone.
	generations *core.Sync
}

// The catalog shows the tables at the end of the log. So a definition from there counts only if no
// DDL after the position names its table.

// loadDefinitions reads all databases from the catalog, or those that the history lacks. isComplete
// is false if later DDL has made some tables unknown.
func (s *source) loadDefinitions(ctx context.Context, replacesAll bool) (isComplete bool, err error) {
	var names []schema.Name
	if replacesAll {
		s.tables.protectAll()
		earlier := s.tables.history.Tables()
		err = s.tables.history.Load(schema.On(ctx, s.db))
		for _, t := range earlier {
			if loaded := s.tables.history.Table(t.Name); loaded != nil {
				s.tables.history.Put(withFormerNames(loaded, t))
			}
		}
		for _, t := range s.tables.history.Tables() {
			names = append(names, t.Name)
		}
	} else {
		names, err = s.tables.history.LoadMissing(schema.On(ctx, s.db))
	}
	if err != nil {
		return false, err
	}
	altered, err := s.tables.findAltered(ctx, s.at.Place, names)
	for _, name := range altered {
		unknown := *s.tables.history.Table(name)
		unknown.Unknown = "its definition at the offset is not stored"
		s.tables.history.Put(&unknown)
	}
	s.tables.protectAll()
	return altered == nil, cmp.Or(err, s.tables.completeInputs(ctx))
}

// completeInputs gives generated columns the inputs that their masks depend on, if an earlier
// release or Debezium has stored their definitions.
func (s *definitions) completeInputs(ctx context.Context) error {
	lacksInputs := func(c schema.Column) bool { return c.IsGenerated && c.Inputs == nil }
	for _, t := range s.history.Tables() {
		if !s.options.HasMasks() || !slices.ContainsFunc(t.Columns, lacksInputs) || !s.isCaptured(t.Name) {
			continue
		}
		current, err := s.dialect.ReadTable(schema.On(ctx, s.db), t.Name)
		if err != nil {
			return err
		}
		complete := *t
		complete.Columns = slices.Clone(t.Columns)
		for _, c := range cmp.Or(current, t).Columns {
			if at := t.Position(c.Name); at >= 0 && lacksInputs(t.Columns[at]) {
				complete.Columns[at].Inputs = c.Inputs
			}
		}
		s.history.Put(&complete)
	}
	return nil
}

// findAltered returns the tables that DDL names between a place and the end of the log.
func (s *definitions) findAltered(ctx context.Context, from binlog.Place, names []schema.Name) ([]schema.Name, error) {
	if len(names) == 0 {
		return nil, nil
	}
	end, err := readEnd(ctx, s.db)
	if err != nil || !from.Before(end) {
		return nil, err
	}
	isAltered := map[schema.Name]bool{}
	note := func(e *binlog.Event, _ bool) error {
		if e.Kind() != binlog.Statement {
			return nil
		}
		q, err := e.Statement()
		statement := s.dialect.Parse(&q)
		for _, name := range names {
			if statement.Names(name) {
				isAltered[name] = true
			}
		}
		return err
	}
	err = s.log.Scan(ctx, from, end, func(g *binlog.Group) (wantsMore bool, err error) {
		if g.HasStatements {
			err = s.log.Visit(ctx, g, note)
		}
		return g.End.Before(end), err
	})
	return slices.Collect(maps.Keys(isAltered)), err
}

// definitionFor returns the definition of a table map's rows.
func (s *source) definitionFor(ctx context.Context, name schema.Name, m *replication.TableMapEvent,
) (*schema.Table, error) {
	known := s.tables.history.Table(name)
	matched, mismatch := s.tables.dialect.Match(known, m)
	if mismatch == nil {
		return matched, nil
	}
	current, err := s.tables.dialect.ReadTable(schema.On(ctx, s.db), name)
	if err != nil {
		return nil, err
	}
	switch altered, err := s.tables.findAltered(ctx, s.transaction.group.End, []schema.Name{name}); {
	case err != nil:
		return nil, err
	case altered != nil:
		return nil, &undecodable{name, fmt.Errorf("%w, and it has been altered since", mismatch)}
	case current == nil:
		return nil, fmt.Errorf("the catalog does not show the table %s: grant SELECT on it, or leave it out", name)
	}
	matched, mismatch = s.tables.dialect.Match(withFormerNames(current, cmp.Or(known, current)), m)
	if mismatch != nil {
		return nil, &undecodable{name, mismatch}
	}
	return matched, nil
}

// isCaptured reports whether a table's changes become events.
func (s *definitions) isCaptured(name schema.Name) bool {
	t := s.history.Table(name)
	return s.options.captures(name) && !s.isShadow(name) && (t == nil || !t.IsSequence)
}

// isShadow reports whether a table is the working copy of an online schema change. Its rows would
// repeat those of the original, without the masks.
func (s *definitions) isShadow(name schema.Name) bool {
	return slices.ContainsFunc(originalsOf(name.Table), func(original string) bool {
		wasSynced := s.generations != nil && s.generations.Table(name.Database, original) != nil
		return s.history.Table(schema.Name{Database: name.Database, Table: original}) != nil || wasSynced
	}) && !s.options.Tables.Include.Names(name.String())
}

// workingName matches the names that gh-ost, pt-online-schema-change and LHM give to a working copy
// or to the replaced table. Group 1 or 2 has the original's name.
var workingName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(?:_(.+)_(?:gho|ghc|ghk|del|new|old)|lhm(?:n|a_\d{4}(?:_\d\d){5}_\d{3})_(.+))$`)
})

// originalsOf returns the tables for which an online schema change would use a name.
func originalsOf(table string) (originals []string) {
	const stamp = len("_20060102150405") // of gh-ost's --timestamp-old-table
	match := workingName().FindStringSubmatch(table)
	if match == nil {
		return nil
	}
	if match[2] != "" {
		return match[2:]
	}
	for rest, has := match[1], true; has && rest != ""; rest, has = strings.CutPrefix(rest, "_") {
		originals = append(originals, rest)
		if at := len(rest) - stamp; at > 0 && strings.TrimRight(rest[at:], "0123456789") == "_" {
			originals = append(originals, rest[:at])
		}
	}
	return originals
}

// isWorkingCopy reports whether an online schema change keeps a table's rows equal to the rows of
// an original. That does not hold for the table that it has replaced.
func isWorkingCopy(table, original schema.Name) bool {
	name := table.Table
	isNew := strings.HasPrefix(name, "lhmn_") || strings.HasSuffix(name, "_gho") || strings.HasSuffix(name, "_new")
	return isNew && table.Database == original.Database && slices.Contains(originalsOf(name), original.Table)
}

// capturedTables returns them in the order of table.include.list, and then by name.
func (s *definitions) capturedTables() []*schema.Table {
	all := slices.DeleteFunc(s.history.Tables(), func(t *schema.Table) bool { return !s.isCaptured(t.Name) })
	places := map[*schema.Table]int{}
	for _, t := range all {
		places[t] = s.options.Tables.Include.Place(t.Name.String())
	}
	slices.SortStableFunc(all, func(a, b *schema.Table) int { return cmp.Compare(places[a], places[b]) })
	return all
}
