package capture

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// No replica identity is safe through all migrations. PostgreSQL refuses the updates of a published
// table that has lost its key, and of a table with FULL that has gained a virtual column. The next
// statement of the same migration would fail before a sync can react, so an event trigger takes
// such a table out of the publication. That ends its generation like any other removal.
// Ordinary capture installs the same trigger, with [keepingSQL].
//
// A user who may not create event triggers has no equivalent. The server checks the identity before
// any table trigger fires, and nothing but a table's own removal cascades to its publications. FULL
// for all tables would trade this fault for others, and multiply the WAL. So the status names the
// tables at risk, and only a sync of release 0.6.0 keeps the FULL that it has.

// triggerSQL is the body of the trigger's function, for a publication, a ledger and a further
// step. After a statement it alters only tables that the migration has locked. Its errors become
// warnings. A sync whose user is no superuser any more cannot replace the function, so any change
// of this text makes it report its tables as unprotected.
//
// A published table cannot be made unlogged, nor can its virtual column get another expression.
// Before such a statement, only its text shows the table. A false match costs a reading.
//
// It also takes back the sync's FULL from a table that has just got a primary key, since a column
// list in another publication would refuse its updates. A row filter may need FULL, though.
const triggerSQL = `DECLARE
	locked oid[];
	exclusive oid[];
	altered regclass;
BEGIN
	IF tg_tag !~ '^(ALTER|DROP) ' OR tg_tag = 'DROP TABLE' OR current_setting('troupe.in_trigger', true) = 'on' THEN
		RETURN;
	END IF;
	IF tg_event = 'ddl_command_start' THEN
		FOR altered IN SELECT DISTINCT c.oid FROM regexp_matches(current_query(), '` + refusedPattern + `', 'gi') m,
				pg_class c JOIN pg_namespace n ON n.oid = relnamespace JOIN pg_publication_rel ON prrelid = c.oid
				JOIN pg_publication p ON p.oid = prpubid
			WHERE pubname = '%[1]s' AND relname = (parse_ident(m[2]))[1]
				AND coalesce(nspname = (parse_ident(m[1]))[1], true) AND pg_has_role(session_user, relowner, 'MEMBER')
		LOOP
			EXECUTE 'ALTER PUBLICATION "%[1]s" DROP TABLE ONLY ' || altered;
		END LOOP;
		RETURN;
	END IF;
	PERFORM set_config('troupe.in_trigger', 'on', true);
	SELECT array_agg(relation), array_agg(relation) FILTER (WHERE mode = 'AccessExclusiveLock') INTO locked, exclusive
		FROM pg_locks WHERE pid = pg_backend_pid() AND mode IN ('AccessExclusiveLock', 'ShareUpdateExclusiveLock');
	FOR altered IN SELECT c.oid FROM pg_class c JOIN pg_constraint k ON conrelid = c.oid, pg_publication p
		WHERE c.oid = ANY (exclusive) AND relreplident = 'f' AND contype = 'p' AND NOT condeferrable
			AND age(k.xmin) <= 0 AND pubname = '%[2]s'
			AND (SELECT obj_description(p.oid, 'pg_publication') WHERE pubname = '%[2]s')::jsonb
				-> c.oid::text ->> 'kind' = 'd'
			AND NOT EXISTS (SELECT FROM pg_publication_rel r WHERE to_jsonb(r) ->> 'prqual' IS NOT NULL
				AND (prrelid = c.oid OR prrelid IN (SELECT relid FROM pg_partition_ancestors(c.oid))))
	LOOP
		EXECUTE 'ALTER TABLE ONLY ' || altered || ' REPLICA IDENTITY DEFAULT';
	END LOOP;%[3]s
	FOR altered IN SELECT c.oid FROM pg_class c JOIN pg_publication_rel ON prrelid = c.oid
			JOIN pg_publication p ON p.oid = prpubid
		WHERE c.oid = ANY (locked) AND pubname = '%[1]s' AND CASE relreplident
			WHEN 'f' THEN EXISTS (SELECT FROM pg_attribute
				WHERE attrelid = c.oid AND attgenerated = 'v' AND NOT attisdropped)
			ELSE NOT EXISTS (SELECT ` + identityIndexSQL + `) END
	LOOP
		EXECUTE 'ALTER PUBLICATION "%[1]s" DROP TABLE ONLY ' || altered;
	END LOOP;
	PERFORM set_config('troupe.in_trigger', 'off', true);
EXCEPTION WHEN OTHERS THEN
	RAISE WARNING 'the publication %[1]s cannot follow this migration: %%', SQLERRM;
END`

