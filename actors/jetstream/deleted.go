package jetstream

import (
	"iter"
	"time"

	"github.com/troupe-broker/troupe/actors/jetstream/deletion"
	"github.com/troupe-broker/troupe/actors/jetstream/saving"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/index"
)

// noteRemoved notes messages that the leader has removed.
func (s *Stream) noteRemoved(c stage.Context, all []index.Message) {
	if len(all) == 0 || !s.active || !s.replica.definition.Stored {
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
	if !s.replica.definition.Stored {
		return
	}
	first := s.index.content.State().First
	var removed iter.Seq[uint64]
	if !s.replica.replacesByKey() {
		removed = s.index.content.Removed(first)
	}
	s.applyDeletion(c, s.deleted.NoteMissed(first, removed))
}

// replacesByKey reports whether both the index of every replica and compaction remove a message
// when another one with its key arrives. That need not be stored.
func (r *replica) replacesByKey() bool {
	return r.definition.Stream.MaxMsgsPer == 1 && r.leadership.Config.CleanupCompact
}

// deleteForGood removes messages and stores that. then is called when it is stored.
func (s *Stream) deleteForGood(c stage.Context, all []index.Message, then func(c stage.Context)) {
	deleted := index.SequenceSet{}
	for _, m := range all {
		s.noteDeleted(c, m, deleted)
	}
	s.storeDeleted(c, deleted, then)
}

// noteDeleted adds a message that a client has removed to a set for storeDeleted.
func (s *Stream) noteDeleted(c stage.Context, m index.Message, deleted index.SequenceSet) {
	s.deleted.Note(m.Sequence)
	s.index.unsure.Add(m.Sequence)
	deleted.Add(m.Sequence)
	s.removed(c, []index.Message{m})
}

// storeDeleted stores the deletion of messages, and calls then afterwards.
func (s *Stream) storeDeleted(c stage.Context, deleted index.SequenceSet, then func(c stage.Context)) {
	s.save(c, func(c stage.Context) {
		s.index.unsure.Subtract(deleted)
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
	if !s.active || !s.replica.definition.Stored {
		return
	}
	if s.replica.definition.Shared {
		if view := s.replica.log(c); view != nil {
			s.applyDeletion(c, s.deleted.SetLogStart(view.Bounds().Start()))
		}
		s.applyDeletion(c, s.deleted.TrimShared(s.index.content.FirstID(c.Now())))
		return
	}
	first, firstID := s.index.content.State().First, s.index.content.FirstID(c.Now())
	if s.replica.leadership.Config.Remote.Enabled {
		s.applyDeletion(c, s.deleted.TrimTiered(first, firstID, c.Now()))
		return
	}
	s.applyDeletion(c, s.deleted.Trim(first, firstID))
}

// applyDeletion carries out what the tracker of deletions has decided. The positions of sources are
// stored before the copies that show them leave the log.
func (s *Stream) applyDeletion(c stage.Context, out deletion.Effects) {
	for _, name := range saving.Deleted(out.Forget) {
		s.saver.saveSoon(c, name)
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
	s.trimming = c.Ask(s.replica.partition(c), &message.DeleteRecords{Offset: int64(first) - 1}, changeTimeout)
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

// asReplica returns what the reloader needs of the stream.
func (s *Stream) asReplica(c stage.Context) saving.Replica {
	return saving.Replica{ID: s.replica.id, Leadership: s.replica.leadership, Content: s.index.content, Leading: s.index.follow.leading,
		Shared: s.replica.definition.Shared, Now: c.Now()}
}

// reloadDeleted begins to read the stored deletions again if that is due.
func (s *Stream) reloadDeleted(c stage.Context) {
	if s.index.content == nil || s.index.follow.remember > 0 || s.index.follow.leading != s.active || !s.replica.definition.Stored {
		return
	}
	r := s.asReplica(c)
	if !s.reloader.Due(&r) {
		return
	}
	if view := s.replica.log(c); view != nil {
		s.applyReload(c, &r, s.reloader.Begin(&r, view.Bounds()))
	} else {
		s.reloader.Postpone(&r)
	}
}

// applyReload carries out what the reloader has decided.
func (s *Stream) applyReload(c stage.Context, r *saving.Replica, out saving.ReloadEffects) {
	if out.Deleted != nil {
		c.Send(s.replica.partition(c), out.Deleted)
	}
	if out.Load == nil {
		return
	}
	at, exists := s.replica.coordinator(c)
	if !exists {
		s.reloader.Postpone(r)
		return
	}
	s.asked.ask(c, at, out.Load, func(c stage.Context, answer any) {
		m, _ := answer.(*message.StreamStateLoaded)
		r := s.asReplica(c)
		s.applyReload(c, &r, s.reloader.Loaded(&r, m))
	})
}
