package share

import (
	"cmp"
	"fmt"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// queueChange is a ChangeShare that is being served. It is tried again after each part of the log
// that is indexed, until it is complete or overdue.
type queueChange struct {
	message.ChangeShare
	result message.ShareChanged
}

// change reports whether the request needs no further try.
func (s *Share) change(c stage.Context, r *heldRequest, m *queueChange, overdue bool) bool {
	if s.store.exists() && (!s.store.loaded || s.view == nil) {
		return false
	}
	if !s.findStart(c, m.Group, r.deadline.Add(-adminPatience)) {
		return false
	}
	g, from, now := s.findGroup(m.Group), r.from, c.Now().UnixMilli()
	if g == nil || g.state == nil {
		if m.Action == message.CancelRecord || m.Action == message.RetryRecord {
			c.Answer(from, m.wrongJob(&s.partition, "is in a partition that the group has not read yet"))
		} else {
			c.Answer(from, &m.result)
		}
		return true
	}
	g.usedAt = s.lastRequest
	switch m.Action {
	case message.PurgeRecords:
		m.purge(now, g, &s.partition, overdue)
	case message.RetryRecords:
		m.result.Changed = g.state.Retry(now, &m.ChangeShare)
	default:
		if why := m.changeRecord(now, g, &s.partition); why != "" {
			c.Answer(from, m.wrongJob(&s.partition, why))
			return true
		}
	}
	switch obstacle := cmp.Or(g.problem.Message, g.letters.problem); {
	case m.result.More && !overdue:
		return false
	case m.result.More && m.result.Changed == 0 && obstacle != "":
		c.Answer(from, refusal(message.KafkaStorageError, "The queue cannot be changed any further: "+obstacle))
	default:
		// If the actor stops first, the router answers.
		s.store.whenSaved(func(c stage.Context) { c.Answer(from, &m.result) })
	}
	return true
}

func (m *queueChange) wrongJob(p *partition, why string) *message.ShareResult {
	text := fmt.Sprintf("The job %s/%d@%d %s.", p.topicName(), p.id.Index, m.Offset, why)
	return refusal(message.InvalidRecordState, text)
}

func (m *queueChange) purge(now int64, g *group, p *partition, overdue bool) {
	// A new leader's high watermark may be below what its predecessor has read.
	readable := max(g.limit(p), g.state.Frontier())
	if m.Offset < 0 {
		m.Offset = readable
	}
	m.Offset = min(m.Offset, p.view.Bounds().LogEnd)
	m.Discard = m.Discard || g.settings.DeadLetterTopic == ""
	earlier := m.result.Changed
	m.result = g.state.Purge(now, &m.ChangeShare)
	m.result.Changed += earlier
	// Without letters, the log is read only for an exact count.
	if m.result.More && m.Discard && overdue && m.Offset <= readable {
		m.result.Changed += g.state.DiscardUnread(m.Offset)
		m.result.More = false
	}
}

// changeRecord cancels or retries one record, or returns why it cannot.
func (m *queueChange) changeRecord(now int64, g *group, p *partition) (why string) {
	switch {
	case m.Offset < 0 || m.Offset >= p.view.Bounds().LogEnd:
		return "does not exist"
	case m.Offset >= max(g.limit(p), g.state.Frontier()):
		return "is not committed yet, or follows an open transaction"
	}
	state, isKnown := g.state.StateOf(m.Offset)
	m.result.More = !isKnown
	switch {
	case !isKnown && g.state.IndexFull():
		return "is beyond the backlog that fits into group.share.index.max.bytes"
	case !isKnown:
	case state == message.AnyDeliveryState:
		return "is already finished"
	case state == message.RecordDead && (m.Action != message.CancelRecord || !m.Discard):
		return "is already dead"
	case state == message.RecordInFlight:
		return "is in flight: a worker has it"
	case m.Action == message.CancelRecord:
		m.result.Changed = 1
		if !m.DryRun {
			g.state.Cancel(now, m.Offset, m.Discard)
		}
	default:
		m.result.Changed = g.state.Retry(now, &m.ChangeShare)
		if m.result.Changed == 0 && state != message.RecordReady {
			return "waits for its delay or its key, and not for a retry"
		}
	}
	return ""
}
