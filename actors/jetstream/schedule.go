package jetstream

import (
	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/stage"
)

// publishScheduled publishes the messages whose schedule is due.
func (s *Stream) publishScheduled(c stage.Context) {
	if s.definition.Restoring {
		return
	}
	due := s.content.DueSchedules(c.Now())
	// Their messages may wait in the log already. They are due again later.
	if s.lacksEarlierRecords() || s.awaitsTransaction(c) {
		return
	}
	for _, sequence := range due {
		s.output(sequence, func(c stage.Context, r *Record) {
			if r == nil {
				return
			}
			plan := *r
			source := plan.headerValue(server.JSScheduleSource)
			if last := s.content.Last(source); last > 0 {
				s.output(last, func(c stage.Context, r *Record) {
					if r != nil {
						s.publishFor(c, &plan, r)
					}
				})
				return
			}
			s.publishFor(c, &plan, &plan)
		})
	}
}

// publishFor publishes a copy of a message for a schedule.
func (s *Stream) publishFor(c stage.Context, plan, from *Record) {
	target := plan.headerValue(server.JSScheduleTarget)
	// Nothing has checked a schedule that a Kafka client wrote.
	if !s.rules().IsOwnSubject(target, plan.Subject) || !canSend(c, from) {
		return
	}
	key, ok := s.definition.Prefix.Key(target)
	if !ok {
		return
	}
	p := publish{key: key, Record: Record{Subject: target, Time: c.Now().UnixMilli(), Data: from.Data,
		Headers: content.ScheduledHeaders(plan.Headers, from.Headers, plan.Subject, c.Now())}}
	s.writer.enqueue(p)
	s.flush(c)
}
