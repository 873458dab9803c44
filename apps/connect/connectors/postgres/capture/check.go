package capture

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/internal/format/pattern"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// visit calls a function with a session that belongs to no task.
func visit(ctx context.Context, t *connect.Task, use func(*database) error) error {
	o, invalid := newOptions(t)
	d, err := o.connect(ctx, "troupe connect")
	if err != nil {
		return errors.Join(invalid, err)
	}
	defer d.close()
	if invalid != nil {
		return invalid
	}
	return use(d)
}

func check(ctx context.Context, t *connect.Task) error {
	return visit(ctx, t, func(d *database) error {
		if tablesync.IsOn(t.Config) {
			return d.checkSync(ctx)
		}
		p, err := d.findPublication(ctx)
		if err != nil {
			return err
		}
		s, err := d.readSlot(ctx)
		if err != nil {
			return err
		}
		l, losses, err := d.findFirstLosses(ctx, p, recall{hasBegunAll: len(d.ownPositions()) > 0})
		if err != nil {
			return err
		}
		errs := slices.Concat(d.checkServer(ctx, p), d.checkColumns(ctx, l), d.checkTables(l, losses),
			d.checkKeys(l))
		if d.behavior.acceptsForeignReader && !strings.HasPrefix(s.application, "troupe ") {
			s.process = 0
		}
		return errors.Join(append(errs, d.checkOwner(s, p), d.checkFailover(s))...)
	})
}

func (d *database) checkServer(ctx context.Context, p *publication) (errs []error) {
	var level string
	var mayCreate bool
	err := d.scan(ctx, `SELECT current_setting('wal_level'), has_database_privilege(current_database(), 'CREATE')`, nil, &level, &mayCreate)
	if err != nil {
		return []error{err}
	}
	if level != "logical" {
		errs = append(errs, connect.Invalid("database.hostname",
			"the server has wal_level=%s: run ALTER SYSTEM SET wal_level = logical, and restart it", level))
	}
	if p.isMissing && !mayCreate {
		errs = append(errs, connect.Invalid("publication.name",
			"the user cannot create the publication %s: grant CREATE on the database, or create it as another user", p.name))
	}
	r, err := d.dialReplication(ctx, "troupe connect")
	if err != nil {
		return append(errs, err)
	}
	r.close()
	return errs
}

// checkTables refuses losses, and the tables of table.include.list that the publication lacks.
func (o *options) checkTables(l *listing, losses []connect.Loss) (errs []error) {
	const setting, errorsMax = "table.include.list", 20
	include := o.Tables.Include
	for _, t := range l.uncaptured {
		isWanted := (include.Names(t.String()) || len(l.captured) == 0) &&
			o.Text("publication.autocreate.mode") != "no_tables"
		if loss := t.uncapturedLoss(); isWanted && !slices.Contains(losses, loss) {
			losses = append(losses, loss)
		}
	}
	for _, loss := range losses {
		if !o.Losses.Accepts(loss) && len(errs) < errorsMax {
			errs = append(errs, connect.Invalid(setting, "%v", &connect.LossError{Loss: loss}))
		}
	}
	lacksSchemas := include != nil && !slices.ContainsFunc(include, func(p pattern.Pattern) bool {
		return p.Name == "" || strings.Contains(p.Name, ".")
	})
	if lacksSchemas && len(l.captured)+len(l.uncaptured) == 0 {
		errs = append(errs, connect.Invalid(setting, "the database has none of these tables: write each as SCHEMA.TABLE, such as public.orders"))
	}
	return errs
}

// checkColumns refuses masks and exclusions that would let a value through, and columns that
// events would lack for their type.
func (d *database) checkColumns(ctx context.Context, l *listing) (errs []error) {
	omitsTypes := d.Text("other.types.mode") == "debezium" && !d.Has("include.unknown.datatypes")
	for _, t := range sorted(l.captured) {
		mayLackColumn := omitsTypes &&
			slices.ContainsFunc(t.attributes, func(a attribute) bool { return d.mayOmit(ctx, a) })
		if !mayLackColumn && len(d.nextExclusions(nil, t.names, t.catalogTable)) == 0 {
			continue
		}
		columns, err := d.readColumns(ctx, t.OID, t.hasGenerated)
		if err == nil {
			_, err = d.newTable(ctx, t.OID, t.Schema, t.Name, columns, nil)
		}
		errs = append(errs, err)
	}
	return errs
}

