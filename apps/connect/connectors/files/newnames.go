package files

import (
	"path/filepath"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// A log can be created and rotated between two scans. The time of the connector's first scan sets
// its rotations apart from those of earlier times. Each offset has that time, and while there is no
// file, one for the pattern has it.

// sinceIn returns the time of the first scan, or 0.
func sinceIn(position connect.Fields) int64 {
	since, _ := strconv.ParseInt(position.Text("since"), 10, 64)
	return since
}

// offsetOf returns a track's offset.
func (s *source) offsetOf(t *track) connect.Offset {
	o := t.offset()
	o.Position["since"] = strconv.FormatInt(s.since, 10)
	return o
}

// noteSince keeps the time of the first scan in the offsets, given the tracks after a scan.
func (s *source) noteSince(next map[string]*track) {
	if s.since == 0 {
		s.since = time.Now().UnixNano()
	}
	awaitsFile := len(next) == 0 && !s.stopsAtEnd
	o := connect.Offset{Partition: partitionOf(s.pattern)}
	if awaitsFile {
		o.Position = connect.Fields{"position": 0, "awaited": true, "since": strconv.FormatInt(s.since, 10)}
	}
	if awaitsFile != s.awaitsFile && next[s.pattern] == nil {
		s.changes = append(s.changes, o)
	}
	s.awaitsFile = awaitsFile
}

// directoriesOf returns those in which the tracked and the listed files can have rotations.
func (s *source) directoriesOf(l listing) map[string]bool {
	directories := map[string]bool{}
	for _, t := range s.tracks {
		prefix, _ := filepath.Split(t.origin)
		directories[prefix] = true
	}
	for name := range l {
		prefix, _ := filepath.Split(name)
		directories[prefix] = true
	}
	return directories
}

// addNewFamilies adds the names that have appeared since the first scan, and have no track.
func (m *matching) addNewFamilies(byOrigin map[string]family) {
	for name := range m.files {
		if _, isKnown := byOrigin[name]; m.since != 0 && !isKnown && !m.taken[name] && m.isNamed(name) {
			byOrigin[name] = family{origin: name, known: entry{name: name, modified: m.since}, seen: m.since, isNew: true}
		}
	}
}
