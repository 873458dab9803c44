package capture

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
)

// syncPublication names the publication of a sync. It has only tables with a replica identity, so
// PostgreSQL refuses no update for a missing key. A table without one gets FULL. A new partition
// does not inherit that, so each partition is published by itself.
func (o *options) syncPublication() string {
	return fmt.Sprintf("%.48s_sync_%08x", o.Text("publication.name"), crc32.ChecksumIEEE([]byte(o.slot)))
}

// readRevision returns "" without the publication.
func (d *database) readRevision(ctx context.Context) (revision string, err error) {
	err = d.scan(ctx, "SELECT coalesce(min(oid || '/' || xmin), '') FROM pg_publication WHERE pubname = $1",
		[]any{d.syncPublication()}, &revision)
	return revision, err
}

// revisePublication creates the publication or resets its options, and drops the connector's
// earlier publications.
func (d *database) revisePublication(ctx context.Context) (revision string, err error) {
	p, err := d.findPublication(ctx)
	if err != nil {
		return "", err
	}
	own, statements := d.syncPublication(), "SET LOCAL lock_timeout = 0;"
	for name, mark := range p.marks {
		if (mark == d.mark()) != (name == own) {
			statements += "DROP PUBLICATION " + quote(name) + ";"
		}
	}
	if p.marks[own] != d.mark() {
		statements += "CREATE PUBLICATION " + quote(own) + ";" + markSQL(own, d.mark())
	}
	with := "publish = 'insert, update, delete, truncate', publish_via_partition_root = false"
	if d.version >= generatedVersion {
		with += ", publish_generated_columns = stored"
	}
	if err := d.exec(ctx, fmt.Sprintf("%s ALTER PUBLICATION %s SET (%s)", statements, quote(own), with)); err != nil {
		return "", err
	}
	return d.readRevision(ctx)
}

// publisher keeps the chosen tables in the publication, and no others. It takes back each REPLICA
// IDENTITY FULL that the sync has set and no longer needs.
type publisher struct {
	*database
	// failures has the tables whose last attempt has failed.
	failures map[uint32]publishFailure
	// triggerObstacle is why the event trigger is missing, or empty. It ends further attempts, each
	// of which would leave an error in the server's log.
	triggerObstacle string
}

type publishFailure struct {
	count   int
	retryAt time.Time
	text    string
}

// reportTables keeps the event trigger installed. It reports the tables that a migration can harm
// without it, and those whose copies lack rows.
func (p *publisher) reportTables(ctx context.Context, all []*catalogTable) (err error) {
	if p.triggerObstacle == "" {
		p.triggerObstacle, err = p.installTrigger(ctx, fmt.Sprintf(triggerSQL, p.syncPublication(), p.ledgerName(), ""))
	}
	chosen := p.chooseSynced(all)
	p.report(tablestatus.UnprotectedMigrations, describeUnprotected(p.triggerObstacle, chosen, p.version))
	p.report(tablestatus.InheritedRows, describeInherited(chosen))
	return err
}

func (p *publisher) describeFailures() string {
	var texts []string
	for _, f := range p.failures {
		texts = append(texts, f.text)
	}
	slices.Sort(texts)
	return core.Abridge(texts, ": the connector keeps trying")
}

