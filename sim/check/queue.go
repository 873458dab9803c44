package check

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
)

// The invariants of share groups.
var (
	JobIsNotLost       = invariant("job-is-not-lost", "Every record of a queue is accepted, or is dead by the group's rules and has its dead letter.")
	JobHasOneHolder    = invariant("job-has-one-holder", "Within a leader epoch a member keeps a record until it acknowledges, or its lock or session ends.")
	JobIsNotEarly      = invariant("job-is-not-early", "No record is delivered before the end of its delay or backoff.")
	ExpiredJobStays    = invariant("expired-job-stays", "No record is delivered to a fetch that was sent after its expiry.")
	FinishedJobStays   = invariant("finished-job-stays", "No record is delivered to a fetch that was sent after its acceptance or rejection was confirmed.")
	KeyOrderHolds      = invariant("key-order-holds", "With key order a record is delivered only when all earlier ones with its key have ended.")
	PriorityHolds      = invariant("priority-holds", "Ready records are delivered by priority and then by offset, one priority in each response.")
	AbortedJobIsHidden = invariant("aborted-job-is-hidden", "A read_committed share group gets nothing of an open or aborted transaction.")
	LocksAreBounded    = invariant("locks-are-bounded", "A group holds no more records than its limit, and a fetch gets no more than its record limit.")
	LetterIsRight      = invariant("letter-is-right", "A dead letter names a record that is dead by the group's rules, and has what the group copies.")
	QueueDrains        = invariant("queue-drains", "Once the faults are over, a share group finishes every record within the bound.")

	DeliveriesCount = invariant("deliveries-count",
		"A delivery count rises with each delivery and with nothing else, and the limit of failures holds.")
	JobDiesOfItsOwn = invariant("job-dies-of-its-own",
		"Neither an orderly stop nor the crash of a worker with other jobs counts towards the delivery limit.")
	MemberKeepsJob = invariant("member-keeps-job",
		"With keep-alive, a worker that sends its heartbeats keeps its jobs through a lost connection.")
	LockSurvives    = invariant("lock-survives", "A queue's locks survive the orderly restart of a node.")
	PauseHolds      = invariant("pause-holds", "A leader that knows of a group's pause delivers nothing to it.")
	RetentionGoesOn = invariant("retention-goes-on", "Finished jobs do not hold back retention.")
)

// Queue is what is known of a topic with share groups. Clients only note what they send and get.
// Check judges that at the end, when the logs show which records exist (queue_logs.go).
//
// A broker decides at an unknown moment between a request and its response, by a clock that may be
// wrong, and a request without a response may take effect at any later time. A check fails only if
// no such moment and no such clock explain what the clients saw.
type Queue struct {
	// Topic has the jobs, and is replaced if it is created again. DeadLetters has all letters.
	Topic, DeadLetters *Topic
	Groups             []*ShareGroup
	// Configured: every node has the groups' settings, so members may fetch.
	Configured bool
	// ReadsMayFail: a leader may be unable to index new records, and deliver older ones meanwhile.
	ReadsMayFail bool
	// Calm: the only faults are those of workers, and orderly restarts of nodes.
	Calm bool
	// MayBeOfEdition04: the cluster begins at the feature level that implies that edition.
	MayBeOfEdition04 bool
	// IsOfEdition04 reports whether all groups are known to have been configured at that level.
	IsOfEdition04 func() bool
	// SessionTimeout and HeartbeatInterval are the settings of the members.
	SessionTimeout, HeartbeatInterval time.Duration
	// IsPausedAt reports whether a group is paused in a node's metadata.
	IsPausedAt func(node message.NodeID, group string) bool
	// LeadershipOf returns in which leadership a node leads a partition now.
	LeadershipOf func(node message.NodeID, p *Partition) Leadership

	history *History
	// startMillis is the clients' clock at the beginning of the world.
	startMillis int64
	jobs        []*Job
	// logs has the job at each offset of each partition, also if it is deleted by now. It is nil for
	// a transaction marker, and for a deleted job whose offset no client has learnt.
	logs [][]*Job
	// deleted is the earlier topic with Topic's name; nil if there is none.
	deleted *Topic
}

// Leadership is a time in which one leader has all locks of a partition in its memory. The zero
// value stands for a node that does not lead, or may have been replaced.
type Leadership struct {
	Node        message.NodeID
	Incarnation uint64
	Epoch       int32
	// Actor is the share actor, in worlds in which a failed disk may restart it.
	Actor any
}

// is reports whether both are known and the same.
func (l Leadership) is(other Leadership) bool { return l == other && l != Leadership{} }

// NewQueue adds the world's queue. The audit does not read its topics, since their batches are not
// in the history.
func (h *History) NewQueue(topic, deadLetters *Topic, startMillis int64, groups []ShareRules) *Queue {
	q := &Queue{Topic: topic, DeadLetters: deadLetters, history: h, startMillis: startMillis}
	q.IsPausedAt = func(message.NodeID, string) bool { return false }
	topic.OfQueue = true
	deadLetters.OfQueue = true
	for _, rules := range groups {
		q.Groups = append(q.Groups, &ShareGroup{ShareRules: rules, queue: q, fates: map[*Job]*fate{},
			members: map[string]*shareMember{}})
	}
	h.Queue = q
	return q
}

// Recreated records that the topic was deleted with its jobs, and has been created again.
func (q *Queue) Recreated(id [16]byte) {
	fresh := *q.Topic
	fresh.ID = id
	fresh.State = Exists
	fresh.Partitions = nil
	fresh.Grow(len(q.Topic.Partitions))
	q.deleted = q.Topic
	q.Topic = &fresh
	q.history.Topics = append(q.history.Topics, q.Topic)
	q.history.SetState(q.deleted, Deleted)
}

