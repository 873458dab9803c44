package message

import "time"

// ProbationReason is why a node is on probation. The values are stored.
type ProbationReason int8

// Reasons for a probation, the most harmful first.
const (
	NoProbation ProbationReason = iota
	DiskHangs
	DiskSlow
	LinkUnstable
	LinkCut
	FollowerSlow
)

// String returns the reason as logs, metrics and vitals show it; empty for NoProbation.
func (r ProbationReason) String() string {
	switch r {
	case DiskHangs:
		return "disk_hangs"
	case DiskSlow:
		return "disk_slow"
	case LinkUnstable:
		return "link_unstable"
	case LinkCut:
		return "link_cut"
	case FollowerSlow:
		return "follower_slow"
	}
	return ""
}

// Probation is a node's present or last probation. A node on probation leads, and is in sync, only
// where no other node can take its place.
type Probation struct {
	// Reason is NoProbation once the probation has ended.
	Reason ProbationReason
	// Count is the number of recent probations, with this one.
	Count int32
	// Millis is when the probation began or, without a Reason, ended.
	Millis int64
	// Directory is the data directory that the node had then.
	Directory TopicID
}

// ProbationRecord begins or ends a probation, and outlasts the node's registration. Every partition
// with a replica on the node gets the next partition epoch, so that its leader reconsiders the ISR.
type ProbationRecord struct {
	Node NodeID
	Probation
}

func (*ProbationRecord) metadataRecord() recordTag { return tagProbation }

func (r *ProbationRecord) fields(c *codec) {
	number(c, &r.Node)
	number(c, &r.Reason)
	number(c, &r.Count)
	number(c, &r.Millis)
	c.id(&r.Directory)
}

// DiskStalled reports to this node's broker actor that the disk may be slow, so that it is probed.
type DiskStalled struct {
	// Round is for how long the disk actor's round has run; 0: there is none, or it is not known.
	Round time.Duration
}

// WritesBlock reports to this node's controller whether writes to the page cache block, as on a
// frozen file system. A write to the metadata log would stop the controller too.
type WritesBlock struct{ Yes bool }

// ProbeDisk asks a broker actor for DiskReports during the next few seconds. It has no answer.
type ProbeDisk struct{}

func (*ProbeDisk) fields(*codec) {}

// DiskReport has the times of a node's probes, for a controller. A probe is the same small write
// and sync on every node. The report has no answer.
type DiskReport struct {
	// Suspect is set if the node has a reason of its own to probe.
	Suspect bool
	// Waiting is for how long the unfinished probe, or a round that is stuck, has run.
	Waiting time.Duration
	// Latest is the longest time of the last four probes.
	Latest time.Duration
	// Probes is the number of probes that have ended in the last Span.
	Probes int32
	Span   time.Duration
	// Quartile is the time that three quarters of them have reached.
	Quartile time.Duration
	// Mean is their mean time, without the longest.
	Mean time.Duration
	// BytesPerSecond is the rate at which appends were made durable meanwhile.
	BytesPerSecond int64
}

func (m *DiskReport) fields(c *codec) {
	c.bool(&m.Suspect)
	number(c, &m.Waiting)
	number(c, &m.Latest)
	number(c, &m.Probes)
	number(c, &m.Span)
	number(c, &m.Quartile)
	number(c, &m.Mean)
	number(c, &m.BytesPerSecond)
}

// LinkDown reports to the quorum's leader that the sender cannot reach an active node. It is
// repeated for as long as that holds, and has no answer.
type LinkDown struct{ Peer NodeID }

func (m *LinkDown) fields(c *codec) { number(c, &m.Peer) }

// SlowSync is the time below which a sync never counts as slow, however fast other disks are.
const SlowSync = 50 * time.Millisecond

// IsTroubled reports whether the disk is slow enough to be compared with others.
func (m *DiskReport) IsTroubled() bool { return max(m.Waiting, m.Latest, m.Mean) >= SlowSync }

// SyncCounter is the view that the disk actor publishes.
type SyncCounter interface {
	// SyncedBytes is the size of the appends that were made durable since the start.
	SyncedBytes() int64
}
