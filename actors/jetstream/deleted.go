package jetstream

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/seqset"
)

// deletions are the messages that the leader has removed although the log still has their records.
// They are stored with the stream's state, because the log cannot show them: a limit removes other
// messages if a deletion has made room before. So only the leader applies limits.
//
// The leader notes what limits and roll-ups have removed, too. It stores that with the next
// deletion or within trimPause, unless a new log start covers it.
type deletions struct {
	set seqset.Set
	// noted has the highest sequence in each chunk that is not on its way to the coordinator yet.
	noted map[uint64]uint64
	// stored are the chunks that the coordinator may have.
	stored map[uint64]bool
}

func newDeletions() deletions {
	return deletions{set: seqset.Set{}, noted: map[uint64]uint64{}, stored: map[uint64]bool{}}
}

func (d *deletions) note(sequence uint64) {
	if key := sequence / seqset.ChunkSequences; d.set.Add(sequence) {
		d.noted[key] = max(d.noted[key], sequence)
	}
}

// takeNoted returns the names of the chunks with a noted sequence above a bound.
func (d *deletions) takeNoted(above uint64) (names []string) {
	for key, highest := range d.noted {
		if highest > above {
			delete(d.noted, key)
			d.stored[key] = true
			names = append(names, deletedName(key))
		}
	}
	return names
}

func deletedName(key uint64) string { return fmt.Sprintf("%s%016x", deletedValue, key) }

// deletedKey reads what deletedName has returned.
func deletedKey(name string) (key uint64, ok bool) {
	digits, ok := strings.CutPrefix(name, deletedValue)
	key, err := strconv.ParseUint(digits, 16, 64)
	return key, ok && err == nil
}

// value returns a chunk as it is stored.
func (d *deletions) value(name string) (value string, exists bool) {
	key, ok := deletedKey(name)
	if !ok || d.set[key] == nil {
		return "", false
	}
	return d.set[key].Encode(), true
}

// liveIn returns the sequences in a chunk whose messages the index still has.
func (s *Stream) liveIn(key uint64, chunk *seqset.Chunk) (found []uint64) {
	for sequence := range s.content.Sequences(key*seqset.ChunkSequences, (key+1)*seqset.ChunkSequences) {
		if chunk.Has(sequence) {
			found = append(found, sequence)
		}
	}
	return found
}

// restoreDeleted removes the messages of a stored chunk from the index. After an unclean election
// the chunk can have sequences after kept, which other messages have or get.
func (s *Stream) restoreDeleted(c stage.Context, key uint64, value string, kept uint64) {
	chunk := seqset.DecodeChunk(value)
	if chunk == nil {
		return
	}
	s.deleted.set[key] = chunk
	s.deleted.stored[key] = true
	if chunk.Cut(key, kept+1) {
		s.save(c, nil, deletedName(key))
	}
	for _, sequence := range s.liveIn(key, chunk) {
		s.content.Remove(sequence)
	}
}

// noteRemoved notes messages that the leader has removed.
func (s *Stream) noteRemoved(c stage.Context, all []index.Message) {
	if len(all) == 0 || !s.active || !s.definition.Stored {
		return
	}
	for _, m := range all {
		s.deleted.note(m.Sequence)
	}
	s.trimSoon(c)
}

// noteMissed notes the removed messages that are not stored. An earlier leader may have ended
// before it stored them or moved the log start, or the stream had another configuration.
func (s *Stream) noteMissed(c stage.Context) {
	if !s.definition.Stored {
		return
	}
	first := s.content.State().First
	for sequence := first - 1; sequence > s.trimmed && first-sequence <= untrimmedMax; sequence-- {
		s.deleted.note(sequence)
	}
	if !s.replacesByKey() {
		for sequence := range s.content.Removed(first) {
			s.deleted.note(sequence)
		}
	}
	if len(s.deleted.noted) > 0 {
		s.trimSoon(c)
	}
}

