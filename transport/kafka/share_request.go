package kafka

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

const (
	// shareTimeout is how long a share actor may take, also for a save.
	shareTimeout = 10 * time.Second
	// shareMemberBytesMax is the length of the longest member id. Clients use a UUID.
	shareMemberBytesMax = 255
)

// shareRequest is one ShareFetch or ShareAcknowledge.
//
//	session ─▶ acknowledge ─▶ acquire ─▶ records, an error or max_wait ─▶ await the saves ─▶ respond
//	                            ▲   └─▶ nothing: watch the partitions, park ─┐
//	                            └────────────────────────────────────────────┘
type shareRequest struct {
	r       *Request
	session *shareSession
	// named are the partitions of the request.
	named []namedSharePartition
	// renews is set if acknowledgements may renew locks, and closes if the session ends.
	renews, closes bool
	// sessionless: the client's session is gone, and this one only serves its acknowledgements.
	sessionless bool
	// maxWait is that of a ShareFetch.
	maxWait time.Duration
	// results are those of the named partitions, and of others with records or an error.
	results   []*shareResult
	resultFor map[*sharePartition]*shareResult

	want shareWant
	// unasked are the partitions that may have records.
	unasked []*sharePartition
	// acquiring is set until the response's records are decided. parked is set while it waits.
	acquiring, parked bool
	timer             stage.Timer
	// lastServed is the last partition with records; nil if there is none.
	lastServed  *sharePartition
	hasNewError bool
}

type namedSharePartition struct {
	id      message.PartitionID
	batches []message.AckBatch
}

// shareResult is a partition's part of the response.
type shareResult struct {
	partition                *sharePartition
	fetchProblem, ackProblem message.Problem
	batches                  []message.AckBatch
	// ackTicket is the save that confirms the acknowledgements; zero if there are none.
	ackTicket message.ShareTicket
	// records is nil if there are none.
	records *message.RecordsAcquired
	// givenBack are the records that were acquired after the acknowledgements were applied, and
	// whose save has failed. The next leader may have their locks all the same.
	givenBack []message.AcquiredRange
}

func invalidShareRequest(text string) message.Problem {
	return message.Problem{Code: message.InvalidRequest, Message: text}
}

func (f *shareRequest) hasAcknowledgements() bool {
	return slices.ContainsFunc(f.named, func(p namedSharePartition) bool { return len(p.batches) > 0 })
}

// begin finds the request's session, or responds with an error and returns false. invalid is what
// is wrong with the rest of the request.
func (f *shareRequest) begin(c stage.Context, group, member string, epoch int32, invalid message.Problem) bool {
	p := f.checkMember(c, group, member)
	if p.Code == message.OK {
		p = invalid
	}
	if p.Code == message.OK {
		f.session, p.Code = f.r.conn.shareSessionFor(c, group, member, epoch)
	}
	if p.Code == message.ShareSessionNotFound && f.hasAcknowledgements() && f.keepsLocks(group) {
		f.sessionless = true
		f.session, p.Code = f.r.conn.shareSessionFor(c, group, member, openingShareEpoch)
	}
	if p.Code == message.OK && !f.session.hasRoomFor(f.unknownPartitions()) {
		f.session.end(c, false)
		p = invalidShareRequest(fmt.Sprintf("A share session has at most %d partitions.", sharePartitionsMax))
	}
	if p.Code == message.ShareSessionLimitReached { // Java's client tries again without a pause
		c.After(max(f.maxWait, 0), &delayedCall{func(c stage.Context) { f.respondError(c, p) }})
		return false
	}
	if p.Code != message.OK {
		f.respondError(c, p)
		return false
	}
	f.session.fetch = f
	f.r.releaseFrame()
	return true
}

func (f *shareRequest) checkMember(c stage.Context, group, member string) message.Problem {
	if p := f.r.requireFeature(message.ShareVersionFeature, "A share group"); p.Code != message.OK {
		return p
	}
	if group == "" || len(group) > message.ShareGroupBytesMax {
		return invalidShareRequest(fmt.Sprintf("The id of a share group must have 1 to %d bytes.", message.ShareGroupBytesMax))
	}
	if refused := f.r.checkGroup(c, kmsg.ACLOperationRead, group); refused != message.OK {
		return refusal(refused)
	}
	if member == "" || len(member) > shareMemberBytesMax {
		return invalidShareRequest(fmt.Sprintf("The id of a member must have 1 to %d bytes.", shareMemberBytesMax))
	}
	return message.Problem{}
}

func (f *shareRequest) unknownPartitions() (n int) {
	for _, p := range f.named {
		if f.session.byID[p.id] == nil {
			n++
		}
	}
	return n
}

