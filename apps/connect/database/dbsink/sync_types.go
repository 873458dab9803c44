package dbsink

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// TypesSetting asks for [SourceTypes] or [WideTypes] in copies between PostgreSQL servers.
const TypesSetting = "table.sync.types"

// The values of TypesSetting.
const SourceTypes, WideTypes = "source", "wide"

func typesSetting() connect.Setting {
	return connect.Setting{Name: TypesSetting, Choices: []string{SourceTypes, WideTypes},
		Doc: "Gives copies between PostgreSQL servers the source's types or wide ones. A new sync takes the source's."}
}

// TypeProvider is the [Copies] of a PostgreSQL database.
type TypeProvider interface {
	// ProvideType finds or creates a source's type, outside any transaction. If it cannot, it returns
	// the nearest type, or "" for the column's wide type, and the reason as a text.
	ProvideType(ctx context.Context, c *tablesync.Column) (sql, lack string, err error)
}

// mayKeepTypes reports whether the copy can have the source's types.
func (c *syncCopy) mayKeepTypes() bool {
	_, isProvider := c.target.sql.(TypeProvider)
	return isProvider && c.product == tablesync.Postgres
}

// hasOtherTypes reports whether the user has asked for other types than the copy has.
func (c *syncCopy) hasOtherTypes() bool {
	asked := c.target.task.Config.Text(TypesSetting)
	return asked != "" && c.mayKeepTypes() && c.stored.KeepsTypes != (asked == SourceTypes)
}

// keepsTypes decides for the next generation. Without the setting, a copy stays as it was created.
// A new copy follows the others of its sync, since a query cannot join an enum with a text.
func (c *syncCopy) keepsTypes(ctx context.Context, topic string) (bool, error) {
	s := c.target
	switch asked := s.task.Config.Text(TypesSetting); {
	case !c.mayKeepTypes():
		return false, nil
	case asked != "":
		return asked == SourceTypes, nil
	case c.stored.Shape != nil:
		return c.stored.KeepsTypes, nil
	}
	prefix, _, _ := strings.Cut(topic, ".")
	rows, err := s.sql.Query(ctx, fmt.Sprintf("SELECT state FROM %s WHERE starts_with(state, %s) LIMIT 1",
		s.sql.Quote(s.stateTable()), s.sql.Literal(`{"topic":"`+prefix+".")))
	var other syncState
	if len(rows) == 0 || json.Unmarshal([]byte(rows[0][0]), &other) != nil {
		return true, err
	}
	return other.KeepsTypes, nil
}

// chooseTypes sets the stored types of a shape. It takes out the declared types, since each commit
// writes the shape, and an enum can have many labels.
func (c *syncCopy) chooseTypes(ctx context.Context, shape *tablesync.Shape) error {
	s := c.target
	for i := range shape.Columns {
		column := &shape.Columns[i]
		column.Stored = ""
		column.Remark = ""
		var lack string
		var err error
		switch {
		case column.AsText && c.fallsBackToBytes(column, shape):
			column.Stored = s.sql.ColumnType(&tablesync.Column{Schema: &connect.Schema{Type: connect.TypeBytes}}, shape)
			column.Remark = "stored as " + column.Stored + " in UTF-8, since text cannot hold a value"
		case column.AsText, column.Declared == nil, !c.mayKeepTypes():
		case c.stored.KeepsTypes:
			column.Stored, lack, err = s.sql.(TypeProvider).ProvideType(ctx, column)
		case strings.HasPrefix(s.columnType(column, shape), "text") && !column.Declared.IsPlainText():
			lack = "--types source or " + TypesSetting + "=source gives the source's types"
		}
		if err != nil {
			return err
		}
		if lack != "" {
			column.Remark = fmt.Sprintf("stored as %s, so queries compare and sort by that type's rules (%s)",
				s.columnType(column, shape), lack)
		}
		column.Declared = nil
	}
	return nil
}

func (s *syncTarget) columnType(c *tablesync.Column, shape *tablesync.Shape) string {
	return cmp.Or(c.Stored, s.sql.ColumnType(c, shape))
}

// textType returns the type that a column has with AsText, unless it falls back to bytes.
func (s *syncTarget) textType(c tablesync.Column, shape *tablesync.Shape) string {
	next := &tablesync.Shape{Columns: append([]tablesync.Column{c}, shape.Columns...), Key: shape.Key}
	next.Columns[0].AsText = true // the first column with a name counts
	return s.sql.ColumnType(&next.Columns[0], next)
}

// fallsBackToBytes reports whether a column is a text already, and can have a NUL that the target's
// text refuses.
func (c *syncCopy) fallsBackToBytes(column *tablesync.Column, shape *tablesync.Shape) bool {
	s, plain := c.target, *column
	plain.AsText = false
	return s.options.dialect.RefusesNUL && c.product == tablesync.MySQL &&
		column.Schema.Type == connect.TypeString && s.sql.ColumnType(&plain, shape) == s.textType(plain, shape)
}

// retypeClauses follows the changes of types that leave the source's rows as they are, such as a
// longer varchar. They rewrite nothing in the copy either. Any other change needs a generation.
func (c *syncCopy) retypeClauses(present map[string]string, shape *tablesync.Shape) (clauses []string, err error) {
	for _, column := range shape.Columns {
		switch old := c.stored.Shape.Column(column.Name); {
		case old == nil, old.Stored == "" && column.Stored == "", present[column.Name] == column.Stored:
		case column.Stored != "" && present[column.Name] == old.Stored:
			clauses = append(clauses, "ALTER "+c.target.sql.QuoteColumn(column.Name)+" TYPE "+column.Stored)
		default:
			return nil, tablesync.Obstacle("the column " + column.Name + " gets another type")
		}
	}
	return clauses, nil
}

// checkPrepared returns an obstacle if a column of the user's has another type than it needs.
func (c *syncCopy) checkPrepared(live *Table, old, next Layout) error {
	var differing []string
	for _, name := range next.Columns {
		if has := old.Types[name]; has != "" && has != next.Types[name] && !slices.Contains(c.stored.Owned, name) {
			differing = append(differing, fmt.Sprintf("%s is %s instead of %s", name, strings.TrimSpace(has),
				strings.TrimSpace(next.Types[name])))
		}
	}
	if differing == nil {
		return nil
	}
	return tablesync.Obstacle("the sync leaves the types of a prepared table alone, but " +
		strings.Join(differing, ", ") + ": change these types, or drop " + live.SQL)
}