// untrimmedMax limits the sequences before the first message that are noted. It is more than a
// stream gets in trimPause, and a stream may begin with any sequence.
const untrimmedMax = 1 << 20

// replacesByKey reports whether both the index of every replica and compaction remove a message
// when another one with its key arrives. That need not be stored.
func (s *Stream) replacesByKey() bool {
	return s.definition.Stream.MaxMsgsPer == 1 && s.leadership.Config.CleanupCompact
}

// deleteForGood removes messages and stores that. then is called when it is stored.
func (s *Stream) deleteForGood(c stage.Context, all []index.Message, then func(c stage.Context)) {
	if s.index.unsure == nil {
		s.index.unsure = map[uint64]bool{}
	}
	for _, m := range all {
		s.deleted.note(m.Sequence)
		s.index.unsure[m.Sequence] = true
	}
	s.removed(c, all)
	s.save(c, func(c stage.Context) {
		for _, m := range all {
			delete(s.index.unsure, m.Sequence)
		}
		if then != nil {
			then(c)
		}
	}, s.deleted.takeNoted(0)...)
}

// trimLog is a message to self: delete the records before the first message.
type trimLog struct{}

// trimPause is how long records may stay after their messages are gone. A full stream removes one
// with each that it gets.
const trimPause = time.Second

func (s *Stream) trimSoon(c stage.Context) {
	if !s.trimTimer {
		s.trimTimer = true
		c.After(trimPause, &trimLog{})
	}
}

// trim moves the log start to the first message, and stores the removals after that. Records
// with an id stay for the duplicate window, because a start reads the ids from the log. A shared
// topic keeps its records as long as its own settings say.
func (s *Stream) trim(c stage.Context) {
	s.trimTimer = false
	if !s.active || !s.definition.Stored {
		return
	}
	first := s.content.State().First
	if s.definition.Shared {
		if view, ok := c.Published(message.PartitionAt(c.Self().Node, s.id)).(logview.View); ok {
			s.forgetDeleted(c, view.Bounds().LogStart)
		}
		first = s.trimmed + 1
	}
	if id := s.content.FirstID(c.Now()); id < first {
		first = id
		s.trimSoon(c)
	}
	if names := s.deleted.takeNoted(first - 1); len(names) > 0 {
		s.save(c, nil, names...)
	}
	if first <= s.trimmed+1 {
		return
	}
	if s.saver.unsaved(sourcesValue) {
		s.save(c, func(c stage.Context) { s.deleteRecords(c, first) })
		return
	}
	s.deleteRecords(c, first)
}

// deleteRecords moves the log start to a sequence.
func (s *Stream) deleteRecords(c stage.Context, first uint64) {
	if s.trimming != 0 {
		s.trimSoon(c)
		return
	}
	s.trimming = c.Ask(message.PartitionAt(c.Self().Node, s.id), &message.DeleteRecords{Offset: int64(first) - 1}, changeTimeout)
}

// logTrimmed takes the new log start, or tries again.
func (s *Stream) logTrimmed(c stage.Context, m *message.RecordsDeleted) {
	if c.Answers() != s.trimming {
		return
	}
	s.trimming = 0
	if m.Code != message.OK {
		s.trimSoon(c)
		return
	}
	s.forgetDeleted(c, m.LowWatermark)
}

// forgetDeleted forgets the deleted messages before the log start.
func (s *Stream) forgetDeleted(c stage.Context, logStart int64) {
	s.trimmed = uint64(logStart)
	d := &s.deleted
	for _, key := range slices.Sorted(maps.Keys(d.set)) {
		if (key+1)*seqset.ChunkSequences > s.trimmed+1 {
			break
		}
		if d.stored[key] {
			s.saveSoon(c, deletedName(key))
		}
		delete(d.set, key)
		delete(d.noted, key)
		delete(d.stored, key)
	}
}
