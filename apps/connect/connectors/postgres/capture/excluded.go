package capture

import (
	"cmp"
	"context"
	"maps"
	"slices"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/internal/format/pattern"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// column.exclude.list and masks keep secrets out of topics. So they hold for a table's partitions
// and heirs, and for a column whose name, or whose table's, has changed.

// exclusion is the name by which column.exclude.list or a mask has matched a column.
type exclusion struct {
	Table  string `json:"table"`
	Column string `json:"column"`
	Type   uint32 `json:"type"`
	// Input is set for a generated column that is left out because it is computed from this one.
	Input string `json:"input,omitempty"`
}

func (e exclusion) String() string { return e.Table + "." + e.Column }

// exclusions has those of a table, by the column's number. It is replaced, never changed.
type exclusions map[int]exclusion

// ancestorsSQL returns the tables above the table c, as SCHEMA.TABLE.
const ancestorsSQL = `(WITH RECURSIVE up(above) AS (SELECT inhparent FROM pg_inherits WHERE inhrelid = c.oid
		UNION SELECT inhparent FROM up JOIN pg_inherits ON inhrelid = above)
	SELECT array_agg((SELECT nspname || '.' || relname FROM pg_class a JOIN pg_namespace s ON s.oid = a.relnamespace WHERE a.oid = above))
	FROM up)`

// leavesOut reports whether events lack the column of an exclusion. Otherwise it has a mask.
func (o *options) leavesOut(e exclusion) bool {
	return e.Input != "" || o.Columns.Exclude.Match(e.String())
}

// hidesDerived reports whether a generated column is left out to keep its input secret. If the user
// has asked for the column, it must have a mask instead.
func (o *options) hidesDerived(e exclusion) bool {
	input := e.Table + "." + e.Input
	isAsked := tablesync.IsOn(o.Config) || (o.Has(generatedSetting) && o.Bool(generatedSetting)) ||
		o.Protected.Names(e.String()) || o.Columns.Include.Names(e.String())
	return !isAsked && (o.Columns.Exclude.Match(input) || o.HasMask(input))
}

// inForce returns the exclusions that the settings still ask for.
func (o *options) inForce(old exclusions) exclusions {
	all := exclusions{}
	for number, e := range old {
		if (e.Input == "" && o.Protected.Match(e.String())) || (e.Input != "" && o.hidesDerived(e)) {
			all[number] = e
		}
	}
	return all
}

// nextExclusions adds the columns that the list matches now to earlier ones, for a table with
// several names.
func (o *options) nextExclusions(old exclusions, names []string, t *catalogTable) exclusions {
	if o.Protected == nil {
		return nil
	}
	next := o.inForce(old)
	for i, a := range t.Columns {
		for _, table := range names {
			e := exclusion{Table: table, Column: a.Name, Type: a.Type}
			if _, isKnown := next[i+1]; a.Name != "" && (o.Columns.Exclude.Match(e.String()) ||
				(!isKnown && o.Protected.Match(e.String()))) {
				next[i+1] = e
			}
		}
	}
	for number, inputs := range t.Inputs {
		for _, input := range inputs {
			secret, isProtected := next[input]
			e := exclusion{secret.Table, t.Columns[number-1].Name, t.Columns[number-1].Type, secret.Column}
			if own, isKnown := next[number]; isProtected && o.hidesDerived(e) && !(isKnown && o.leavesOut(own)) {
				next[number] = e
			}
		}
	}
	return next
}

// unmatchedExclusions returns the entries of column.exclude.list and of masks that match no column.
func (o *options) unmatchedExclusions(tables map[uint32]*listed) (entries []string) {
	rest := slices.Clone(o.Protected)
	for _, t := range tables {
		rest = slices.DeleteFunc(rest, func(p pattern.Pattern) bool {
			return slices.ContainsFunc(t.attributes, func(a attribute) bool { return p.MatchString(t.String() + "." + a.Name + a.Generated) })
		})
	}
	for _, p := range rest {
		entries = append(entries, p.Source)
	}
	return entries
}

// reportRenamedExclusions names the columns that only an earlier name excludes.
func (s *tableState) reportRenamedExclusions(l *listing) {
	if s.options.Columns.Exclude == nil {
		return
	}
	var names []string
	for oid, t := range l.captured {
		for i, a := range t.attributes {
			if e, has := s.at.Layouts[oid].Excluded[i+1]; has && a.Name != "" &&
				s.options.Columns.Exclude.Match(e.String()) && s.options.AllowsColumn(t.names, a.Name) {
				names = append(names, t.String()+"."+a.Name+" (was "+e.String()+")")
			}
		}
	}
	slices.Sort(names)
	if text := core.Abridge(names, ": put the new name in column.exclude.list, or take the old one out"); text != s.renamedExclusions {
		s.renamedExclusions = text
		s.task.Report("still excluded", text)
	}
}

// chooseFields sets the columns that a table's events have, and their masks.
//
// The stream names columns as they were called then. If the catalog lacks such a name, it may be a
// passing one of an excluded column with the same type, unless that is among the others.
func (d *database) chooseFields(ctx context.Context, t *table, known exclusions) (err error) {
	var names []string
	if d.Columns.Include != nil || d.Protected != nil {
		err = d.scan(ctx, "SELECT "+ancestorsSQL+" FROM (SELECT $1::oid AS oid) c", []any{t.oid}, &names)
	}
	names = append(names, t.String())
	known = d.inForce(known)
	unmatched, fullNames := maps.Clone(known), make([][]string, len(t.columns))
	for i, c := range t.columns {
		isAllowed, isDerived := d.AllowsColumn(names, c.Name), false
		for _, table := range names {
			fullNames[i] = append(fullNames[i], table+"."+c.Name)
			for _, input := range c.Inputs {
				isDerived = isDerived || d.hidesDerived(exclusion{Table: table, Column: c.Name, Input: input})
			}
		}
		for number, e := range known {
			if number == c.number || e.Column == c.Name {
				isAllowed = isAllowed && !d.Columns.Exclude.Match(e.String())
				isDerived = isDerived || e.Input != ""
				fullNames[i] = append(fullNames[i], e.String())
			}
			if number == c.number || (c.number == 0 && e.Column == c.Name) {
				delete(unmatched, number)
			}
		}
		switch name := t.String() + "." + c.Name; {
		case !isAllowed:
		case isDerived:
			t.Findings = append(t.Findings, core.Finding{Detail: core.DerivedColumns, Subject: name})
		case c.Codec.IsOmitted:
			t.Findings = append(t.Findings, core.Finding{Detail: core.UnknownTypes, Subject: name})
			err = cmp.Or(err, d.Losses.Check(connect.Loss{Table: t.String(), Column: c.Name,
				Cause:   "Debezium's events have no form for its type, so the column would be left out",
				Remedy:  "set other.types.mode=text or include.unknown.datatypes=true",
				Consent: "include.unknown.datatypes=false"}))
		default:
			t.allowed = append(t.allowed, i)
		}
	}
	t.Fields = slices.Clone(t.allowed)
	for _, e := range unmatched {
		t.Fields = slices.DeleteFunc(t.Fields, func(i int) bool {
			return e.Input == "" && t.columns[i].number == 0 && t.columns[i].typeOID == e.Type
		})
	}
	for _, i := range t.Fields {
		err = cmp.Or(err, d.ApplyMask(&t.Table, i, fullNames[i]))
	}
	return cmp.Or(err, d.checkExcludedInputs(t, fullNames))
}

// checkExcludedInputs refuses a generated column that could show the values of an excluded one.
func (o *options) checkExcludedInputs(t *table, fullNames [][]string) error {
	if !o.Bool("strict.masks") || tablesync.IsOn(o.Config) {
		return nil
	}
	for _, i := range t.Fields {
		for _, input := range t.columns[i].Inputs {
			at := findColumn(t.columns, input)
			if at >= 0 && slices.ContainsFunc(fullNames[at], o.Columns.Exclude.Match) && !t.columns[i].IsMasked() {
				return connect.Invalid("column.exclude.list", "%s.%s is computed from the excluded column %s: "+
					"exclude or mask it too, or let it through with strict.masks=false", t, t.columns[i].Name, input)
			}
		}
	}
	return nil
}
