package plan

import "time"

// Limit is one of a disk's two budgets.
type Limit uint8

// The limits.
const (
	NoLimit Limit = iota
	BytesLimit
	OperationsLimit
)

// Rate is an amount of disk work for a second.
type Rate struct{ Operations, Bytes float64 }

// budget learns the disk's two limits, and gives the journal the bytes that are left.
//
// A disk shows a limit only while it is saturated, and does not say which one. So each estimate is
// the highest rate that has lasted, and the one that a saturated disk comes closer to is used up.
// An estimate of bytes that is too high lets the journal saturate the disk, which corrects it. One
// that is too low would stay, so the journal now and then gets more than it should.
type budget struct {
	unit int64
	// limits are 0 until the disk has shown them.
	limits Rate
	// usedUp is the limit that has saturated the disk in the last periods.
	usedUp Limit
	// allowance is how many bytes the journal may take now, and refill is its growth in a second.
	allowance, refill float64
	// owed is the rate of the bytes that must be written in either way.
	owed  float64
	probe probe

	period period
	// at is the time up to which period and allowance are counted.
	at time.Time
	// recent has the last periods, the newest first. A limit takes several in a row, since a disk may
	// save up unused time.
	recent [3]verdict
}

// period is what has happened since a time.
type period struct {
	began time.Time
	// busy is for how long the device had a job.
	busy time.Duration
	done Load
	// owed is the size of the appends that have arrived, with the overhead of their syncs.
	owed int64
	// answered is the size of the appends that became durable, and waited the sum of the seconds
	// that each of those bytes has waited.
	answered int64
	waited   float64
	// hasRefused is set if the allowance was too small for the journal.
	hasRefused bool
}

// verdict is the result of a period.
type verdict struct {
	Rate
	isSaturated bool
}

const (
	periodMin = 300 * time.Millisecond
	// A disk is saturated if it is busy for busyShare of a period, and appends wait for
	// saturatedJobs times as long as a job should take.
	busyShare     = 0.9
	saturatedJobs = 3
	// usedShare is how much of the budget the journal fills up. The rest absorbs bursts.
	usedShare = 0.9
	// A saturated disk reaches reachedShare of one limit. Below lostShare of both, it has changed.
	// Operations count from nearShare on, since those of the file system are not known.
	reachedShare, nearShare, lostShare = 0.92, 0.8, 0.75
	// directQueueTime is how long the operations of all waiting direct syncs may take.
	directQueueTime = 100 * time.Millisecond
	// fastUnits is the limit of bytes, in units, from which the journal has no allowance. On such a
	// disk, syncs of many small appends cost more CPU time than the second write costs disk time.
	fastUnits = 1024
	// allowanceTime is for how long the journal may save up its allowance.
	allowanceTime = 100 * time.Millisecond
	// overheadShare divides the unit, for the bytes that a sync adds to a small write: the rest of
	// its last page, and a page of metadata.
	overheadShare = 32
)

func (p *period) addWait(bytes int64, waited time.Duration) {
	p.answered += bytes
	p.waited += float64(bytes) * waited.Seconds()
}

func (p *period) meanWait() time.Duration {
	return time.Duration(p.waited / float64(max(p.answered, 1)) * float64(time.Second))
}

func (p *period) rate(length time.Duration) Rate {
	seconds := length.Seconds()
	return Rate{Operations: float64(p.done.Operations) / seconds, Bytes: float64(p.done.Bytes) / seconds}
}

// isLarge reports whether operations are so large that bytes are the likely limit.
func (b *budget) isLarge(r Rate) bool { return r.Bytes >= r.Operations*float64(b.unit)/2 }

func (b *budget) addJob(j *job) {
	b.period.done.Add(j.load)
	if j.class == Foreground {
		b.period.owed += int64(j.load.Operations) * b.unit / overheadShare
	}
}

// lacksOperations reports whether small operations keep the disk near its limit. It may be near
// that of bytes as well.
func (b *budget) lacksOperations() bool {
	last := b.recent[0].Rate
	return b.limits.Operations > 0 && last.Operations >= nearShare*b.limits.Operations && !b.isLarge(last)
}

// operationWorth returns how many bytes cost the disk as much as one operation.
func (b *budget) operationWorth() int64 {
	if b.limits.Bytes == 0 {
		return b.unit / 2
	}
	return min(int64(b.limits.Bytes/b.limits.Operations), b.unit/2)
}

// isQueueFull reports whether so many direct syncs would take too long. While bytes are the limit,
// the disk probably allows more operations than it has shown.
func (b *budget) isQueueFull(syncs int) bool {
	most := b.limits.Operations * directQueueTime.Seconds()
	if b.usedUp == BytesLimit {
		most *= 2
	}
	return most > 0 && float64(syncs) >= most
}

