package read

import (
	"context"
	"slices"
)

// Search describes a scan that returns rows of type T.
type Search[T any] struct {
	// It runs from the cursor From to the cursor To, which is the lower one if Backward is set.
	From, To Cursor
	Backward bool
	// Limit is the number of rows after which it ends.
	Limit int
	Match func(*Record) (bool, error)
	// Row returns a small value that shares no bytes with the record.
	Row func(*Record) T
}

// Scan merges the matching records of all partitions by their timestamps. The records of one
// partition stay in the order of their offsets, whatever their timestamps are.
type Scan[T any] struct {
	Search[T]
	topic *Topic
	lanes []*lane[T]
	// depth limits the matches that a lane keeps.
	depth    int
	returned int
}

// queuedMax is about the number of rows that all lanes of a scan keep.
const queuedMax = 4000

// NewScan returns a scan that has read nothing yet.
func NewScan[T any](t *Topic, search Search[T]) *Scan[T] {
	s := &Scan[T]{Search: search, topic: t, depth: max(min(queuedMax/max(len(t.Partitions), 1), search.Limit), 2)}
	for _, p := range t.Partitions {
		from, to := search.From.offset(p.ID), search.To.offset(p.ID)
		if p.Err == nil && from != unknown && to != unknown {
			s.lanes = append(s.lanes, newLane(s, p, min(max(from, p.Start), t.end(p)), min(max(to, p.Start), t.end(p))))
		}
	}
	return s
}

// Step sends at most one fetch, and returns the rows whose turn has come.
func (s *Scan[T]) Step(ctx context.Context) (rows []T, err error) {
	if first := s.first(); first != nil && first.isHungry() {
		err = s.fetch(ctx, first)
	}
	for l := s.first(); l != nil && len(l.queue) > 0; l = s.first() {
		rows = append(rows, l.queue[0].row)
		l.queue = l.queue[1:]
		s.returned++
	}
	return rows, err
}

// IsDone reports whether the scan has reached its limit or its end.
func (s *Scan[T]) IsDone() bool { return s.first() == nil }

// first returns the lane whose turn it is, or nil. Of equal timestamps the lower partition is the
// older one, so that both directions have the same order.
func (s *Scan[T]) first() (first *lane[T]) {
	if s.returned >= s.Limit {
		return nil
	}
	for _, l := range s.lanes {
		if (len(l.queue) > 0 || !l.isDone()) && (first == nil || (l.head() >= first.head()) == s.Backward) {
			first = l
		}
	}
	return first
}

// fetch reads on in a lane, and in as many other hungry ones as fit into the request.
func (s *Scan[T]) fetch(ctx context.Context, first *lane[T]) error {
	lanes, spans, asked := []*lane[T]{first}, []*span{&first.span}, first.ask
	for _, l := range s.lanes {
		fits := !first.large && !l.large && asked+l.ask <= 2*fetchBytes && first.ask < fetchBytes/2
		if fits && l != first && l.isHungry() && l.Leader == first.Leader && l.isolation() == first.isolation() {
			lanes = append(lanes, l)
			spans = append(spans, &l.span)
			asked += l.ask
		}
	}
	err := s.topic.advance(ctx, spans...)
	for _, l := range lanes {
		l.afterFetch()
	}
	return err
}

// Cursor returns the place up to which the scan has returned all matches.
func (s *Scan[T]) Cursor() Cursor {
	c := s.From
	c.offsets = slices.Concat(c.offsets, make([]int64, s.topic.Count-len(c.offsets)))
	for _, l := range s.lanes {
		c.offsets[l.ID] = l.position()
	}
	return c
}
