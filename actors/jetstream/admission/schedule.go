package admission

import (
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// checkSchedule checks a message that has a schedule, and has it replace the earlier one of its
// subject.
func (r Rules) checkSchedule(m *Message) *server.ApiError {
	pattern, next, by := m.header(server.JSSchedulePattern), m.header(server.JSScheduleNext), m.header(server.JSScheduler)
	switch {
	case pattern == "" && next == "" && by == "":
		return nil
	case !r.Config.AllowMsgSchedules:
		return server.NewJSMessageSchedulesDisabledError()
	case pattern == "":
		if next != server.JSScheduleNextPurge || by == m.Subject || !subject.Literal(by) {
			return server.NewJSMessageSchedulesSchedulerInvalidError()
		}
		return nil
	}
	zone, zoned := content.Get(m.Headers, server.JSScheduleTimeZone)
	if zoned && zone == "" {
		return server.NewJSMessageSchedulesTimeZoneInvalidError()
	}
	if _, _, ok := content.NextTime(pattern, zone, time.UnixMilli(m.Time)); !ok {
		if _, err := time.LoadLocation(zone); err != nil {
			return server.NewJSMessageSchedulesTimeZoneInvalidError()
		}
		return server.NewJSMessageSchedulesPatternInvalidError()
	}
	target := m.header(server.JSScheduleTarget)
	if !r.IsOwnSubject(target, m.Subject) {
		return server.NewJSMessageSchedulesTargetInvalidError()
	}
	if source := m.header(server.JSScheduleSource); source != "" && (source == target || !r.IsOwnSubject(source, m.Subject)) {
		return server.NewJSMessageSchedulesSourceInvalidError()
	}
	if ttl := m.header(server.JSScheduleTTL); ttl != "" {
		if _, valid := content.ParseTTL(ttl); !valid {
			return server.NewJSMessageSchedulesTTLInvalidError()
		}
		if !r.Config.AllowMsgTTL {
			return server.NewJSMessageTTLDisabledError()
		}
	}
	rollup := content.Rollup(m.Headers)
	for _, one := range [...]string{rollup, m.header(server.JSScheduleRollup)} {
		if one != "" && one != server.JSMsgRollupSubject {
			return server.NewJSMessageSchedulesRollupInvalidError()
		}
	}
	if rollup == "" {
		m.Headers = setHeader(m.Headers, server.JSMsgRollup, server.JSMsgRollupSubject)
	}
	return nil
}

// IsOwnSubject reports whether the stream takes a subject, and that is not the schedule's own.
func (r Rules) IsOwnSubject(name, schedule string) bool {
	return subject.Literal(name) && name != schedule && subject.MatchesAny(name, r.Config.Subjects)
}
