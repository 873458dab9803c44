package kafka

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/nats/rights"
)

// rulesQuery is a request with access.QueryTag.
type rulesQuery ownRequest

func (q rulesQuery) reply(c stage.Context, reply access.Reply) {
	reply.Principal = q.Principal()
	q.envelope.respondLarge(c, q.Request, reply)
}

func refuseRulesQuery(c stage.Context, q ownRequest, p message.Problem) {
	rulesQuery(q).reply(c, access.Reply{Problem: p})
}

var tooManyItems = message.Problem{Code: message.InvalidRequest,
	Message: fmt.Sprintf("A query has at most %d actions or rules.", access.QueryItemsMax)}

func (q rulesQuery) listACLs(c stage.Context, _ *access.Query) {
	reply := access.Reply{SeesAll: q.mayCluster(kmsg.ACLOperationDescribe)}
	if !reply.SeesAll {
		reply.ACLs = q.conn.currentAccess(q.Image).client.ACLs(q.Image)
	}
	q.reply(c, reply)
}

func (q rulesQuery) listQuotas(c stage.Context, _ *access.Query) {
	reply := access.Reply{SeesAll: q.mayCluster(kmsg.ACLOperationDescribeConfigs)}
	if !reply.SeesAll {
		reply.Quotas = q.conn.currentAccess(q.Image).client.Quotas(q.Image, q.ClientID())
	}
	q.reply(c, reply)
}

func (q rulesQuery) decide(c stage.Context, query *access.Query) {
	if len(query.Decide) > access.QueryItemsMax {
		q.reply(c, access.Reply{Problem: tooManyItems})
		return
	}
	// A client works out another user's rights from the rules and the brokers' settings.
	reply := access.Reply{SeesAll: q.mayCluster(kmsg.ACLOperationDescribe) &&
		q.mayCluster(kmsg.ACLOperationDescribeConfigs)}
	for _, a := range query.Decide {
		d := q.conn.decide(q.Image, a)
		reply.Verdicts = append(reply.Verdicts, access.Verdict{Allowed: d.Allowed, Reason: d.String()})
	}
	q.reply(c, reply)
}

func (q rulesQuery) check(c stage.Context, query *access.Query) {
	if len(query.Check) > access.QueryItemsMax {
		q.reply(c, access.Reply{Problem: tooManyItems})
		return
	}
	var reply access.Reply
	rules := newRulesOf(q.Request, &kmsg.Tags{})
	for i := range query.Check {
		p := rules.checkACL(&query.Check[i])
		reply.Verdicts = append(reply.Verdicts, access.Verdict{Allowed: p.Code == message.OK, Reason: p.Message})
	}
	q.reply(c, reply)
}

func (q rulesQuery) findSubjectDeny(c stage.Context, query *access.Query) {
	var reply access.Reply
	if rule := rights.DeniedSubjectOf(q.Image, query.Reader.User.Client(), query.Reader.Topic); rule != nil {
		reply.ACLs = []message.ACL{*rule}
	}
	q.reply(c, reply)
}

// creationRefusal returns Kafka's message for a topic that the client may not create, and the
// prefixes that it may use. It reads all ACLs, so a request calls it once.
func creationRefusal(r *Request) string {
	const refused = "Authorization failed."
	prefixes := r.conn.opts.policy.CreatablePrefixes(r.Image, r.conn.currentAccess(r.Image).client)
	if len(prefixes) == 0 {
		return refused
	}
	return fmt.Sprintf("%s %s may create topics whose names begin with '%s'.",
		refused, r.Principal(), strings.Join(prefixes, "' or '"))
}
