package plan

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// Class is the rank of disk work.
type Class uint8

// The classes. NoWork stands for a queue that is empty.
const (
	NoWork Class = iota
	// Urgent work never waits: journal rounds, the syncs of quiet topics, and syncs of files whose
	// bytes are written already.
	Urgent
	// Foreground work has bytes that producers wait for.
	Foreground
	// Background work has bytes that are durable in the journal.
	Background
)

// Load is an amount of disk work.
type Load struct {
	Operations int
	Bytes      int64
}

// Add adds another load.
func (l *Load) Add(other Load) {
	l.Operations += other.Operations
	l.Bytes += other.Bytes
}

// JobID names a job between Begin and End.
type JobID uint64

// job is work that the device has.
type job struct {
	id    JobID
	class Class
	load  Load
	began time.Time
	// stretch is the factor of its slice, and share is how much of that slice it fills.
	stretch float64
	share   share
	// queued is the share of all jobs that the device had when it began, itself included.
	queued share
	// isAlone is set if the device had no other job then.
	isAlone bool
}

// Scheduler decides what a disk does next. It needs no setting, and follows a disk that changes.
//
// A device serves its queue in about the order of arrival, so a sync of 1 KiB that arrives after
// 30 MB waits for all of them. Therefore bulk waits here instead, where urgent work can pass it.
// The device gets two slices at a time, and a slice is what it ends within a few milliseconds.
//
// The journal saves operations, but writes each byte twice. Therefore it gets only the bytes that
// the disk's budget has left beside the first write of all appends.
type Scheduler struct {
	// unit is the size of the largest operation.
	unit   int64
	slices slicer
	budget budget
	topics topicUse
	meter  usageMeter

	// jobs has the oldest first.
	jobs   []job
	lastID JobID
	// passed is the number of foreground jobs since the last background job.
	passed int
	// haste is the factor for background slices, from 1 to HasteMax.
	haste int
	// lastQuiet is when the last append of a quiet topic arrived.
	lastQuiet time.Time
	// lastRound is when the last round of the journal began, and lastRoundBytes is its size.
	lastRound      time.Time
	lastRoundBytes int64
}

const (
	// looseStretch is the factor for slices that nothing urgent is likely to wait for. Larger slices
	// cost less CPU time, and leave fewer gaps on a fast disk.
	looseStretch = 4
	// HasteMax is the largest result of Hurry.
	HasteMax = 8
	// urgentLifetime is for how long after urgent work more is expected.
	urgentLifetime = 2 * time.Second
	// backgroundTurn is the number of foreground jobs that may pass waiting background work.
	backgroundTurn = 3
	// stuckAfter is the age at which a job no longer holds up others. One file may hang alone.
	stuckAfter = 400 * time.Millisecond
	// roundTime is how long the bytes of one journal round may take.
	roundTime = 32 * time.Millisecond
)

// NewScheduler returns the scheduler of a disk on which one operation writes at most unit bytes.
func NewScheduler(unit int64) *Scheduler {
	return &Scheduler{unit: unit, slices: newSlicer(unit), budget: budget{unit: unit}, haste: 1,
		topics: topicUse{busy: map[message.TopicID]bool{}}}
}

// LoadOf returns the load of writing the bytes of one log, which has changed so many files.
func (s *Scheduler) LoadOf(files int, bytes int64) Load {
	return Load{Operations: max(files-1, 0) + int(max(1, (bytes+s.unit-1)/s.unit)), Bytes: bytes}
}

// Arrived counts the bytes of an append.
func (s *Scheduler) Arrived(now time.Time, topic message.TopicID, bytes int64) {
	s.advance(now)
	s.budget.period.owed += bytes
	s.topics.add(topic, Load{Bytes: bytes})
	if s.IsQuiet(topic) {
		s.lastQuiet = now
	}
}

// Answered counts appends that have become durable after a wait, with the files that were synced
// for them.
func (s *Scheduler) Answered(topic message.TopicID, load Load, waited time.Duration) {
	s.budget.period.addWait(load.Bytes, waited)
	if load.Operations > 0 {
		s.topics.add(topic, Load{Operations: load.Operations})
	}
}

