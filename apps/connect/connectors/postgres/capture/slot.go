package capture

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// slot is the state of the replication slot.
type slot struct {
	exists bool
	// isUsable is set for a slot of pgoutput in this database.
	isUsable bool
	// isLost is set if PostgreSQL has removed log that the slot needs.
	isLost bool
	// process is the one that uses the slot, or 0, and application is its application_name.
	process     int32
	application string
	// restart is the oldest log that the slot retains, and confirmed is where it continues.
	restart, confirmed pglogrepl.LSN
	// end is that of the server's log.
	end pglogrepl.LSN
}

func (d *database) readSlot(ctx context.Context) (s slot, err error) {
	var restart, confirmed, end int64
	err = d.scan(ctx, `SELECT coalesce(database = current_database() AND plugin = 'pgoutput', false), coalesce(wal_status = 'lost', false),
			coalesce(active_pid, 0), coalesce(application_name, ''), coalesce(restart_lsn - '0/0', 0)::int8,
			coalesce(confirmed_flush_lsn - '0/0', 0)::int8,
			(CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - '0/0')::int8
		FROM pg_replication_slots LEFT JOIN pg_stat_activity ON pid = active_pid WHERE slot_name = $1`, []any{d.slot},
		&s.isUsable, &s.isLost, &s.process, &s.application, &restart, &confirmed, &end)
	if errors.Is(err, pgx.ErrNoRows) {
		return slot{}, nil
	}
	s.exists = true
	s.restart = pglogrepl.LSN(restart)
	s.confirmed = pglogrepl.LSN(confirmed)
	s.end = pglogrepl.LSN(end)
	return s, err
}

// findReaders returns another connector of the group whose offset the slot continues, or "", and
// whether it continues ours. Only the offsets show that if the publication has no mark.
func (d *database) findReaders(s slot) (other string, isOurs bool) {
	if d.findPositions == nil {
		return "", false
	}
	continues := func(at connect.Fields) bool {
		lsn := pglogrepl.LSN(at.Int("lsn"))
		return at.Text("database") == d.identity && at["final"] != true && s.confirmed <= lsn && lsn <= s.end
	}
	for name, positions := range d.findPositions("slot", d.slot) {
		switch {
		case !slices.ContainsFunc(positions, continues):
		case name == d.connector:
			isOurs = true
		default:
			other = max(other, name)
		}
	}
	return other, isOurs
}

// checkOwner returns an error if the slot is another's.
func (d *database) checkOwner(s slot, p *publication) error {
	owner := p.slotOwner
	if other, isOurs := d.findReaders(s); owner == "" && !isOurs {
		owner = other
	}
	const remedy = "each connector needs a slot of its own, so choose another name"
	switch {
	case !s.exists:
	case !s.isUsable:
		return connect.Invalid("slot.name", "the slot %s belongs to another database or plugin: %s", d.slot, remedy)
	case owner != "":
		return connect.Invalid("slot.name", "the slot %s belongs to the connector %s: %s", d.slot, text.Escape(owner), remedy)
	case s.process != 0 && s.application != "" && s.application != d.application():
		return connect.Invalid("slot.name", "the slot %s is in use by process %d (%s): %s", d.slot, s.process, s.application, remedy)
	}
	return nil
}

// checkFailover refuses to create a slot that would lack slot.failover. Debezium ignores it
// for an existing slot, and on older servers.
func (d *database) checkFailover(s slot) error {
	const versionMin = 170000
	if s.exists || !d.Bool("slot.failover") || d.version < versionMin {
		return nil
	}
	return connect.Invalid("slot.failover", "create the slot first: SELECT pg_create_logical_replication_slot('%s', 'pgoutput', failover => true)", d.slot)
}

// gap returns why changes after a position may be missing, or "".
func (d *database) gap(at *position, s slot, p *publication) string {
	switch {
	case at.Database != "" && at.Database != d.identity:
		return fmt.Sprintf("%s is another database than the one of the offsets", &d.server)
	case !s.exists:
		return fmt.Sprintf("the slot %s is gone", d.slot)
	case s.isLost:
		return fmt.Sprintf("the slot %s has been invalidated, as by max_slot_wal_keep_size", d.slot)
	case s.confirmed > at.LSN:
		return fmt.Sprintf("the slot %s is at %s, ahead of the offset %s", d.slot, s.confirmed, at.LSN)
	case at.History.IsBroken:
		return brokenHistory
	case s.end < max(at.LSN, at.History.Commit):
		return fmt.Sprintf("the database's log ends at %s, before the offset %s, as after a restore", s.end, max(at.LSN, at.History.Commit))
	case p.isMissing:
		return fmt.Sprintf("the publication %s is gone", p.name)
	}
	return ""
}

// keylessRepeat is the harm of reading all tables again.
const keylessRepeat = "copies of tables without a key get their rows twice"

func gapError(connector, gap string) error {
	return fmt.Errorf("%s, so changes may be missing: to read all tables again, set snapshot.mode=when_needed or reset the offsets; "+
		"%s, so empty those first, and run: troupe connect set %s snapshot.mode=when_needed",
		gap, keylessRepeat, text.Quote(connector))
}

// endEarlierSessions ends those of the connector's earlier tasks, which may be frozen. They would
// hold the slot, and could alter the publication by their old settings.
func (d *database) endEarlierSessions(ctx context.Context) error {
	for range 200 {
		var count int
		err := d.scan(ctx, `SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
			WHERE application_name = $1 AND usename = current_user AND datname = current_database() AND pid <> pg_backend_pid()`,
			[]any{d.application()}, &count)
		if err != nil || count == 0 {
			return err
		}
		if !delay.For(ctx, 50*time.Millisecond) {
			return context.Cause(ctx)
		}
	}
	return fmt.Errorf("the sessions of an earlier task do not end: their processes may be frozen; "+
		"pg_stat_activity has them under the application_name %q", d.application())
}

func (d *database) dropSlot(ctx context.Context) error {
	return d.exec(ctx, "SELECT pg_drop_replication_slot($1)", d.slot)
}

// dropOwn drops the slot unless it is another's, and the publications that the connector has made.
func (d *database) dropOwn(ctx context.Context) error {
	if err := d.endEarlierSessions(ctx); err != nil {
		return err
	}
	p, err := d.findPublication(ctx)
	if _, isOfSetting := errors.AsType[*connect.SettingError](err); err != nil && !isOfSetting {
		return err
	}
	s, err := d.readSlot(ctx)
	if other, _ := d.findReaders(s); err == nil && s.isUsable && p.slotOwner == "" && other == "" {
		err = d.dropSlot(ctx)
	}
	for name, mark := range p.marks {
		if err == nil && mark == d.mark() {
			err = d.exec(ctx, "DROP PUBLICATION IF EXISTS "+quote(name))
		}
	}
	return err
}
