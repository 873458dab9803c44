package plan

import "time"

// probe tries whether the disk allows more bytes than it has shown. It gives the journal more in
// each period, until appends wait longer than they did or the journal needs no more. A probe that
// finds nothing has slowed appends down for a second or two, so probes are rare.
type probe struct {
	// bytes is the rate that the running probe assumes; 0 if there is none.
	bytes float64
	// wait is the shortest mean wait of appends during that probe.
	wait time.Duration
	// sufficed is the number of periods in a row in which the journal has needed no more.
	sufficed int

	// limit is that after the last probe or collapse.
	limit float64
	// pause is the number of periods until the next probe, and tries counts those since the limit
	// has last changed much.
	pause, tries int
}

const (
	// probeStep is the growth of the rate in a period.
	probeStep = 1.03
	// probeHarm is the growth of the wait that ends a probe, beside the time that any job may wait.
	probeHarm = 1.1
	// sufficedMin is in periods.
	sufficedMin = 3
	// collapse is the share of the limit below which a new one may be a passing stall.
	collapse = 0.8
)

// probePauses has the periods before a probe, by the number of tries.
var probePauses = [...]int{8, 64, 256}

func (p *probe) isRunning() bool { return p.bytes > 0 }

func (p *probe) reset(limit float64, tries int) {
	*p = probe{limit: limit, tries: tries, pause: probePauses[min(tries, len(probePauses)-1)]}
}

// endPeriod gets a period and the limit of bytes. It returns that limit, or a higher one if the
// journal has had all that it needs without harm.
func (p *probe) endPeriod(ended *period, limit float64) float64 {
	wait := ended.meanWait()
	hasHarmed := p.isRunning() && float64(wait) > probeHarm*float64(p.wait)+float64(queueTime)
	switch {
	case p.limit == 0:
		p.reset(limit, 1)
	case limit < collapse*p.limit, hasHarmed && collapse*limit > p.limit:
		p.reset(limit, 0)
	case hasHarmed:
		p.reset(limit, p.tries+1)
	case !p.isRunning() && (p.pause > 0 || !ended.hasRefused):
		p.pause = max(p.pause-1, 0)
	case !p.isRunning():
		p.bytes = limit * probeStep
		p.wait = wait
	case ended.hasRefused:
		p.bytes *= probeStep
		p.wait = min(p.wait, wait)
		p.sufficed = 0
	case p.sufficed < sufficedMin:
		p.sufficed++
	default:
		higher := max(limit, p.bytes/usedShare)
		p.reset(limit, p.tries+1) // if the higher limit is wrong, its end is no collapse
		return higher
	}
	return limit
}
