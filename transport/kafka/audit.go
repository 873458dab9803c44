package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/audit"
)

// auditClient returns the connection's client for the audit log.
func (k *connection) auditClient() audit.Client {
	who := audit.Client{Listener: k.opts.Listener, Principal: k.principal, Remote: k.clientConn.Remote(), ID: k.clientID}
	who.Groups = k.groups
	who.Names = k.presence.names
	if k.opts.direct != nil {
		who.Listener = DirectListener
	}
	return who
}

// logLoginFailure logs why a client was not authenticated. A connection ends after a failure, so
// only its first one counts.
func (k *connection) logLoginFailure(reason string) {
	if !k.loginFailed {
		k.loginFailed = true
		k.opts.Audit.LoginFailed(k.auditClient(), k.login.Claimed(), reason)
	}
}

// change is an administrative change that a request has asked for.
type change struct {
	// Action is the right that it needs; the zero Action if it needs none.
	access.Action
	text string
	// code is where its error will be, once the request is completed.
	code *int16
}

// auditChange has the audit log record a change when the request is completed, unless code is an
// error by then.
func (r *Request) auditChange(op kmsg.ACLOperation, kind kmsg.ACLResourceType, name, text string, code *int16) {
	r.changes = append(r.changes, change{access.Action{Operation: op, Type: kind, Name: name}, text, code})
}

// logChanges writes the changes of a request to the audit log. A client may disconnect before they
// are answered: they are made all the same, so they are written as unconfirmed.
func (r *Request) logChanges(answered bool) {
	for _, one := range r.changes {
		code := message.Code(*one.code)
		if unknown := mayBeMade(code); code == message.OK || unknown {
			entry := audit.Change{Action: one.Action, Text: one.text, Rule: r.allowingRule(one.Action), Unconfirmed: unknown || !answered}
			r.conn.opts.Audit.Changed(r.conn.auditClient(), kmsg.NameForKey(r.Key), entry)
		}
	}
	r.changes = nil
}

// mayBeMade reports whether a change may take effect in spite of its error.
func mayBeMade(code message.Code) bool {
	switch code {
	case message.RequestTimedOut, message.BrokerNotAvailable, message.NotController, message.CoordinatorNotAvailable,
		message.UnknownServerError:
		return true
	}
	return false
}

// allowingRule returns why the client has a right, on the resource or on the whole cluster. It is
// empty if the client needs none.
func (r *Request) allowingRule(a access.Action) string {
	for _, right := range []access.Action{a, access.OnCluster(a.Operation)} {
		if d := r.conn.decide(r.Image, right); d.Allowed {
			return d.String()
		}
	}
	return ""
}
