package remote

import (
	"errors"

	"github.com/troupe-broker/troupe/persistence/logview"
)

// errStop ends a visit that has found what it looks for.
var errStop = errors.New("stop")

// Limits are the rules by which the oldest objects expire. One rule is enough.
type Limits struct {
	// Start is the least new log start.
	Start int64
	// BeforeMillis expires objects whose AgeMillis is below it; -1: none.
	BeforeMillis int64
	// KeepBytes expires objects as long as this many bytes remain in the tier; -1: none.
	KeepBytes int64
	// Hold has the records that do not expire by BeforeMillis.
	Hold logview.Hold
}

// expire reports whether all objects of the first entry of a tier with so many bytes expire.
func (l Limits) expire(e Entry, bytes int64) bool {
	isOld := e.AgeMillis < l.BeforeMillis && !l.Hold.Keeps(e.Next)
	return e.Next <= l.Start || isOld || (l.KeepBytes >= 0 && bytes-e.Bytes >= l.KeepBytes)
}

// Expire returns the next version of a tier, without its oldest records. It writes nothing. m is
// the tier's manifest; if it is nil, Expire reads it when it needs it.
//
// A hole expires with the object before it. If no record remains, the tier starts and ends at its
// old end, or at limits.Start if that is later.
func Expire(store logview.Store, t *logview.Tier, m *Manifest, limits Limits) (after logview.Tier, changed bool, err error) {
	before := t.OrZero()
	after = emptied(before, limits.Start)
	if t.HasRecords() && limits.Start < t.End {
		after, err = expireObjects(store, t, m, limits)
	}
	if err != nil || after.Start == before.Start {
		return before, false, err
	}
	after.Version = before.Version + 1
	return after, true, nil
}

func emptied(t logview.Tier, start int64) logview.Tier {
	if start > t.End {
		return logview.Tier{Start: start, End: start, LastEpoch: -1}
	}
	return logview.Tier{Start: t.End, End: t.End, LastEpoch: t.LastEpoch}
}

func expireObjects(store logview.Store, t *logview.Tier, m *Manifest, limits Limits) (after logview.Tier, err error) {
	if m == nil {
		m, err = ReadManifest(store, t)
		if err != nil {
			return after, err
		}
	}
	after = *t
	after.Start = max(t.Start, limits.Start)
	err = m.visit(store, t.Start, func(e Entry) (bool, error) {
		// The bytes of a page that begins below the start may include expired objects.
		isPage := e.IsPage() && !e.isLostRange()
		counted := !isPage || e.Base >= t.Start
		switch {
		case counted && limits.expire(e, after.Bytes):
			after.Bytes -= e.Bytes
			return false, nil
		case isPage:
			return true, nil
		// No manifest has this range yet. If its objects return, Bytes must not count deleted ones.
		case e.isLostRange() && e.Next == t.End && after.Start > e.Base:
			return false, e.damaged(logview.ErrNoObject)
		case after.Bytes < t.Bytes:
			after.Start = max(after.Start, e.Base)
		}
		after.OldestMillis = e.AgeMillis
		return false, errStop
	})
	switch err {
	case nil:
		return emptied(*t, limits.Start), nil
	case errStop:
		return after, nil
	}
	return after, err
}
