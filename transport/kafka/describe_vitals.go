package kafka

import (
	"encoding/json"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// Visible reports whether a client may describe a topic or a group.
type Visible func(kind kmsg.ACLResourceType, name string) bool

// Vitals answers the queries of all connections of a node.
type Vitals struct {
	// Answer gets a query whose rights are checked, except for those on the entries of lists. It may
	// block.
	Answer func(q vitals.Query, visible Visible) vitals.Reply

	// running counts the queries that are offloaded.
	running atomic.Int32
}

const (
	// vitalsRunningMax leaves the goroutines for offloaded work to the disk, however many clients ask.
	vitalsRunningMax = 2
	vitalsBackoff    = 10 * time.Millisecond
)

func lacksVitals(r *Request) bool { return r.conn.opts.Vitals == nil }

func refuseVitals(c stage.Context, q ownRequest, p message.Problem) {
	offloadVitals(c, q, func() vitals.Reply { return vitals.Reply{Refused: int16(p.Code)} })
}

func onVitals(q ownRequest, c stage.Context, query *vitals.Query) {
	source, v := q.conn.opts.Vitals, q.viewer()
	offloadVitals(c, q, func() vitals.Reply {
		reply := source.Answer(*query, v.maySee)
		if (query.Usage || query.Throttles) &&
			!v.may(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, message.ClusterResource) {
			keepOwnUsage(&reply, v.client.Principal)
		}
		return reply
	})
}

// keepOwnUsage removes what a reply reports about other users.
func keepOwnUsage(reply *vitals.Reply, principal string) {
	isForeign := func(user string) bool { return !usage.IsUser(user, principal) }
	reply.Throttles = slices.DeleteFunc(reply.Throttles, func(t vitals.Throttle) bool { return isForeign(t.User) })
	if u := reply.Usage; u != nil {
		maps.DeleteFunc(u.Users, func(name string, _ vitals.UserTraffic) bool { return isForeign(name) })
		delete(u.Topics, usage.Other)
		delete(u.Topics, usage.Backups)
	}
}

// offloadVitals makes a reply off the actor, once it is the query's turn.
func offloadVitals(c stage.Context, q ownRequest, reply func() vitals.Reply) {
	source := q.conn.opts.Vitals
	if source.running.Add(1) > vitalsRunningMax {
		source.running.Add(-1)
		q.After(c, vitalsBackoff, func(c stage.Context) { offloadVitals(c, q, reply) })
		return
	}
	q.Offload(c, time.Millisecond, func() any {
		defer source.running.Add(-1)
		encoded, err := json.Marshal(reply())
		if err != nil || len(encoded) > vitals.ReplyBytesMax {
			encoded, _ = json.Marshal(vitals.Reply{Refused: int16(message.MessageTooLarge)})
		}
		return encoded
	}, func(c stage.Context, encoded any) { q.envelope.respond(c, q.Request, encoded.([]byte)) })
}
