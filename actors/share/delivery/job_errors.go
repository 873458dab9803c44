package delivery

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
)

const (
	// errorBytesMax bounds the errors of a queue. Those of records that are delivered again take only
	// retriedErrorBytesMax of it, so that an outage leaves room for the errors of dead records.
	errorBytesMax        = 8 << 20
	retriedErrorBytesMax = 1 << 20
	// errorOverhead is about the memory of a jobError without its text.
	errorOverhead = 64
)

// jobError is the last error that a handler has reported for a record.
type jobError struct {
	index int
	// text is empty if the next save removes the error.
	text          string
	dirty, stored bool
}

func (s slot) findError() (at int, found bool) {
	return slices.BinarySearchFunc(s.errors, s.i, func(e jobError, i int) int { return cmp.Compare(e.index, i) })
}

func (s slot) lastError() string {
	if at, found := s.findError(); found {
		return s.errors[at].text
	}
	return ""
}

// noteError keeps the error of a record that has just failed, if a dead letter may need it.
func (q *Queue) noteError(s slot, text string) {
	if text == "" || q.settings.DeadLetterTopic == "" || text == s.lastError() {
		return
	}
	most := retriedErrorBytesMax
	if s.in(dead) {
		most = errorBytesMax
	}
	if q.pages.errorBytes+len(text) <= most {
		q.pages.setError(s, text).dirty = true
	} else if s.lastError() != "" {
		q.pages.setError(s, "")
	}
}

func (ps *pages) setError(s slot, text string) *jobError {
	at, found := s.findError()
	if !found {
		s.errors = slices.Insert(s.errors, at, jobError{index: s.i})
		ps.errorBytes += errorOverhead
	}
	e := &s.errors[at]
	ps.errorBytes += len(text) - len(e.text)
	e.text = text
	return e
}

func (q *Queue) errorName(p *page, e *jobError) string {
	return q.pageName(errorsFrom + p.first + int64(e.index))
}

// newErrors appends the errors that have to be stored before their page.
func (q *Queue) newErrors(entries []message.StateEntry, p *page) []message.StateEntry {
	for i := range p.errors {
		if e := &p.errors[i]; e.dirty && e.text != "" {
			entries = append(entries, message.StateEntry{Name: q.errorName(p, e), Value: e.text})
			e.dirty = false
			e.stored = true
		}
	}
	return entries
}

// dropErrors forgets the errors of finished records, and appends their deletions.
func (q *Queue) dropErrors(entries []message.StateEntry, p *page) []message.StateEntry {
	p.errors = slices.DeleteFunc(p.errors, func(e jobError) bool {
		if e.text != "" && p.sets[open].has(e.index) {
			return false
		}
		if e.stored {
			entries = append(entries, message.StateEntry{Name: q.errorName(p, &e), Deleted: true})
		}
		q.pages.errorBytes -= errorOverhead + len(e.text)
		return true
	})
	return entries
}

func (q *Queue) errorDeletions(entries []message.StateEntry, p *page) []message.StateEntry {
	for i := range p.errors {
		if e := &p.errors[i]; e.stored {
			entries = append(entries, message.StateEntry{Name: q.errorName(p, e), Deleted: true})
		}
	}
	return entries
}
