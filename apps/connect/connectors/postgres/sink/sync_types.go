package sink

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// ownTypeComment marks the types that the sink may replace.
const ownTypeComment = "Created by Troupe table sync."

// declaredSQL returns the expression for a type as a column declares it.
func declaredSQL(kind, modifier, collation string) string {
	return fmt.Sprintf(`format_type(%s, %s) || coalesce((SELECT format(' COLLATE %%s.%%I', collnamespace::regnamespace,
		collname) FROM pg_collation dc, pg_type dt WHERE dc.oid = %s AND dt.oid = %[1]s AND dc.oid <> dt.typcollation), '')`,
		kind, modifier, collation)
}

// lack is the reason for which the target cannot have a type.
type lack string

func (l lack) Error() string { return string(l) }

func lackf(format string, args ...any) error { return lack(fmt.Sprintf(format, args...)) }

// ProvideType implements [dbsink.TypeProvider]. It gives up a collation first, and then a domain.
func (c copies) ProvideType(ctx context.Context, column *tablesync.Column) (sql, reason string, err error) {
	for t := *column.Declared; ; {
		sql, err = c.tryType(ctx, &t, column)
		missing, isLack := errors.AsType[lack](err)
		if !isLack {
			return sql, reason, err
		}
		reason = fmt.Sprintf("the target cannot have the source's %s: %s", describeDeclared(column.Declared), missing)
		switch {
		case t.Collation != nil:
			t.Collation = nil
		case t.Kind == tablesync.Domain && !t.IsArray && len(t.Parts) == 1:
			t = t.Parts[0]
		default:
			return "", reason, nil
		}
	}
}

func describeDeclared(t *tablesync.Declared) string {
	name := strings.TrimPrefix(t.Schema+".", "pg_catalog.") + t.Name
	if t.IsArray {
		name += "[]"
	}
	if t.Collation != nil {
		name += " COLLATE " + t.Collation.Name
	}
	return name
}

// tryType creates all that a type needs, or nothing.
func (c copies) tryType(ctx context.Context, t *tablesync.Declared, column *tablesync.Column) (sql string, err error) {
	key := describeDeclared(t) + " " + strconv.Itoa(int(t.Modifier))
	isBuiltin := t.Schema == "pg_catalog" && t.Kind == tablesync.Given && t.Collation == nil
	if known := c.builtinTypes[key]; known != "" && isBuiltin {
		return known, nil
	}
	_, err = c.db.exec(ctx, "BEGIN; "+lockDefinitions)
	if err == nil && strings.HasPrefix(column.Type, "money") {
		err = c.checkMoney(ctx)
	}
	if err == nil {
		sql, err = c.provide(ctx, t)
	}
	if err == nil {
		err = c.db.Commit(ctx)
	}
	if err == nil && isBuiltin {
		c.builtinTypes[key] = sql
	}
	if err == nil {
		return sql, nil
	}
	const missingFile = "58P01" // of an extension
	if refusal, is := errors.AsType[*pgconn.PgError](err); is && (c.Classify(err) == dbsink.Refused ||
		c.Classify(err) == dbsink.Missing || refusal.Code == missingFile) {
		err = lack(refusal.Message)
	}
	return "", cmp.Or(c.db.Rollback(ctx), err)
}

// checkMoney checks the locale of readers. The sink writes cents, which they could see as yen.
func (c copies) checkMoney(ctx context.Context) error {
	if _, err := c.db.exec(ctx, "SET LOCAL lc_monetary TO DEFAULT"); err != nil {
		return err
	}
	rows, err := c.db.query(ctx, "SELECT scale(0::money::numeric)")
	if err == nil && rows[0][0] != "2" {
		return lack("its lc_monetary does not have two decimal places")
	}
	return err
}

