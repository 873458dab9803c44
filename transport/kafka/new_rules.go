package kafka

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// A new ACL, quota or user that would match nobody is refused here, since the settings of a node
// decide who can log in. The controller accepts them, so that mirrors copy what is stored.

// newRules checks the items of one request.
type newRules struct {
	r      *Request
	logins access.Logins
	// isLenient is set for copies, and without the safeguards.
	isLenient bool
	// byReadableName reads all people, once for the request.
	byReadableName func() map[string]string
}

// newRulesOf takes the tagged fields of the request.
func newRulesOf(r *Request, tags *kmsg.Tags) newRules {
	opts := r.conn.opts
	_, isCopy := protocol.Field(tags, access.CopiedTag)
	isMirror := opts.direct != nil && opts.direct.IsNode
	hasUser := func(name string) bool {
		return r.Image.Credential(name, message.SCRAMSHA256) != nil ||
			r.Image.Credential(name, message.SCRAMSHA512) != nil || slices.Contains(opts.ConfiguredUsers, name)
	}
	var principals map[string]string
	byReadableName := func() map[string]string {
		if principals == nil {
			principals = principalsByName(r.Image)
		}
		return principals
	}
	return newRules{r: r, isLenient: isCopy || isMirror || !r.Layers().Bool(setting.Safeguards),
		logins:         access.Logins{HaveGroups: opts.policy.ReadsGroups(), HasUser: hasUser, Policy: opts.policy},
		byReadableName: byReadableName}
}

// checkACL passes a rule that exists, so that a tool can repeat its request. It leaves a rule that
// Kafka refuses too to the controller, which has Kafka's messages.
func (n newRules) checkACL(a *message.ACL) message.Problem {
	isMalformed := a.ResourceType <= kmsg.ACLResourceTypeAny || a.ResourceType > kmsg.ACLResourceTypeUser ||
		a.Operation <= kmsg.ACLOperationAny || a.Name == "" || !strings.Contains(a.Principal, ":")
	if n.isLenient || isMalformed || n.r.Image.HasACL(a) {
		return message.Problem{}
	}
	if err := cmp.Or(n.logins.CheckACL(a), n.checkACLSpelling(a)); err != nil {
		return matchesNobody(message.InvalidRequest, "The ACL would have no effect", err)
	}
	if strings.Contains(a.Host, "/") { // an older node would let the subnet pass a deny
		return n.r.Image.Require(message.Level8, "An ACL for a subnet")
	}
	return message.Problem{}
}

// checkQuota passes a change that only removes limits.
func (n newRules) checkQuota(e *message.AlterQuotaEntry) message.Problem {
	if n.isLenient || !slices.ContainsFunc(e.Ops, func(op message.QuotaOp) bool { return !op.Remove }) {
		return message.Problem{}
	}
	err := cmp.Or(n.logins.CheckQuota(e.Entity), n.checkQuotaSpelling(e.Entity))
	return matchesNobody(message.InvalidRequest, "The quota would limit nobody", err)
}

// checkUser passes a new password of an existing user.
func (n newRules) checkUser(c *message.SCRAMCredential) message.Problem {
	if n.isLenient || n.logins.HasUser(c.User) {
		return message.Problem{}
	}
	return matchesNobody(message.UnacceptableCredential, "The user's name is refused", protocol.CheckNewUser(c.User))
}

func matchesNobody(code message.Code, what string, err error) message.Problem {
	if err == nil {
		return message.Problem{}
	}
	return message.Problem{Code: code, Message: fmt.Sprintf("%s: %.1000s.", what, err)}
}

// screened has the problems of a request's items. Only those without one go to the controller.
type screened []message.Problem

// screen returns the items that pass a check.
func screen[T any](items []T, check func(*T) message.Problem) (passed []T, s screened) {
	for i := range items {
		p := check(&items[i])
		if p.Code == message.OK {
			passed = append(passed, items[i])
		}
		s = append(s, p)
	}
	return passed, s
}

// ask sends the request with the items that have passed, and calls then with results for all items.
func (s screened) ask(c stage.Context, r *Request, passed any,
	then func(stage.Context, *message.Results, message.Problem),
) {
	var places []int
	for i, p := range s {
		if p.Code == message.OK {
			places = append(places, i)
		}
	}
	if len(s) > 0 && len(places) == 0 {
		then(c, &message.Results{Problems: s}, message.Problem{})
		return
	}
	askController(c, r, passed, adminTimeout, func(c stage.Context, results *message.Results, p message.Problem) {
		for i, decided := range problems(results, p, len(places)) {
			s[places[i]] = decided
		}
		then(c, &message.Results{Problems: s}, message.Problem{})
	})
}
