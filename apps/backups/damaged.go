package backups

import (
	"context"
	"errors"
	"strings"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
)

// A backup continues the objects of the one before it without reading them. So the commands that do
// read them leave a mark for each damaged one, and the next backup copies its partition again. The
// object itself stays, since the rest of its records may be the only copy.

// damagedPrefix and the name of an object form the name of its mark, which is empty.
const damagedPrefix = "damaged/"

func markDamaged(store logview.Store, all []Damage) error {
	for _, d := range all {
		if d.Object == "" {
			continue
		}
		if err := store.Put(damagedPrefix+d.Object, nil); err != nil {
			return err
		}
	}
	return nil
}

// markedObjects returns the names of the objects that were found damaged. It leaves out what is no
// mark, such as the objects of another store below the prefix.
func markedObjects(ctx context.Context, store logview.Store) (names []string, err error) {
	err = store.List(damagedPrefix, func(o logview.Object) error {
		name := strings.TrimPrefix(o.Name, damagedPrefix)
		if _, ours := remote.ParseName(name); ours && o.Size == 0 {
			names = append(names, name)
		}
		return ctx.Err()
	})
	return names, err
}

// deleteMarks deletes the marks of objects that are gone.
func (p *pruning) deleteMarks() error {
	names, err := markedObjects(p.ctx, p.store)
	for _, name := range names {
		if _, statErr := p.store.Stat(name); errors.Is(statErr, logview.ErrNoObject) {
			err = errors.Join(err, p.delete(damagedPrefix+name))
		}
	}
	return err
}
