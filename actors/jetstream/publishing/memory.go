package publishing

import (
	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
)

// checkMemory refuses a client's message for whose id, schedule or time to live the stream has no
// memory. Forgetting an older id instead would store that message twice if its publisher retries.
func (p *Publisher[R]) checkMemory(v *View, m *Message, id string) *server.ApiError {
	lacking := ""
	switch {
	case id != "" && v.FullOfIDs:
	case m.isOwn || len(m.Headers) == 0:
		return nil
	case !v.Content.HasRoomForSchedule(m.Subject) && m.header(server.JSSchedulePattern) != "":
		lacking = "schedules"
	case !v.Content.HasRoomForTTL() && m.header(server.JSMessageTTL) != "" && !m.deletes() && !v.replaces(m):
		lacking = "messages with a TTL"
	default:
		return nil
	}
	p.effects().RefusedForMemory++
	refusal := *server.NewJSStreamTooManyRequestsError()
	if lacking != "" {
		refusal.Description += ": the stream has no memory for more " + lacking +
			"; wait until some have ended, delete some, or give the nodes more memory"
	}
	return &refusal
}

// replaces reports whether a message takes the place of an earlier one of its subject, now or at
// the subject's limit.
func (v *View) replaces(m *Message) bool {
	keepsFew := v.Definition.Stream.MaxMsgsPer > 0 || content.Rollup(m.Headers) != ""
	return keepsFew && v.Content.Subject(m.Subject).Count > 0
}

// openMessageBytes is the memory of an empty message in an atomic batch.
const openMessageBytes = 256

// openBytes returns the memory of the atomic batches that are not committed yet.
func (p *Publisher[R]) openBytes() int { return p.atomic.Bytes(openMessageBytes) }

// isFullOfBatches reports whether the open atomic batches may take no further message. They count
// like the queue.
func (p *Publisher[R]) isFullOfBatches(q NodeQueues) bool {
	open := p.openBytes()
	return open >= QueuedMin && q.Max > 0 && q.Others+p.queued+open >= q.Max
}