// IsQuiet reports whether a topic writes so little that it never waits for others.
func (s *Scheduler) IsQuiet(topic message.TopicID) bool { return !s.topics.busy[topic] }

// Backlog is what a partition has for a round, if the journal has room for it.
type Backlog struct {
	Topic   message.TopicID
	Bytes   int64
	Quicker Way
	// Trickles is set if it takes the journal whatever the budgets say; see Trickle.
	Trickles bool
}

// Way returns the way for a backlog. It is the quicker way, unless that has used up its budget.
// queued is the number of logs that wait for direct syncs.
//
// A request waits for all of its partitions. So on a disk with 500 operations a second, 2,000 small
// appends that are synced directly stop their producer for four seconds.
func (s *Scheduler) Way(now time.Time, l Backlog, queued int) Way {
	s.advance(now)
	b := &s.budget
	isSmall := l.Bytes < b.operationWorth()
	if isSmall && b.usedUp == OperationsLimit {
		l.Quicker = Journal
	}
	maySync := !l.Trickles && (!isSmall || !b.isQueueFull(queued))
	if maySync && (l.Quicker == Direct || (!s.IsQuiet(l.Topic) && !b.hasAllowance())) {
		return Direct
	}
	b.spend(l.Bytes)
	return Journal
}

// LacksBytes reports whether the disk is near its limit if each append is written twice. The
// journal's rounds are then worth compressing.
func (s *Scheduler) LacksBytes() bool {
	const writes = 3 // two, and room for bursts
	return !s.budget.isFast() && writes*s.budget.owed > s.budget.limits.Bytes
}

// RoundBytes returns the size at which a round of the journal is full, which is at most limit.
func (s *Scheduler) RoundBytes(limit int64) int64 {
	if s.budget.limits.Bytes == 0 {
		return limit
	}
	return min(limit, max(int64(s.budget.limits.Bytes*roundTime.Seconds()), 4*s.unit))
}

// Next returns the class that may begin a slice now, or NoWork.
func (s *Scheduler) Next(now time.Time, foregroundWaits, backgroundWaits bool) Class {
	isDue := s.passed >= backgroundTurn || (s.haste > 1 && s.passed > 0)
	switch {
	case !foregroundWaits && !backgroundWaits, s.queued(now).largest() > 1:
		return NoWork
	case backgroundWaits && (isDue || !foregroundWaits):
		return Background
	}
	return Foreground
}

// Hurry follows each step of a checkpoint. It gets the share of its work that is done, and the
// share that should be. It returns the factor by which the next step should be larger than usual,
// which doubles with each tenth that the checkpoint is behind.
func (s *Scheduler) Hurry(done, due float64) int {
	const doubledAfter = 0.1
	switch behind := due - done; {
	case behind <= 0, done >= 1:
		s.haste = 1
	case due >= 1:
		s.haste = HasteMax
	default:
		s.haste = min(2<<int(behind/doubledAfter), HasteMax)
	}
	return s.haste
}

// IsSaturated reports whether appends have just waited for a disk that was busy all the time.
func (s *Scheduler) IsSaturated() bool { return s.budget.recent[0].isSaturated }

// IsWorthSync reports whether written files should be synced now, although more will
// follow. age is the time since the first of them began to be written.
func (s *Scheduler) IsWorthSync(written Load, age time.Duration) bool {
	const operationsMin, unitsMin, jobsMax = 16, 4, 4
	return written.Operations >= operationsMin || written.Bytes >= unitsMin*s.unit || age >= jobsMax*s.slices.target()
}

// queued returns how many slices the device has.
func (s *Scheduler) queued(now time.Time) (sum share) {
	for i := range s.jobs {
		if j := &s.jobs[i]; now.Sub(j.began) < stuckAfter {
			sum.add(j.share)
		}
	}
	return sum
}

