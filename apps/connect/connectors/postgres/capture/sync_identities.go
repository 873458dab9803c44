package capture

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/internal/client/delay"
)

// ledgerPrefix begins the name of an empty publication whose comment has the former replica
// identities of the tables that a sync has set to FULL. Release 0.6.0 did that to all tables. The
// ledger is in the database, so it outlasts a reset of the offsets.
const ledgerPrefix = "troupe_identities_"

// formerIdentity has relreplident, and the OID of the index if there was any.
type formerIdentity struct {
	Kind  string `json:"kind"`
	Index uint32 `json:"index,omitempty"`
	// WasNeeded is set if the table had no identity. Release 0.6.0 never sets it.
	WasNeeded bool `json:"needed,omitempty"`
}

// ledger has entries by the OIDs of their tables.
type ledger map[uint32]formerIdentity

// ledgers has the entries of all syncs of a database. If several syncs list a table, the last to
// remove its entry restores the identity.
type ledgers struct {
	// own is nil if this sync has no ledger.
	own    ledger
	others ledger
	// earlier has the entries of the other ledgers whose names sort before ours. A running sync
	// yields only to those, since two syncs that yield to each other would leave FULL for ever.
	earlier ledger
}

func (o *options) ledgerName() string {
	return fmt.Sprintf("%s%08x", ledgerPrefix, crc32.ChecksumIEEE([]byte(o.mark())))
}

func (d *database) readLedgers(ctx context.Context) (ledgers, error) {
	var name, comment string
	l := ledgers{others: ledger{}, earlier: ledger{}}
	err := d.each(ctx, `SELECT pubname, coalesce(obj_description(oid, 'pg_publication'), '') FROM pg_publication
		WHERE starts_with(pubname, $1)`, []any{ledgerPrefix}, []any{&name, &comment}, func() {
		entries := ledger{}
		_ = json.Unmarshal([]byte(comment), &entries) // a table without an entry keeps its identity
		if name == d.ledgerName() {
			l.own = entries
			return
		}
		maps.Copy(l.others, entries)
		if name < d.ledgerName() {
			maps.Copy(l.earlier, entries)
		}
	})
	return l, err
}

// writeLedger replaces this sync's entries.
func (d *database) writeLedger(ctx context.Context, old, next ledger) error {
	if maps.Equal(old, next) {
		return nil
	}
	statements := markSQL(d.ledgerName(), string(encodeState(next)))
	if old == nil {
		statements = "CREATE PUBLICATION " + quote(d.ledgerName()) + " WITH (publish = '');" + statements
	}
	return d.exec(ctx, statements)
}

// plan returns the next entries of this sync, and the tables that should get their identities back.
// An entry is written before its table gets FULL, and removed after the table has lost it. The
// entries of kept stay.
func (l ledgers) plan(all []*catalogTable, wanted, kept map[uint32]bool) (next ledger, returning map[uint32]bool) {
	next, returning = ledger{}, map[uint32]bool{}
	for _, t := range all {
		former, isOwn := l.own[t.OID]
		shared, isShared := l.others[t.OID]
		if !isOwn {
			former = shared
		}
		_, isYielded := l.earlier[t.OID]
		_, identifies := t.identityClause(former)
		switch {
		case wanted[t.OID] && !t.hasIdentity():
			next[t.OID] = formerIdentity{Kind: t.Identity, WasNeeded: true}
		case t.Identity != "f", !isOwn && !isShared:
		case kept[t.OID], !identifies && (wanted[t.OID] || t.Member != 0):
			next[t.OID] = former
		case isOwn && !isYielded:
			next[t.OID] = former
			returning[t.OID] = !isShared && t.IsOwned
		}
	}
	return next, returning
}

