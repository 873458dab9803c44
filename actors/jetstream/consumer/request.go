package consumer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// request is a client's request for messages that is not fulfilled yet.
type request struct {
	to        string
	left      int // how many messages it still asks for
	bytesLeft int // how many bytes they may have; 0: no limit
	delivered int
	// oneShot ends the request when there is nothing more to deliver.
	oneShot      bool
	expires      time.Time
	heartbeat    time.Duration
	heartbeatDue time.Time
	group        server.PriorityGroup
	received     time.Time
}

// pin is the client that gets all messages while PriorityPinnedClient is in force.
type pin struct {
	id    string
	since time.Time
	until time.Time
}

func status(to string, format string, values ...any) Delivery {
	return Delivery{To: to, Header: "NATS/1.0 " + fmt.Sprintf(format, values...) + "\r\n\r\n"}
}

// pendingStatus is a status that ends a request, with what was left of it.
func (r *request) pendingStatus(text string) Delivery {
	return status(r.to, "%s\r\n%s: %d\r\n%s: %d", text, server.JSPullRequestPendingMsgs, r.left, server.JSPullRequestPendingBytes, r.bytesLeft)
}

// Request takes a client's request for messages. The answers are statuses; messages follow with
// Deliver.
func (k *Consumer) Request(now time.Time, to string, data []byte, interest func(string) bool) []Delivery {
	k.activeAt = now
	if k.IsPush() {
		return []Delivery{status(to, "409 Consumer is push based")}
	}
	q, err := parseRequest(data)
	if err != nil {
		return []Delivery{status(to, "400 Bad Request - %v", err)}
	}
	if refusal := k.checkRequest(now, to, &q); refusal != "" {
		return []Delivery{status(to, "%s", refusal)}
	}
	r := &request{to: to, left: q.Batch, bytesLeft: q.MaxBytes, oneShot: q.NoWait, heartbeat: q.Heartbeat, group: q.PriorityGroup, received: now}
	if q.Expires > 0 {
		r.expires = now.Add(q.Expires)
	}
	if q.Heartbeat > 0 {
		r.heartbeatDue = now.Add(q.Heartbeat)
	}
	if q.NoWait && k.undelivered == 0 && k.unacked.nextQueued() == nil && q.Expires == 0 {
		return []Delivery{status(to, "404 No Messages")}
	}
	if len(k.requests) >= k.Config.MaxWaiting {
		k.DropRequests(interest)
	}
	if len(k.requests) >= k.Config.MaxWaiting {
		if q.Heartbeat > 0 { // the client misses the heartbeats, and pauses before it asks again
			return nil
		}
		return []Delivery{status(to, "409 Exceeded MaxWaiting")}
	}
	k.enqueue(r)
	return nil
}

// parseRequest reads a request: nothing for one message, a number, or JSON.
func parseRequest(data []byte) (q server.JSApiConsumerGetNextRequest, err error) {
	data = bytes.TrimSpace(data)
	switch {
	case len(data) == 0:
		q.Batch = 1
	case data[0] == '{':
		if err := json.Unmarshal(data, &q); err != nil {
			return q, err
		}
		if q.Heartbeat > 0 && q.Heartbeat*2 > q.Expires {
			return q, errors.New("heartbeat value too large")
		}
	default:
		q.Batch, err = strconv.Atoi(string(data))
		if err != nil {
			q.Batch = 1
		}
	}
	q.Batch = max(q.Batch, 1)
	return q, nil
}