// removesJobs reports whether retention or compaction applies to the jobs.
func (q *Queue) removesJobs() bool { return q.Topic.Compacted || !q.Topic.UnlimitedRetention() }

// Group returns the share group of a name; nil if there is none.
func (q *Queue) Group(name string) *ShareGroup {
	for _, g := range q.Groups {
		if g.Name == name {
			return g
		}
	}
	return nil
}

// mayHaveLostRecords reports whether the end of a log may have been replaced by other records. A
// group then returns to an earlier offset, and delivers again what it has finished.
func (q *Queue) mayHaveLostRecords() bool {
	return q.Topic.UncleanElected || !q.Topic.Fsync && q.history.powerLosses > 0
}

// skew is the most by which two readings of the nodes' clocks can be wrong against each other,
// with their rounding to milliseconds.
func (q *Queue) skew() time.Duration {
	return q.history.ClockAhead + q.history.ClockBehind + time.Millisecond
}

// Absent is the value of a header that a job lacks, or that is malformed.
const Absent = -1

// never is later than the end of any world.
const never = time.Duration(math.MaxInt64 / 2)

// Job is one record. Its producer sends it once, so it has at most one offset.
type Job struct {
	Number    int
	Partition *Partition
	// Key is nil for a record without order.
	Key []byte
	// Priority, DelayMillis, DeliverAtMillis and TTLMillis are the values of its headers.
	Priority, DelayMillis, DeliverAtMillis, TTLMillis int64
	// Headers is the number of its headers.
	Headers       int
	Transactional bool
	// Unreadable: its delay or its time is malformed. Poison: it crashes every worker that runs it.
	Unreadable, Poison bool

	// offset is -1 until a client has learnt it. timestamp is known from then on.
	offset, timestamp int64
	// commitRequested is when the commit of its transaction was sent.
	commitRequested time.Duration
	// acked is when its write or commit was acknowledged, and ackedIn by which leader.
	acked   time.Duration
	ackedIn Leadership
	// inLog: the final log has it. committed: it is in no open or aborted transaction.
	inLog, committed bool
}

// NewJob adds a job without key and headers, before it is sent.
func (q *Queue) NewJob(p *Partition) *Job {
	j := &Job{Number: len(q.jobs), Partition: p, Priority: Absent, DelayMillis: Absent, DeliverAtMillis: Absent, TTLMillis: Absent,
		offset: -1, commitRequested: never, acked: never}
	q.jobs = append(q.jobs, j)
	return j
}

// Value returns the value of the job's record.
func (j *Job) Value() []byte { return binary.BigEndian.AppendUint32(nil, uint32(j.Number)) }

// Offset is -1 until a client has learnt it.
func (j *Job) Offset() int64 { return j.offset }

// HandlerError is the error that a worker reports when the job fails.
func (j *Job) HandlerError() string { return fmt.Sprintf("job %d has failed", j.Number) }

func (j *Job) String() string {
	return fmt.Sprintf("job %d at offset %d of %s", j.Number, j.offset, j.Partition)
}

// Jobs returns all jobs so far, the oldest first.
func (q *Queue) Jobs() []*Job { return q.jobs }

// Written records the response to the write of a batch.
func (q *Queue) Written(jobs []*Job, base, timestamp int64) {
	for i, j := range jobs {
		q.place(j, base+int64(i), timestamp)
	}
}

func (q *Queue) place(j *Job, offset, timestamp int64) {
	if j.offset >= 0 && (j.offset != offset || j.timestamp != timestamp) {
		q.history.Fail(BytesAreKept, "%v has the timestamp %d, and also the offset %d with %d.",
			j, j.timestamp, offset, timestamp)
	}
	j.offset = offset
	j.timestamp = timestamp
}

// CommitRequested must be called before the commit of the jobs' transaction is sent.
func (q *Queue) CommitRequested(jobs []*Job) {
	for _, j := range jobs {
		j.commitRequested = q.history.Now()
	}
}

// Acked records that jobs were acknowledged. in is the leadership of the whole request.
func (q *Queue) Acked(jobs []*Job, in Leadership) {
	q.history.acked++
	for _, j := range jobs {
		j.acked = q.history.Now()
		j.ackedIn = in
	}
}

// eachBatch calls each for the batches of a response.
func (q *Queue) eachBatch(p *Partition, bytes []byte, each func(record.Batch)) {
	for len(bytes) > 0 {
		b, err := record.Check(bytes)
		if err != nil {
			q.history.Fail(BytesAreKept, "%s: a response has an invalid batch: %v.", p, err)
			return
		}
		q.history.read++
		each(b)
		bytes = bytes[len(b):]
	}
}

// eachRecord calls each for the records of a batch.
func (q *Queue) eachRecord(p *Partition, b record.Batch, each func(offset int64, r *record.Record)) {
	for r, err := range record.All(b, 1<<20) {
		if err != nil {
			q.history.Fail(BytesAreKept, "%s: the batch at %d cannot be read: %v.", p, b.BaseOffset(), err)
			return
		}
		each(b.BaseOffset()+int64(r.OffsetDelta), &r)
	}
}

// identify returns the job of a record and notes its place; nil if there is none.
func (q *Queue) identify(p *Partition, offset int64, r *record.Record) *Job {
	if len(r.Value) != 4 || int(binary.BigEndian.Uint32(r.Value)) >= len(q.jobs) {
		q.history.Fail(BytesAreKept, "%s: the record at %d was never produced.", p, offset)
		return nil
	}
	j := q.jobs[binary.BigEndian.Uint32(r.Value)]
	if j.Partition != p {
		q.history.Fail(BytesAreKept, "%v is also at offset %d of %s.", j, offset, p)
		return nil
	}
	q.place(j, offset, r.Timestamp)
	return j
}
