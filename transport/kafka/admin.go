package kafka

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// The admin APIs share this: they ask the controller, or collect the answers of several partitions.
// Their responses must have null and empty exactly where the schema has them (L1).

// timeoutMargin is added to a client's timeout when another actor is asked, so that its own late
// refusal arrives rather than a time-out.
const timeoutMargin = time.Second

// adminTimeout is the timeout of APIs that have none of their own.
const adminTimeout = 30 * time.Second

func requestTimeout(timeoutMillis int32) time.Duration {
	return max(time.Duration(timeoutMillis)*time.Millisecond, 0) + timeoutMargin
}

// stringOrNil returns a pointer to a string, nil for an empty one.
func stringOrNil(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}

// noAnswerProblem translates anything but the expected answer into a problem.
func noAnswerProblem(answer any) message.Problem {
	switch answer.(type) {
	case *stage.TimedOut:
		return message.Problem{Code: message.RequestTimedOut, Message: "The request timed out; it may still be carried out."}
	case *stage.Down:
		return message.Problem{Code: message.BrokerNotAvailable, Message: "The broker is starting or stopping; try again."}
	}
	return message.Problem{Code: message.UnknownServerError, Message: "The request was not understood."}
}

// askController sends a request to the metadata quorum. then gets the answer, or the zero R and a
// problem. The audit log gets the changes that the request makes.
func askController[R any](c stage.Context, r *Request, ask any, d time.Duration, then func(c stage.Context, answer *R, p message.Problem)) {
	if r.lease == changesMetadata && (r.Image.Isolated(c.Now()) || r.isDoubted) {
		then(c, new(R), r.conn.referrer.refuseChange(c, r, "Try another node."))
		return
	}
	if r.conn.opts.Audit != nil {
		auditControllerRequest(r, ask)
	}
	r.Ask(c, message.ControllerAt(r.Node()), ask, d, func(c stage.Context, answer any) {
		auditControllerAnswer(r, answer)
		if got, ok := answer.(*R); ok {
			then(c, got, message.Problem{})
			return
		}
		if _, is := answer.(*isolated); is {
			then(c, new(R), r.conn.referrer.refuseChange(c, r, "The request may still be carried out."))
			return
		}
		then(c, new(R), noAnswerProblem(answer))
	})
}

// problems returns one problem for each of n items: those of the answer, or p for all.
func problems(results *message.Results, p message.Problem, n int) []message.Problem {
	if p.Code == message.OK && len(results.Problems) == n {
		return results.Problems
	}
	if p.Code == message.OK {
		p = message.Problem{Code: message.UnknownServerError, Message: "The controller sent another answer than expected."}
	}
	all := make([]message.Problem, n)
	for i := range all {
		all[i] = p
	}
	return all
}

// fanIn waits for several answers and then calls done.
type fanIn struct {
	pending int
	done    func(c stage.Context)
}

// arrived counts one answer.
func (g *fanIn) arrived(c stage.Context) {
	if g.pending--; g.pending == 0 {
		g.done(c)
	}
}

// allAsked is called once every request is sent. A fanIn starts with one pending answer, for which
// this call stands, so that done is called at once if there is nothing to wait for.
func (g *fanIn) allAsked(c stage.Context) { g.arrived(c) }

func newFanIn(done func(c stage.Context)) *fanIn { return &fanIn{pending: 1, done: done} }

// askLeader sends a request to a partition's leader if it is on this node. then gets the answer, or
// nil and an error.
func (g *fanIn) askLeader(c stage.Context, r *Request, topic string, index int32, ask any, d time.Duration, then func(c stage.Context, answer any, code message.Code)) {
	g.askLeaderAt(c, r, message.PartitionAt, topic, index, ask, d, then)
}

// askLeaderAt is askLeader for the actor that at returns: the replica, or the coordinator beside
// it.
func (g *fanIn) askLeaderAt(c stage.Context, r *Request, at func(message.NodeID, message.PartitionID) message.Address, topic string, index int32, ask any, d time.Duration,
	then func(c stage.Context, answer any, code message.Code)) {
	t := r.Image.Topic(topic)
	switch {
	case t == nil || index < 0 || int(index) >= len(t.Partitions):
		then(c, nil, message.UnknownTopicOrPartition)
		return
	case t.Partitions[index].Leader == message.NoNode:
		then(c, nil, message.LeaderNotAvailable)
		return
	case t.Partitions[index].Leader != r.Node():
		then(c, nil, message.NotLeaderOrFollower)
		return
	}
	g.pending++
	r.Ask(c, at(r.Node(), message.PartitionID{Topic: t.ID, Index: index}), ask, d, func(c stage.Context, answer any) {
		switch answer.(type) {
		case *stage.TimedOut:
			then(c, nil, message.RequestTimedOut)
		case *stage.Down:
			then(c, nil, message.KafkaStorageError)
		default:
			then(c, answer, message.OK)
		}
		g.arrived(c)
	})
}

func nodeIDs(ids []int32) []message.NodeID {
	out := make([]message.NodeID, len(ids))
	for i, id := range ids {
		out[i] = message.NodeID(id)
	}
	return out
}

// int32IDs never returns nil: an empty list is not null (L1).
func int32IDs(ids []message.NodeID) []int32 {
	out := make([]int32, len(ids))
	for i, id := range ids {
		out[i] = int32(id)
	}
	return out
}

// sortedUnique returns distinct partition indexes in ascending order.
func sortedUnique(indexes []int32) []int32 {
	out := slices.Clone(indexes)
	slices.Sort(out)
	return slices.Compact(out)
}

// operationsNotRequested stands for authorized operations that the client has not asked for (S45).
const operationsNotRequested = -1 << 31
