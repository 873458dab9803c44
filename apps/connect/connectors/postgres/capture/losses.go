package capture

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// findLosses returns the changes that the tables of a listing would have without events.
func (o *options) findLosses(l *listing, p *publication) (losses []connect.Loss) {
	for _, t := range l.uncaptured {
		// The user's own publication chooses the tables, unless the lists name one.
		isWanted := o.manages(p) || p.isAllTables || t.publication != "" || o.Tables.Include.Names(t.String())
		if isWanted && t.obstacle != lockedObstacle && !strings.HasPrefix(t.obstacle, unpublishedObstacle) {
			losses = append(losses, t.uncapturedLoss())
		}
	}
	for _, t := range sorted(l.captured) {
		for _, oid := range t.unloggedParts() {
			losses = append(losses, connect.Loss{Table: l.all[oid].String(),
				Cause:  "this partition of " + t.String() + " is unlogged, so its changes have no events",
				Remedy: "run ALTER TABLE " + l.all[oid].quoted() + " SET LOGGED"})
		}
		if o.manages(p) && t.needsIdentity && !t.isIdentified && !t.awaitsFull {
			losses = append(losses, connect.Loss{Table: t.String(), Remedy: t.identityRemedy(p),
				Cause: "it has no usable replica identity, so its updates and deletes have no events"})
		}
		if t.unsentKey != "" && !o.Skips("d") {
			cause, remedy, _ := strings.Cut(t.unsentKey, ": run ")
			losses = append(losses, connect.Loss{Table: t.String(), Cause: cause + ", so deletes would lack it",
				Remedy: "run " + remedy})
		}
	}
	if o.adds(p) && !p.hasAllInserts {
		losses = append(losses, o.findLateOutboxes(l)...)
	}
	return losses
}

func (l *listed) uncapturedLoss() connect.Loss {
	loss := connect.Loss{Table: l.String(), Cause: "it cannot be captured, since " + l.obstacle, Remedy: "leave it out"}
	if l.obstacle == unloggedObstacle {
		loss.Remedy = "run ALTER TABLE " + l.quoted() + " SET LOGGED, leave it out"
	}
	return loss
}

// identityRemedy is for a table that the connector cannot give REPLICA IDENTITY FULL.
func (l *listed) identityRemedy(p *publication) string {
	const onlyInserts = ", capture only inserts with skipped.operations=u,d"
	switch {
	case !l.storesRows() && !l.hasKey():
		return "add a primary key, capture its partitions instead" + onlyInserts
	case !p.coversFull(l.catalogTable):
		return "use a primary key with REPLICA IDENTITY DEFAULT, since it has generated columns" + onlyInserts
	}
	return "add a primary key that is not deferrable" + onlyInserts
}

// findFirstLosses is [options.findLosses] before a start. It returns the listing that the start
// would have. Only a new publication is refused for the lack of its trigger, so a running connector
// goes on.
func (d *database) findFirstLosses(ctx context.Context, p *publication, r recall) (*listing, []connect.Loss, error) {
	l, err := d.list(ctx, p, nil, r)
	if err != nil {
		return nil, nil, err
	}
	planned := *p
	if p.isMissing && d.wantsAllInserts(p) && !p.hasAllInserts {
		planned.hasAllInserts, err = d.mayCreateAllInserts(ctx)
	}
	var obstacle string
	if err == nil && p.isMissing && d.needsTrigger(p) {
		obstacle, err = d.tryTrigger(ctx, p)
	}
	return l, slices.Concat(d.findLosses(l, &planned), findUnprotected(obstacle, l)), err
}

// checkLosses returns the first loss that the user has not accepted.
func (o *options) checkLosses(losses []connect.Loss) error {
	for _, loss := range losses {
		if err := o.Losses.Check(loss); err != nil {
			return err
		}
	}
	return nil
}

// lossGrace is the time that a migration has for its next statement, such as a GRANT or a key. A
// table is read once it can be captured.
const lossGrace = 30 * time.Second

// lastingLosses has the time at which each present loss was first found.
type lastingLosses map[connect.Loss]time.Time

// next takes the present losses, and returns the losses that have outlasted the grace.
func (old lastingLosses) next(losses []connect.Loss, now time.Time) (next lastingLosses, due []connect.Loss) {
	next = lastingLosses{}
	for _, loss := range losses {
		since, isKnown := old[loss]
		if !isKnown {
			since = now
		}
		next[loss] = since
		if now.Sub(since) >= lossGrace {
			due = append(due, loss)
		}
	}
	return next, due
}
