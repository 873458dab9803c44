package tablestatus

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// SyncPrefix and the source's name of a synced table make the name of its detail.
const SyncPrefix = "sync "

// Phase is what a connector does with a synced table.
type Phase string

// The phases of a synced table.
const (
	// Waiting is for a table that is to be read.
	Waiting   Phase = "waiting"
	Reading   Phase = "reading"
	Following Phase = "following"
	// Blocked is for a table that is read, while something in the target keeps it from readers.
	Blocked Phase = "blocked"
	Stopped Phase = "stopped"
	// Dropped is for a table that has left the source or the lists. Its copy stays.
	Dropped Phase = "dropped"
)

// Phases returns all phases.
func Phases() []Phase { return []Phase{Waiting, Reading, Following, Blocked, Stopped, Dropped} }

// Sync is the status of a synced table.
type Sync struct {
	Name  string
	Phase Phase
	// Rows counts the records of a reading so far, and Total estimates them all.
	Rows, Total int64
	// Since is the time from which the copy may lack changes, or zero.
	Since time.Time
	Cause string
}

// Behind returns the age of Since, or 0.
func (s Sync) Behind(now time.Time) time.Duration { return Table{Since: s.Since}.Behind(now) }

const rowsFormat = "%d of about %d rows"

// Detail returns the text for a status. Other workers read it, so it is a stored format.
func (s Sync) Detail() string {
	detail := string(s.Phase)
	if s.Rows > 0 || s.Total > 0 {
		detail += ", " + fmt.Sprintf(rowsFormat, s.Rows, max(s.Total, s.Rows))
	}
	if !s.Since.IsZero() {
		detail += ", " + behindSince + s.Since.UTC().Format(time.RFC3339)
	}
	if s.Cause != "" {
		detail += ": " + s.Cause
	}
	return detail
}

// ParseSync reads a detail, and reports whether [Sync.Detail] has written it.
func ParseSync(name, detail string) (s Sync, ok bool) {
	s.Name, ok = strings.CutPrefix(name, SyncPrefix)
	facts, cause, _ := strings.Cut(detail, ": ")
	parts := strings.Split(facts, ", ")
	s.Phase = Phase(parts[0])
	s.Cause = cause
	for _, part := range parts[1:] { // the comparison below notices any error
		if since, isTime := strings.CutPrefix(part, behindSince); isTime {
			s.Since, _ = time.Parse(time.RFC3339, since)
		} else {
			_, _ = fmt.Sscanf(part, rowsFormat, &s.Rows, &s.Total)
		}
	}
	return s, ok && slices.Contains(Phases(), s.Phase) && s.Detail() == detail
}
