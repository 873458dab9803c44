package mirror

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/internal/client/topicuse"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// cutNotes are the exceptions to a stored cut.
//
// They are the first element of the list in MirrorCut.Offsets, so they change together with the
// cut. As an offset, that element is of no topic.
type cutNotes struct {
	// Behind has the topics that are at earlier cuts, with the time of each in milliseconds. That
	// is 0 for a topic that has reached none.
	Behind map[string]int64 `json:"behind,omitempty"`
	// IsUnpaused: the source has not paused its commits for the cut.
	IsUnpaused bool `json:"unpaused,omitempty"`
}

const notesPrefix = `[{"notes":`

// addTo adds the notes to the result of encodeChanges.
func (n cutNotes) addTo(offsets string) string {
	if len(n.Behind) == 0 && !n.IsUnpaused {
		return offsets
	}
	encoded, _ := json.Marshal(n) // it has only texts and numbers
	if offsets == "" {
		return notesPrefix + string(encoded) + "}]"
	}
	return notesPrefix + string(encoded) + "}," + offsets[1:]
}

func notesIn(offsets string) (n cutNotes) {
	if rest, has := strings.CutPrefix(offsets, notesPrefix); has {
		if json.NewDecoder(strings.NewReader(rest)).Decode(&n) != nil {
			return cutNotes{IsUnpaused: true} // it promises least
		}
	}
	return n
}

// notes returns those of the mirror's cut. The caller does not change them.
func (s *cutSync) notes(m *image.Mirror) cutNotes {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.notedSequence != m.Cut.Sequence {
		s.notedSequence = m.Cut.Sequence
		s.noted = notesIn(m.Cut.Offsets)
	}
	return s.noted
}

// millisOf returns the time of the cut at which a copy ends; 0 if it has reached none.
func (s *cutSync) millisOf(m *image.Mirror, topic string) int64 {
	if millis, isBehind := s.notes(m).Behind[topic]; isBehind {
		return millis
	}
	return max(m.Cut.Millis, s.lastApplied().UnixMilli())
}

// behind returns the topics that are being copied, and are at earlier cuts than the others.
func (s *cutSync) behind(img *image.Image, m *image.Mirror) (names []string) {
	for _, name := range sortedKeys(s.notes(m).Behind) {
		if t := s.link.copyOf(img, name); s.link.selectsTopic(name) && (t == nil || isCopying(t)) {
			names = append(names, name)
		}
	}
	return names
}

func isCopying(t *image.Topic) bool { return t != nil && t.IsMirrored() && t.Mirror.Stopped == "" }

// mayTear reports whether the notes of the mirror's cut allow for partial transactions.
func (s *cutSync) mayTear(img *image.Image, m *image.Mirror) bool {
	return s.notes(m).IsUnpaused || len(s.behind(img, m)) > 0
}

// gaps returns the ways in which the copies are not all of one moment.
func (s *cutSync) gaps(img *image.Image, m *image.Mirror, o *observation) (all []protocol.MirrorGap) {
	for _, name := range s.behind(img, m) {
		state := "has reached no cut, so a failover keeps none of its new records"
		if millis := s.millisOf(m, name); millis > 0 {
			state = "is complete only up to " + time.UnixMilli(millis).UTC().Format(time.RFC3339)
		}
		all = append(all, protocol.MirrorGap{Kind: protocol.GapTopic, Name: name, Problem: fmt.Sprintf(
			"The topic %s is behind the others, and %s. Transactions that include it can be partial, "+
				"and groups can skip input whose results it lacks. It needs the right Read, "+
				"a leader for each partition on both sides, and time for its backlog.", name, state)})
	}
	if s.notes(m).IsUnpaused {
		all = append(all, protocol.MirrorGap{Kind: protocol.GapMirror, Problem: "The last transactions in any topic " +
			"can be partial, because a commit at the source waits for a partition without a leader."})
	}
	for t := range img.TopicsOfMirror(s.link.name) {
		if isCopying(t) && topicuse.OfName(t.Name) == topicuse.Changelog && o.isDeleted(t) {
			all = append(all, protocol.MirrorGap{Kind: protocol.GapTopic, Name: t.Name, Problem: fmt.Sprintf(
				"The topic %s is deleted at the source. If its application was reset, it would find its old state "+
					"here: run `troupe topic delete %[1]s`, which destroys the last copy of that state.", t.Name)})
		}
	}
	return all
}
