package capture

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/postgres"
	"github.com/troupe-broker/troupe/internal/client/delay"
)

// ledgerPrefix begins the name of an empty publication whose comment has the replica identities
// from before a sync. The ledger is in the database, so it outlasts a reset of the offsets.
const ledgerPrefix = "troupe_identities_"

// formerIdentity has relreplident, and the OID of the index if there was any.
type formerIdentity struct {
	Kind  string `json:"kind"`
	Index uint32 `json:"index,omitempty"`
}

func (o *options) ledgerName() string {
	return fmt.Sprintf("%s%08x", ledgerPrefix, crc32.ChecksumIEEE([]byte(o.mark())))
}

// readLedgers returns the entries of this sync, which are nil without a ledger, and of all others.
func (d *database) readLedgers(ctx context.Context) (own, others map[uint32]formerIdentity, err error) {
	var name, comment string
	others = map[uint32]formerIdentity{}
	err = d.each(ctx, `SELECT pubname, coalesce(obj_description(oid, 'pg_publication'), '') FROM pg_publication
		WHERE starts_with(pubname, $1)`, []any{ledgerPrefix}, []any{&name, &comment}, func() {
		entries := map[uint32]formerIdentity{}
		_ = json.Unmarshal([]byte(comment), &entries) // a table without an entry keeps its identity
		if name == d.ledgerName() {
			own = entries
		} else {
			maps.Copy(others, entries)
		}
	})
	return own, others, err
}

// noteIdentities adds the tables that are about to be published to the ledger.
func (d *database) noteIdentities(ctx context.Context, all, due []*catalogTable) error {
	own, others, err := d.readLedgers(ctx)
	next := map[uint32]formerIdentity{}
	for _, t := range all {
		if former, has := own[t.OID]; has {
			next[t.OID] = former
		}
	}
	for _, t := range due {
		if former, has := others[t.OID]; t.Identity != "f" {
			next[t.OID] = formerIdentity{t.Identity, t.IdentityIndex}
		} else if has {
			next[t.OID] = former
		}
	}
	if err != nil || maps.Equal(own, next) {
		return err
	}
	comment, _ := json.Marshal(next) // these types cannot fail
	statements := markSQL(d.ledgerName(), string(comment))
	if own == nil {
		statements = "CREATE PUBLICATION " + quote(d.ledgerName()) + " WITH (publish = '');" + statements
	}
	return d.exec(ctx, statements)
}

// restoreIdentities undoes REPLICA IDENTITY FULL, unless another sync has the table in its ledger.
func (d *database) restoreIdentities(ctx context.Context) error {
	own, others, err := d.readLedgers(ctx)
	if err != nil || own == nil {
		return err
	}
	all, err := d.readCatalog(ctx)
	if err != nil {
		return err
	}
	for _, t := range all {
		if former, has := own[t.OID]; has && t.Identity == "f" && t.IsOwned && others[t.OID].Kind == "" {
			if err := d.restoreIdentity(ctx, t, former); err != nil {
				return fmt.Errorf("the replica identity of %s cannot be restored, so try again: %w", t, err)
			}
		}
	}
	return d.exec(ctx, "DROP PUBLICATION "+quote(d.ledgerName()))
}

// restoreIdentity leaves a table alone if its updates would then fail under another publication.
func (d *database) restoreIdentity(ctx context.Context, t *catalogTable, former formerIdentity) error {
	const attemptsMax = 10
	var index string
	var isPublished bool
	err := d.scan(ctx, `SELECT coalesce((SELECT relname FROM pg_class JOIN pg_index ON indexrelid = oid
				WHERE oid = $1 AND indrelid = $2 AND NOT EXISTS (SELECT FROM pg_attribute
					WHERE attrelid = $2 AND attnum = ANY ((indkey::int2[])[:indnkeyatts - 1]) AND NOT attnotnull)), ''),
			EXISTS (SELECT FROM pg_publication_tables JOIN pg_publication USING (pubname)
				WHERE (pubupdate OR pubdelete) AND schemaname || '.' || tablename = ANY ($3))`,
		[]any{former.Index, t.OID, append([]string{t.String()}, t.Above...)}, &index, &isPublished)
	identity, identifies := "DEFAULT", t.Key.IsPrimary && !t.Key.IsDeferred
	if index != "" {
		identity, identifies = "USING INDEX "+quote(index), true
	} else if former.Kind == "n" {
		identity, identifies = "NOTHING", false
	}
	if err != nil || (isPublished && !identifies) {
		return err
	}
	for failures := 0; ; failures++ {
		err := d.alterLocked(ctx, t, "ACCESS EXCLUSIVE",
			"ALTER TABLE "+t.from()+" REPLICA IDENTITY "+identity, failures)
		if postgres.SQLState(err) != lockTimeout || failures == attemptsMax || !delay.For(ctx, time.Second/2) {
			return err
		}
	}
}
