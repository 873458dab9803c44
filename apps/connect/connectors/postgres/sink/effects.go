package sink

import (
	"context"
	"fmt"
	"strconv"
	"strings"
)

// effectsSQL finds what makes a statement do more or less than it names, in a table, its partitions
// and the tables of a view. A row has a description and, if change events cannot be applied, the
// statement that removes the cause.
const effectsSQL = `WITH RECURSIVE reached(oid) AS (
	SELECT to_regclass($1)::oid
	UNION
	SELECT below.oid FROM reached r JOIN pg_class c USING (oid), LATERAL (
		SELECT inhrelid FROM pg_inherits WHERE inhparent = r.oid AND (c.relkind = 'p' OR r.oid <> to_regclass($1))
		UNION ALL
		SELECT refobjid FROM pg_rewrite w JOIN pg_depend ON classid = 'pg_rewrite'::regclass AND objid = w.oid
		WHERE ev_class = r.oid AND c.relkind = 'v' AND ev_type = '1' AND refclassid = 'pg_class'::regclass) below(oid)),
firing(mode) AS (VALUES ('A'), (CASE current_setting('session_replication_role') WHEN 'replica' THEN 'R' ELSE 'O' END))
SELECT format('the foreign key %I of %s changes rows', conname, conrelid::regclass),
	format('ALTER TABLE %s DROP CONSTRAINT %I', conrelid::regclass, conname)
FROM pg_constraint k WHERE confrelid IN (TABLE reached) AND (confdeltype IN ('c', 'n', 'd') OR confupdtype IN ('c', 'n', 'd'))
	AND EXISTS (SELECT FROM pg_trigger WHERE tgconstraint = k.oid AND tgrelid = confrelid AND tgenabled::text IN (TABLE firing))
UNION
SELECT format('the rule %I rewrites statements', rulename),
	CASE relkind WHEN 'v' THEN '' ELSE format('DROP RULE %I ON %s', rulename, ev_class::regclass) END
FROM pg_rewrite JOIN pg_class c ON c.oid = ev_class
WHERE ev_class IN (TABLE reached) AND ev_type <> '1' AND ev_enabled::text IN (TABLE firing)
UNION
SELECT format('the trigger %I can change or skip rows', tgname), '' FROM pg_trigger
WHERE tgrelid IN (TABLE reached) AND tgconstraint = 0 AND tgenabled::text IN (TABLE firing)
UNION
SELECT format(CASE relkind WHEN 'v' THEN 'the view %s can hide rows from updates and deletes'
	ELSE 'the foreign table %s commits apart from the offsets, so a crash can repeat rows' END, oid::regclass), ''
FROM pg_class WHERE oid IN (TABLE reached) AND relkind IN ('v', 'f')
UNION
SELECT format('the unlogged table %s loses its rows in a crash', oid::regclass), ''
FROM pg_class WHERE oid IN (TABLE reached) AND relkind = 'r' AND relpersistence = 'u'
UNION
SELECT 'updates, deletes and truncates leave out the tables that inherit from it', ''
FROM pg_inherits JOIN pg_class c ON c.oid = inhparent WHERE inhparent = to_regclass($1) AND relkind <> 'p' AND NOT $2
UNION
SELECT 'row-level security can hide rows from updates and deletes', '' WHERE row_security_active(to_regclass($1)::oid)
ORDER BY 2 DESC, 1 LIMIT 10`

// loadEffects adds to a table what the database does beside the sink's statements.
func (db *database) loadEffects(ctx context.Context, t *table) error {
	rows, err := db.query(ctx, effectsSQL, t.SQL, strconv.FormatBool(t.isTrusted))
	if err != nil || len(rows) == 0 {
		return err
	}
	t.Definition = append(t.Definition, rows...)
	t.isOrdered = true
	effects := make([]string, len(rows))
	for i, row := range rows {
		effects[i] = row[0]
	}
	t.Effects = strings.Join(effects, "; ")
	if remedy := rows[0][1]; remedy != "" {
		t.CaptureRefusal = fmt.Errorf("the table %s cannot take change events, which have all that the source did, since %s: "+
			"set session.replication.role to replica, or run %s", t.SQL, effects[0], remedy)
	}
	return nil
}
