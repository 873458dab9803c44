package objects

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/connect/filetime"
	"github.com/troupe-broker/troupe/internal/connect/objects/store"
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
	began, count, added, pause := time.Now(), 0, 0, s.poll
	err := s.store.List(ctx, s.prefix, s.settle, func(o store.Object, isSettled bool) error {
		if !s.covers(o.Key) {
			return nil
		}
		count++
		p, isKnown := s.known[o.Key]
		if isKnown {
			p.listing = s.listings
			s.known[o.Key] = p
		} else {
			added++
		}
		if count > s.objectsMax {
			return connect.Invalid("objects.max", "a task has more than %d objects: raise it or tasks.max, or delete objects that were read",
				s.objectsMax)
		}
		isSkipped := s.skipsBad && p.faultSettings == s.settingsHash
		isRead := p.isDone && p.version == o.Version && !filetime.Differ(p.born, o.Born) && (p.fault == "" || isSkipped)
		if !isSettled {
			pause = min(s.poll, s.settle)
		}
		if isSettled && o.Size > 0 && !isRead {
			s.waiting = append(s.waiting, o)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	s.nextListing = time.Now().Add(s.pauseAfter(time.Since(began), pause))
	slices.SortFunc(s.waiting, func(a, b store.Object) int { return strings.Compare(a.Key, b.Key) })
	s.task.Report("objects", fmt.Sprintf("%s listed, %s of them new", text.Count(count), text.Count(len(s.waiting))))
	s.reportFaults()
	if len(s.known)+added > s.objectsMax {
		return s.forgetMissing(), nil
	}
	return nil, nil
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
