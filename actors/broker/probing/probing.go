// Package probing decides when a node probes its disk, and sums up the probes and its pings.
//
// Probes count time in ticks. So neither a jump of the clock nor a process that does not get to run
// looks like a disk that hangs.
//
// A node that recovers from its start keeps its disk busy, so slow probes prove nothing then. Its
// reports have no span, which a verdict on a slow disk needs, and show a long wait only if no
// append is synced either. Their times stay true, because other disks are compared with this one.
//
// A node's own reads excuse a long wait in the same way. A leader that serves a replaced node from
// a thousand cold logs has seconds of reads in its disk's queue, and that disk does not hang.
package probing

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

const (
	// Tick is the time between two calls of Prober.Tick.
	Tick = 250 * time.Millisecond
	// interval is the least time between the starts of two probes.
	interval = 2 * Tick
	// window is the time that a report covers.
	window = 10 * time.Second
	// Probing goes on for briefly after a stall or a request. While the probes are slow, it goes on
	// for atLength after a stall.
	briefly  = 3 * time.Second
	atLength = 30 * time.Second
	// stuckRound is how long a round may take although probes succeed.
	stuckRound = 15 * time.Second
	// During a recovery, a report shows a wait of at most excusedWait, which is no hang, until nothing
	// has been synced for stuckRecovery.
	excusedWait   = time.Second
	stuckRecovery = 5 * time.Second
	// Each excusingBytes that the node reads from its disk excuse a long wait for briefly.
	excusingBytes = 4 << 20
	// latestProbes is the number of probes in DiskReport.Latest.
	latestProbes = 4
	// schedulings is how often a probe has to wait for a processor.
	schedulings = 4
)

// Prober is the state of a node's probes. The zero value does not probe.
type Prober struct {
	// now is the sum of the ticks. All fields named ...At and ...Until are on this scale.
	now                        time.Duration
	probeUntil, suspectedUntil time.Duration
	// running is set from the start of a probe, at startedAt, to its end.
	running   bool
	startedAt time.Duration
	// round is the age of the disk actor's round, as of roundAt.
	round, roundAt time.Duration
	// lateness is the average delay of recent ticks.
	lateness time.Duration
	// recoveringAt is the last tick of a recovery; 0 if there was none.
	recoveringAt time.Duration
	// readBytes is the count of reads that has last moved readingUntil, or the first one.
	readBytes    int64
	readingUntil time.Duration
	// syncedBytes has not changed since syncedAt.
	syncedBytes int64
	syncedAt    time.Duration
	// samples are the probes of the window, the oldest first.
	samples []sample
}

type sample struct {
	endedAt, took time.Duration
	traffic       int64
}

// Requested handles the controller's request for reports.
func (p *Prober) Requested() { p.probeUntil = p.now + briefly }

// Suspect handles a sign that the disk is slow. round is that of message.DiskStalled.
func (p *Prober) Suspect(round time.Duration) {
	p.Requested()
	p.suspectedUntil = p.now + atLength
	if round > 0 {
		p.round = min(round, p.now)
		p.roundAt = p.now
	}
}

// Recovering is called before each Tick while the node recovers from its start.
func (p *Prober) Recovering() { p.recoveringAt = p.now + Tick }

// Transferred is called before each Tick, with the bytes that the node has synced and has read from
// its disk since it started.
func (p *Prober) Transferred(syncedBytes, readBytes int64) {
	if syncedBytes != p.syncedBytes {
		p.syncedBytes = syncedBytes
		p.syncedAt = p.now
	}
	switch {
	case p.now == 0:
		p.readBytes = readBytes
	case readBytes-p.readBytes >= excusingBytes:
		p.readBytes = readBytes
		p.readingUntil = p.now + briefly
	}
}

// StartProbe reports whether a probe is due, and takes it for started.
func (p *Prober) StartProbe() bool {
	if p.running || (p.now > 0 && p.now-p.startedAt < interval) {
		return false
	}
	p.running = true
	p.startedAt = p.now
	return true
}

// IsCongested reports whether the present probe or the last one has waited for a whole tick.
func (p *Prober) IsCongested() bool {
	if p.running && p.now-p.startedAt >= Tick {
		return true
	}
	return len(p.samples) > 0 && p.samples[len(p.samples)-1].took >= Tick
}

// ProbeFailed ends a probe that shows nothing about the disk's speed.
func (p *Prober) ProbeFailed() { p.running = false }

// ProbeEnded records a probe, less the time that it has likely waited for a processor. traffic
// counts the bytes that the node has synced or read.
func (p *Prober) ProbeEnded(took time.Duration, traffic int64) {
	p.running = false
	took = min(took-schedulings*p.lateness, p.now-p.startedAt+Tick)
	p.samples = append(p.samples, sample{p.now, max(took, 0), traffic})
}

// Tick returns the report to send. After nil, probing has ended and needs no further tick. elapsed
// is the time since the last tick by the clock.
func (p *Prober) Tick(elapsed time.Duration) *message.DiskReport {
	p.now += Tick
	p.lateness += (min(max(elapsed-Tick, 0), time.Second) - p.lateness) / 4
	p.samples = slices.DeleteFunc(p.samples, func(s sample) bool { return p.now-s.endedAt > window })
	r := p.report()
	if p.running || p.now < p.probeUntil || (r.Suspect && r.IsTroubled()) {
		return r
	}
	*p = Prober{}
	return nil
}

func (p *Prober) report() *message.DiskReport {
	n := len(p.samples)
	r := &message.DiskReport{Probes: int32(n), Span: min(p.now-p.recoveringAt, window)}
	if p.running {
		r.Waiting = p.now - p.startedAt
	}
	if p.round >= stuckRound && p.now-p.roundAt <= time.Second {
		r.Waiting = max(r.Waiting, p.round)
	}
	isBusy := p.recoveringAt == p.now || p.now < p.readingUntil
	if isBusy && min(r.Waiting, p.now-p.syncedAt) < stuckRecovery {
		r.Waiting = min(r.Waiting, excusedWait)
	}
	r.Suspect = p.now < p.suspectedUntil || r.Waiting >= time.Second
	if n == 0 {
		return r
	}
	times, sum := make([]time.Duration, n), time.Duration(0)
	for i, s := range p.samples {
		times[i] = s.took
		sum += s.took
	}
	r.Latest = slices.Max(times[max(n-latestProbes, 0):])
	slices.Sort(times)
	r.Quartile = times[n/4]
	r.Mean = (sum - times[n-1]) / time.Duration(max(n-1, 1))
	first, last := p.samples[0], p.samples[n-1]
	span := max(last.endedAt-first.endedAt, time.Second)
	r.BytesPerSecond = (last.traffic - first.traffic) * 1000 / span.Milliseconds()
	return r
}