// provide returns a type as a column declares it, and creates what it needs.
func (c copies) provide(ctx context.Context, t *tablesync.Declared) (string, error) {
	if err := cmp.Or(checkName(t.Schema), checkName(t.Name)); err != nil {
		return "", lack(err.Error())
	}
	name, collation := dbsink.TableName{Schema: t.Schema, Table: t.Name}, "0"
	var err error
	switch t.Kind {
	case tablesync.Given: // the creation of a range also makes its multirange
		for i := 0; i < len(t.Parts) && err == nil; i++ {
			_, err = c.provide(ctx, &t.Parts[i])
		}
	case tablesync.Extension:
		name.Schema, err = c.provideExtension(ctx, t)
	case tablesync.Enum, tablesync.Domain, tablesync.Composite, tablesync.Range:
		err = c.provideDefinition(ctx, name, t)
	default: // a copy could no longer be altered if a column had its row type
		err = lackf("%s is the row of a table", t.Name)
	}
	if err == nil && t.Collation != nil {
		collation, err = c.provideCollation(ctx, t.Collation)
	}
	if err != nil {
		return "", err
	}
	// The cast makes the server check the modifier, which an older version may not know.
	rows, err := c.db.query(ctx, "SELECT "+declaredSQL("kind", "$3::int", "$4::oid")+
		", format_type(kind, $3::int)::regtype FROM pg_type t, LATERAL (SELECT CASE WHEN $2 THEN t.typarray "+
		"ELSE t.oid END) k(kind) WHERE t.oid = to_regtype($1)",
		name.String(), strconv.FormatBool(t.IsArray), strconv.Itoa(int(t.Modifier)), collation)
	if len(rows) == 0 {
		return "", cmp.Or(err, lackf("it has no type %s", name))
	}
	return rows[0][0], err
}

// provideExtension returns the schema that has the extension of a type in the target.
func (c copies) provideExtension(ctx context.Context, t *tablesync.Declared) (schema string, err error) {
	rows, err := c.db.query(ctx, "SELECT nspname FROM pg_extension JOIN pg_namespace n ON n.oid = extnamespace "+
		"WHERE extname = $1", t.Extension)
	if err != nil {
		return "", err
	}
	if len(rows) > 0 {
		return rows[0][0], nil
	}
	return t.Schema, c.db.createIn(ctx, t.Schema, "CREATE EXTENSION "+quote(t.Extension)+" SCHEMA "+quote(t.Schema))
}

// provideCollation returns the OID of a collation.
func (c copies) provideCollation(ctx context.Context, wanted *tablesync.Collation) (string, error) {
	name := dbsink.TableName{Schema: wanted.Schema, Table: wanted.Name}
	find := func() ([][]string, error) {
		return c.db.query(ctx, `SELECT c.oid FROM pg_collation c JOIN pg_namespace n ON n.oid = collnamespace
			WHERE nspname = $1 AND collname = $2 AND collisdeterministic <> $3
				AND collencoding IN (-1, pg_char_to_encoding(getdatabaseencoding()))`,
			wanted.Schema, wanted.Name, strconv.FormatBool(wanted.IsLoose))
	}
	rows, err := find()
	if err == nil && len(rows) == 0 && wanted.ICULocale != "" && !isSystemSchema(wanted.Schema) {
		err = c.db.createIn(ctx, wanted.Schema, fmt.Sprintf("CREATE COLLATION %s (provider = icu, locale = %s, "+
			"deterministic = %t)", name, postgres.Literal(wanted.ICULocale), !wanted.IsLoose))
		if err == nil {
			rows, err = find()
		}
	}
	if len(rows) == 0 {
		return "", cmp.Or(err, lackf("it has no collation %s", name))
	}
	return rows[0][0], err
}

// presentTypeSQL returns the OID of a type, whether the sink has created it, an enum's labels, and
// for other kinds the end of the statement that would create it.
var presentTypeSQL = `SELECT t.oid, obj_description(t.oid, 'pg_type') = '` + ownTypeComment + `',
	(SELECT coalesce(json_agg(enumlabel ORDER BY enumsortorder), '[]') FROM pg_enum WHERE enumtypid = t.oid),
	CASE t.typtype WHEN 'e' THEN 'ENUM' WHEN 'd' THEN ` + declaredSQL("t.typbasetype", "t.typtypmod", "t.typcollation") + `
	WHEN 'r' THEN (SELECT 'RANGE (subtype = ' || format_type(rngsubtype, -1) || ')' FROM pg_range WHERE rngtypid = t.oid)
	WHEN 'c' THEN (SELECT '(' || coalesce(string_agg('"' || replace(attname, '"', '""') || '" ' || ` +
	declaredSQL("atttypid", "atttypmod", "attcollation") + `, ', ' ORDER BY attnum), '') || ')'
		FROM pg_attribute JOIN pg_class r ON r.oid = attrelid
		WHERE attrelid = t.typrelid AND relkind = 'c' AND attnum > 0 AND NOT attisdropped) END
	FROM pg_type t WHERE t.oid = to_regtype($1)`

