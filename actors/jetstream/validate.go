package jetstream

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/registry/catalogview"
	"github.com/troupe-broker/troupe/actors/registry/validation"
	"github.com/troupe-broker/troupe/actors/stage"
)

// validateCost estimates a check off the actor.
const validateCost = time.Millisecond

// schemaCheck validates the records that a stream's publisher has asked for. A reset of the stream
// ends it, since the stream then forgets what it has asked.
type schemaCheck struct {
	rules   *validation.Rules
	records []validation.Record
	attempt validation.Attempt
}

// checkSchemas passes the verdict for records to the publisher, at once or after an answer.
func (s *Stream) checkSchemas(c stage.Context, records []validation.Record) {
	k := &schemaCheck{rules: validation.NewRules(s.replica.leadership.TopicName, s.replica.leadership.Config.Schemas), records: records,
		attempt: validation.Attempt{Arrived: c.Now(), Began: c.Now()}}
	s.runCheck(c, k)
}

func (s *Stream) runCheck(c stage.Context, k *schemaCheck) {
	view := catalogview.Of(c, c.Self().Node)
	if sync := s.schemaSyncs.Plan(&k.attempt, view, c.Now()); sync != nil {
		s.syncSchemas(c, k, sync)
		if sync.IsAwaited() {
			return
		}
	}
	check, records := s.options.Validator.NewCheck(k.rules, view, &k.attempt), k.records
	if verdict := check.Records(records, validation.OnActor); verdict.Outcome != validation.TooHeavy {
		s.applyVerdict(c, k, verdict)
		return
	}
	id := c.Offload(validateCost, func() any { return check.Records(records, validation.OffActor) })
	s.asked.onAnswer(id, func(c stage.Context, result any) {
		s.applyVerdict(c, k, result.(validation.Verdict))
		s.flush(c)
	})
}

// syncSchemas sends a sync, and runs the check again after one that it waits for.
func (s *Stream) syncSchemas(c stage.Context, k *schemaCheck, sync *validation.Sync) {
	s.asked.onAnswer(c.Ask(message.RegistryAt(c.Self().Node), sync.Request, sync.Timeout), func(c stage.Context, answer any) {
		s.schemaSyncs.Ended(sync, answer)
		if sync.IsAwaited() {
			s.runCheck(c, k)
			s.flush(c)
		}
	})
}

func (s *Stream) applyVerdict(c stage.Context, k *schemaCheck, verdict validation.Verdict) {
	if verdict.Outcome == validation.NeedsSync {
		s.syncSchemas(c, k, s.schemaSyncs.Await(&k.attempt, catalogview.Of(c, c.Self().Node), c.Now()))
		return
	}
	v := s.view(c)
	report := s.publisher.Validated(&v, verdict.Faults)
	s.options.Validator.Count(validation.Invalid, report.Invalid)
	s.options.Validator.Count(validation.Unavailable, report.Unavailable)
	if report.Warning != "" {
		c.Log().Warn("stream: schema validation has refused a message that gets no response", "stream", s.replica.name, "err", report.Warning)
	}
}