// stretch returns the factor for the slices of a class. While operations are short, small slices
// keep appends from missing a whole pass over the files. Background work must write again what the
// journal has written, so its slices keep pace with the journal's rounds.
func (s *Scheduler) stretch(now time.Time, class Class) float64 {
	switch {
	case class == Foreground && (now.Sub(s.lastQuiet) < urgentLifetime || s.budget.lacksOperations()):
		return 1
	case class == Foreground:
		return looseStretch
	case now.Sub(s.lastRound) < urgentLifetime:
		return max(float64(s.haste), 2*float64(s.lastRoundBytes)/s.slices.bytes)
	}
	return float64(s.haste)
}

// NewSlice returns an empty slice for a class.
func (s *Scheduler) NewSlice(now time.Time, class Class) Slice {
	return Slice{scheduler: s, limit: s.slices.limit(s.stretch(now, class))}
}

// BeginRound counts a round of the journal as a job.
func (s *Scheduler) BeginRound(now time.Time, bytes int64) JobID {
	s.lastRound = now
	s.lastRoundBytes = bytes
	return s.Begin(now, Urgent, s.LoadOf(1, bytes))
}

// EndRound learns from a round of the journal, of which compression has saved so many bytes.
func (s *Scheduler) EndRound(now time.Time, id JobID, saved int64) {
	j := &s.jobs[s.indexOf(id)]
	j.load = s.LoadOf(1, j.load.Bytes-saved)
	s.budget.allowance += float64(saved)
	s.End(now, id)
}

// Begin counts work that goes to the device.
func (s *Scheduler) Begin(now time.Time, class Class, load Load) JobID {
	s.advance(now)
	s.lastID++
	j := job{id: s.lastID, class: class, load: load, began: now, isAlone: len(s.jobs) == 0}
	if class != Urgent {
		j.stretch = s.stretch(now, class)
		j.share = shareOf(load, s.slices.limit(j.stretch), s.unit)
		j.queued = s.queued(now)
		j.queued.add(j.share)
		s.passed++
		if class != Foreground {
			s.passed = 0
		}
	}
	s.jobs = append(s.jobs, j)
	return j.id
}

// End learns from a job that has ended.
func (s *Scheduler) End(now time.Time, id JobID) {
	i := s.indexOf(id)
	j := &s.jobs[i]
	s.slices.learn(j, max(now.Sub(j.began), 0))
	s.budget.addJob(j)
	s.advance(now)
	s.jobs = slices.Delete(s.jobs, i, i+1)
}

func (s *Scheduler) indexOf(id JobID) int {
	return slices.IndexFunc(s.jobs, func(j job) bool { return j.id == id })
}

// Oldest returns for how long a job has been running, or 0. A large job is allowed the time that
// the smallest disk needs for it, so that it does not look like a hang.
func (s *Scheduler) Oldest(now time.Time) (age time.Duration) {
	const smallJob = 32
	for i := range s.jobs {
		j := &s.jobs[i]
		allowed := time.Duration(max(j.load.Operations-smallJob, 0)) * time.Second / reportedOperationsMin
		age = max(age, now.Sub(j.began)-allowed)
	}
	return age
}

// IsIdle reports whether the device has no job.
func (s *Scheduler) IsIdle() bool { return len(s.jobs) == 0 }

// advance counts the time since the last call, and judges the period if it is over.
func (s *Scheduler) advance(now time.Time) {
	length := s.budget.advance(now, len(s.jobs) > 0)
	if length == 0 {
		return
	}
	ended := s.budget.period
	if ended.meanWait() >= s.slices.target() {
		s.meter.SharedUntil = now.Add(sharedLifetime)
	}
	s.budget.endPeriod(length, s.slices.target())
	s.meter.addPeriod(&s.budget, &ended, length, s.topics.list)
	s.topics.endPeriod(length, s.budget.limits.Bytes)
}

// Usage returns what is known of the disk's budgets.
func (s *Scheduler) Usage() Usage { return s.meter.Usage }
