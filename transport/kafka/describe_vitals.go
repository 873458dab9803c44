package kafka

import (
	"cmp"
	"encoding/json"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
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

// respondWithVitals completes a DescribeCluster, with the reply to its query if it has one.
func (r *Request) respondWithVitals(c stage.Context, q *kmsg.DescribeClusterRequest, resp *kmsg.DescribeClusterResponse) {
	body, asked := protocol.Field(&q.UnknownTags, protocol.VitalsTag)
	if r.conn.opts.Vitals == nil || !asked {
		r.Respond(c, resp)
		return
	}
	var query vitals.Query
	refused := message.InvalidRequest
	if len(body) <= vitals.QueryBytesMax && json.Unmarshal(body, &query) == nil {
		refused = r.checkVitals(c, query)
	}
	r.offloadVitals(c, query, refused, resp)
}

// offloadVitals makes the reply off the actor, once it is the query's turn.
func (r *Request) offloadVitals(c stage.Context, q vitals.Query, refused message.Code, resp *kmsg.DescribeClusterResponse) {
	source, visible := r.conn.opts.Vitals, r.visibleResources()
	if source.running.Add(1) > vitalsRunningMax {
		source.running.Add(-1)
		r.After(c, vitalsBackoff, func(c stage.Context) { r.offloadVitals(c, q, refused, resp) })
		return
	}
	r.Offload(c, time.Millisecond, func() any {
		defer source.running.Add(-1)
		reply := vitals.Reply{Refused: int16(refused)}
		if refused == message.OK {
			reply = source.Answer(q, visible)
		}
		encoded, err := json.Marshal(reply)
		if err != nil || len(encoded) > vitals.ReplyBytesMax {
			encoded, _ = json.Marshal(vitals.Reply{Refused: int16(message.MessageTooLarge)})
		}
		return encoded
	}, func(c stage.Context, encoded any) {
		resp.UnknownTags.Set(protocol.VitalsTag, encoded.([]byte))
		r.Respond(c, resp)
	})
}

// checkVitals returns the error for the first right that a query lacks.
func (r *Request) checkVitals(c stage.Context, q vitals.Query) (refused message.Code) {
	// This is not audited: clients do without the right, and anybody may ask whether they have it.
	if (q.Report || q.Node || q.Sizes || q.Tiers || q.ClientsOf != "") && !r.mayCluster(kmsg.ACLOperationDescribe) {
		return message.ClusterAuthorizationFailed
	}
	for _, topic := range []string{q.Topic, q.ClientsOf} {
		if topic != "" {
			refused = cmp.Or(refused, r.checkTopic(c, kmsg.ACLOperationDescribe, topic))
		}
	}
	if q.Group != "" {
		refused = cmp.Or(refused, r.checkGroup(c, kmsg.ACLOperationDescribe, q.Group))
	}
	return refused
}

// visibleResources decides by the ACLs that are in force now. Any goroutine may call the result.
func (r *Request) visibleResources() Visible {
	policy := r.conn.opts.policy
	if policy == nil {
		return func(kmsg.ACLResourceType, string) bool { return true }
	}
	img, client := r.Image, r.conn.currentAccess(r.Image).client
	return func(kind kmsg.ACLResourceType, name string) bool {
		return policy.Decide(img, client, access.Action{Operation: kmsg.ACLOperationDescribe, Type: kind, Name: name}).Allowed
	}
}
