package jetstream

import (
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// checkSchedule checks a message that has a schedule, and has it replace the earlier one of its
// subject.
func (s *Stream) checkSchedule(p *publish) *server.ApiError {
	pattern, next, by := p.headerValue(server.JSSchedulePattern), p.headerValue(server.JSScheduleNext), p.headerValue(server.JSScheduler)
	switch {
	case pattern == "" && next == "" && by == "":
		return nil
	case !s.definition.Stream.AllowMsgSchedules:
		return server.NewJSMessageSchedulesDisabledError()
	case pattern == "":
		if next != server.JSScheduleNextPurge || by == p.Subject || !subject.Literal(by) {
			return server.NewJSMessageSchedulesSchedulerInvalidError()
		}
		return nil
	}
	zone, zoned := content.Get(p.Headers, server.JSScheduleTimeZone)
	if zoned && zone == "" {
		return server.NewJSMessageSchedulesTimeZoneInvalidError()
	}
	if _, _, ok := content.NextTime(pattern, zone, s.now(p)); !ok {
		if _, err := time.LoadLocation(zone); err != nil {
			return server.NewJSMessageSchedulesTimeZoneInvalidError()
		}
		return server.NewJSMessageSchedulesPatternInvalidError()
	}
	target := p.headerValue(server.JSScheduleTarget)
	if !s.isOwnSubject(target, p.Subject) {
		return server.NewJSMessageSchedulesTargetInvalidError()
	}
	if source := p.headerValue(server.JSScheduleSource); source != "" && (source == target || !s.isOwnSubject(source, p.Subject)) {
		return server.NewJSMessageSchedulesSourceInvalidError()
	}
	if ttl := p.headerValue(server.JSScheduleTTL); ttl != "" {
		if _, valid := content.ParseTTL(ttl); !valid {
			return server.NewJSMessageSchedulesTTLInvalidError()
		}
		if !s.definition.Stream.AllowMsgTTL {
			return server.NewJSMessageTTLDisabledError()
		}
	}
	rollup := content.Rollup(p.Headers)
	for _, one := range [...]string{rollup, p.headerValue(server.JSScheduleRollup)} {
		if one != "" && one != server.JSMsgRollupSubject {
			return server.NewJSMessageSchedulesRollupInvalidError()
		}
	}
	if rollup == "" {
		p.Headers = setHeader(p.Headers, server.JSMsgRollup, server.JSMsgRollupSubject)
	}
	return nil
}

// isOwnSubject reports whether the stream takes a subject, and that is not the schedule's own.
func (s *Stream) isOwnSubject(name, schedule string) bool {
	return subject.Literal(name) && name != schedule && subject.MatchesAny(name, s.definition.Stream.Subjects)
}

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
	if !s.isOwnSubject(target, plan.Subject) || !canSend(c, from) {
		return
	}
	key, ok := s.definition.Prefix.Key(target)
	if !ok {
		return
	}
	p := publish{key: key, Record: Record{Subject: target, Time: c.Now().UnixMilli(), Data: from.Data, Headers: content.ScheduledHeaders(plan.Headers, from.Headers, plan.Subject, c.Now())}}
	s.writer.enqueue(p)
	s.flush(c)
}
