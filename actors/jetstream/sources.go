package jetstream

import (
	"encoding/json"
	"maps"
	"strings"

	"github.com/troupe-broker/troupe/actors/stage"
)

// sourcePositions has the last sequence that was copied from each source, by sourceKey. The headers
// of the copies have it, too. It is stored with the stream's state, because limits, consumers and
// compaction remove those. After an unclean election of an origin it also has an electionKey.
type sourcePositions map[string]uint64

// sourceKey names one of the streams that have had a source's name. Copies of earlier versions have
// no origin.
func sourceKey(identity, origin string) string { return identity + "\n" + origin }

// last returns the last sequence that was copied from an upstream; 0: none.
func (p sourcePositions) last(u *upstream) uint64 {
	return max(p[sourceKey(u.identity, u.origin)], p[sourceKey(u.identity, "")])
}

func (p sourcePositions) encode() string {
	text, _ := json.Marshal(p) // it has only text and numbers
	return string(text)
}

// restoreSources takes over the stored positions. value is empty if there are none.
func (s *Stream) restoreSources(c stage.Context, value string) {
	s.sources = sourcePositions{}
	if value != "" {
		if err := json.Unmarshal([]byte(value), &s.sources); err != nil {
			c.Log().Error("stream: the stored positions of sources cannot be read, messages may be copied again", "stream", s.name, "err", err)
		}
	}
}

// noteLoggedSources takes over the positions that only the log has: those of an earlier leader that
// has not stored them, and those of a backup.
func (s *Stream) noteLoggedSources(c stage.Context) {
	for _, from := range s.definition.Stream.Sources {
		identity := identityOf(from)
		sequence := s.content.Copied[identity]
		if key := sourceKey(identity, s.content.CopiedFrom[identity]); sequence > s.sources[key] {
			s.sources[key] = sequence
			s.saveSoon(c, sourcesValue)
		}
	}
}

// noteSource notes that the log has the messages of a source up to a sequence.
func (s *Stream) noteSource(c stage.Context, u *upstream, sequence uint64) {
	key := sourceKey(u.identity, u.origin)
	if s.sources[key] == 0 {
		maps.DeleteFunc(s.sources, func(other string, _ uint64) bool { return strings.HasPrefix(other, sourceKey(u.identity, "")) })
	}
	s.sources[key] = sequence
	if u.loss.compared > 0 {
		s.sources[u.electionKey()] = uint64(u.loss.compared)
	}
	s.saveSoon(c, sourcesValue)
}
