package backups

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/remote"
)

const (
	// draftLifetime is how long a prune leaves an unfinished backup to be resumed.
	draftLifetime = 7 * 24 * time.Hour
	pruneWorkers  = 8
	// clockPrefix begins the name of an object that shows the store's time.
	clockPrefix = "clock/"
)

// PruneOptions select backups. One is deleted only if all rules allow it.
type PruneOptions struct {
	// Keep is the number of each cluster's newest backups that stay. One always does. The partial
	// backups of each selection count by themselves.
	Keep int
	// OlderThan keeps younger backups.
	OlderThan time.Duration
	// IDs are deleted instead, whatever their age and state.
	IDs    []string
	DryRun bool
}

// Pruned is what a prune has deleted, or would.
type Pruned struct {
	Backups []string `json:"backups"`
	Kept    int      `json:"kept"`
	Objects int      `json:"objects"`
	Bytes   int64    `json:"bytes"`
	// Spared are the backups that are only kept because they are being restored.
	Spared []string `json:"spared,omitempty"`
	// Deferred is why objects are left for later; empty if none are.
	Deferred string `json:"deferred,omitempty"`
}

// Prune deletes backups, and the objects that no other one needs.
//
// A running backup continues the objects of a catalog that it has read after writing its hold. So a
// pin is deleted only if its catalog was gone before a listing found no hold. An object is deleted
// only if it existed before that listing, and nothing has referred to it before or after.
func Prune(ctx context.Context, store logview.Store, o PruneOptions) (Pruned, error) {
	p := &pruning{ctx: ctx, store: newRetrying(ctx, store, defaultPatience), PruneOptions: o, gone: map[string]bool{}}
	if err := p.deleteCatalogs(); err != nil {
		return p.result, err
	}
	err := p.deleteObjects()
	if errors.Is(err, errChanged) {
		p.result.Deferred = err.Error()
		err = nil
	}
	if err == nil {
		err = p.deleteMarks()
	}
	return p.result, err
}

var errChanged = errors.New("another command changes the backups: a later prune deletes the objects")

type pruning struct {
	PruneOptions
	ctx   context.Context
	store logview.Store
	// gone has the ids of the deleted catalogs, which a dry run still finds.
	gone   map[string]bool
	result Pruned
}

func (p *pruning) delete(name string) error {
	if p.DryRun {
		return nil
	}
	return p.store.Delete(name)
}

// expired returns the ids of the backups to delete, the oldest first.
func (o PruneOptions) expired(all []Summary, now time.Time) ([]string, error) {
	for _, id := range o.IDs {
		if !slices.ContainsFunc(all, func(s Summary) bool { return s.ID == id }) {
			return nil, fmt.Errorf("%q: %w; 'troupe backup list' shows all", id, backup.ErrNotFound)
		}
	}
	ids, newer := []string{}, map[string]int{}
	for _, s := range slices.Backward(all) {
		byRules := len(o.IDs) == 0 && s.Error == "" && newer[s.series()] >= max(o.Keep, 1) && now.Sub(s.Time) >= o.OlderThan
		if byRules || slices.Contains(o.IDs, s.ID) {
			ids = append(ids, s.ID)
		}
		newer[s.series()]++
	}
	slices.Reverse(ids)
	return ids, nil
}

func (p *pruning) deleteCatalogs() error {
	all, err := List(p.store)
	if err != nil {
		return err
	}
	expired, err := p.expired(all, time.Now())
	if err != nil {
		return err
	}
	expired, err = p.spareRestored(expired)
	if err != nil {
		return err
	}
	if err := p.checkSuccessors(all, expired); err != nil {
		return err
	}
	p.result.Kept = len(all) - len(expired)
	p.result.Backups = []string{}
	for _, id := range expired {
		if err := p.delete(string(backup.Finished) + id); err != nil {
			return err
		}
		p.gone[id] = true
		p.result.Backups = append(p.result.Backups, id)
	}
	var finished []string
	for _, s := range all {
		finished = append(finished, s.ID)
	}
	drafts, err := p.listFolder(string(backup.Drafts))
	for _, o := range drafts {
		if id := strings.TrimPrefix(o.Name, string(backup.Drafts)); err == nil && (time.Since(o.Modified) > draftLifetime || isSpent(id, finished)) {
			p.gone[id] = true
			err = p.delete(o.Name)
		}
	}
	return err
}

// spareRestored returns the ids without the backups that are being restored. One of IDs is refused.
func (p *pruning) spareRestored(expired []string) ([]string, error) {
	holds, err := p.liveHolds()
	if err != nil {
		return nil, err
	}
	for _, h := range holds {
		id := restoredBackup(h.Name)
		if slices.Contains(p.IDs, id) {
			return nil, fmt.Errorf("nothing is deleted, since backup %s is being restored, or its restore was interrupted within the last hour: "+
				"finish the restore, or delete the object %s", id, h.Name)
		}
		if i := slices.Index(expired, id); i >= 0 {
			expired = slices.Delete(expired, i, i+1)
			p.result.Spared = append(p.result.Spared, id)
		}
	}
	return expired, nil
}

// listFolder leaves out what lies deeper, such as another store.
func (p *pruning) listFolder(prefix string) ([]logview.Object, error) {
	all, err := p.list(prefix)
	return slices.DeleteFunc(all, func(o logview.Object) bool { return strings.Contains(o.Name[len(prefix):], "/") }), err
}