// checkRequest returns why a request is refused, or an empty string.
func (k *Consumer) checkRequest(now time.Time, to string, q *server.JSApiConsumerGetNextRequest) string {
	c, g := &k.Config, &q.PriorityGroup
	switch {
	case c.MaxRequestBatch > 0 && q.Batch > c.MaxRequestBatch:
		return fmt.Sprintf("409 Exceeded MaxRequestBatch of %d", c.MaxRequestBatch)
	case c.MaxRequestExpires > 0 && q.Expires > c.MaxRequestExpires:
		return fmt.Sprintf("409 Exceeded MaxRequestExpires of %v", c.MaxRequestExpires)
	case c.MaxRequestMaxBytes > 0 && q.MaxBytes > c.MaxRequestMaxBytes:
		return fmt.Sprintf("409 Exceeded MaxRequestMaxBytes of %v", c.MaxRequestMaxBytes)
	case (g.MinPending != 0 || g.MinAckPending != 0) && c.PriorityPolicy != server.PriorityOverflow:
		return "400 Bad Request - Not a Overflow Priority consumer"
	case g.Id != "" && c.PriorityPolicy != server.PriorityPinnedClient:
		return "400 Bad Request - Not a Pinned Client Priority consumer"
	case g.Priority < 0 || g.Priority > 9:
		return "400 Bad Request - Priority must be between 0 and 9"
	case c.PriorityPolicy == server.PriorityNone:
		return ""
	case g.Group == "":
		return "400 Bad Request - Priority Group missing"
	case !slices.Contains(c.PriorityGroups, g.Group):
		return "400 Bad Request - Invalid Priority Group"
	case k.pin.id != "" && g.Id == k.pin.id:
		k.pin.until = now.Add(c.PinnedTTL)
	case k.pin.id != "" && g.Id != "":
		return "423 Nats-Pin-Id mismatch"
	}
	return ""
}

// enqueue adds a request behind those of the same priority.
func (k *Consumer) enqueue(r *request) {
	at := len(k.requests)
	if k.Config.PriorityPolicy == server.PriorityPrioritized {
		for at > 0 && k.requests[at-1].group.Priority > r.group.Priority {
			at--
		}
	}
	k.requests = slices.Insert(k.requests, at, r)
}

// chooseRequest returns the request that gets the next message, or nil. It ends those that cannot
// have it.
func (k *Consumer) chooseRequest(t *turn, now time.Time, size int, interest func(string) bool) (chosen *request, out []Delivery) {
	for i := 0; i < len(k.requests); {
		r := k.requests[i]
		switch {
		case !r.expires.IsZero() && !now.Before(r.expires):
			out = append(out, r.pendingStatus("408 Request Timeout"))
			k.remove(r)
			continue
		case !interest(r.to):
			k.abandon(r)
			continue
		}
		wait, refusal := k.heldBack(now, r)
		switch {
		case refusal:
			out = append(out, r.pendingStatus("423 Nats-Wrong-Pin-Id"))
			k.remove(r)
		case wait || !t.hasRoom(r.to):
			i++
		case r.bytesLeft > 0 && size > r.bytesLeft:
			out = append(out, r.pendingStatus("409 Message Size Exceeds MaxBytes"))
			k.remove(r)
		default:
			return r, out
		}
	}
	return nil, out
}

// heldBack reports whether the consumer's priority policy gives messages to other requests first,
// or refuses this one.
func (k *Consumer) heldBack(now time.Time, r *request) (wait, refused bool) {
	switch g := &r.group; k.Config.PriorityPolicy {
	case server.PriorityOverflow:
		enough := g.MinPending > 0 && uint64(g.MinPending) <= k.undelivered || g.MinAckPending > 0 && int(g.MinAckPending) <= k.unacked.len()
		return (g.MinPending > 0 || g.MinAckPending > 0) && !enough, false
	case server.PriorityPinnedClient:
		switch {
		case k.pin.id == "" && g.Id == "":
			k.pin = pin{id: fmt.Sprintf("%s-%d-%d", k.Name, now.UnixNano(), k.delivered.Consumer), since: now.UTC(), until: now.Add(k.Config.PinnedTTL)}
			g.Id = k.pin.id
		case g.Id == "":
			return true, false
		case g.Id != k.pin.id:
			return true, true
		}
	}
	return false, false
}

