package remote

import (
	"fmt"
	"math"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
)

// Lost is an object of a tier that is missing or damaged, or a lost range. A range is rebuilt as
// one object, under the name of its last.
type Lost struct {
	Entry
	Name Name
	// From is the offset from which a log must have the records.
	From int64
	// earlier are the entries before the object's. None refers to a live page in the object.
	earlier []Entry
	// tail has the bytes after the batches if those bytes are intact.
	tail []byte
}

// FindLost checks the object with an offset of a tier. It returns nil if the object is intact.
func FindLost(store logview.Store, t *logview.Tier, historyEpoch int32, offset int64, now time.Time) (*Lost, error) {
	m, err := SalvageManifest(store, t, historyEpoch, now)
	if m == nil {
		return nil, err
	}
	lost := new(Lost)
	err = m.visit(store, offset, func(e Entry) (open bool, err error) {
		lost.Entry = e
		if e.IsPage() {
			return true, nil
		}
		return false, errStop
	})
	switch {
	case err == errStop:
		_, _, err = ReadObject(store, lost.Entry, nil)
	case !lost.isLostRange() || lost.Base < t.Start:
		return nil, err
	}
	if !isLost(err) {
		return nil, err
	}
	name := lost.Section.Object
	lost.Name, _ = ParseName(name)
	lost.From = lost.Base
	if lost.Base < t.Start { // the log may have begun inside the first batch
		lost.From = lost.Name.Base
	}
	_, lost.tail, err = readTail(store, name)
	if unlessDamaged(err) != nil {
		return nil, err
	}
	if err == nil && lost.IsPage() { // its last object is there, and must stay as it is
		return nil, nil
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
	if lost.IsPage() { // its predecessor is lost, which would have the second copy of its pages
		defer func(entries int) { b.PageEntries = entries }(b.PageEntries)
		b.PageEntries = math.MaxInt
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