// provideDefinition creates a type, or extends the enum that has its name. A type of the sink's
// that differs gets another name, under which copies keep it until their next generations.
func (c copies) provideDefinition(ctx context.Context, name dbsink.TableName, t *tablesync.Declared) error {
	object, body, err := c.defineType(ctx, t)
	if err != nil {
		return err
	}
	rows, err := c.db.query(ctx, presentTypeSQL, name.String())
	if err != nil {
		return err
	}
	var statements string
	if len(rows) > 0 {
		oid, isOwn := rows[0][0], rows[0][1] == "t"
		var labels []string
		if err := json.Unmarshal([]byte(rows[0][2]), &labels); err != nil {
			return err
		}
		if additions, fits := addLabels(labels, t.Labels); fits && rows[0][3] == body {
			return c.extendEnum(ctx, name, additions)
		}
		if !isOwn {
			return lackf("its own type %s has another definition", name)
		}
		statements = fmt.Sprintf("ALTER TYPE %s RENAME TO %stype_%s; ", name, tablesync.OwnPrefix, oid)
	}
	if t.Kind == tablesync.Enum {
		var literals []string
		for _, label := range t.Labels {
			literals = append(literals, postgres.Literal(label))
		}
		body += " (" + strings.Join(literals, ", ") + ")"
	}
	return c.db.createIn(ctx, name.Schema, statements+fmt.Sprintf("CREATE %s %s AS %s; COMMENT ON TYPE %[2]s IS '%[4]s'",
		object, name, body, ownTypeComment))
}

// defineType provides the parts of a type, and returns the words of CREATE object NAME AS body.
func (c copies) defineType(ctx context.Context, t *tablesync.Declared) (object, body string, err error) {
	hasNUL := slices.ContainsFunc(t.Labels, func(label string) bool { return strings.ContainsRune(label, 0) })
	if isSystemSchema(t.Schema) || hasNUL {
		return "", "", lackf("%s is reserved or invalid", t.Name)
	}
	var parts []string
	for _, part := range t.Parts {
		sql, err := c.provide(ctx, &part)
		if err != nil {
			return "", "", err
		}
		if t.Kind == tablesync.Composite {
			sql = quote(part.Field) + " " + sql
		}
		parts = append(parts, sql)
	}
	switch list := strings.Join(parts, ", "); t.Kind {
	case tablesync.Domain:
		return "DOMAIN", list, nil
	case tablesync.Range:
		return "TYPE", "RANGE (subtype = " + list + ")", nil
	case tablesync.Composite:
		return "TYPE", "(" + list + ")", nil
	}
	return "TYPE", "ENUM", nil
}

// addLabels returns the clauses that give an enum the wanted labels in their order. Other labels
// stay: tables follow at their own pace, so the wanted labels may be outdated. An enum does not fit
// if it sorts them otherwise, or has none of them.
func addLabels(present, wanted []string) (clauses []string, fits bool) {
	within := func(labels, others []string) []string {
		isAbsent := func(label string) bool { return !slices.Contains(others, label) }
		return slices.DeleteFunc(slices.Clone(labels), isAbsent)
	}
	common := within(present, wanted)
	if !slices.Equal(common, within(wanted, present)) || (len(common) == 0 && len(present) > 0) {
		return nil, false
	}
	for i, label := range wanted {
		clause := "ADD VALUE " + postgres.Literal(label)
		switch {
		case slices.Contains(present, label):
			continue
		case i > 0:
			clause += " AFTER " + postgres.Literal(wanted[i-1])
		case len(present) > 0:
			clause += " BEFORE " + postgres.Literal(present[0])
		}
		clauses = append(clauses, clause)
	}
	return clauses, true
}

func (c copies) extendEnum(ctx context.Context, name dbsink.TableName, clauses []string) error {
	for _, clause := range clauses {
		if _, err := c.db.exec(ctx, "ALTER TYPE "+name.String()+" "+clause); err != nil {
			return err
		}
	}
	return nil
}