// refusesFullSQL is true if the table c has a generated column that the publication p lacks.
const refusesFullSQL = `EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND NOT attisdropped
	AND (attgenerated = 'v' OR attgenerated = 's' AND to_jsonb(p) ->> 'pubgencols' = 'n'))`

// keepingSQL is the further step for ordinary capture. A table that has lost its key gets FULL and
// stays published, since its topic would lack the changes of a gap. Unlike a sync's, its
// publication can lack stored generated columns, and have a partition by its root.
const keepingSQL = `
	FOR altered IN SELECT c.oid FROM pg_class c, pg_publication p
		WHERE c.oid = ANY (locked) AND relkind IN ('r', 'p') AND relreplident <> 'f' AND pubname = '%[1]s'
			AND current_setting('` + askedIdentitySetting + `', true) IS DISTINCT FROM 'on'
			AND EXISTS (SELECT FROM pg_publication_rel
				WHERE prpubid = p.oid AND prrelid IN (c.oid, pg_partition_root(c.oid)))
			AND NOT EXISTS (SELECT ` + identityIndexSQL + `) AND NOT ` + refusesFullSQL + `
	LOOP
		BEGIN
			IF NOT EXISTS (SELECT FROM pg_publication WHERE pubname = '%[2]s') THEN
				CREATE PUBLICATION %[2]s WITH (publish = '');
			END IF;
			EXECUTE 'COMMENT ON PUBLICATION %[2]s IS ' || quote_literal((
				SELECT coalesce(obj_description(p.oid, 'pg_publication'), '{}')::jsonb
					|| jsonb_build_object(c.oid::text, jsonb_build_object('kind', relreplident, 'needed', true))
				FROM pg_publication p, pg_class c WHERE pubname = '%[2]s' AND c.oid = altered));
		EXCEPTION WHEN OTHERS THEN
			RAISE WARNING '%% will keep REPLICA IDENTITY FULL: %%', altered, SQLERRM;
		END;
		EXECUTE 'ALTER TABLE ONLY ' || altered || ' REPLICA IDENTITY FULL';
	END LOOP;
	FOR altered IN SELECT DISTINCT prrelid FROM pg_class c, pg_publication p JOIN pg_publication_rel ON prpubid = p.oid
		WHERE c.oid = ANY (locked) AND relreplident = 'f' AND pubname = '%[1]s'
			AND prrelid IN (c.oid, pg_partition_root(c.oid)) AND ` + refusesFullSQL + `
	LOOP
		EXECUTE 'ALTER PUBLICATION "%[1]s" DROP TABLE ONLY ' || altered;
	END LOOP;`

// askedIdentitySetting is on while the connector sets an identity that the user has asked for.
const askedIdentitySetting = "troupe.sets_identity"

func (o *options) keepingTriggerSQL(p *publication) string {
	return fmt.Sprintf(triggerSQL, p.name, o.ledgerName(), fmt.Sprintf(keepingSQL, p.name, o.ledgerName()))
}

// refusedPattern captures the schema and the name in ALTER TABLE ... SET UNLOGGED or EXPRESSION.
const refusedPattern = `alter\s+table\s+(?:if\s+exists\s+)?(?:only\s+)?(?:("[^"]+"|[a-z_][\w$]*)\.)?` +
	`("[^"]+"|[a-z_][\w$]*)\s[^;]*set\s+(?:unlogged|expression)`

// triggerName names the event trigger, and the schema that has only its function. The trigger's
// twin for the start of a statement has a suffix.
func (o *options) triggerName() string {
	return "troupe_sync_" + strings.TrimPrefix(o.ledgerName(), ledgerPrefix)
}