// keptWithoutTrigger returns the tables with a key that keep the FULL of release 0.6.0, and their
// names. Under that release a migration could drop a key and then update the table. Without the
// event trigger only FULL allows that, so it stays unless it can make writes fail itself.
func (l ledgers) keptWithoutTrigger(all []*catalogTable, wanted map[uint32]bool, version int) (
	kept map[uint32]bool, names []string) {
	kept = map[uint32]bool{}
	for _, t := range all {
		former, isOwn := l.own[t.OID]
		_, identifies := t.identityClause(former)
		if isOwn && !former.WasNeeded && identifies && wanted[t.OID] && t.Identity == "f" && !t.mayRefuseFull(version) {
			kept[t.OID] = true
			names = append(names, t.String())
		}
	}
	return kept, names
}

// mayRefuseFull reports whether a publication can make a table with FULL refuse updates.
func (t *catalogTable) mayRefuseFull(version int) bool {
	isGenerated := func(c catalogColumn) bool { return c.Generated != "" && !c.IsDropped }
	return t.HasColumnList || (version >= generatedVersion && slices.ContainsFunc(t.Columns, isGenerated))
}

// identityClause returns what follows REPLICA IDENTITY for a former identity, and whether the table
// could be published with it. DEFAULT stands in for an index that is gone.
func (t *catalogTable) identityClause(former formerIdentity) (clause string, identifies bool) {
	if former.Kind == "n" {
		return "NOTHING", false
	}
	for _, index := range t.Identifiers {
		if index.OID == former.Index && former.Kind == "i" {
			return "USING INDEX " + quote(index.Name), true
		}
	}
	return "DEFAULT", slices.ContainsFunc(t.Identifiers, func(index identifier) bool { return index.IsPrimary })
}

// restoreIdentity returns errHarmful if another publication has come to need FULL.
func (d *database) restoreIdentity(ctx context.Context, t *catalogTable, former formerIdentity, failures int) error {
	clause, identifies := t.identityClause(former)
	if !identifies { // this also holds for a user who may not write to the table
		var isPublished bool
		err := d.scan(ctx, `SELECT EXISTS (SELECT FROM pg_publication_tables JOIN pg_publication USING (pubname)
			WHERE (pubupdate OR pubdelete) AND schemaname || '.' || tablename = ANY ($1))`,
			[]any{append([]string{t.String()}, t.Above...)}, &isPublished)
		if err != nil {
			return err
		}
		if isPublished {
			return errHarmful
		}
	}
	return d.alterLocked(ctx, t, "ACCESS EXCLUSIVE", "ALTER TABLE "+t.from()+" REPLICA IDENTITY "+clause, failures)
}

// returnIdentity leaves FULL for good to a table whose other publications have come to need it.
func (d *database) returnIdentity(ctx context.Context, t *catalogTable, entries ledger, failures int) error {
	if err := d.restoreIdentity(ctx, t, entries[t.OID], failures); err != nil && err != errHarmful {
		return err
	}
	old := maps.Clone(entries)
	delete(entries, t.OID)
	return d.writeLedger(ctx, old, entries)
}

// restoreIdentities undoes REPLICA IDENTITY FULL, unless another sync has the table in its ledger.
func (d *database) restoreIdentities(ctx context.Context) error {
	const attemptsMax = 10
	l, err := d.readLedgers(ctx)
	if err != nil || l.own == nil {
		return err
	}
	all, err := d.readCatalog(ctx, d.syncPublication())
	if err != nil {
		return err
	}
	for _, t := range all {
		former, has := l.own[t.OID]
		if !has || t.Identity != "f" || !t.IsOwned || l.others[t.OID].Kind != "" {
			continue
		}
		err := d.restoreIdentity(ctx, t, former, 0)
		for n := 1; postgres.SQLState(err) == lockTimeout && n <= attemptsMax && delay.For(ctx, time.Second/2); n++ {
			err = d.restoreIdentity(ctx, t, former, n)
		}
		if err != nil && err != errHarmful {
			return fmt.Errorf("the replica identity of %s cannot be restored, so try again: %w", t, err)
		}
	}
	return d.exec(ctx, "DROP PUBLICATION "+quote(d.ledgerName()))
}
