package capture

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"
)

// list returns the tables. With a keeper it first brings the replica identities and a managed
// publication up to date. Without one, the tables that would be added count as captured.
func (d *database) list(ctx context.Context, p *publication, k *keeper, r recall) (*listing, error) {
	l := &listing{began: time.Now(), recall: r, captured: map[uint32]*listed{}}
	var err error
	l.horizon, err = d.readHorizon(ctx)
	if err != nil {
		return nil, err
	}
	chosen, err := d.readChosen(ctx, p, k, l)
	if err != nil {
		return nil, err
	}
	members, err := d.readMembers(ctx, p, l.all)
	if err == nil && k != nil && d.adds(p) {
		members, err = d.alterPublication(ctx, p, l.all, members, chosen)
	}
	if err != nil {
		return nil, err
	}
	d.sortOut(l, p, chosen, members, k == nil)
	if !d.manages(p) && !p.isAllTables {
		err = d.findBornPublished(ctx, p, l.captured, r.begun)
	}
	if err == nil && k != nil {
		l.unprotected = k.describeUnprotected(l)
		l.recall.attached, err = d.measureAttached(ctx, l.captured, r.attached)
	}
	if err == nil && k != nil {
		l.recall.writers, err = d.readWriters(ctx, l.captured, r)
	}
	if err != nil {
		return nil, err
	}
	l.recall = l.recall.withCaptured(l.captured)
	l.published, err = d.readPublished(ctx, p, l.captured)
	if omitted := d.omissions(l.published.Revisions[p.name]); omitted != nil {
		l.omitted = fmt.Sprintf("%s: the publication %s leaves them out, so change its publish, or name them in skipped.operations",
			strings.Join(omitted, ", "), p.name)
	}
	return l, err
}

// adds reports whether the connector adds tables to a publication.
func (o *options) adds(p *publication) bool { return o.manages(p) || o.extends(p) }

// readChosen gives a listing all tables, and returns the tables that the settings name.
func (d *database) readChosen(ctx context.Context, p *publication, k *keeper, l *listing) (
	chosen []*listed, err error) {
	// The ledgers come first, since the event trigger commits an entry together with its identity.
	var former ledgers
	mayAlter := k != nil && d.adds(p)
	if mayAlter {
		former, err = d.readLedgers(ctx)
	}
	for isStale := true; isStale && err == nil; mayAlter = false {
		l.catalog, err = d.readCatalog(ctx, p.name)
		if err != nil {
			return nil, err
		}
		l.recall.excluded = d.nextExcluded(l.recall.excluded, l.catalog, func(t *catalogTable) bool {
			return l.recall.names[t.String()]
		})
		l.all = d.listTables(l.catalog, p, l.recall)
		chosen = d.choose(l.all)
		var names [][2]string
		for _, t := range chosen {
			names = append(names, [2]string{t.Schema, t.Name})
			t.awaitsFull = d.adds(p) && len(k.needingFull(t, p)) > 0
		}
		isStale, err = false, d.CheckTopicNames(names)
		if err == nil && mayAlter {
			isStale, err = k.tendIdentities(ctx, d, p, former, l.catalog, chosen)
		}
	}
	if err != nil {
		return nil, err
	}
	return chosen, d.readLabels(ctx, l.all)
}

// sortOut completes a listing from the members of its publication. isPlan counts the tables that
// would be added as members.
func (o *options) sortOut(l *listing, p *publication, chosen []*listed, members map[uint32]*listed, isPlan bool) {
	l.unmatched = o.unmatchedExclusions(l.all)
	l.absent = o.absentTables(l.all)
	if !o.manages(p) {
		for _, t := range members {
			if t.obstacle == "" && o.wants(t) {
				l.captured[t.OID] = t
			}
		}
	}
	for _, t := range chosen {
		isPlanned := isPlan && o.adds(p) && t.IsOwned && p.mayAdd(t, members)
		switch {
		case l.captured[t.OID] != nil || l.captured[t.Root] != nil:
		case t.obstacle == "" && (members[t.OID] != nil || isPlanned):
			l.captured[t.OID] = t
		case o.manages(p):
			t.obstacle = cmp.Or(t.obstacle, "only its owner can publish it")
			l.uncaptured = append(l.uncaptured, t)
		default:
			t.obstacle = cmp.Or(t.obstacle, unpublishedObstacle+p.name)
			l.uncaptured = append(l.uncaptured, t)
		}
	}
	for _, t := range l.captured {
		t.unsentKey = o.unsentKey(t, l.all)
		t.hasGenerated = o.streamsGenerated(t, p)
	}
}
