package kafka

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// ownTag is a tagged field of DescribeCluster that carries Troupe's own requests, as JSON.
type ownTag struct {
	tag uint32
	// query is the struct that the JSON decodes to. It has a field for each operation.
	query    reflect.Type
	bytesMax int
	// toDecode is checked first, so that a client without rights gets no large query decoded.
	toDecode needs
	// undecodable replaces the usual message for a query that is too long or no JSON.
	undecodable string
	// refuse responds with a problem, in the tag's type of reply.
	refuse func(stage.Context, ownRequest, message.Problem)
	// isIgnored reports whether the node skips the tag, as Kafka does. nil: it never does.
	isIgnored func(*Request) bool
	// combines lets a query have several operations. Each is checked, and they share one handler.
	combines bool
	// operations end with the row for anyQuery.
	operations []ownOperation
}

// ownOperation is a row of the table. Its handler runs only after all of its checks.
type ownOperation struct {
	// name is the field of the query that asks for the operation, unless it is zero.
	name  string
	needs needs
	// describes is the type of resource that this field names. The client needs DESCRIBE on it.
	describes kmsg.ACLResourceType
	// atLeader limits the operation to the leader of the metadata quorum.
	atLeader bool
	// audit returns the text for the audit log, or an empty one. It must be nil if the handler calls
	// askController, which writes a line for each item.
	audit  func(query any) string
	handle ownHandler
}

// anyQuery is the name of a row that every query matches, also one of a later release.
const anyQuery = ""

// needs are the conditions that operations share. The checks of right and lease apply unless they
// are turned off by name.
type needs struct {
	// right is an operation on the cluster, or noRight.
	right kmsg.ACLOperation
	// quiet keeps a lack of the right out of the audit log: clients do without it, and anybody may ask
	// whether they have it.
	quiet bool
	// withoutLease serves a client whose rights are in doubt, or whose login is revoked. It is for
	// operations that change nothing and show only what this node has.
	withoutLease bool
	// mirrors requires Options.Mirrors.
	mirrors bool
}

// noRight is the right of an operation that needs none on the cluster.
const noRight = kmsg.ACLOperationAny

// admit decodes a query and makes all checks of the table. It returns the row to serve and a
// pointer to the query, or else a problem.
func (t *ownTag) admit(c stage.Context, r *Request, body []byte) (*ownOperation, any, message.Problem) {
	if p := t.toDecode.check(c, r); p.Code != message.OK {
		return nil, nil, p
	}
	query := reflect.New(t.query)
	if len(body) > t.bytesMax || json.Unmarshal(body, query.Interface()) != nil {
		text := cmp.Or(t.undecodable, fmt.Sprintf("The query is no JSON of at most %d bytes.", t.bytesMax))
		return nil, nil, message.Problem{Code: message.InvalidRequest, Message: text}
	}
	rows := t.rowsFor(query.Elem())
	for _, row := range rows {
		if p := row.needs.check(c, r); p.Code != message.OK {
			return nil, nil, p
		}
		if row.atLeader && r.Image.Leader != r.Node() {
			return nil, nil, notQuorumLeader
		}
	}
	// The audit log gets every resource that is denied, and the client the first.
	denied := message.OK
	for _, row := range rows {
		if row.describes != kmsg.ACLResourceTypeUnknown {
			name := query.Elem().FieldByName(row.name).String()
			action := access.Action{Operation: kmsg.ACLOperationDescribe, Type: row.describes, Name: name}
			denied = cmp.Or(denied, r.conn.check(c, r.Image, r.Key, action))
		}
	}
	if denied != message.OK {
		return nil, nil, refusal(denied)
	}
	return rows[0], query.Interface(), message.Problem{}
}

// rowsFor returns the rows that apply to a query. There is at least one.
func (t *ownTag) rowsFor(query reflect.Value) (rows []*ownOperation) {
	for i := range t.operations {
		if row := &t.operations[i]; row.name == anyQuery || !query.FieldByName(row.name).IsZero() {
			rows = append(rows, row)
			if !t.combines {
				break
			}
		}
	}
	return rows
}

// check returns the problem for the first need that is not met.
func (n needs) check(c stage.Context, r *Request) message.Problem {
	if !n.withoutLease {
		if r.conn.rulesInDoubt(r.Image, c.Now()) {
			return outdatedRules
		}
		if r.refuseRevokedLogin(c) {
			return revokedLogin
		}
	}
	if n.right != noRight && !r.mayCluster(n.right) {
		if !n.quiet {
			r.checkCluster(c, n.right) // for the audit log
		}
		return refusal(message.ClusterAuthorizationFailed)
	}
	if n.mirrors && r.conn.opts.Mirrors == nil {
		return noMirrors
	}
	return message.Problem{}
}

var (
	outdatedRules = message.Problem{Code: message.BrokerNotAvailable,
		Message: noQuorum + " Its access rules may be out of date."}
	noMirrors = message.Problem{Code: message.UnsupportedVersion,
		Message: "A broker that runs within a test has no mirrors."}
	notQuorumLeader = message.Problem{Code: message.NotController,
		Message: "This node does not lead the metadata quorum."}
)
