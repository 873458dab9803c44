package jetstream

import (
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/author"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/stage"
)

// A round takes up to roundSchedules of the schedules that are due, and only busyRoundSchedules
// while earlier messages wait. So those that are due together are not all in the queues at once.
const roundSchedules, busyRoundSchedules = 1024, 16

// publishScheduled publishes the messages whose schedule is due.
func (s *Stream) publishScheduled(c stage.Context) {
	if s.replica.definition.Restoring {
		return
	}
	most := roundSchedules
	if len(s.reader.outputs) >= roundSchedules || s.publisher.Backlog() > 0 {
		most = busyRoundSchedules
	}
	due := s.index.content.DueSchedules(c.Now(), most)
	// Their messages may wait in the log already. They are due again later.
	if s.index.lacksEarlierRecords() || s.awaitsTransaction(c) {
		return
	}
	for _, sequence := range due {
		s.reader.queue(scheduled(sequence), sequence, func(c stage.Context, r *Record) {
			if r == nil || !s.authorMayRun(c, r) {
				return
			}
			plan := *r
			source := plan.headerValue(server.JSScheduleSource)
			if last := s.index.content.Last(source); last > 0 {
				s.reader.queue(scheduled(sequence), last, func(c stage.Context, r *Record) {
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

// scheduleWarnInterval is the least time between two warnings about the schedules of a stream.
const scheduleWarnInterval = 10 * time.Minute

// authorMayRun reports whether the author of a schedule still has its rights. A refused schedule is
// due again later, so it continues when they return.
func (s *Stream) authorMayRun(c stage.Context, plan *Record) bool {
	img := imageOf(c)
	if img == nil {
		return false
	}
	run := author.Schedule{Author: plan.headerValue(author.Header), Topic: s.replica.leadership.TopicName,
		Target: plan.headerValue(server.JSScheduleTarget), Source: plan.headerValue(server.JSScheduleSource)}
	mayRun := s.options.Authors.MayRun(img, run)
	if !mayRun && !c.Now().Before(s.carried.scheduleWarnAt) {
		s.carried.scheduleWarnAt = c.Now().Add(scheduleWarnInterval)
		c.Log().Warn("schedule paused, its author has lost access", "topic", run.Topic, "subject", plan.Subject,
			"author", run.Author)
	}
	return mayRun
}

// scheduled is the sequence of a schedule as the owner of outputs.
type scheduled uint64

// giveUp does nothing: the schedule is due again later.
func (scheduled) giveUp(stage.Context, *reader, uint64) {}

// publishFor publishes a copy of a message for a schedule.
func (s *Stream) publishFor(c stage.Context, plan, from *Record) {
	target := plan.headerValue(server.JSScheduleTarget)
	v := s.view(c)
	// Nothing has checked a schedule that a Kafka client wrote.
	if !v.Rules().IsOwnSubject(target, plan.Subject) || !canSend(c, from) {
		return
	}
	if s.publisher.PublishOwn(&v, target, content.ScheduledHeaders(plan.Headers, from.Headers, plan.Subject, v.Now), from.Data) {
		s.flush(c)
	}
}
