package objects

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects/store"
	"github.com/troupe-broker/troupe/apps/connect/shared/filetime"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// list waits until a listing is due, and fills waiting. It returns offsets that are to be deleted.
func (s *source) list(ctx context.Context) ([]connect.Offset, error) {
	if !delay.For(ctx, time.Until(s.nextListing)) {
		return nil, ctx.Err()
	}
	s.listings++
	s.waiting = nil
	l := &listing{source: s, began: time.Now(), pause: s.poll, companions: map[string][]listed{}, stems: map[string]bool{}}
	err := s.store.List(ctx, s.prefix, s.settle, l.visit)
	if err != nil {
		return nil, err
	}
	s.nextListing = time.Now().Add(s.pauseAfter(time.Since(l.began), l.pause))
	s.waiting = readingOrder(l.unread, l.companions)
	l.reportStrays()
	s.task.Report("objects", fmt.Sprintf("%s listed, %s of them new", text.Count(l.count), text.Count(len(s.waiting))))
	s.reportFaults()
	if len(s.known)+l.added > s.objectsMax {
		return s.forgetMissing(), nil
	}
	return nil, nil
}

// listing collects the objects of one pass over the store.
type listing struct {
	source *source
	began  time.Time
	// pause is the least one before the next listing.
	pause time.Duration
	// count is the number of the task's objects, and added that of those without an offset.
	count, added int
	unread       []listed
	// companions has the keys and headers of a backup by their stems, and stems those with values.
	companions map[string][]listed
	stems      map[string]bool
	// strays counts the objects that are left out because of their names. stray is one of them.
	strays int
	stray  string
}

func (l *listing) visit(object store.Object, isSettled bool) error {
	s := l.source
	o := listed{Object: object, place: s.placeOf(object.Key), isSettled: isSettled}
	if o.topic == "" && o.sequence != "" && s.task.Owns(o.sequence) {
		l.addStray(o.Key)
	}
	if !s.covers(o.place) || s.modifiedMin > 0 && o.Modified < s.modifiedMin {
		return nil
	}
	l.count++
	if l.count > s.objectsMax {
		return connect.Invalid("objects.max", "a task has more than %d objects: raise it or tasks.max, or delete objects that were read", s.objectsMax)
	}
	// A sink writes several objects at once, so the others may be about to appear.
	if !isSettled || s.isRestore && l.began.Sub(time.UnixMilli(o.Modified)).Abs() < s.settle {
		o.isSettled = false
		l.pause = min(s.poll, s.settle)
	}
	if o.part != "" {
		l.companions[o.stem] = append(l.companions[o.stem], o)
	} else {
		l.addValues(o)
	}
	return nil
}

func (l *listing) addValues(o listed) {
	s := l.source
	l.stems[o.stem] = true
	p, isKnown := s.known[o.Key]
	if isKnown {
		p.listing = s.listings
		s.known[o.Key] = p
	} else {
		l.added++
	}
	isSkipped := s.skipsBad && p.faultSettings == s.settingsHash
	isRead := p.isDone && p.version == o.Version && !filetime.Differ(p.born, o.Born) && (p.fault == "" || isSkipped)
	if o.Size > 0 && !isRead {
		l.unread = append(l.unread, o)
	}
}

func (l *listing) addStray(key string) {
	l.strays++
	l.stray = max(l.stray, key)
}

// reportStrays also counts keys and headers without values, such as those of tombstones.
func (l *listing) reportStrays() {
	for stem, parts := range l.companions {
		if !l.stems[stem] && parts[0].isSettled {
			l.addStray(parts[0].Key)
		}
	}
	s, report := l.source, ""
	if l.strays > 0 {
		report = text.Plural(l.strays, "object") + " with an unexpected name or without values, such as " + text.Escape(l.stray)
	}
	if l.strays > s.strays {
		s.task.Log.Warn("objects with unexpected names are left out: check mode or file.name.template", "count", l.strays, "key", l.stray)
	}
	s.strays = l.strays
	s.task.Report("left out", report)
}

// pauseAfter returns the pause after a listing. Slow listings lengthen it, but one alone does not,
// since it may have waited for the end of an outage.
func (s *source) pauseAfter(took, least time.Duration) time.Duration {
	const pauseMax = 30 * time.Second
	usual := min(took, s.listingTook)
	s.listingTook = took
	return max(least, min(4*usual, pauseMax))
}

// forgetMissing drops the offsets of objects that the last listing lacks. That waits until room is
// needed, since a directory can be missing only for a while.
func (s *source) forgetMissing() (deleted []connect.Offset) {
	for key, p := range s.known {
		if p.listing != s.listings {
			delete(s.known, key)
			deleted = append(deleted, connect.Offset{Partition: partitionOf(key)})
		}
	}
	return deleted
}

// reportFaults names the first of the listed objects that could not be read to their ends.
func (s *source) reportFaults() {
	first, count := "", 0
	for _, p := range s.known {
		if p.fault != "" && p.listing == s.listings {
			first = min(cmp.Or(first, p.fault), p.fault)
			count++
		}
	}
	if count > 0 {
		first = text.Plural(count, "object") + ": " + first
	}
	s.task.Report("unreadable", first)
}