// served counts a message for a request. A request that is not fulfilled goes behind the others.
func (k *Consumer) served(now time.Time, r *request, size int) (out []Delivery) {
	k.remove(r)
	r.left--
	r.delivered++
	if r.heartbeat > 0 {
		r.heartbeatDue = now.Add(r.heartbeat)
	}
	if r.bytesLeft > 0 {
		r.bytesLeft -= size
		if r.bytesLeft == 0 {
			r.left = 0
		}
	}
	switch {
	case r.left > 0:
		k.enqueue(r)
	case r.bytesLeft > 0:
		out = append(out, r.pendingStatus("409 Batch Completed"))
	}
	return out
}

func (k *Consumer) remove(r *request) {
	if i := slices.Index(k.requests, r); i >= 0 {
		k.requests = slices.Delete(k.requests, i, i+1)
	}
}

// endOneShots ends the requests that wait for nothing more than there is. They stay while the
// consumer only waits for acknowledgements.
func (k *Consumer) endOneShots(now time.Time) (out []Delivery) {
	if k.awaitsAcks() {
		return nil
	}
	for _, r := range slices.Clone(k.requests) {
		if r.takesWhatThereIs() {
			out = append(out, k.end(r, now, status(r.to, "404 No Messages")))
		}
	}
	return out
}

// end removes a request and returns its last status.
func (k *Consumer) end(r *request, now time.Time, last Delivery) Delivery {
	k.remove(r)
	k.activeAt = now
	return last
}

// takesWhatThereIs reports whether a request ends when there are no more messages for it now.
func (r *request) takesWhatThereIs() bool {
	return r.oneShot && (r.expires.IsZero() || r.delivered > 0)
}

// isDue reports whether a request ends or needs a heartbeat.
func (r *request) isDue(now time.Time) bool {
	return !r.expires.IsZero() && !now.Before(r.expires) || !r.heartbeatDue.IsZero() && !now.Before(r.heartbeatDue)
}

// expireRequests ends requests whose time is over, and sends heartbeats for the others. Whenever
// that is to be done, those end, too, that take what there is and wait for acknowledgements.
func (k *Consumer) expireRequests(now time.Time, interest func(string) bool) (out []Delivery) {
	if !slices.ContainsFunc(k.requests, func(r *request) bool { return r.isDue(now) }) {
		return nil
	}
	for _, r := range slices.Clone(k.requests) {
		switch {
		case !r.expires.IsZero() && !now.Before(r.expires):
			out = append(out, k.end(r, now, r.pendingStatus("408 Request Timeout")))
		case r.takesWhatThereIs():
			out = append(out, k.end(r, now, status(r.to, "404 No Messages")))
		case !r.heartbeatDue.IsZero() && !now.Before(r.heartbeatDue):
			if interest(r.to) {
				out = append(out, k.idleHeartbeat(r.to))
				r.heartbeatDue = now.Add(r.heartbeat)
			} else {
				k.abandon(r)
			}
		}
	}
	return out
}

// DropRequests abandons the requests that have no client any more.
func (k *Consumer) DropRequests(interest func(string) bool) {
	k.requests = slices.DeleteFunc(k.requests, func(r *request) bool {
		gone := !interest(r.to)
		if gone {
			k.abandoned = append(k.abandoned, r)
		}
		return gone
	})
}

func (k *Consumer) abandon(r *request) {
	k.remove(r)
	k.abandoned = append(k.abandoned, r)
}

// EndAbandoned forgets the abandoned requests. It returns a status for each whose client is still
// subscribed, and has lost the right to read.
func (k *Consumer) EndAbandoned(withheld func(string) bool) (out []Delivery) {
	for _, r := range k.abandoned {
		if withheld(r.to) {
			out = append(out, r.pendingStatus("409 Permissions Violation"))
		}
	}
	k.abandoned = nil
	return out
}

func (k *Consumer) hasRequests(interest func(string) bool) bool {
	k.DropRequests(interest)
	return len(k.requests) > 0
}

// EndRequests ends all requests with a status, because the consumer is deleted.
func (k *Consumer) EndRequests(text string) (out []Delivery) {
	for _, r := range k.requests {
		out = append(out, r.pendingStatus(text))
	}
	k.requests = nil
	return out
}

// Unpin lets another client become the pinned one.
func (k *Consumer) Unpin() { k.pin = pin{} }
