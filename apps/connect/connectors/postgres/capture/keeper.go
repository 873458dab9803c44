package capture

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// keeper gives the tables of ordinary capture the replica identities that their updates and deletes
// need. It shares the ledger and the event trigger with the sync. One goroutine uses it at a time.
type keeper struct {
	// failures has the tables whose last attempt has failed.
	failures map[uint32]identityFailure
	// triggerObstacle is why a needed event trigger is missing, or empty.
	triggerObstacle string
}

type identityFailure struct {
	count   int
	retryAt time.Time
	// isRefused is set unless the table was only locked.
	isRefused bool
}

// needingFull returns the table or its partitions, as far as they need FULL and can get it. A
// partitioned table without a key cannot, since each new partition would refuse updates. k can be
// nil.
func (k *keeper) needingFull(t *listed, p *publication) (stores []*catalogTable) {
	if !t.needsIdentity || t.obstacle != "" || (!t.storesRows() && !(t.hasKey() && t.hasIdentity())) {
		return nil
	}
	for _, s := range t.tree() {
		isRefused := k != nil && k.failures[s.OID].isRefused
		if s.Kind == "r" && !s.hasIdentity() && s.IsOwned && p.coversFull(s) && !isRefused {
			stores = append(stores, s)
		}
	}
	return stores
}

// tendIdentities sets FULL where it is needed, and takes it back where it no longer is.
func (k *keeper) tendIdentities(ctx context.Context, d *database, p *publication, l ledgers, catalog []*catalogTable,
	chosen []*listed) (hasAltered bool, err error) {
	wanted, full := map[uint32]bool{}, map[uint32]bool{}
	for _, t := range chosen {
		for _, s := range t.tree() {
			wanted[s.OID] = s.hasIdentity() &&
				(t.Member != 0 || (t.needsIdentity && t.obstacle == "" && t.isIdentified))
		}
		for _, s := range k.needingFull(t, p) {
			wanted[s.OID] = true
			full[s.OID] = true
		}
	}
	entries, returning := l.plan(catalog, wanted, nil)
	if err := d.writeLedger(ctx, l.own, entries); err != nil {
		return false, err
	}
	maps.DeleteFunc(k.failures, func(oid uint32, f identityFailure) bool {
		return !full[oid] && !returning[oid] && !f.isRefused
	})
	for _, t := range catalog {
		count := k.failures[t.OID].count
		switch {
		case time.Now().Before(k.failures[t.OID].retryAt):
			continue
		case full[t.OID]:
			err = d.alterLocked(ctx, t, "ACCESS EXCLUSIVE",
				"ALTER TABLE ONLY "+t.quoted()+" REPLICA IDENTITY FULL", count)
		case returning[t.OID]:
			err = d.returnIdentity(ctx, t, entries, count)
		default:
			continue
		}
		switch state := postgres.SQLState(err); {
		case err == nil, err == errStale, state == undefinedTable:
			hasAltered = true
		case state == "" && err != errHarmful:
			return false, err
		default:
			isRefused := err == errHarmful || state == noPrivilege
			k.failures[t.OID] = identityFailure{count + 1, time.Now().Add(8 * lockPatience(count)), isRefused}
			hasAltered = hasAltered || isRefused
		}
	}
	return hasAltered, nil
}

// needsTrigger reports whether the connector's publication can make a table refuse writes.
func (o *options) needsTrigger(p *publication) bool {
	return o.manages(p) && !o.wantsOnlyInserts("") && o.Text("snapshot.mode") != "initial_only"
}

// tryTrigger returns why the event trigger cannot be created, or "". It leaves nothing behind.
func (d *database) tryTrigger(ctx context.Context, p *publication) (obstacle string, err error) {
	if err := d.exec(ctx, "BEGIN"); err != nil {
		return "", err
	}
	obstacle, err = d.installTrigger(ctx, d.keepingTriggerSQL(p))
	return obstacle, cmp.Or(err, d.exec(ctx, "ROLLBACK"))
}

// dependsOnKey reports whether a table would refuse updates and deletes after losing its key.
func (l *listed) dependsOnKey() bool {
	return l.publishesUpdates() && slices.ContainsFunc(l.tree(), func(s *catalogTable) bool {
		return s.storesRows() && s.IdentityIndex != nil
	})
}

const unprotectedRemedy = "start the connector once as a superuser or your provider's administrator, " +
	"give the table REPLICA IDENTITY FULL"

// findUnprotected returns the risks of an obstacle of [database.installTrigger].
func findUnprotected(obstacle string, l *listing) (losses []connect.Loss) {
	for _, t := range sorted(l.captured) {
		if obstacle != "" && t.dependsOnKey() {
			losses = append(losses, connect.Loss{Table: t.String(), Remedy: unprotectedRemedy,
				Cause: obstacle + ", so the application's updates and deletes would fail after a migration has dropped the key"})
		}
	}
	return losses
}

func (k *keeper) describeUnprotected(l *listing) string {
	var names []string
	for _, loss := range findUnprotected(k.triggerObstacle, l) {
		names = append(names, loss.Table)
	}
	return core.Abridge(names, ": "+k.triggerObstacle+", so dropping its key makes its updates and deletes fail: "+
		"start the connector once as a superuser, or set REPLICA IDENTITY FULL first")
}
