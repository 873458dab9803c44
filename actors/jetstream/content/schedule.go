package content

import (
	"cmp"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // all replicas must know a time zone, also on machines without any

	"github.com/nats-io/nats-server/v2/server"
	"github.com/robfig/cron/v3"
	"github.com/tidwall/btree"

	"github.com/troupe-broker/troupe/persistence/record"
)

// schedule is a message that is published again at other times. It never changes, because a save
// reads it on another goroutine.
type schedule struct {
	subject  string
	sequence uint64
	due      int64 // milliseconds, positive
}

// scheduleBytes is about the memory of a schedule without its subject.
const scheduleBytes = 128

// schedules are those of a stream. They may have some whose message is removed.
type schedules struct {
	bySubject map[string]*schedule
	byDue     scheduleTree
	bytes     int
	// pauseEnd is when more may be due after a full round, in milliseconds.
	pauseEnd int64
}

// scheduleTree hides the B-tree, which Go would compile again in each package that uses Content.
type scheduleTree interface {
	Set(*schedule) (*schedule, bool)
	Delete(*schedule) (*schedule, bool)
	Min() (*schedule, bool)
	Len() int
	Scan(func(*schedule) bool)
}

//go:noinline
func newSchedules() schedules {
	return schedules{bySubject: map[string]*schedule{}, byDue: btree.NewBTreeGOptions(func(a, b *schedule) bool {
		return cmp.Or(cmp.Compare(a.due, b.due), cmp.Compare(a.sequence, b.sequence)) < 0
	}, btree.Options{NoLocks: true})}
}

// frozen returns the present schedules in constant time. Later changes copy the nodes they touch.
//
//go:noinline
func (all *schedules) frozen() scheduleTree { return all.byDue.(*btree.BTreeG[*schedule]).Copy() }

// set adds a schedule, or replaces the one of its subject. It is never due early.
func (all *schedules) set(subject string, sequence uint64, due time.Time) {
	all.remove(subject)
	s := &schedule{strings.Clone(subject), sequence, max(due.Add(time.Millisecond-1).UnixMilli(), 1)}
	all.bySubject[s.subject] = s
	all.byDue.Set(s)
	all.bytes += scheduleBytes + len(subject)
}

func (all *schedules) remove(subject string) {
	if s := all.bySubject[subject]; s != nil {
		delete(all.bySubject, subject)
		all.byDue.Delete(s)
		all.bytes -= scheduleBytes + len(subject)
	}
}

// retain removes the schedules without a message. It makes a new map, since maps never shrink.
func (all *schedules) retain(exists func(sequence uint64) bool) {
	kept := map[string]*schedule{}
	for subject, s := range all.bySubject {
		if exists(s.sequence) {
			kept[subject] = s
		} else {
			all.remove(subject)
		}
	}
	all.bySubject = kept
}

// cronParser reads patterns with six fields, seconds first.
var cronParser = cron.NewParser(cron.Second | cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor)

// NextTime returns when a schedule is due next after a time. repeats is false if that is its only
// time. zone is a name such as Europe/Berlin, or empty for UTC.
func NextTime(pattern, zone string, after time.Time) (next time.Time, repeats, ok bool) {
	if text, at := strings.CutPrefix(pattern, "@at "); at {
		next, err := time.Parse(time.RFC3339, text)
		return next, false, err == nil && zone == ""
	}
	if text, every := strings.CutPrefix(pattern, "@every "); every {
		pause, err := time.ParseDuration(text)
		return after.Round(time.Second).Add(pause), true, err == nil && pause >= time.Second && zone == ""
	}
	place, err := time.LoadLocation(zone)
	// The parser takes a time zone before the pattern, and panics if no pattern follows.
	if err != nil || strings.Contains(pattern, "=") {
		return next, false, false
	}
	parsed, err := cronParser.Parse(pattern)
	if err != nil {
		return next, false, false
	}
	next = parsed.Next(after.In(place)).UTC() // zero for a day that no year has
	return next, !next.IsZero(), !next.IsZero()
}

// applySchedule takes over what a record changes about schedules. A schedule is the last message of
// its subject. Each message that it publishes has the schedule's subject and next time. ended is
// the sequence of a schedule that is to be removed, or 0.
func (c *Content) applySchedule(r *Record) (ended uint64) {
	c.schedules.remove(r.Subject)
	if pattern := Value(r.Headers, server.JSSchedulePattern); pattern != "" {
		if due, _, ok := NextTime(pattern, Value(r.Headers, server.JSScheduleTimeZone), time.UnixMilli(r.Time)); ok {
			c.schedules.set(r.Subject, r.Sequence, due)
		}
		return 0
	}
	s, known := c.schedules.bySubject[Value(r.Headers, server.JSScheduler)]
	if !known {
		return 0
	}
	next := Value(r.Headers, server.JSScheduleNext)
	if next == server.JSScheduleNextPurge {
		c.schedules.remove(s.subject)
		return s.sequence
	}
	if due, err := time.Parse(time.RFC3339Nano, next); err == nil {
		c.schedules.set(s.subject, s.sequence, due)
	}
	return 0
}

// DueSchedules returns up to most messages whose schedule is due, and puts them off until the
// message that they publish is in the log. Further ones are due after a pause.
func (c *Content) DueSchedules(now time.Time, most int) (due []uint64) {
	all := &c.schedules
	if now.UnixMilli() < all.pauseEnd {
		return nil
	}
	for s, ok := all.byDue.Min(); ok && s.due <= now.UnixMilli(); s, ok = all.byDue.Min() {
		if len(due) == most {
			all.pauseEnd = now.Add(schedulePause).UnixMilli()
			break
		}
		if !c.Has(s.sequence) {
			all.remove(s.subject)
			continue
		}
		due = append(due, s.sequence)
		all.set(s.subject, s.sequence, now.Add(scheduleRetry))
	}
	slices.Sort(due)
	return due
}

const (
	// scheduleRetry is when a schedule is tried again whose message did not get into the log.
	scheduleRetry = 10 * time.Second
	// schedulePause is the time between two rounds of schedules that are due together.
	schedulePause = 10 * time.Millisecond
)

// ScheduledHeaders returns the headers for a message that a schedule publishes.
func ScheduledHeaders(schedule, from []record.Header, subject string, now time.Time) (headers []record.Header) {
	for _, h := range from {
		name := string(h.Key)
		if !strings.HasPrefix(name, server.JSSchedulePattern) && !strings.HasPrefix(name, ExpectedPrefix) && name != server.JSMsgId &&
			name != server.JSMessageTTL && name != server.JSMsgRollup {
			headers = append(headers, h)
		}
	}
	add := func(name, value string) {
		headers = append(headers, record.Header{Key: []byte(name), Value: []byte(value)})
	}
	pattern := Value(schedule, server.JSSchedulePattern)
	zone := Value(schedule, server.JSScheduleTimeZone)
	next, repeats, _ := NextTime(pattern, zone, now)
	add(server.JSScheduler, subject)
	if repeats {
		add(server.JSScheduleNext, next.Format(time.RFC3339Nano))
	} else {
		add(server.JSScheduleNext, server.JSScheduleNextPurge)
	}
	if ttl := Value(schedule, server.JSScheduleTTL); ttl != "" {
		add(server.JSMessageTTL, ttl)
	}
	if rollup := Value(schedule, server.JSScheduleRollup); rollup != "" {
		add(server.JSMsgRollup, rollup)
	}
	return headers
}
