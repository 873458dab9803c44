package jetstream

import (
	"iter"
	"time"

	"github.com/troupe-broker/troupe/actors/jetstream/deletion"
	"github.com/troupe-broker/troupe/actors/jetstream/saving"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// noteRemoved notes messages that the leader has removed.
func (s *Stream) noteRemoved(c stage.Context, all []index.Message) {
	if len(all) == 0 || !s.active || !s.definition.Stored {
		return
	}
	for _, m := range all {
		s.deleted.Note(m.Sequence)
	}
	s.applyDeletion(c, s.deleted.TrimSoon())
}

// noteMissed notes the removed messages that are not stored. An earlier leader may have ended
// before it stored them or moved the log start, or the stream had another configuration.
func (s *Stream) noteMissed(c stage.Context) {
	if !s.definition.Stored {
		return
	}
	first := s.content.State().First
	var removed iter.Seq[uint64]
	if !s.replacesByKey() {
		removed = s.content.Removed(first)
	}
	s.applyDeletion(c, s.deleted.NoteMissed(first, removed))
}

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
		s.deleted.Note(m.Sequence)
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
	}, saving.Deleted(s.deleted.TakeNoted(0))...)
}

// trimLog is a message to self: delete the records before the first message.
type trimLog struct{}

// trimPause is how long records may stay after their messages are gone. A full stream removes one
// with each that it gets.
const trimPause = time.Second

// trim moves the log start, or stores what was removed.
func (s *Stream) trim(c stage.Context) {
	s.deleted.TimerFired()
	if !s.active || !s.definition.Stored {
		return
	}
	if s.definition.Shared {
		if view, ok := c.Published(message.PartitionAt(c.Self().Node, s.id)).(logview.View); ok {
			s.applyDeletion(c, s.deleted.SetLogStart(view.Bounds().Start()))
		}
		s.applyDeletion(c, s.deleted.TrimShared(s.content.FirstID(c.Now())))
		return
	}
	first, firstID := s.content.State().First, s.content.FirstID(c.Now())
	if s.leadership.Config.Remote.Enabled {
		s.applyDeletion(c, s.deleted.TrimTiered(first, firstID, c.Now()))
		return
	}
	s.applyDeletion(c, s.deleted.Trim(first, firstID))
}

// applyDeletion carries out what the tracker of deletions has decided. The positions of sources are
// stored before the copies that show them leave the log.
func (s *Stream) applyDeletion(c stage.Context, out deletion.Effects) {
	for _, name := range saving.Deleted(out.Forget) {
		s.saveSoon(c, name)
	}
	if out.SetTimer {
		c.After(trimPause, &trimLog{})
	}
	if len(out.Store) > 0 {
		s.save(c, nil, saving.Deleted(out.Store)...)
	}
	switch first := out.TrimTo; {
	case first == 0:
	case s.saver.Unsaved(saving.Sources):
		s.save(c, func(c stage.Context) { s.deleteRecords(c, first) })
	default:
		s.deleteRecords(c, first)
	}
}

// deleteRecords moves the log start to a sequence.
func (s *Stream) deleteRecords(c stage.Context, first uint64) {
	if out, ok := s.deleted.StartTrim(); !ok {
		s.applyDeletion(c, out)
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
		s.applyDeletion(c, s.deleted.TrimFailed())
		return
	}
	s.applyDeletion(c, s.deleted.Trimmed(m.LowWatermark))
}
