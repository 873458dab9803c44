package backups

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/troupe-broker/troupe/persistence/backup"
)

// scrubBytes limits how much a prune reads of the objects that the newest backup shares with those
// that it deletes. Damage in these costs nothing that a deleted backup had, but has to be found
// while the cluster still has the records.
const scrubBytes = 4 << 30

// checkSuccessors refuses to delete a cluster's backups by rules while its newest lacks records.
// expired has the oldest first.
func (p *pruning) checkSuccessors(all []Summary, expired []string) error {
	if len(p.IDs) > 0 {
		return nil
	}
	newest, oldest := map[string]string{}, map[string]string{}
	for _, s := range all {
		newest[s.series()] = s.ID
		if oldest[s.series()] == "" && slices.Contains(expired, s.ID) {
			oldest[s.series()] = s.ID
		}
	}
	for series, id := range oldest {
		if err := p.checkSuccessor(newest[series], id); err != nil {
			return err
		}
	}
	return nil
}

func (p *pruning) checkSuccessor(newest, oldest string) error {
	c, err := backup.Finished.Read(p.store, newest)
	if err != nil {
		return err
	}
	notWhole := func(why any) error {
		return fmt.Errorf("nothing is deleted, since the newest backup, %s, is not whole: make a new one, "+
			"or name backups with --id: %v", c.ID, why)
	}
	if missing, err := missingObjects(p.ctx, p.store, c.Topics); err != nil {
		return err
	} else if len(missing) > 0 {
		return notWhole(missing[0])
	}
	objects, err := objectsOf(p.ctx, p.store, c.Topics)
	if err != nil {
		return err
	}
	shared, err := p.objectNames(oldest)
	if err != nil {
		return err
	}
	v, err := verifyObjects(p.ctx, p.store, c, objectsToRead(objects, shared, scrubBytes), func(int64, int64) {})
	if err != nil || len(v.Damage) == 0 {
		return err
	}
	if !p.DryRun {
		err = markDamaged(p.store, v.Damage)
	}
	return errors.Join(notWhole(v.Damage[0]), err)
}

// objectNames returns the names of a backup's objects.
func (p *pruning) objectNames(id string) (map[string]bool, error) {
	c, err := backup.Finished.Read(p.store, id)
	if err != nil {
		return nil, err
	}
	objects, err := objectsOf(p.ctx, p.store, c.Topics)
	names := map[string]bool{}
	for _, o := range objects {
		names[o.entry.Section.Object] = true
	}
	return names, err
}

// objectsToRead returns all objects that are not shared, and a random choice of the others.
func objectsToRead(all []verifiedObject, shared map[string]bool, sharedBytes int64) (chosen []verifiedObject) {
	for _, i := range rand.Perm(len(all)) {
		o := all[i]
		if !shared[o.entry.Section.Object] {
			chosen = append(chosen, o)
		} else if sharedBytes > 0 {
			chosen = append(chosen, o)
			sharedBytes -= o.entry.Bytes
		}
	}
	return chosen
}
