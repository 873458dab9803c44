package kafka

import (
	"encoding/json"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// ownRequest is a DescribeCluster that has a query in one of ownTags.
type ownRequest = struct {
	*Request
	envelope *envelope
}

// envelope is the DescribeCluster around a query and its reply.
type envelope struct {
	of *ownTag
	// fields are all tagged fields of the request.
	fields   *kmsg.Tags
	response *kmsg.DescribeClusterResponse
	// outcome is the error code for the row's audit text. The change is logged as unconfirmed unless
	// the handler sets it, since a write that fails may still take effect.
	outcome int16
}

// ownHandler starts to work on a query that is admitted, and responds now or later.
type ownHandler func(c stage.Context, q ownRequest, query any)

// typed makes an ownHandler from a function that takes its tag's types of request and query.
func typed[R ~ownRequest, Q any](handle func(R, stage.Context, *Q)) ownHandler {
	return func(c stage.Context, q ownRequest, query any) { handle(R(q), c, query.(*Q)) }
}

// serveOwn completes a DescribeCluster, with the reply to its query if it has one.
func serveOwn(c stage.Context, r *Request, fields *kmsg.Tags, response *kmsg.DescribeClusterResponse) {
	for i := range ownTags {
		t := &ownTags[i]
		body, isAsked := protocol.Field(fields, t.tag)
		if !isAsked || (t.isIgnored != nil && t.isIgnored(r)) {
			continue
		}
		e := &envelope{of: t, fields: fields, response: response, outcome: int16(message.RequestTimedOut)}
		row, query, p := t.admit(c, r, body)
		if p.Code != message.OK {
			t.refuse(c, ownRequest{r, e}, p)
			return
		}
		if row.audit != nil {
			if text := row.audit(query); text != "" {
				r.auditChange(row.needs.right, kmsg.ACLResourceTypeCluster, message.ClusterResource, text, &e.outcome)
			}
		}
		row.handle(c, ownRequest{r, e}, query)
		return
	}
	r.Respond(c, response)
}

func refuseUnknown(c stage.Context, q ownRequest, _ any) {
	const text = "The query asks for nothing that this release knows."
	q.envelope.of.refuse(c, q, message.Problem{Code: message.InvalidRequest, Message: text})
}

// respond completes the request with the JSON of a reply.
func (e *envelope) respond(c stage.Context, r *Request, encoded []byte) {
	e.response.UnknownTags.Set(e.of.tag, encoded)
	r.Respond(c, e.response)
}

// respondLarge encodes a reply off the actor, since it can have all partitions.
func (e *envelope) respondLarge(c stage.Context, r *Request, reply any) {
	encode := func() any {
		encoded, _ := json.Marshal(reply) // it has only texts, finite numbers, times and truth values
		return encoded
	}
	r.Offload(c, 100*time.Microsecond, encode, func(c stage.Context, encoded any) { e.respond(c, r, encoded.([]byte)) })
}
