package audit

import "log/slog"

// event is what makes two lines repetitions of each other.
type event struct {
	level   slog.Level
	message string
	// source is who causes it: a principal, or the address of a client that has none.
	source   string
	listener string
	what     string
}

// line is an event as it is written. count is for how many events it stands; 0 is no line.
type line struct {
	event
	attributes []any
	count      int
}

// Limits on the different events of one kind in an interval.
const (
	// sourceEventsMax is how many of one source have lines of their own. Its others share a line.
	sourceEventsMax = 250
	// eventsMax is how many of all sources have. Beyond it, each source gets its first line.
	eventsMax = 5000
	// sourcesMax is how many sources are distinguished. All others share a line.
	sourcesMax = 5000
)

// repetitions counts the events of one interval that have had their first line.
type repetitions struct {
	// counted has the last line of each event, with the number of times since its first.
	counted map[event]*line
	// bySource has the number of different events of each source.
	bySource map[string]int
}

// add returns the line to write for an event now. Its count is 0 for a repetition.
func (r *repetitions) add(e event, sourceKey string, attributes []any) line {
	if r.counted == nil {
		r.counted = map[event]*line{}
		r.bySource = map[string]int{}
	}
	if r.counted[e] == nil && !r.admit(e.source) {
		e = event{level: e.level, message: e.message, source: e.source}
		if r.bySource[e.source] == 0 {
			e.source = "others"
		}
		attributes = []any{sourceKey, e.source, "err", "too many different lines in a minute: the rest is only counted"}
	}
	if repeated := r.counted[e]; repeated != nil {
		repeated.attributes = attributes
		repeated.count++
		return line{}
	}
	r.counted[e] = &line{event: e}
	return line{e, attributes, 1}
}

// admit reports whether another event of a source gets a line of its own.
func (r *repetitions) admit(source string) bool {
	events := r.bySource[source]
	if events == 0 && len(r.bySource) >= sourcesMax || events > 0 && (events >= sourceEventsMax || len(r.counted) >= eventsMax) {
		return false
	}
	r.bySource[source]++
	return true
}

// drain returns a line for each event that was repeated, and forgets all events.
func (r *repetitions) drain() (lines []line) {
	for _, one := range r.counted {
		if one.count > 0 {
			lines = append(lines, *one)
		}
	}
	*r = repetitions{}
	return lines
}