// isFast reports whether the disk has shown no limit of bytes that matters.
func (b *budget) isFast() bool {
	return b.limits.Bytes == 0 || b.limits.Bytes >= float64(fastUnits*b.unit)
}

// hasAllowance reports whether the journal may take more bytes, and notes a refusal.
func (b *budget) hasAllowance() bool {
	ok := b.isFast() || b.allowance > 0
	b.period.hasRefused = b.period.hasRefused || !ok
	return ok
}

// spend takes bytes from the allowance, which may be overdrawn.
func (b *budget) spend(bytes int64) {
	b.allowance = max(b.allowance-float64(bytes), -b.limits.Bytes*allowanceTime.Seconds())
}

// advance returns the length of the period if that is over, and otherwise 0.
func (b *budget) advance(now time.Time, isBusy bool) time.Duration {
	passed := now.Sub(b.at)
	if b.at.IsZero() || passed < 0 { // the clock was set back
		b.period = period{began: now}
		passed = 0
	}
	b.at = now
	if isBusy {
		b.period.busy += passed
	}
	b.allowance = min(b.allowance+b.refill*passed.Seconds(), b.limits.Bytes*allowanceTime.Seconds())
	if length := now.Sub(b.period.began); length >= periodMin {
		return length
	}
	return 0
}

// endPeriod learns from the period, and begins the next. target is how long a job should take.
func (b *budget) endPeriod(length, target time.Duration) {
	p, seconds := &b.period, length.Seconds()
	hasWaited := p.meanWait() >= saturatedJobs*target
	if p.answered == 0 { // they may still be waiting
		hasWaited = b.recent[0].isSaturated
	}
	copy(b.recent[1:], b.recent[:])
	b.recent[0] = verdict{Rate: p.rate(length), isSaturated: hasWaited && p.busy.Seconds() >= busyShare*seconds}
	b.learn()
	// A probe slows appends down if it fails. The journal must not get their bytes as well.
	if owed := float64(p.owed) / seconds; !b.probe.isRunning() || owed > b.owed {
		b.owed = owed
	}
	b.limits.Bytes = b.probe.endPeriod(p, b.limits.Bytes)
	switch {
	case b.probe.isRunning():
		b.refill = b.probe.bytes - b.owed
	case b.usedUp == BytesLimit: // producers would send more than they do
		b.refill = (usedShare*b.limits.Bytes - b.owed) / 2
	case b.usedUp == OperationsLimit:
		b.refill = b.limits.Bytes - b.owed
	default:
		b.refill = usedShare*b.limits.Bytes - b.owed
	}
	b.refill = max(b.refill, 0)
	b.period = period{began: b.at}
}

// learn adjusts the limits to the recent periods.
func (b *budget) learn() {
	lasting, l := b.recent[0].Rate, &b.limits
	for _, v := range b.recent[1:] {
		lasting = Rate{Operations: min(lasting.Operations, v.Operations), Bytes: min(lasting.Bytes, v.Bytes)}
	}
	if l.Operations > 0 {
		l.Operations = max(l.Operations, lasting.Operations)
	}
	if l.Bytes > 0 {
		l.Bytes = max(l.Bytes, lasting.Bytes)
	}
	b.usedUp = NoLimit
	if b.recent[0].isSaturated && b.recent[1].isSaturated {
		b.usedUp = b.explain(b.recent[0].Rate, b.recent[1].Rate)
	}
}

// explain returns the limit that has saturated the disk in two periods. If the disk has reached
// neither, an estimate is too high and is lowered.
func (b *budget) explain(last, before Rate) Limit {
	l := &b.limits
	mean := Rate{Operations: (last.Operations + before.Operations) / 2, Bytes: (last.Bytes + before.Bytes) / 2}
	// The first period of the two may have used time that the disk had saved up.
	shown := Rate{Operations: min(last.Operations, mean.Operations), Bytes: min(last.Bytes, mean.Bytes)}
	operations, bytes := shareOfLimit(mean.Operations, l.Operations), shareOfLimit(mean.Bytes, l.Bytes)
	switch {
	case bytes >= reachedShare:
		return BytesLimit
	case operations >= nearShare && (l.Bytes > 0 || !b.isLarge(mean)):
		return OperationsLimit
	case bytes >= lostShare && bytes >= operations:
		l.Bytes = mean.Bytes
		return BytesLimit
	case operations < lostShare && b.isLarge(mean), l.Bytes == 0 && b.isLarge(mean):
		*l = shown
		return BytesLimit
	}
	l.Operations = shown.Operations
	return OperationsLimit
}

func shareOfLimit(rate, limit float64) float64 {
	if limit == 0 {
		return 0
	}
	return rate / limit
}
