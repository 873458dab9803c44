package jetstream

import (
	"github.com/troupe-broker/troupe/actors/jetstream/copying"
	"github.com/troupe-broker/troupe/actors/stage"
)

// restoreSources takes over the stored positions. value is empty if there are none.
func (s *Stream) restoreSources(c stage.Context, value string) {
	var err error
	s.sources, err = copying.DecodePositions(value)
	if err != nil {
		c.Log().Error("stream: the stored positions of sources cannot be read, messages may be copied again", "stream", s.name, "err", err)
	}
}

// noteLoggedSources takes over the positions that only the log has: those of an earlier leader that
// has not stored them, and those of a backup.
func (s *Stream) noteLoggedSources(c stage.Context) {
	for _, from := range s.definition.Stream.Sources {
		identity := identityOf(from)
		if s.sources.NoteLogged(identity, s.content.CopiedFrom[identity], s.content.Copied[identity]) {
			s.saveSoon(c, sourcesValue)
		}
	}
}
