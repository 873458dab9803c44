package tier

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/tier/garbage"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
)

// jobDone has the result of a collectorJob.
type jobDone struct {
	pass   *collectorPass
	result any
}

// The results of jobs. That of a deletion is the object's remote.Name.
type (
	surveyed struct {
		counts map[message.PartitionID]int
		pins   pinSet
	}
	backupsRead struct {
		holds []logview.Object
		pins  pinSet
	}
	tierMarked struct {
		tier  logview.Tier
		marks garbage.Marks
	}
	// damageFound is the result of a sweep, or of the marking of a tier.
	damageFound struct {
		tier *logview.Tier
		err  error
	}
	partitionSwept struct {
		partition message.PartitionID
		found     garbage.Findings
	}
)

// pinSet has the pins of all backups by name. It never changes.
type pinSet map[string]storedPin

type storedPin struct {
	object logview.Object
	tiers  []logview.Tier
}

func resultOr(result any, err error) any {
	if err != nil {
		return err
	}
	return result
}

func surveyJob(prefixes []string, known pinSet) collectorJob {
	return func(store logview.Store) any {
		counts := map[message.PartitionID]int{}
		for _, prefix := range prefixes {
			if err := listNames(store, prefix, func(n remote.Name) { counts[n.Partition]++ }); err != nil {
				return err
			}
		}
		pins, err := readPins(store, known)
		return resultOr(&surveyed{counts, pins}, err)
	}
}

// backupsJob lists holds before pins. A backup writes its pin before it deletes its hold, so one of
// the two is found. A catalog is written after its pin, and deleted before it.
func backupsJob(known pinSet) collectorJob {
	return func(store logview.Store) any {
		holds, err := listObjects(store, remote.HoldPrefix)
		if err != nil {
			return err
		}
		catalogs, err := backup.Finished.List(store)
		if err != nil {
			return err
		}
		pins, err := readPins(store, known)
		for _, id := range catalogs {
			if _, has := pins[remote.PinPrefix+id]; !has && err == nil {
				err = fmt.Errorf("the backup %s lacks its pin: put %s%[1]s back, or delete the backup", id, remote.PinPrefix)
			}
		}
		return resultOr(&backupsRead{holds, pins}, err)
	}
}

func markJob(t logview.Tier) collectorJob {
	return func(store logview.Store) any {
		marks, err := garbage.Mark(t, walkNames(store))
		if remote.IsDamaged(err) {
			return &damageFound{&t, err}
		}
		return resultOr(&tierMarked{t, marks}, err)
	}
}

func sweepJob(s garbage.Sweep) collectorJob {
	return func(store logview.Store) any {
		var listed []remote.Name
		if err := listNames(store, remote.PrefixOf(s.Partition), func(n remote.Name) { listed = append(listed, n) }); err != nil {
			return err
		}
		compare := func(n remote.Name, t logview.Tier) (remote.Relation, error) {
			return remote.Compare(store, n.String(), &t)
		}
		found, err := s.Find(listed, walkNames(store), compare)
		if remote.IsDamaged(err) {
			return &damageFound{err: err}
		}
		return resultOr(&partitionSwept{s.Partition, found}, err)
	}
}

func deleteJob(n remote.Name) collectorJob {
	return func(store logview.Store) any { return resultOr(n, store.Delete(n.String())) }
}

func deleteHoldJob(name string) collectorJob {
	return func(store logview.Store) any { return resultOr(nil, store.Delete(name)) }
}

// listNames leaves out objects with unknown names, so they are never deleted.
func listNames(store logview.Store, prefix string, each func(remote.Name)) error {
	return store.List(prefix, func(o logview.Object) error {
		if n, ok := remote.ParseName(o.Name); ok {
			each(n)
		}
		return nil
	})
}

func listObjects(store logview.Store, prefix string) (all []logview.Object, err error) {
	err = store.List(prefix, func(o logview.Object) error {
		all = append(all, o)
		return nil
	})
	return all, err
}

// readPins lists the pins, and reads those that are new.
func readPins(store logview.Store, known pinSet) (pinSet, error) {
	listed, err := listObjects(store, remote.PinPrefix)
	if err != nil {
		return nil, err
	}
	pins := pinSet{}
	for _, o := range listed {
		stored, ok := known[o.Name]
		if !ok || stored.object.Size != o.Size || !stored.object.Modified.Equal(o.Modified) {
			pin, err := remote.ReadPin(store, o)
			if err != nil {
				return nil, err
			}
			stored = storedPin{o, pin.Tiers}
		}
		pins[o.Name] = stored
	}
	return pins, nil
}

func walkNames(store logview.Store) garbage.Walk {
	return func(t logview.Tier, each func(remote.Name)) error {
		return remote.Walk(store, &t, func(e remote.Entry) error {
			n, _ := remote.ParseName(e.Section.Object) // a manifest with another name is not decoded
			each(n)
			return nil
		})
	}
}
