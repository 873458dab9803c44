// Package plan decides, for each commit round of a disk, which partitions' files are synced
// directly and which partitions' bytes go through the journal.
//
// The journal turns many syncs into one, but writes the bytes twice. The cost of either way is not
// known beforehand. So the plan fits a line to each (fixed cost and cost per byte, from running
// averages), and now and then tries the other way to keep its line up to date. The second write of
// journal bytes happens later in the background, so it counts only as far as the disk is busy.
//
// The package does not know files; it only counts them.
package plan

import (
	"math"
	"time"
)

// Way is how a partition's part of a round becomes durable.
type Way uint8

// The ways. Either leaves the choice to the plan, which never returns it.
const (
	Either Way = iota
	Direct
	Journal
)

// String returns the way in lower case.
func (w Way) String() string { return [...]string{"either", "direct", "journal"}[w] }

// Partition is one partition's part of a round.
type Partition struct {
	// Files is the number of files that a direct sync would sync.
	Files int
	// Bytes is the size of the entries that the journal would write.
	Bytes int64
	// Unwritten is the number of bytes that went through the journal earlier and that a direct sync
	// may have to write too.
	Unwritten int64
	// Required is the only possible way, or Either.
	Required Way
	// Way is the decision.
	Way Way
}

// Plan holds the measured costs of a disk. Times are in seconds and sizes in bytes.
type Plan struct {
	// parallel is the number of files that are synced at a time.
	parallel float64

	journal, direct costLine
	// measuredAt is when each way was last measured.
	measuredAt [3]time.Time
	// sinceProbe is the number of rounds since the last probe.
	sinceProbe int
	// chosen is the way of the last round that was not a probe.
	chosen Way
	// recentCost is what recent rounds would have cost in each way. Older rounds count less.
	recentCost [3]float64
	// decay is the factor for recentCost since the last round.
	decay float64
	// byteRate is the running average of committed bytes per second.
	byteRate   float64
	byteRateAt time.Time
}

// The first costs are those of an average SSD. Measurements replace them within a few rounds.
const (
	journalFixed = 0.4e-3
	directFixed  = 1.5e-3 // for one sync unit
	perByte      = 4e-9
)

const (
	// probeJournal and probeDirect are the times without a measurement after which a way is probed.
	// A probe of the journal disturbs nobody.
	probeJournal = time.Second
	probeDirect  = 5 * time.Second
	// probeRounds is the least number of rounds between two probes.
	probeRounds = 16
	// probeShare is the share of the time that probes may take.
	probeShare = 2e-3
	// probeCostMax is the most that one of the first probes may take, in seconds.
	probeCostMax = 20e-3
	// samplesMin is the number of samples after which a line is trusted.
	samplesMin = 3
	// costLifetime is how long the cost of a round counts, in seconds.
	costLifetime = 0.2
	// switchRatio is how much cheaper another way must be than the last one, because samples
	// scatter.
	switchRatio = 1.3
)

// New returns a plan for a disk that syncs parallel files at a time.
func New(parallel int) *Plan {
	return &Plan{
		parallel: float64(max(parallel, 1)),
		journal:  costLine{fixed: journalFixed, slope: perByte, probeAfter: probeJournal},
		direct:   costLine{fixed: directFixed, slope: perByte, probeAfter: probeDirect},
		chosen:   Journal,
	}
}

// Choose sets the Way of every partition. room is the number of bytes that the journal can take in
// this round. Only partitions with Required Journal may exceed it.
func (p *Plan) Choose(now time.Time, partitions []Partition, room int64) {
	p.updateByteRate(now, partitions)
	p.sinceProbe++
	if way := p.probe(now, partitions, room); way != Either {
		p.sinceProbe = 0
		p.assign(partitions, room, func(*Partition) Way { return way })
		return
	}
	p.assign(partitions, room, p.rule(p.cheapestWay(partitions, room)))
}

// cheapestWay returns the way with the lowest recent cost, this round included. A single round
// proves little. When rounds of one partition alternate with rounds of twelve, each way would be
// the cheaper one for some of them, and switching all the time would cost more than either.
func (p *Plan) cheapestWay(partitions []Partition, room int64) Way {
	best := Either
	for _, way := range [...]Way{Either, Direct, Journal} {
		p.recentCost[way] = p.recentCost[way]*p.decay + p.assign(partitions, room, p.rule(way))
		if p.recentCost[way] < p.recentCost[best] {
			best = way
		}
	}
	if p.recentCost[best]*switchRatio < p.recentCost[p.chosen] {
		p.chosen = best
	}
	return p.chosen
}

