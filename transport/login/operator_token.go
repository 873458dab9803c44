package login

import (
	"context"
	"net/http"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
)

// CheckOperatorToken returns a function that reports whether a request has the bearer token of a
// user who may describe the cluster. Like CheckOperator, it delays no refusal: the port serves few
// requests at a time.
func (p *Port) CheckOperatorToken(policy *access.Policy) func(*http.Request) bool {
	noWait, cancel := context.WithCancel(context.Background())
	cancel()
	return func(r *http.Request) bool {
		given, l := FromRequest(r), &Login{}
		if !given.HasToken || p.image() == nil || p.byToken(noWait, l, p.realm, given, admitAll) != nil {
			return false
		}
		who := access.Client{Principal: l.Principal, Groups: l.Groups, Address: access.RemoteAddress(given.Remote)}
		right := access.OnCluster(kmsg.ACLOperationDescribe)
		d := policy.Decide(p.image(), who, right)
		if !d.Allowed {
			p.audit.Denied(p.client(given, l.Principal), "GET", right, d.String())
		}
		return d.Allowed
	}
}
