package disk

import (
	"math/bits"
	"time"

	"github.com/troupe-broker/troupe/actors/disk/plan"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// Stats are the counters and gauges of a disk since the process started.
type Stats struct {
	// Commits counts the appends that were made durable.
	Commits uint64
	// Direct counts the rounds that synced log files, with the files and the bytes appended to
	// them.
	Direct WayStats
	// Journal counts the rounds that wrote the journal, with the bytes written.
	Journal WayStats
	// SyncFailures counts the SyncFailed messages to partitions.
	SyncFailures  uint64
	JournalErrors uint64
	Checkpoints   uint64
	// RoundLatency is the time from the start of a round to its last answer.
	RoundLatency Histogram

	// JournalUsed and JournalSize are in bytes.
	JournalUsed, JournalSize int64
	// Partitions is the number of partitions with a state on the disk.
	Partitions int

	Compactions Compactions
	// Usage reports which of the disk's budgets is used up.
	Usage plan.Usage

	// ActorFailed is set when the actor has failed. Nothing is made durable until the process
	// restarts.
	ActorFailed bool
}

var (
	_ message.CommitCounter = (*Stats)(nil)
	_ message.DiskSharer    = (*Stats)(nil)
)

// CommitCount implements message.CommitCounter.
func (s *Stats) CommitCount() uint64 { return s.Commits }

// SyncedBytes implements message.SyncCounter.
func (s *Stats) SyncedBytes() int64 { return int64(s.Direct.Bytes + s.Journal.Bytes) }

// IsShared implements message.DiskSharer.
func (s *Stats) IsShared(now time.Time) bool { return now.Before(s.Usage.SharedUntil) }

// WayStats counts the rounds that made data durable in one way.
type WayStats struct {
	Rounds, Files, Bytes uint64
	// Latency is the time of the syncs alone.
	Latency Histogram
}

// Histogram counts durations in buckets. Bucket i holds those below 64 µs * 2^i, and the last
// bucket all longer ones.
type Histogram struct {
	Buckets [16]uint64
	Sum     time.Duration
}

// UpperBound returns the upper bound of bucket i.
func (Histogram) UpperBound(i int) time.Duration { return 64 * time.Microsecond << i }

func (l *Histogram) add(took time.Duration) {
	l.Buckets[min(bits.Len64(uint64(max(took, 0)/(64*time.Microsecond))), len(l.Buckets)-1)]++
	l.Sum += took
}

func (w *WayStats) add(files int, bytes int64, took time.Duration) {
	w.Rounds++
	w.Files += uint64(files)
	w.Bytes += uint64(bytes)
	w.Latency.add(took)
}

// stats are the live counters, and the state of their publication.
type stats struct {
	Stats
	publishScheduled bool
	spans            message.SpanRecorder
	// rounds have ended since the last publication, and have taken roundsTook together.
	rounds     int
	roundsTook time.Duration
}

const publishEvery = 500 * time.Millisecond

func (s *stats) addRound(took time.Duration) {
	s.RoundLatency.add(took)
	s.rounds++
	s.roundsTook += took
}

func (s *stats) addCommits(commits []*message.Commit, began, now time.Time) {
	s.Commits += uint64(len(commits))
	for _, m := range commits {
		if s.spans.Records(m.Trace) {
			s.spans(m.Trace, "commit", began, now)
		}
	}
}

// publishLater publishes the stats soon. An idle disk needs no timer.
func (d *Disk) publishLater(c stage.Context) {
	if !d.stats.publishScheduled {
		d.stats.publishScheduled = true
		c.After(publishEvery, &publishStats{})
	}
}

func (d *Disk) publish(c stage.Context) {
	d.stats.publishScheduled = false
	s := d.stats.Stats
	s.Usage = d.scheduler.Usage()
	s.Compactions.Dirtiest = d.cleaner.Dirtiest()
	s.Compactions.Uncleanable = d.cleaner.Uncleanable()
	if d.journal != nil {
		s.JournalUsed = d.journalUsed
		s.JournalSize = d.journal.Size()
		s.Partitions = len(d.order)
	}
	c.Publish(&s)
	d.reportStall(c)
	d.startWrites(c) // a job that is stuck no longer holds up others
}

// reportStall has the broker actor probe the disk if rounds are slow, or one does not end.
func (d *Disk) reportStall(c stage.Context) {
	s := &d.stats
	running := d.oldestRound(c.Now())
	if d.round.running || !d.scheduler.IsIdle() {
		d.publishLater(c)
	}
	if running >= publishEvery/2 || s.roundsTook > time.Duration(s.rounds)*message.SlowSync {
		c.Send(message.BrokerAt(c.Self().Node), &message.DiskStalled{Round: running})
	}
	s.rounds = 0
	s.roundsTook = 0
}

// oldestRound returns for how long a round or another job has been running, or 0.
func (d *Disk) oldestRound(now time.Time) time.Duration {
	age := d.scheduler.Oldest(now)
	if d.round.running {
		age = max(age, now.Sub(d.round.began))
	}
	return age
}

// describeSync reports for how long a round has run. Stats count a round only when it has ended.
func (d *Disk) describeSync(c stage.Context) {
	c.Answer(c.Caller(), &message.SyncDescribed{Running: d.oldestRound(c.Now())})
}
