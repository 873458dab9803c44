package share

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/share/delivery"
	"github.com/troupe-broker/troupe/actors/stage"
)

// A suspect is delivered in a trial: its member is claimed on all nodes, finishes its other
// records, and then gets one suspect after the other.
//
//	draining ─ no node has a record of it ─▶ free ─ fetch ─▶ working ─ acknowledged ─▶ free
//	    └─ refused, or out of patience ─▶ over ◀─┴─ no suspect is left, or no fetch comes

const (
	// claimLife is how long a claim lasts without the next check, apart from the time for that.
	claimLife = 3 * time.Second
	// trialPatience is how long a member may take to drain. It doubles whenever it was too short, so
	// that long jobs starve no suspect. The member then rests for as long, up to restMax.
	trialPatience = 2 * time.Second
	restMax       = 10 * time.Second
	// A suspect that stops its members in order lets them work for some time first: for headStartMin,
	// or for headStartMax if the partition has other records.
	headStartMin = 500 * time.Millisecond
	headStartMax = 10 * time.Second
)

type trialPhase uint8

const (
	draining trialPhase = iota
	free
	working
	over
)

type trial struct {
	member string
	phase  trialPhase
	since  time.Time
	// checking: the nodes are being asked. checkAt is the time of the next check.
	checking bool
	checkAt  time.Time
	// sureUntil is the time up to which all nodes keep other records from the member.
	sureUntil time.Time
	// rest is for how long the member cannot be claimed after the trial.
	rest time.Duration
}

func (t *trial) enter(phase trialPhase, now time.Time) {
	t.phase = phase
	t.since = now
}

// wait is how long the member's fetches wait. They are short at first, since some clients neither
// acknowledge nor turn to another node meanwhile.
func (t *trial) wait(now time.Time) time.Duration {
	return min(max(now.Sub(t.since)/10, 10*time.Millisecond), 250*time.Millisecond)
}

// trials are those of one group in the partition.
type trials struct {
	list []*trial
	// timeouts counts the trials that have run out of patience since a suspect was delivered.
	timeouts int
	// beginAt is the earliest time of the next trial.
	beginAt time.Time
	// recruitAt is when to look again for a member, while other partitions have claimed all.
	recruitAt time.Time
	// wantedSince is when a member first asked for records after the last trial; zero if none has.
	wantedSince time.Time
}

func (ts *trials) of(member string) *trial {
	if i := slices.IndexFunc(ts.list, func(t *trial) bool { return t.member == member }); i >= 0 {
		return ts.list[i]
	}
	return nil
}

// acquire locks the records that a member may get now. wait is set if a claim keeps them from it.
func (ts *trials) acquire(c stage.Context, g *group, p *partition, m *message.AcquireRecords,
	out delivery.Response) (ranges []message.AcquiredRange, wait time.Duration) {
	if m.MaxRecords <= 0 {
		return nil, 0
	}
	now, member := c.Now(), m.Session.Member
	if g.state.MayHandBack(m) && ts.of(member) == nil {
		if claim, _ := claimOn(c, g.name, member); claim.Wait == 0 {
			ranges = g.state.HandBack(now.UnixMilli(), m, out)
		}
		if len(ranges) > 0 {
			return ranges, 0
		}
	}
	g.state.NoteFetch(now.UnixMilli(), m)
	ts.begin(c, g, p, member)
	t := ts.of(member)
	if t == nil || t.phase == over {
		if claim, _ := claimOn(c, g.name, member); claim.Wait > 0 && claim.Owner != p.id {
			return nil, claim.Wait
		}
		return g.state.Acquire(now.UnixMilli(), m, out), 0
	}
	if t.phase == free {
		ranges = g.state.AcquireSuspect(now.UnixMilli(), m.Session, now.Before(t.sureUntil), out)
	}
	if len(ranges) > 0 {
		t.enter(working, now)
		ts.timeouts = 0
	}
	return ranges, t.wait(now)
}

// begin starts a trial if a suspect needs one and the member can be claimed. Only one member drains
// at a time, so that the others go on working.
func (ts *trials) begin(c stage.Context, g *group, p *partition, member string) {
	suspects, due, repeated := g.state.Suspects()
	if !due {
		return
	}
	for _, t := range ts.list {
		if t.phase == draining || t.member == member {
			return
		}
		if t.phase == free {
			suspects--
		}
	}
	now := c.Now()
	if _, claimed := claimOn(c, g.name, member); claimed || suspects <= 0 || now.Before(ts.beginAt) {
		return
	}
	if repeated && ts.wantedSince.IsZero() {
		ts.wantedSince = now
		ts.beginAt = now.Add(headStartMin)
		return
	}
	if repeated && g.state.CanAcquire() && now.Sub(ts.wantedSince) < headStartMax {
		return
	}
	t := &trial{member: member, since: now}
	ts.list = append(ts.list, t)
	ts.check(c, g, p, t)
}

