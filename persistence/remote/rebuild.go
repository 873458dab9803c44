package remote

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
)

// Lost is an object of a tier that is missing or damaged.
type Lost struct {
	Entry
	Name Name
	// earlier are the entries before the object's. None refers to a live page in the object.
	earlier []Entry
	// tail has the bytes after the batches if those bytes are intact.
	tail []byte
}

// FindLost checks the object with an offset of a tier. It returns nil if the object is intact.
func FindLost(store logview.Store, t *logview.Tier, offset int64, now time.Time) (*Lost, error) {
	m, err := SalvageManifest(store, t, now)
	if m == nil {
		return nil, err
	}
	lost := new(Lost)
	err = m.Walk(store, offset, func(e Entry) error {
		lost.Entry = e
		return errStop
	})
	if err != errStop {
		return nil, err
	}
	if _, _, err := ReadObject(store, lost.Entry, nil); !isLost(err) {
		return nil, err
	}
	name := lost.Section.Object
	lost.Name, _ = ParseName(name)
	_, lost.tail, err = readTail(store, name)
	if unlessDamaged(err) != nil {
		return nil, err
	}
	err = m.visit(store, 0, func(e Entry) (open bool, err error) {
		if e.Base >= lost.Base {
			return false, nil
		}
		isLostPage := e.Section.Object == name && e.Next > t.Start
		open = e.Next > lost.Base || isLostPage
		if !open {
			lost.earlier = append(lost.earlier, e)
		}
		return open, nil
	})
	if err != nil {
		return nil, err
	}
	return lost, nil
}

// Rebuild is Finish for the batches of a lost object. It refuses batches that contradict the
// object's entry. The new manifest may lack entries that have expired since the first upload.
func (b *Builder) Rebuild(lost *Lost, aborted []logview.AbortedTxn) ([]byte, error) {
	var before logview.Tier
	earlier := &Manifest{lost.earlier}
	if len(lost.earlier) > 0 {
		before.End = earlier.last().Next
	}
	object, _, m, err := b.Finish(lost.Name, &before, earlier, lost.Base, aborted, time.UnixMilli(lost.AgeMillis))
	if err != nil {
		return nil, err
	}
	if !lost.describes(m.last()) {
		return nil, fmt.Errorf("this replica's batches differ from the batches of %s", lost.Name)
	}
	if lost.tail != nil { // a backup may need the expired entries
		object = append(object[:b.Len()], lost.tail...)
	}
	_, err = CheckObject(m.last(), object)
	return object, err
}
