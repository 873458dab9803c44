package delivery

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Reason is why a record is dead. The numbers are stored.
type Reason uint8

// The reasons.
const (
	Rejected  Reason = iota + 1
	Exhausted        // it has reached the delivery limit
	Expired
	Cancelled
	Purged
	UnreadableTime
	DistantTime // its delay is above the group's maximum
	Retention
)

// reasonTexts are the values of a dead letter's header with the message.
var reasonTexts = map[Reason]string{
	Rejected:       protocol.DeadRejected,
	Exhausted:      protocol.DeadExhausted,
	Expired:        protocol.DeadExpired,
	Cancelled:      protocol.DeadCancelled,
	Purged:         protocol.DeadPurged,
	UnreadableTime: protocol.DeadUnreadableTime,
	DistantTime:    protocol.DeadDistantTime,
	Retention:      protocol.DeadRetention,
}

// total returns the one of the totals that counts the reason.
func (r Reason) total(t *message.ShareTotals) *int64 {
	switch r {
	case Rejected:
		return &t.Rejected
	case Exhausted:
		return &t.Exhausted
	case Cancelled, Purged:
		return &t.Cancelled
	case UnreadableTime, DistantTime:
		return &t.Unschedulable
	case Retention:
		return &t.Evicted
	}
	return &t.Expired
}