// check makes or extends the claim, and learns whether the member has other records.
func (ts *trials) check(c stage.Context, g *group, p *partition, t *trial) {
	began, life := c.Now(), claimLife+2*checkTimeout
	t.checking = true
	k := &clusterCheck{partition: p, since: presently, request: message.CheckShareMember{
		ShareMember: message.ShareMember{Group: g.name, Member: t.member},
		ClaimMillis: life.Milliseconds(), WaitMillis: t.wait(began).Milliseconds()}}
	k.then = func(c stage.Context, sum message.ShareMemberChecked) {
		now := c.Now()
		t.checking = false
		t.checkAt = now.Add(4 * t.wait(now))
		t.sureUntil = time.Time{}
		if sum == (message.ShareMemberChecked{}) {
			t.sureUntil = began.Add(life)
		}
		switch {
		case t.phase == over || t.phase == working || g.state == nil:
		case sum.Refused:
			t.enter(over, now)
			ts.beginAt = now.Add(retryDelay)
		case sum.Busy || g.state.Holds(t.member, presently):
			t.phase = draining
		case t.phase == draining:
			t.enter(free, now)
		}
	}
	k.start(c)
}

// advance moves the trials on, and has new crashes judged.
func (ts *trials) advance(c stage.Context, g *group, p *partition) {
	for _, t := range ts.list {
		ts.step(c.Now(), g, t)
		if t.phase != over && !t.checking && !c.Now().Before(t.checkAt) {
			ts.check(c, g, p, t)
		}
	}
	ts.list = slices.DeleteFunc(ts.list, func(t *trial) bool {
		ends := t.phase == over && !t.checking
		if ends {
			p.releaseMember(c, message.ShareMember{Group: g.name, Member: t.member}, t.rest)
		}
		return ends
	})
	if g.state == nil {
		return
	}
	for _, i := range g.state.NewInquiries() {
		p.inquire(c, g.state, i)
	}
	ts.recruit(c, g, p)
}

// recruit begins a trial for the first member that waits for records and is not claimed.
func (ts *trials) recruit(c stage.Context, g *group, p *partition) {
	if len(g.watchers.list) == 0 {
		return
	}
	if _, due, _ := g.state.Suspects(); !due {
		return
	}
	for _, w := range g.watchers.list {
		if _, claimed := claimOn(c, g.name, w.session.Member); !claimed {
			ts.begin(c, g, p, w.session.Member)
			if ts.of(w.session.Member) != nil {
				g.watchers.remove(c, w.session)
			}
			return
		}
	}
	ts.recruitAt = c.Now().Add(retryDelay)
}

func (ts *trials) step(now time.Time, g *group, t *trial) {
	if g.state == nil || t.phase == over {
		t.phase = over
		return
	}
	if t.phase == working && g.state.Holds(t.member, presently) {
		if !now.Before(t.sureUntil) {
			g.state.EndIsolation(t.member)
		}
		return
	}
	_, due, repeated := g.state.Suspects()
	switch patience := trialPatience << min(ts.timeouts, 16); {
	case !due || (t.phase == working && (repeated || g.state.Holds(t.member, t.since.UnixMilli()))):
		t.enter(over, now)
		ts.wantedSince = time.Time{}
	case t.phase == working:
		t.enter(free, now)
	case now.Sub(t.since) >= patience:
		t.enter(over, now)
		t.rest = min(patience, restMax)
		ts.timeouts++
	}
}

// endSession ends the trial of a member, unless it keeps its suspect.
func (ts *trials) endSession(g *group, m *message.EndShareSession) {
	t := ts.of(m.Session.Member)
	if t == nil || m.Detached {
		return
	}
	if t.phase != working || g.state == nil || !g.state.KeepsLocks(m) {
		t.phase = over
		ts.wantedSince = time.Time{}
	}
}

func (ts *trials) considerTimes(next *nextTime) {
	next.consider(ts.beginAt)
	next.consider(ts.recruitAt)
	for _, t := range ts.list {
		next.consider(t.checkAt)
	}
}

func (p *partition) releaseMember(c stage.Context, m message.ShareMember, rest time.Duration) {
	release := &message.ReleaseShareMember{ShareMember: m, Asker: p.id, RestMillis: rest.Milliseconds()}
	for b := range p.image.Brokers() {
		if !b.Fenced || b.ID == c.Self().Node {
			c.Send(message.SharesAt(b.ID), release)
		}
	}
}

// inquire blames a record for a crash if all nodes confirm that its member had no other.
func (p *partition) inquire(c stage.Context, state *delivery.Queue, i delivery.Inquiry) {
	k := &clusterCheck{partition: p, since: i.Since}
	k.request.ShareMember = message.ShareMember{Group: state.Group(), Member: i.Member}
	k.then = func(c stage.Context, sum message.ShareMemberChecked) {
		state.Judge(c.Now().UnixMilli(), i, !sum.Busy && !sum.Unsure)
	}
	k.start(c)
}