// mayOmit is false if events certainly have a form for a column. Only built-in types are cached, so
// it looks up no other.
func (d *database) mayOmit(ctx context.Context, a attribute) bool {
	if a.Type == 0 || a.Type >= firstUserOID {
		return a.Type != 0
	}
	t, err := d.dataType(ctx, a.Type)
	return err != nil || d.codec(t, a.Modifier).IsOmitted
}

// checkKeys refuses names in message.key.columns that their table lacks.
func (o *options) checkKeys(l *listing) (errs []error) {
	for _, custom := range o.Keys {
		for _, t := range sorted(l.captured) {
			for _, p := range custom.Columns {
				exists := slices.ContainsFunc(t.attributes, func(a attribute) bool { return p.MatchString(a.Name) })
				if p.Name != "" && custom.Table.Names(t.String()) && !exists {
					errs = append(errs, connect.Invalid("message.key.columns", "%s has no column %s", t, p.Name))
				}
			}
		}
	}
	return errs
}

func inspect(ctx context.Context, t *connect.Task) (facts map[string]string, err error) {
	err = visit(ctx, t, func(d *database) error {
		s, err := d.readSlot(ctx)
		state := "inactive"
		switch {
		case err != nil:
			return err
		case !s.exists:
			facts = map[string]string{"slot": d.slot + " (missing)"}
			return nil
		case s.isLost:
			state = "invalidated"
		case s.process != 0:
			state = "active"
		}
		facts = map[string]string{
			"slot": fmt.Sprintf("%s (%s)", d.slot, state),
			"hint": "the slot retains WAL until it is dropped: troupe connect delete " + text.Quote(t.Name) + " --purge",
		}
		if s.restart != 0 && s.confirmed != 0 {
			facts[tablestatus.RetainedWAL] = text.Bytes(max(int64(s.end-s.restart), 0))
			facts["unconfirmed WAL"] = text.Bytes(max(int64(s.end-s.confirmed), 0))
		}
		return d.addSideEffects(ctx, facts, s)
	})
	return facts, err
}

// addSideEffects adds how the connector affects the application.
func (d *database) addSideEffects(ctx context.Context, facts map[string]string, s slot) error {
	risks, err := d.readRisks(ctx)
	if err != nil {
		return err
	}
	if risks.isWALUnlimited {
		facts["hint"] = "max_slot_wal_keep_size is unlimited, and " + facts["hint"]
	}
	var publications, earlier string
	var isSynchronous, hasTrigger bool
	err = d.scan(ctx, `SELECT coalesce(string_agg(pubname, ', ' ORDER BY pubname), ''),
			EXISTS (SELECT FROM pg_stat_replication WHERE pid = $2 AND sync_state <> 'async'),
			EXISTS (SELECT FROM pg_event_trigger WHERE evtname = $6 AND evtenabled <> 'D'),
			(SELECT coalesce(string_agg(slot_name, ', '), '') FROM pg_replication_slots WHERE NOT active AND slot_name <> $3
				AND $4 || slot_name || ' of ' || $5 IN (SELECT obj_description(oid, 'pg_publication') FROM pg_publication))
		FROM pg_publication WHERE starts_with(obj_description(oid, 'pg_publication'), $1)`,
		[]any{d.slotMark(), s.process, d.slot, markPrefix, d.owner, d.triggerName()},
		&publications, &isSynchronous, &hasTrigger, &earlier)
	if earlier != "" {
		facts["earlier slots"] = earlier + ": each retains WAL until you call pg_drop_replication_slot"
	}
	if publications != "" {
		facts["publications"] = publications
	}
	if publications != "" && !hasTrigger && (tablesync.IsOn(d.Config) || !d.wantsOnlyInserts("")) {
		facts["while stopped"] = "if a captured table loses its primary key, PostgreSQL refuses its updates and " +
			"deletes until the connector runs again: give it REPLICA IDENTITY FULL first"
		if d.version >= generatedVersion {
			facts["while stopped"] += "; it also does so if a table with FULL gets a generated column"
		}
	}
	if isSynchronous || risks.takesAnyStandby {
		facts[tablestatus.SynchronousStandby] = standbyRisk
	}
	return err
}

func remove(ctx context.Context, t *connect.Task) error {
	return visit(ctx, t, func(d *database) error {
		if tablesync.IsOn(t.Config) {
			if _, err := d.readOwnSlot(ctx, len(d.ownPositions()) > 0); err != nil {
				return err
			}
		}
		if err := d.dropOwn(ctx); err != nil {
			return err
		}
		if err := d.restoreIdentities(ctx); err != nil {
			return err
		}
		return d.dropTrigger(ctx)
	})
}
