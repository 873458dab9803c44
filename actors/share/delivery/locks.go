package delivery

import (
	"iter"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
)

// lease has the records that a session has acquired or renewed with one request.
type lease struct {
	session message.ShareSession
	// began is the time of that request, and until that of the next decision about the lease.
	began, until int64
	// lostAt is when its connection was lost; 0 if it was not.
	lostAt int64
	// silence measures for how long its member has sent no heartbeat since lostAt.
	silence silence
	// offsets were locked with it. Some may have been unlocked since, or moved to another lease.
	offsets []int64
	// held counts those that it still has.
	held int
	// listedFor is the save for which its member is in the list of changes.
	listedFor uint64
	phase     leasePhase
	renewed   bool
	// isolated: its member has no other record on any node.
	isolated bool
	// accompanied: its member may have had other records at lostAt.
	accompanied bool
	// detached: its session is gone, and its member may still work on the records.
	detached bool
	// blameless: its end is no crash, because its member may be unable to acknowledge.
	blameless bool
	// dropped: it is not kept alive.
	dropped bool
}

type leasePhase uint8

const (
	running     leasePhase = iota
	restored               // it was loaded, and has no time yet
	unconfirmed            // its time is over, unless its member is alive
	inquired               // it has ended, and its record waits for Judge
)

// takes reports whether a request may acknowledge the lease's records.
func (one *lease) takes(m *message.AcknowledgeRecords) bool {
	return one.session.Member == m.Session.Member && one.phase != inquired && (one.detached || !m.Relayed)
}

// blockSize is the number of offsets in a lockBlock.
const blockSize = 64

// lockBlock has the leases of consecutive offsets. Records are mostly locked and unlocked in runs,
// so one search for the block serves many.
type lockBlock struct {
	number int64
	leases [blockSize]*lease
	held   int
}

// locks know which member has which record, and until when.
type locks struct {
	// blocks are those with a locked record, by their number. recent is one of them, or nil.
	blocks map[int64]*lockBlock
	recent *lockBlock
	held   int
	// leases are in the order of their creation. Some may hold nothing.
	leases []*lease
	// due is no later than the end of the first lease; 0 if there is none.
	due int64
	// hasDetached and hasUnconfirmed are set if there may be such leases.
	hasDetached, hasUnconfirmed bool
	// hasDisconnected is set if a lease may have lost its connection.
	hasDisconnected bool

	// changed are the members whose locks have changed since the last of the saves.
	changed []string
	saves   uint64
	// stored are the members that have a stored value.
	stored map[string]bool

	// losses has the last loss of some members, the oldest first.
	losses    []loss
	inquiries []Inquiry
}

func (l *locks) len() int { return l.held }

// blockOf returns the block of an offset; nil if none of its records is locked.
func (l *locks) blockOf(offset int64) *lockBlock {
	if l.recent == nil || l.recent.number != offset/blockSize {
		l.recent = l.blocks[offset/blockSize]
	}
	return l.recent
}

// of returns the lease of a record; nil if it is not locked.
func (l *locks) of(offset int64) *lease {
	if b := l.blockOf(offset); b != nil {
		return b.leases[offset%blockSize]
	}
	return nil
}

// begin returns a new lease. It must get its first record before the next one begins.
func (l *locks) begin(s message.ShareSession, until int64) *lease {
	if len(l.leases) > 2*l.held || len(l.leases) == cap(l.leases) {
		l.prune()
		l.leases = slices.Grow(l.leases, len(l.leases)+1)
	}
	one := &lease{session: s, until: until}
	l.leases = append(l.leases, one)
	l.due = earlier(l.due, until)
	return one
}

func (l *locks) endAt(one *lease, until int64) {
	one.until = until
	l.due = earlier(l.due, until)
}

func (l *locks) detach(one *lease) {
	one.detached = true
	l.hasDetached = true
}

func (l *locks) noteChange(one *lease) {
	if one.listedFor <= l.saves {
		l.listChange(one)
	}
}

func (l *locks) listChange(one *lease) {
	one.listedFor = l.saves + 1
	if !slices.Contains(l.changed, one.session.Member) {
		l.changed = append(l.changed, one.session.Member)
	}
}

func (l *locks) prune() {
	l.leases = slices.DeleteFunc(l.leases, func(one *lease) bool { return one.held == 0 })
}

// lock adds a record to a lease, and takes it from any other.
func (l *locks) lock(offset int64, one *lease) {
	l.unlock(offset)
	if l.blocks == nil {
		l.blocks = map[int64]*lockBlock{}
	}
	b := l.blockOf(offset)
	if b == nil {
		b = &lockBlock{number: offset / blockSize}
		l.blocks[b.number] = b
	}
	b.leases[offset%blockSize] = one
	b.held++
	l.held++
	one.offsets = append(one.offsets, offset)
	one.held++
	l.noteChange(one)
}

func (l *locks) unlock(offset int64) {
	one := l.of(offset)
	if one == nil {
		return
	}
	b := l.blockOf(offset)
	b.leases[offset%blockSize] = nil
	b.held--
	one.held--
	l.noteChange(one)
	l.held--
	if b.held == 0 {
		delete(l.blocks, b.number)
		l.recent = nil
	}
	if one.held == 0 {
		one.offsets = nil
	}
}

// leasesOf yields a member's leases that have records. No lease may begin meanwhile.
func (l *locks) leasesOf(member string) iter.Seq[*lease] {
	return func(yield func(*lease) bool) {
		for _, one := range l.leases {
			if one.held > 0 && one.session.Member == member && !yield(one) {
				return
			}
		}
	}
}

// offsetsOf yields the records of a lease, which may be unlocked meanwhile.
func (l *locks) offsetsOf(one *lease) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for _, offset := range one.offsets {
			if l.of(offset) == one && !yield(offset) {
				return
			}
		}
	}
}

func (l *locks) heldBy(member string) (n int) {
	for one := range l.leasesOf(member) {
		n += one.held
	}
	return n
}

// expired returns the leases whose time has come. The caller must empty each, or call endAt.
func (l *locks) expired(now int64) (over []*lease) {
	if l.due == 0 || l.due > now {
		return nil
	}
	l.prune()
	l.due = 0
	for _, one := range l.leases {
		if one.until > now {
			l.due = earlier(l.due, one.until)
		} else {
			over = append(over, one)
		}
	}
	return over
}

// next returns the first locked offset from an offset on; -1 if there is none.
func (l *locks) next(from int64) int64 {
	first := int64(-1)
	for _, b := range l.blocks {
		for i, one := range &b.leases {
			if offset := b.number*blockSize + int64(i); one != nil && offset >= from && (first < 0 || offset < first) {
				first = offset
			}
		}
	}
	return first
}
