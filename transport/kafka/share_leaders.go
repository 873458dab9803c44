package kafka

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// Limits of one admin request about the state of share groups.
const (
	// shareCallsMax is the most partitions that it covers.
	shareCallsMax = 100_000
	// shareCallsAtOnce is how many of them are asked at a time.
	shareCallsAtOnce = 64
	// shareCallsTimeout is how long it may take. Admin clients wait for 30 s.
	shareCallsTimeout = 25 * time.Second
	// A partition without a leader, or whose state is being loaded, is asked again for shareRetryTime.
	shareRetryTime    = 3 * time.Second
	shareRetryBackoff = 50 * time.Millisecond
)

// shareCall is a request to the leader of a partition, on any node.
type shareCall struct {
	ask message.ShareRequest
	// then gets the answer, or a problem.
	then func(c stage.Context, answer any, p message.Problem)
}

// shareCalls sends the shareCalls of one request, a few at a time.
type shareCalls struct {
	r       *Request
	waiting []shareCall
	running int
	began   time.Time
	// stop fails the calls that are not sent yet, unless it is OK.
	stop message.Problem
	done func(c stage.Context)
}

var tooManyShareCalls = invalidShareRequest(fmt.Sprintf("A request covers at most %d partitions of share groups.", shareCallsMax))

// add queues a call, or fails it if the request has too many.
func (s *shareCalls) add(c stage.Context, ask message.ShareRequest, then func(c stage.Context, answer any, p message.Problem)) {
	if len(s.waiting) >= shareCallsMax {
		then(c, nil, tooManyShareCalls)
		return
	}
	s.waiting = append(s.waiting, shareCall{ask, then})
}

// run sends the calls, and calls done after the last answer.
func (s *shareCalls) run(c stage.Context, done func(c stage.Context)) {
	s.began = c.Now()
	s.done = done
	s.sendMore(c)
}

func (s *shareCalls) sendMore(c stage.Context) {
	if c.Now().Sub(s.began) >= shareCallsTimeout {
		s.stop = message.Problem{Code: message.RequestTimedOut, Message: "The leaders of other partitions have taken too long."}
	}
	for len(s.waiting) > 0 && s.running < shareCallsAtOnce {
		call := s.waiting[0]
		s.waiting = s.waiting[1:]
		if s.stop.Code != message.OK {
			call.then(c, nil, s.stop)
			continue
		}
		s.running++
		s.send(c, call)
	}
	if s.running == 0 {
		s.done(c)
	}
}

// send asks the partition's present leader. The answer is always handled in a later turn.
func (s *shareCalls) send(c stage.Context, call shareCall) {
	r := s.r
	at := r.Node() // it refuses what it does not lead
	if _, p := r.conn.latestImage(c, r.Image).Partition(call.ask.SharePartition()); p != nil && p.Leader != message.NoNode {
		at = p.Leader
	}
	timeout := max(min(shareTimeout, s.began.Add(shareCallsTimeout).Sub(c.Now())), time.Second)
	r.Ask(c, message.SharesAt(at), call.ask, timeout, func(c stage.Context, answer any) {
		var p message.Problem
		switch answer.(type) {
		case *message.ShareDescribed, *message.ShareChanged:
		default:
			p = shareProblem(answer, message.RequestTimedOut)
		}
		if isTransientShareError(p.Code) && c.Now().Sub(s.began) < shareRetryTime {
			r.After(c, shareRetryBackoff, func(c stage.Context) { s.send(c, call) })
			return
		}
		s.running--
		call.then(c, answer, p)
		s.sendMore(c)
	})
}

// isTransientShareError reports whether a leader may succeed in a moment. Its metadata may be older
// than this node's.
func isTransientShareError(code message.Code) bool {
	switch code {
	case message.NotLeaderOrFollower, message.CoordinatorLoadInProgress, message.CoordinatorNotAvailable, message.NotCoordinator,
		message.FencedLeaderEpoch, message.UnknownTopicID, message.UnknownTopicOrPartition:
		return true
	}
	return false
}

// findShareTopics asks a share group's coordinator for its topics.
func (r *Request) findShareTopics(c stage.Context, ask *message.FindShareTopics, then func(c stage.Context, found *message.ShareTopicsFound)) {
	askGroupCoordinator(c, r, ask.Group, ask, commitTimeout(r), message.CoordinatorNotAvailable,
		func(c stage.Context, found *message.ShareTopicsFound, code message.Code) {
			found.Code = firstError(code, found.Code)
			r.Image = r.conn.latestImage(c, r.Image) // it has every topic that the coordinator knows
			then(c, found)
		})
}