func (p *pruning) list(prefix string) (all []logview.Object, err error) {
	err = p.store.List(prefix, func(o logview.Object) error {
		all = append(all, o)
		return p.ctx.Err()
	})
	return all, err
}

// roots are the catalogs, and the tiers that they and their pins refer to.
type roots struct {
	ids   map[string]bool
	tiers map[logview.Tier]bool
}

func (p *pruning) deleteObjects() error {
	claims, err := p.list(objstore.ClaimPrefix)
	if err != nil {
		return err
	}
	var objects []logview.Object
	if len(claims) == 0 {
		objects, err = p.list(remote.Prefix)
		if err != nil {
			return err
		}
	}
	pins, err := p.listFolder(remote.PinPrefix)
	if err != nil {
		return err
	}
	live := roots{map[string]bool{}, map[logview.Tier]bool{}}
	if err := p.addRoots(live); err != nil {
		return err
	}
	if holds, err := p.liveHolds(); len(holds) > 0 || err != nil {
		p.result.Deferred = "a backup or a restore is running, or was killed within the last hour: a later prune deletes the objects"
		return err
	}
	if err := p.addRoots(live); err != nil {
		return err
	}
	for _, pin := range pins {
		if !live.ids[strings.TrimPrefix(pin.Name, remote.PinPrefix)] {
			err = errors.Join(err, p.delete(pin.Name))
		}
	}
	if err != nil {
		return err
	}
	return p.sweep(objects, live)
}

// addRoots reads the drafts first: a backup writes its catalog before it deletes its draft.
func (p *pruning) addRoots(live roots) error {
	for _, folder := range []backup.Folder{backup.Drafts, backup.Finished} {
		ids, err := folder.List(p.store)
		if err != nil {
			return err
		}
		for _, id := range ids {
			if p.gone[id] || live.ids[id] {
				continue
			}
			live.ids[id] = true
			c, err := folder.Read(p.store, id)
			switch {
			case errors.Is(err, backup.ErrNotFound):
				return errChanged
			case isUnreadable(err) && folder == backup.Drafts:
				continue // no backup resumes it
			case isUnreadable(err):
				return fmt.Errorf("%w, so no object is deleted: delete that backup with --id", err)
			case err != nil:
				return err
			}
			for _, t := range c.Topics {
				for _, partition := range t.Partitions {
					live.tiers[pinned(partition)] = true
				}
			}
		}
	}
	return nil
}

// liveHolds returns the holds of running backups and restores. It deletes those that are released,
// or have lapsed by the store's clock.
func (p *pruning) liveHolds() (live []logview.Object, err error) {
	holds, err := p.listFolder(remote.HoldPrefix)
	if err != nil || len(holds) == 0 {
		return nil, err
	}
	now, err := p.storeTime()
	if err != nil {
		return nil, err
	}
	for _, h := range holds {
		if remote.IsReleased(h) || now.Sub(h.Modified) >= remote.HoldLifetime {
			err = errors.Join(err, p.delete(h.Name))
		} else {
			live = append(live, h)
		}
	}
	return live, err
}

func (p *pruning) storeTime() (time.Time, error) {
	if p.DryRun {
		return time.Now(), nil
	}
	name := fmt.Sprintf("%s%016x", clockPrefix, rand.Uint64())
	if err := p.store.Put(name, nil); err != nil {
		return time.Time{}, err
	}
	o, err := p.store.Stat(name)
	return o.Modified, errors.Join(err, p.store.Delete(name))
}

// sweep deletes the objects that no root refers to. In the store of a cluster it deletes none: only
// that cluster knows what its tiers need.
func (p *pruning) sweep(objects []logview.Object, live roots) error {
	garbage, err := p.unreferenced(objects, live)
	if err != nil {
		return err
	}
	claims, err := p.list(objstore.ClaimPrefix)
	if len(claims) > 0 || err != nil {
		p.result.Deferred = "the store has a cluster's tiers: that cluster deletes the objects that nothing needs"
		return err
	}
	err = inParallel(p.ctx, len(garbage), pruneWorkers, func(_ context.Context, _, i int) error { return p.delete(garbage[i].Name) })
	for _, o := range garbage {
		p.result.Objects++
		p.result.Bytes += o.Size
	}
	return err
}

// unreferenced leaves out files that are no objects of Troupe.
func (p *pruning) unreferenced(objects []logview.Object, live roots) ([]logview.Object, error) {
	if len(objects) == 0 {
		return nil, nil
	}
	var mu sync.Mutex
	needed, tiers := map[string]bool{}, slices.Collect(maps.Keys(live.tiers))
	err := inParallel(p.ctx, len(tiers), pruneWorkers, func(_ context.Context, _, i int) error {
		return remote.Walk(p.store, &tiers[i], func(e remote.Entry) error {
			mu.Lock()
			defer mu.Unlock()
			needed[e.Section.Object] = true
			return nil
		})
	})
	if remote.IsDamaged(err) {
		err = fmt.Errorf("%w, so no object is deleted: find the backup with 'troupe backup verify', and delete it with --id", err)
	}
	return slices.DeleteFunc(objects, func(o logview.Object) bool {
		_, ours := remote.ParseName(o.Name)
		return !ours || needed[o.Name]
	}), err
}