// publishChosen stops after about some time. Tables that refuse writes come first.
func (p *publisher) publishChosen(ctx context.Context, all []*catalogTable, limit time.Duration) (
	hasAltered bool, err error) {
	wanted, pending := map[uint32]bool{}, map[uint32]bool{}
	for _, t := range p.chooseSynced(all) {
		isPossible := p.syncObstacle(t) == ""
		for _, part := range t.tree() {
			wanted[part.OID] = isPossible && part.storesRows()
		}
	}
	l, err := p.readLedgers(ctx)
	if err != nil {
		return false, err
	}
	entries, returning := l.plan(all, wanted, p.reportKept(l, all, wanted))
	if err := p.writeLedger(ctx, l.own, entries); err != nil {
		return false, err
	}
	var due []*catalogTable
	for _, t := range all {
		pending[t.OID] = returning[t.OID] || (wanted[t.OID] && t.needsPublishing()) || (!wanted[t.OID] && t.Member != 0)
		if pending[t.OID] && time.Now().After(p.failures[t.OID].retryAt) {
			due = append(due, t)
		}
	}
	maps.DeleteFunc(p.failures, func(oid uint32, _ publishFailure) bool { return !pending[oid] })
	rank := func(t *catalogTable) int {
		if t.refusesWrites() {
			return -1
		}
		return p.failures[t.OID].count
	}
	slices.SortStableFunc(due, func(a, b *catalogTable) int { return rank(a) - rank(b) })
	for end := time.Now().Add(limit); len(due) > 0 && time.Now().Before(end); due = due[1:] {
		t, count := due[0], p.failures[due[0].OID].count
		if returning[t.OID] {
			err = p.returnIdentity(ctx, t, entries, count)
		} else {
			err = p.publishTable(ctx, t, count)
		}
		switch {
		case err == nil, err == errStale:
			hasAltered = hasAltered || err == nil
		case postgres.SQLState(err) == "" && err != errHarmful:
			return false, err
		default:
			if returning[t.OID] {
				err = fmt.Errorf("it is yet to get its replica identity back: %w", err)
			}
			retryAt := time.Now().Add(8 * lockPatience(count))
			p.failures[t.OID] = publishFailure{count + 1, retryAt, fmt.Sprintf("%s (%v)", t, err)}
		}
	}
	return hasAltered, nil
}

// reportKept returns the tables that keep FULL for lack of the event trigger.
func (p *publisher) reportKept(l ledgers, all []*catalogTable, wanted map[uint32]bool) (kept map[uint32]bool) {
	var names []string
	if p.triggerObstacle != "" {
		kept, names = l.keptWithoutTrigger(all, wanted, p.version)
	}
	p.report(tablestatus.FullIdentity, core.Abridge(names, ": it keeps REPLICA IDENTITY FULL until the sync has its "+
		"event trigger, so its updates write more WAL, and a publication's column list would make them fail"))
	return kept
}

// lockPatience is how long writers may queue behind a lock request after some failed attempts.
func lockPatience(failures int) time.Duration { return 50 * time.Millisecond << min(failures/2, 3) }

// publishTable adds a table to the publication, or removes a member. Adding waits for the table's
// writers, whose earlier changes would be neither published nor in a snapshot.
func (p *publisher) publishTable(ctx context.Context, t *catalogTable, failures int) error {
	alter := "ALTER PUBLICATION " + quote(p.syncPublication())
	mode, statements := "SHARE ROW EXCLUSIVE", alter+" ADD TABLE ONLY "+t.quoted()
	if t.Member != 0 {
		mode, statements = "SHARE UPDATE EXCLUSIVE", alter+" DROP TABLE ONLY "+t.quoted()
	} else if !t.hasIdentity() {
		mode, statements = "ACCESS EXCLUSIVE", "ALTER TABLE ONLY "+t.quoted()+" REPLICA IDENTITY FULL;"+statements
	}
	return p.alterLocked(ctx, t, mode, statements, failures)
}

// alterLocked runs statements if the table is unchanged, and stays writable. The mode must be the
// strongest that they need, since an upgraded lock can fail a migration with a deadlock.
func (d *database) alterLocked(ctx context.Context, t *catalogTable, mode, statements string, failures int) error {
	const lock = "BEGIN; SET LOCAL lock_timeout = %d; LOCK ONLY %s IN %s MODE"
	if failures%4 == 3 { // autovacuum yields after deadlock_timeout, and this mode holds up no writer
		err := d.exec(ctx, fmt.Sprintf(lock, 1200, t.quoted(), "SHARE UPDATE EXCLUSIVE"))
		if err := cmp.Or(d.exec(ctx, "ROLLBACK"), err); err != nil {
			return err
		}
	}
	var isSame bool
	err := d.exec(ctx, fmt.Sprintf(lock, lockPatience(failures).Milliseconds(), t.quoted(), mode))
	if err == nil {
		isSame, err = d.isUnchanged(ctx, t)
	}
	if err == nil && isSame {
		err = d.alterHarmlessly(ctx, t.quoted(), statements)
	}
	if err != nil || !isSame {
		return cmp.Or(d.exec(ctx, "ROLLBACK"), err, errStale)
	}
	return d.exec(ctx, "COMMIT")
}
