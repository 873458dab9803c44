package sink

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

// quotedValue matches the value in the message of a data exception, which logs must not show.
var quotedValue = regexp.MustCompile(`(?s)".*"`)

// explain adds the table to the error of a statement, and the remedy if one is known.
func explain(s *shape, err error) error {
	if err == nil {
		return nil
	}
	t := s.table
	refusal, isServers := errors.AsType[*pgconn.PgError](err)
	if isServers && strings.HasPrefix(refusal.Code, "22") {
		refusal.Message = quotedValue.ReplaceAllLiteralString(refusal.Message, `"..."`)
	}
	switch {
	case !isServers:
	case refusal.Code == noUniqueIndex && len(t.key) > 0:
		return fmt.Errorf("%s; to keep both keys, run ALTER TABLE %s ADD UNIQUE (%s): %w",
			s.newKeyRemedy(), t.SQL, list(s.columns[:s.Keys], "@", ", "), err)
	case refusal.Code == noUniqueIndex:
		return fmt.Errorf("%w: run ALTER TABLE %s ADD PRIMARY KEY (%s): %w", dbsink.ErrNoIndex,
			t.SQL, list(s.columns[:s.Keys], "@", ", "), err)
	case refusal.Routine == "ExecCheckIndexConstraints" && refusal.ConstraintName != "":
		return fmt.Errorf("an upsert needs a key that is not deferrable: drop the constraint %s of the table %s, "+
			"and add it again without DEFERRABLE: %w", quote(refusal.ConstraintName), t.SQL, err)
	case refusal.Routine == "check_enable_rls":
		return fmt.Errorf("%s: %w", t.explainRowSecurity(), err)
	case refusal.Routine == "DateTimeParseError" && refusal.Code == "22008" &&
		slices.ContainsFunc(s.columns, func(c *column) bool { return c.kind == "time" }):
		err = fmt.Errorf("%w; a TIME of MySQL beyond one day needs a column of the type interval", err)
		fallthrough
	default:
		_, context, _ := strings.Cut(refusal.Where, ", column ")
		if name, _, _ := strings.Cut(context, ": "); t.byName[name].isRefusedBy(refusal.Code) {
			err = &dbsink.Misfit{Column: name, Type: t.byName[name].typeSQL, Reason: err}
		}
	}
	return fmt.Errorf("the table %s: %w", t.SQL, err)
}

// isRefusedBy reports whether an error while reading a column's value is about that value. Some
// types raise a syntax error, and hstore an internal one in older versions.
func (c *column) isRefusedBy(code string) bool {
	return c != nil && (strings.HasPrefix(code, "22") || strings.HasPrefix(code, "23") || code == "42601" ||
		(code == "XX000" && c.kind == "hstore"))
}

func (s *shape) ExplainOrder(err error) error {
	refusal, isServers := errors.AsType[*pgconn.PgError](err)
	if isServers && refusal.Routine == "ExecFindPartition" {
		return fmt.Errorf("the copy lacks a partition for a change event: create it: %w", err)
	}
	if !isServers || !slices.Contains([]string{"23001", "23503", "23505", "23P01"}, refusal.Code) {
		return nil
	}
	isKey := refusal.ConstraintName == s.table.keyName
	remedy := "drop the constraint or index " + quote(refusal.ConstraintName) + " in the copy"
	switch {
	case isKey && s.Op == dbsink.OpInsert:
		return fmt.Errorf("change events repeat a key: set insert.mode to upsert with a pk.mode, or %s: %w", remedy, err)
	case isKey && !s.isPrimary:
		return fmt.Errorf("%s: %w", s.newKeyRemedy(), err)
	case refusal.Code == "23001" || refusal.Code == "23503":
		remedy += ", or set session.replication.role to replica"
	default:
		remedy += "; or, if it is deferrable, set session.replication.role to replica, and if not, use a topic with one partition and no compaction"
	}
	return fmt.Errorf("a change event can arrive before another that it depends on: %s: %w", remedy, err)
}

func (s *shape) newKeyRemedy() string { return s.table.newKeyRemedy(s.Names[:s.Keys], s.Names) }

// newKeyRemedy explains how a table's primary key becomes that of records with some fields.
func (t *table) newKeyRemedy(key, fields []string) string {
	var quoted, added, gone []string
	for _, name := range key {
		quoted = append(quoted, quote(name))
		if !slices.Contains(t.key, name) {
			added = append(added, name)
		}
	}
	alter := "DROP CONSTRAINT " + quote(t.keyName)
	for _, name := range t.key {
		if !slices.Contains(fields, name) {
			gone = append(gone, name)
		}
		if !slices.Contains(key, name) && !t.byName[name].isIdentity {
			alter += ", ALTER " + quote(name) + " DROP NOT NULL"
		}
	}
	remedy := "the records' key is not the table's primary key: "
	if len(added) == 1 && len(gone) == 1 && t.byName[added[0]] == nil {
		remedy += fmt.Sprintf("if the source has renamed it, run ALTER TABLE %s RENAME %s TO %s; ", t.SQL, quote(gone[0]), quote(added[0]))
	}
	return remedy + fmt.Sprintf("if the source has a new key, add and fill its columns as they are there, "+
		"and run ALTER TABLE %s %s, ADD PRIMARY KEY (%s)", t.SQL, alter, strings.Join(quoted, ", "))
}

func (t *table) CheckKeyColumns(r *dbsink.Row) error {
	if len(t.key) == 0 || r.Op == dbsink.OpInsert ||
		!slices.ContainsFunc(r.Fields[:r.Keys], func(f dbsink.Field) bool { return t.byName[f.Name] == nil }) {
		return nil
	}
	names := make([]string, len(r.Fields))
	for i, f := range r.Fields {
		names[i] = f.Name
	}
	return errors.New(t.newKeyRemedy(names[:r.Keys], names))
}

func (t *table) explainRowSecurity() string {
	return "row-level security could hide rows of the table " + t.SQL +
		" from updates and deletes: disable it, or give the user BYPASSRLS"
}
