package index

import (
	"slices"

	"github.com/troupe-broker/troupe/persistence/subject"
)

// Selection are the messages whose subject matches one of some filters; without filters, all. A
// subject is not compared with each of many filters, so a search costs as much as with a few.
type Selection struct {
	x       *Index
	filters []string
	// literals are the filters without wildcards, in order and each once.
	literals []string
	// wildcards has the other filters if there are more than fewFilters in all; else it is nil.
	wildcards *subject.Routes[struct{}]
	// onlyLiterals is set if there are filters, and none has a wildcard.
	onlyLiterals bool
}

// fewFilters is how many filters a subject is compared with one by one.
const fewFilters = 8

// Select prepares filters for searches. It keeps the slice.
func (x *Index) Select(filters []string) Selection {
	s := Selection{x: x, filters: filters}
	if len(filters) == 1 && subject.Literal(filters[0]) {
		return Selection{x: x, filters: filters, literals: filters, onlyLiterals: true}
	}
	if len(filters) > fewFilters {
		s.wildcards = &subject.Routes[struct{}]{}
	}
	for _, f := range filters {
		if subject.Literal(f) {
			s.literals = append(s.literals, f)
		} else if s.wildcards != nil {
			s.wildcards.Add(f, struct{}{})
		}
	}
	s.onlyLiterals = len(filters) > 0 && len(s.literals) == len(filters)
	slices.Sort(s.literals)
	s.literals = slices.Compact(s.literals)
	return s
}

// Next returns the first message from a sequence on whose subject matches one of the filters.
func (x *Index) Next(from uint64, filters []string) (Message, bool) {
	s := x.Select(filters)
	return s.Next(from)
}

// Count returns how many messages from a sequence on match one of the filters.
func (x *Index) Count(from uint64, filters []string) uint64 {
	s := x.Select(filters)
	return s.Count(from)
}

// Subjects calls each for every subject that matches one of the filters, in no order.
func (x *Index) Subjects(filters []string, each func(text string, s Subject)) {
	s := x.Select(filters)
	s.Subjects(each)
}

// Matches reports whether the selection has the messages of a subject.
func (s *Selection) Matches(text string) bool {
	if s.wildcards == nil {
		return subject.MatchesAny(text, s.filters)
	}
	_, found := slices.BinarySearch(s.literals, text)
	if !found {
		s.wildcards.Visit(text, func(struct{}) { found = true })
	}
	return found
}

// only returns the subject if the selection has just one.
func (s *Selection) only() (text string, ok bool) {
	if !s.onlyLiterals || len(s.literals) > 1 {
		return "", false
	}
	return s.literals[0], true
}

// Next returns the first message from a sequence on.
func (s *Selection) Next(from uint64) (Message, bool) {
	x := s.x
	text, literal := s.only()
	if literal {
		one := x.Subject(text)
		if one.Last < from || one.Count == 0 {
			return Message{}, false
		}
		next, known := one.next(from)
		if known {
			return x.Get(next)
		}
		from = next
	}
	for n := x.blockFrom(from); n < len(x.blocks); n++ {
		b := x.blocks[n]
		if b.live == 0 || literal && !b.names.mayHave(text) {
			continue
		}
		if i := s.nextIn(b, b.find(from)); i < b.count {
			return x.message(b, i), true
		}
	}
	return Message{}, false
}

// nextIn returns the first entry of a block from i on that matches; count if there is none.
func (s *Selection) nextIn(b *block, i int) int {
	if len(s.filters) == 0 {
		return b.nextLive(i)
	}
	d := s.x.load(b)
	if text, literal := s.only(); literal {
		for i < b.count && (b.isRemoved(i) || d.names[d.entries[i].name].text != text) {
			i++
		}
		return i
	}
	last, matched := ^uint32(0), false // messages often have the subject of the one before
	for ; i < b.count; i++ {
		if b.isRemoved(i) {
			continue
		}
		if n := d.entries[i].name; n != last {
			last = n
			matched = s.Matches(d.names[n].text)
		}
		if matched {
			return i
		}
	}
	return i
}

// Subjects calls each for every subject, in no order.
func (s *Selection) Subjects(each func(text string, one Subject)) {
	if s.onlyLiterals {
		for _, text := range s.literals {
			if one := s.x.Subject(text); one.Count > 0 {
				each(text, one)
			}
		}
		return
	}
	s.x.eachSubject(func(text string, one Subject) {
		if s.Matches(text) {
			each(text, one)
		}
	})
}

// Last returns the sequence of the newest message; 0 if there is none.
func (s *Selection) Last() (newest uint64) {
	s.Subjects(func(_ string, one Subject) { newest = max(newest, one.Last) })
	return newest
}

// Count returns the number of messages from a sequence on.
func (s *Selection) Count(from uint64) (n uint64) {
	x, all := s.x, s.hasAll()
	switch whole := len(x.blocks) == 0 || from <= x.blocks[0].first; {
	case all && whole:
		return x.messages
	case all:
		return x.countFrom(from)
	case !whole:
		return s.countFrom(from)
	}
	s.Subjects(func(_ string, one Subject) { n += one.Count })
	return n
}

// hasAll reports whether the filters certainly match all messages.
func (s *Selection) hasAll() bool {
	if len(s.filters) == 0 || slices.Contains(s.filters, ">") || s.x.subjects.allMatch(s.filters) {
		return true
	}
	if s.x.subjects.hasSpilled() || s.x.subjects.recent.rows.count > fewSubjects {
		return false
	}
	all := true
	s.x.eachSubject(func(text string, _ Subject) { all = all && s.Matches(text) })
	return all
}

// fewSubjects is how many subjects are compared with filters to spare the messages.
const fewSubjects = 100

// countFrom returns the number of all messages from a sequence on. It reads no file.
func (x *Index) countFrom(from uint64) (n uint64) {
	for _, b := range x.blocks[x.blockFrom(from):] {
		i := b.find(from)
		if i == 0 {
			n += uint64(b.live)
			continue
		}
		for ; i < b.count; i++ {
			if !b.isRemoved(i) {
				n++
			}
		}
	}
	return n
}

func (s *Selection) countFrom(from uint64) (n uint64) {
	var matches []bool
	text, literal := s.only()
	for _, b := range s.x.blocks[s.x.blockFrom(from):] {
		if literal && !b.names.mayHave(text) {
			continue
		}
		i, d := b.find(from), s.x.load(b)
		matches = matches[:0]
		for j := range d.names {
			matches = append(matches, s.Matches(d.names[j].text))
			if matches[j] && i == 0 && b.removed == nil {
				n += uint64(d.names[j].count)
			}
		}
		for ; i < b.count && (i > 0 || b.removed != nil); i++ {
			if matches[d.entries[i].name] && !b.isRemoved(i) {
				n++
			}
		}
	}
	return n
}
