package capture

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func checkSyncSettings(c connect.Config) error {
	return tablesync.Forbid(c, "publication.autocreate.mode=filtered", "publish.via.partition.root=true",
		autosetSetting,
		"logical.messages=false", "heartbeat.action.query", "stream.new.tables=false",
		"snapshot.altered.tables=true")
}

// checkSync names everything that would keep a table from being synced. It writes nothing.
func (d *database) checkSync(ctx context.Context) error {
	const errorsMax = 30
	positions := d.ownPositions()
	state, ofSlot := d.readOwnSlot(ctx, len(positions) > 0)
	errs := append(d.checkSyncServer(ctx, state), ofSlot)
	// After the first start, a refusal would leave the slot unread. A table stops by itself then,
	// and the status has the risks.
	if slices.ContainsFunc(positions, func(at connect.Fields) bool { return at["sync"] != nil }) {
		return errors.Join(errs...)
	}
	risks, err := d.readRisks(ctx)
	if err != nil {
		return err
	}
	if risks.takesAnyStandby {
		errs = append(errs, connect.Invalid("database.hostname", "commits could wait for the connector: "+
			"run ALTER SYSTEM SET synchronous_standby_names with the names of the standbys instead of *"))
	}
	all, err := d.readCatalog(ctx, d.syncPublication())
	if err != nil {
		return err
	}
	var names [][2]string
	for _, t := range d.chooseSynced(all) {
		names = append(names, [2]string{t.Schema, t.Name})
		_, _, err := d.describeSynced(ctx, t, d.protectedColumns(nil, t))
		if _, isRefusal := errors.AsType[tablesync.Refusal](err); err != nil && !isRefusal {
			return err
		}
		if err != nil && len(errs) < errorsMax {
			errs = append(errs, connect.Invalid(tablesync.SettingName, "%s cannot be synced: %v", t, err))
		}
	}
	if names == nil {
		errs = append(errs, d.checkTables(&listing{}, nil)...)
	}
	return errors.Join(append(errs, d.CheckTopicNames(names))...)
}

// ownPositions returns the connector's offsets that name its slot.
func (o *options) ownPositions() []connect.Fields {
	if o.findPositions == nil {
		return nil
	}
	return o.findPositions("slot", o.slot)[o.connector]
}

func (d *database) checkSyncServer(ctx context.Context, state slot) []error {
	var isStandby, mayCreate, hasFreeSlot bool
	var slots int
	err := d.scan(ctx, `SELECT pg_is_in_recovery(), has_database_privilege(current_database(), 'CREATE'),
			count(*) < current_setting('max_replication_slots')::int, count(*) FROM pg_replication_slots`,
		nil, &isStandby, &mayCreate, &hasFreeSlot, &slots)
	if err != nil {
		return []error{err}
	}
	const server = "database.hostname"
	errs := d.checkServer(ctx, &publication{})
	if isStandby {
		errs = append(errs, connect.Invalid(server, "a standby cannot publish tables: connect to the primary"))
	}
	if !mayCreate {
		errs = append(errs, connect.Invalid("database.user", "the user cannot create a publication: "+
			"run GRANT CREATE ON DATABASE %s TO %s", quote(d.server.Database.Text), quote(d.server.User.Text)))
	}
	if !hasFreeSlot && !state.exists {
		errs = append(errs, connect.Invalid(server, "the server has no free replication slot: "+
			"run ALTER SYSTEM SET max_replication_slots = %d, and restart it", slots+5))
	}
	return errs
}

// syncObstacle returns why a table cannot be published or read, with the remedy, or "".
func (o *options) syncObstacle(t *catalogTable) string {
	const orLeave = ", or leave the table out"
	user := quote(o.server.User.Text)
	for _, p := range t.tree() {
		switch {
		case !utf8.ValidString(p.text):
			return "a name, or the default of an added column, is not UTF-8: rename it, " +
				"or correct the rows and run VACUUM FULL" + orLeave
		case p.Kind == "f":
			return fmt.Sprintf("its partition %s is a foreign table: detach it"+orLeave, p)
		case !p.IsLogged && p.storesRows():
			return fmt.Sprintf("it is unlogged: run ALTER TABLE %s SET LOGGED"+orLeave, p.quoted())
		case !p.IsOwned && p.needsPublishing():
			return fmt.Sprintf("only its owner can publish it: grant the owner's role to the user, "+
				"run ALTER TABLE %s OWNER TO %s"+orLeave, p.quoted(), user)
		case !p.IsReadable && (p == t || p.needsPublishing()):
			return fmt.Sprintf("the user cannot read it: run GRANT USAGE ON SCHEMA %s TO %s; GRANT SELECT ON %s TO %[2]s",
				quote(p.Schema), user, p.quoted())
		case p.storesRows() && p.IdentityIndex == nil && p.hasVirtualColumn():
			return fmt.Sprintf("with a virtual generated column, PostgreSQL publishes updates only by a key: "+
				"give %s a primary key and REPLICA IDENTITY DEFAULT, make the column STORED"+orLeave, p)
		}
	}
	if t.HidesRows {
		return fmt.Sprintf("row-level security could hide rows: run ALTER ROLE %s BYPASSRLS"+orLeave, user)
	}
	return ""
}