// result returns a partition's part of the response, a new one if it has none.
func (f *shareRequest) result(p *sharePartition) *shareResult {
	one := f.resultFor[p]
	if one == nil {
		if f.resultFor == nil {
			f.resultFor = map[*sharePartition]*shareResult{}
		}
		one = &shareResult{partition: p}
		f.resultFor[p] = one
		f.results = append(f.results, one)
	}
	return one
}

// check returns why the member cannot use a partition at this node. A request that has waited may
// have outlived the client's rights, or the lease by which the node knows them.
func (f *shareRequest) check(c stage.Context, p *sharePartition) message.Code {
	r := f.r
	t, code := r.findTopic(c, kmsg.ACLOperationRead, "", p.named.Topic, true)
	if code != message.OK {
		return code
	}
	p.id.Topic = t.ID
	switch {
	case t.Partition(p.id.Index) == nil:
		return message.UnknownTopicOrPartition
	case r.checkGroup(c, kmsg.ACLOperationRead, f.session.key.Group) != message.OK, !t.Partition(p.id.Index).IsLeader(r.Node()),
		r.conn.rulesInDoubt(r.Image, c.Now()), f.sendsAway(c, p):
		r.conn.noteRefusal(r.Image, p.id, c.Now())
		return message.NotLeaderOrFollower // the next request gets the group's error
	}
	return message.OK
}

// askShare sends a request to a partition's share actor, through the router if it does not run yet.
func (f *shareRequest) askShare(c stage.Context, p *sharePartition, ask message.ShareRequest, then func(c stage.Context, answer any)) {
	at := f.session.actor(p)
	if c.Published(at) == nil {
		at = message.SharesAt(at.Node)
	}
	p.asked = true
	f.r.Ask(c, at, ask, shareTimeout, then)
}

// shareProblem translates an answer that is not the expected one. late is the error for a timeout.
func shareProblem(answer any, late message.Code) message.Problem {
	m, isResult := answer.(*message.ShareResult)
	_, timedOut := answer.(*stage.TimedOut)
	switch {
	case timedOut || isResult && m.Code == message.RequestTimedOut:
		return message.Problem{Code: late, Message: "The state of the share group could not be saved in time."}
	case isResult:
		return m.Problem
	}
	return message.Problem{Code: message.NotLeaderOrFollower}
}

// acknowledge passes the acknowledgements to their partitions. They are applied when then is
// called, and not saved yet.
func (f *shareRequest) acknowledge(c stage.Context, then func(c stage.Context)) {
	g := newFanIn(then)
	for _, named := range f.named {
		one := f.result(f.session.partition(named.id))
		if len(named.batches) == 0 {
			continue
		}
		one.batches = named.batches
		f.session.countAcknowledged(named.batches)
		f.session.pace.took = max(f.r.arrived.Sub(f.session.deliveredAt), 1)
		f.session.allowSilence(f.r)
		if code := f.check(c, one.partition); code != message.OK {
			one.ackProblem = message.Problem{Code: code}
			continue
		}
		if !f.renews && slices.ContainsFunc(named.batches, func(b message.AckBatch) bool { return slices.Contains(b.Types, message.AckRenew) }) {
			one.ackProblem = invalidShareRequest("A request that renews locks needs IsRenewAck.")
			continue
		}
		g.pending++
		ask := &message.AcknowledgeRecords{Partition: one.partition.id, Session: f.session.key, Batches: named.batches,
			Closes: f.closes}
		f.askShare(c, one.partition, ask, func(c stage.Context, answer any) {
			if m, ok := answer.(*message.RecordsAcknowledged); ok {
				one.ackTicket = m.Ticket
			} else {
				one.ackProblem = shareProblem(answer, message.RequestTimedOut)
			}
			g.arrived(c)
		})
	}
	f.named = nil
	g.allAsked(c)
}

// awaitSaves responds once the acknowledgements are committed, and the records are proven to come
// from the last leader. Records without that proof are given back.
func (f *shareRequest) awaitSaves(c stage.Context) {
	g := newFanIn(f.finish)
	for _, one := range f.results {
		at := f.session.actor(one.partition)
		await := func(t message.ShareTicket, failed func(c stage.Context, p message.Problem)) {
			g.pending++
			f.r.Ask(c, at, &message.AwaitShareSaved{Ticket: t}, shareTimeout, func(c stage.Context, answer any) {
				if p := shareProblem(answer, message.RequestTimedOut); p.Code != message.OK {
					failed(c, p)
				}
				g.arrived(c)
			})
		}
		if one.ackTicket != (message.ShareTicket{}) {
			await(one.ackTicket, func(_ stage.Context, p message.Problem) { one.ackProblem = p })
		}
		if one.records != nil {
			await(one.records.Ticket, func(c stage.Context, _ message.Problem) {
				c.Send(at, &message.ReturnRecords{Session: f.session.key, Ranges: one.records.Ranges})
				one.noteGivenBack()
				one.records = nil
			})
		}
	}
	g.allAsked(c)
}
