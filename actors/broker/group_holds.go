package broker

import (
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

const (
	listHoldsTimeout = 3 * time.Second
	// holdsAgeMax is how long the coordinators' answers serve further replicas, at most.
	holdsAgeMax = 30 * time.Second
)

// groupHolds finds out for this node's replicas which records consumer groups still need. One round
// of requests to the coordinators serves all replicas that ask soon after it.
type groupHolds struct {
	// lowest has the holds that the last round has found, which began at askedAt.
	lowest       map[message.PartitionID]*message.GroupHold
	askedAt      time.Time
	isIncomplete bool
	// requests have no answer yet, and readers wait for them.
	requests map[stage.RequestID]bool
	readers  []holdReader
}

type holdReader struct {
	from      stage.Caller
	partition message.PartitionID
}

// read answers a replica, from a round that is younger than the interval of sweeps.
func (h *groupHolds) read(c stage.Context, img *image.Image, interval time.Duration, m *message.ReadGroupHold) {
	if age := c.Now().Sub(h.askedAt); len(h.requests) == 0 && (age < 0 || age >= min(interval, holdsAgeMax)) {
		h.beginRound(c, img)
	}
	h.readers = append(h.readers, holdReader{c.Caller(), m.Partition})
	h.answerReaders(c)
}

func (h *groupHolds) beginRound(c stage.Context, img *image.Image) {
	*h = groupHolds{askedAt: c.Now(), isIncomplete: img == nil,
		lowest: map[message.PartitionID]*message.GroupHold{}, requests: map[stage.RequestID]bool{}}
	offsets := img.Topic(message.OffsetsTopic)
	if offsets == nil {
		return
	}
	for i := range int32(len(offsets.Partitions)) {
		leader := offsets.Partitions[i].Leader
		if leader == message.NoNode {
			h.isIncomplete = true
			continue
		}
		coordinator := message.CoordinatorAt(leader, offsets.PartitionID(i))
		h.requests[c.Ask(coordinator, &message.ListGroupHolds{Node: c.Self().Node}, listHoldsTimeout)] = true
	}
}

// answered takes the end of a request. It reports false if the request is not of a round.
func (h *groupHolds) answered(c stage.Context) bool {
	if !h.requests[c.Answers()] {
		return false
	}
	delete(h.requests, c.Answers())
	listed, isListed := c.Message().(*message.GroupHoldsListed)
	h.isIncomplete = h.isIncomplete || !isListed
	for i := 0; isListed && i < len(listed.Holds); i++ {
		hold := listed.Holds[i]
		if known := h.lowest[hold.Partition]; known == nil || hold.Offset < known.Offset {
			h.lowest[hold.Partition] = &hold
		}
	}
	h.answerReaders(c)
	return true
}

func (h *groupHolds) answerReaders(c stage.Context) {
	if len(h.requests) > 0 {
		return
	}
	for _, r := range h.readers {
		c.Answer(r.from, &message.GroupHoldRead{Hold: h.lowest[r.partition], IsIncomplete: h.isIncomplete})
	}
	h.readers = nil
}
