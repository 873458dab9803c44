package share

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// checkTimeout is how long a node may take for a CheckShareMember.
const checkTimeout = time.Second

// claims is the part of the router that answers for all partitions of its node what a member holds.
// A claim is published before the partitions are asked, so a record is either reported or withheld.
type claims struct {
	all message.ShareClaims
	// partitions may have a share actor.
	partitions []message.PartitionID
	checks     map[stage.RequestID]*nodeCheck
}

// nodeCheck is a CheckShareMember that waits for partitions.
type nodeCheck struct {
	from    stage.Caller
	pending int
	answer  message.ShareMemberChecked
}

// noteActor notes that a partition's share actor has been started.
func (l *claims) noteActor(c stage.Context, id message.PartitionID) {
	if len(l.partitions) == cap(l.partitions) {
		l.partitions = slices.DeleteFunc(l.partitions, func(other message.PartitionID) bool {
			_, p := leadership(nodeImage(c), other, c.Self().Node)
			return p.Code != message.OK
		})
	}
	if !slices.Contains(l.partitions, id) {
		l.partitions = append(l.partitions, id)
	}
}

func (l *claims) set(c stage.Context, m message.ShareMember, claim message.ShareClaim) {
	next, now := message.ShareClaims{}, c.Now()
	maps.Copy(next, l.all)
	next[m] = claim
	maps.DeleteFunc(next, func(_ message.ShareMember, one message.ShareClaim) bool { return !now.Before(one.Until) })
	l.all = next
	c.Publish(next)
}

func (l *claims) check(c stage.Context, m *message.CheckShareMember) {
	if m.ClaimMillis > 0 {
		if claim, found := l.all.Of(m.ShareMember, c.Now()); found && claim.Owner != m.Asker {
			c.Answer(c.Caller(), &message.ShareMemberChecked{Refused: true})
			return
		}
		until := c.Now().Add(setting.Duration(m.ClaimMillis))
		l.set(c, m.ShareMember, message.ShareClaim{Owner: m.Asker, Until: until, Wait: setting.Duration(m.WaitMillis)})
	}
	if l.checks == nil {
		l.checks = map[stage.RequestID]*nodeCheck{}
	}
	one := &nodeCheck{from: c.Caller()}
	for _, id := range l.partitions {
		if at := message.ShareAt(c.Self().Node, id); id != m.Asker && c.Published(at) != nil {
			one.pending++
			l.checks[c.Ask(at, m, checkTimeout)] = one
		}
	}
	if one.pending == 0 {
		c.Answer(one.from, &one.answer)
	}
}

// collect reports whether the present message is a partition's answer to a check, and handles that.
func (l *claims) collect(c stage.Context) bool {
	one := l.checks[c.Answers()]
	if one == nil {
		return false
	}
	delete(l.checks, c.Answers())
	addCheck(&one.answer, c.Message())
	one.pending--
	if one.pending == 0 {
		c.Answer(one.from, &one.answer)
	}
	return true
}

func (l *claims) release(c stage.Context, m *message.ReleaseShareMember) {
	if claim, found := l.all.Of(m.ShareMember, c.Now()); found && claim.Owner == m.Asker {
		l.set(c, m.ShareMember, message.ShareClaim{Owner: m.Asker, Until: c.Now().Add(setting.Duration(m.RestMillis))})
	}
}

func addCheck(sum *message.ShareMemberChecked, answer any) {
	m, ok := answer.(*message.ShareMemberChecked)
	if !ok {
		m = &message.ShareMemberChecked{Unsure: true}
	}
	sum.Refused = sum.Refused || m.Refused
	sum.Busy = sum.Busy || m.Busy
	sum.Unsure = sum.Unsure || m.Unsure
}

// presently is the time from which on Holds counts no losses.
const presently = math.MaxInt64

// checkMember returns a partition's part of the answer.
func (s *Share) checkMember(now time.Time, m *message.CheckShareMember) *message.ShareMemberChecked {
	g, since := s.findGroup(m.Group), now.UnixMilli()-m.PastMillis
	if g == nil || g.state == nil {
		return &message.ShareMemberChecked{Unsure: g != nil && !s.store.loaded}
	}
	return &message.ShareMemberChecked{Busy: g.state.Holds(m.Member, since)}
}

// claimOn returns the claim on a member that this node knows.
func claimOn(c stage.Context, group, member string) (_ message.ShareClaim, found bool) {
	all, _ := c.Published(message.SharesAt(c.Self().Node)).(message.ShareClaims)
	if len(all) == 0 {
		return message.ShareClaim{}, false
	}
	return all.Of(message.ShareMember{Group: group, Member: member}, c.Now())
}

// clusterCheck asks the live nodes one after the other. All partitions use the same order, so the
// first node decides between two claims, and they cannot block each other.
type clusterCheck struct {
	*partition
	request message.CheckShareMember
	// since is the time from which on lost records count, or presently.
	since int64
	then  func(c stage.Context, sum message.ShareMemberChecked)

	nodes []message.NodeID
	sum   message.ShareMemberChecked
}

func (k *clusterCheck) start(c stage.Context) {
	for b := range k.image.Brokers() {
		if !b.Fenced || b.ID == c.Self().Node {
			k.nodes = append(k.nodes, b.ID)
		}
	}
	k.askNext(c)
}

func (k *clusterCheck) askNext(c stage.Context) {
	if len(k.nodes) == 0 || k.sum.Refused {
		k.then(c, k.sum)
		return
	}
	request := k.request
	request.Asker = k.id
	request.PastMillis = max(c.Now().UnixMilli()-k.since, 0)
	k.ask(c, message.SharesAt(k.nodes[0]), &request, checkTimeout, func(c stage.Context, answer any) {
		addCheck(&k.sum, answer)
		k.nodes = k.nodes[1:]
		k.askNext(c)
	})
}
