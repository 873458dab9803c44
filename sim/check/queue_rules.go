package check

import (
	"time"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// ShareRules are the settings of a share group. They are plain data, and part of stored scenarios.
type ShareRules struct {
	Name                                string
	LockMillis, DeliveryLimit, LocksMax int
	ReadCommitted, Priority, KeyOrder   bool `json:",omitempty"`
	// DelayMaxMillis, TTLMillis and the backoff are 0 if they are off.
	DelayMaxMillis, TTLMillis       int64 `json:",omitempty"`
	BackoffMillis, BackoffMaxMillis int64 `json:",omitempty"`
	DeadLetters, CopiesRecords      bool  `json:",omitempty"`
	KeepAliveMillis                 int64 `json:",omitempty"`
	HoldsRetention, TTLFromDue      bool  `json:",omitempty"`
	// Latest: share.auto.offset.reset has its default, and the group is declared before any job.
	Latest bool `json:",omitempty"`
	// Implied: the group has DeadLetters, CopiesRecords and ReadCommitted without those settings.
	Implied bool `json:",omitempty"`
}

// ImpliedDelays is the DelayMaxMillis of a queue without that setting, which takes any delay.
const ImpliedDelays = -1

// IsQueue reports whether the group names a dead-letter topic or a setting that Kafka lacks.
func (r *ShareRules) IsQueue() bool {
	return (r.DeadLetters && !r.Implied) || r.Priority || r.KeyOrder || r.HoldsRetention ||
		max(r.DelayMaxMillis, r.TTLMillis, r.BackoffMillis, r.KeepAliveMillis) > 0
}

// Lock is the time for which a member has a record.
func (r *ShareRules) Lock() time.Duration { return time.Duration(r.LockMillis) * time.Millisecond }

func (r *ShareRules) priority(j *Job) int64 {
	if !r.Priority || j.Priority == Absent {
		return protocol.DefaultPriority
	}
	return j.Priority
}

func (r *ShareRules) ordersKeyOf(j *Job) bool { return r.KeyOrder && j.Key != nil }

// backoff is how long a record waits after so many failed deliveries.
func (r *ShareRules) backoff(failures int) time.Duration {
	millis := r.BackoffMillis << (failures - 1)
	if r.BackoffMaxMillis > 0 {
		millis = min(millis, r.BackoffMaxMillis)
	}
	return time.Duration(millis) * time.Millisecond
}

// sinceStart returns a time of the clients' clock as the time since the world began.
func (q *Queue) sinceStart(millis int64) time.Duration {
	return time.Duration(millis-q.startMillis) * time.Millisecond
}

// due returns the end of a job's delay; -never if it has none.
func (g *ShareGroup) due(j *Job) time.Duration {
	if g.DelayMaxMillis != 0 && j.Unreadable {
		return never
	}
	if g.DelayMaxMillis == 0 || (j.DelayMillis == Absent && j.DeliverAtMillis == Absent) {
		return -never
	}
	at := j.DeliverAtMillis
	if j.DelayMillis != Absent {
		at = max(at, j.timestamp+j.DelayMillis)
	}
	return g.queue.sinceStart(at)
}

// expiry returns the end of a job's life.
func (g *ShareGroup) expiry(j *Job) time.Duration {
	if g.TTLMillis == 0 {
		return never
	}
	life := g.TTLMillis
	if j.TTLMillis != Absent {
		life = min(life, j.TTLMillis)
	}
	from := g.queue.sinceStart(j.timestamp)
	if g.TTLFromDue {
		from = max(from, g.due(j))
	}
	return from + time.Duration(life)*time.Millisecond
}