// rule returns the choice for each partition: always way, or, for Either, the cheaper way.
func (p *Plan) rule(way Way) func(*Partition) Way {
	if way != Either {
		return func(*Partition) Way { return way }
	}
	file, extra := p.direct.fixed/p.parallel, p.journalByteCost()-p.direct.slope
	return func(s *Partition) Way {
		if float64(s.Bytes)*extra < float64(s.Files)*file {
			return Journal
		}
		return Direct
	}
}

// assign sets the Way of every partition as far as the rule is possible, and returns the expected
// cost of the round.
func (p *Plan) assign(partitions []Partition, room int64, rule func(*Partition) Way) float64 {
	files, direct, journal := 0, int64(0), int64(0)
	for i := range partitions {
		if s := &partitions[i]; s.Required == Journal {
			s.Way = Journal
			journal += s.Bytes
		}
	}
	for i := range partitions {
		s := &partitions[i]
		if s.Required == Journal {
			continue
		}
		s.Way = Direct
		if s.Required == Either && journal+s.Bytes <= room && rule(s) == Journal {
			s.Way = Journal
			journal += s.Bytes
			continue
		}
		files += s.Files
		direct += s.Bytes + s.Unwritten
	}
	return p.Cost(files, direct, journal)
}

// Cost returns how many seconds a round is expected to take, including the journal bytes' second
// write.
func (p *Plan) Cost(files int, direct, journal int64) float64 {
	cost := 0.0
	if files > 0 {
		cost += p.syncUnits(files)*p.direct.fixed + float64(direct)*p.direct.slope
	}
	if journal > 0 {
		cost += p.journal.fixed + float64(journal)*p.journalByteCost()
	}
	return cost
}

// journalByteCost is the cost of a byte in the journal: one write now, and a second one at the
// checkpoint as far as the disk is busy.
func (p *Plan) journalByteCost() float64 { return p.journal.slope + p.load()*p.byteCost() }

// load is how much a second write of each byte delays other writes, from 0 to 1. It is 1 when the
// first writes take half of the disk's time.
func (p *Plan) load() float64 { return min(1, 2*p.byteRate*p.byteCost()) }

// byteCost is the disk's cost per byte, as the journal shows it. When all rounds are alike, the
// line of direct syncs may charge the cost of files to the bytes. With that cost for its second
// write, the journal could never be the cheaper way again.
func (p *Plan) byteCost() float64 { return p.journal.slope }

// syncUnits is the number of parallel batches that syncing the files takes, plus a quarter for the
// first file. It scales the fixed cost of a direct sync.
func (p *Plan) syncUnits(files int) float64 { return 0.25 + float64(files)/p.parallel }

// updateByteRate updates the running average of committed bytes per second.
func (p *Plan) updateByteRate(now time.Time, partitions []Partition) {
	bytes := 0.0
	for i := range partitions {
		bytes += float64(partitions[i].Bytes)
	}
	if !p.byteRateAt.IsZero() {
		passed := max(0, now.Sub(p.byteRateAt).Seconds())
		p.byteRate *= math.Exp(-passed)
		p.decay = math.Exp(-passed / costLifetime)
	}
	p.byteRate += bytes
	p.byteRateAt = now
}

// Bypassed counts bytes that are synced directly without a choice. They keep the disk busy too.
func (p *Plan) Bypassed(bytes int64) { p.byteRate += float64(bytes) }

// probe returns a way to try only for its measurement; Either if no probe is due.
func (p *Plan) probe(now time.Time, partitions []Partition, room int64) Way {
	if p.sinceProbe < probeRounds {
		return Either
	}
	files, bytes, unwritten := 0, int64(0), int64(0)
	for i := range partitions {
		if partitions[i].Required != Either {
			return Either
		}
		files += partitions[i].Files
		bytes += partitions[i].Bytes
		unwritten += partitions[i].Unwritten
	}
	if bytes <= room && p.journal.worthProbing(now.Sub(p.measuredAt[Journal]), p.Cost(0, 0, bytes)) {
		return Journal
	}
	if p.direct.worthProbing(now.Sub(p.measuredAt[Direct]), p.Cost(files, bytes+unwritten, 0)) {
		return Direct
	}
	return Either
}

// JournalWritten adds a measurement of writing and syncing the journal.
func (p *Plan) JournalWritten(now time.Time, bytes int64, took time.Duration) {
	p.journal.addSample(float64(bytes), took.Seconds(), now.Sub(p.measuredAt[Journal]).Seconds())
	p.measuredAt[Journal] = now
}

// FilesSynced adds a measurement of syncing files. bytes is how much was appended to them.
func (p *Plan) FilesSynced(now time.Time, files int, bytes int64, took time.Duration) {
	u := p.syncUnits(files)
	p.direct.addSample(float64(bytes)/u, took.Seconds()/u, now.Sub(p.measuredAt[Direct]).Seconds())
	p.measuredAt[Direct] = now
}