func (o *options) dropTriggerSQL() string {
	return fmt.Sprintf("DROP FUNCTION IF EXISTS %s.unpublish() CASCADE; DROP SCHEMA IF EXISTS %[1]s;", o.triggerName())
}

// installTrigger returns why the trigger does not protect migrations, or "". A trigger that an
// administrator has disabled stays so.
//
// The function runs with the sync's rights. So the schema is always new, and no other user can have
// prepared it.
func (d *database) installTrigger(ctx context.Context, body string) (obstacle string, err error) {
	name := d.triggerName()
	var isCurrent, isDisabled bool
	err = d.each(ctx, `SELECT prosrc = $2, evtenabled = 'D' FROM pg_event_trigger JOIN pg_proc p ON p.oid = evtfoid
		WHERE evtname = $1`, []any{name, body}, []any{&isCurrent, &isDisabled}, func() {})
	switch {
	case isDisabled:
		return "the event trigger " + name + " is disabled", err
	case isCurrent || err != nil:
		return "", err
	}
	err = d.exec(ctx, "SET LOCAL lock_timeout = '2s';"+d.dropTriggerSQL()+fmt.Sprintf(`CREATE SCHEMA %s;
		CREATE FUNCTION %[1]s.unpublish() RETURNS event_trigger LANGUAGE plpgsql SECURITY DEFINER
			SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' SET jit = off
			SET standard_conforming_strings = on AS $body$%[2]s$body$;
		REVOKE ALL ON FUNCTION %[1]s.unpublish() FROM PUBLIC;
		CREATE EVENT TRIGGER %[1]s ON ddl_command_end EXECUTE FUNCTION %[1]s.unpublish();
		CREATE EVENT TRIGGER %[1]s_start ON ddl_command_start WHEN tag IN ('ALTER TABLE')
			EXECUTE FUNCTION %[1]s.unpublish();
		ALTER EVENT TRIGGER %[1]s ENABLE ALWAYS; ALTER EVENT TRIGGER %[1]s_start ENABLE ALWAYS`, name, body))
	switch postgres.SQLState(err) {
	case "":
		return "", err
	case noPrivilege:
		return "the user may not create event triggers", nil
	}
	return "the event trigger cannot be created (" + text.Escape(err.Error()) + ")", nil
}

// describeUnprotected returns the status for an obstacle of [database.installTrigger]. The names
// come last, since the status cuts a long text.
func describeUnprotected(obstacle string, chosen []*catalogTable, version int) string {
	var keyed, whole, risks []string
	for _, t := range chosen {
		stores := slices.DeleteFunc(t.tree(), func(p *catalogTable) bool { return !p.storesRows() })
		if slices.ContainsFunc(stores, func(p *catalogTable) bool { return p.IdentityIndex != nil }) {
			keyed = append(keyed, t.String())
		} else if version >= generatedVersion {
			whole = append(whole, t.String())
		}
	}
	if keyed != nil {
		risks = append(risks, "run ALTER TABLE ... REPLICA IDENTITY FULL before you drop the key of "+
			core.Abridge(keyed, ""))
	}
	if whole != nil {
		risks = append(risks, "add no virtual column to "+core.Abridge(whole, ""))
	}
	if obstacle == "" || risks == nil {
		return ""
	}
	return obstacle + ", so a migration can make a table refuse updates and deletes until a running sync notices: " +
		"let the sync create its trigger as a superuser or your provider's administrator, or else " +
		strings.Join(risks, ", and ")
}

// dropTrigger writes nothing without a trigger, since an ordinary connector can read a standby.
func (d *database) dropTrigger(ctx context.Context) error {
	var exists bool
	err := d.scan(ctx, "SELECT to_regnamespace($1) IS NOT NULL", []any{d.triggerName()}, &exists)
	if err != nil || !exists {
		return err
	}
	if err := d.exec(ctx, d.dropTriggerSQL()); err != nil {
		return fmt.Errorf("the event trigger %s and its schema cannot be dropped: %w", d.triggerName(), err)
	}
	return nil
}
