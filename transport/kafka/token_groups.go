package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
)

// A login has the groups of its token for exactly as long as the token lasts. This file closes the
// ways by which a member could keep a group's right for longer, or act without a group's deny.

// withholdFromExpired refuses a fetch whose token has expired while it waited. The client chooses
// the wait, so it could otherwise get records that were written hours after it left its group.
func (k *connection) withholdFromExpired(c stage.Context, r *Request) {
	if len(k.groups.Names()) == 0 || k.login == nil || r.closeReason != nil {
		return
	}
	if (kmsg.Key(r.Key) == kmsg.Fetch || r.Key == shareFetchKey) && k.login.HasExpired(c.Now()) {
		r.closeReason = auth.ErrExpired
	}
}

// checkKeepsGroups refuses a delegation token by which the client would be itself without its
// groups, and so without their denies.
func checkKeepsGroups(r *Request, t *message.DelegationToken) message.Code {
	k := r.conn
	policy := k.opts.policy
	isExempt := t.Owner != k.principal || policy == nil || policy.IsSuperUser(k.principal)
	if isExempt || !policy.NeedsGroups(r.Image, k.groups) {
		return message.OK
	}
	k.opts.Audit.Denied(k.auditClient(), kmsg.CreateDelegationToken.Name(), createsTokens(t.Owner),
		"a delegation token would lack the groups of this login")
	return message.DelegationTokenRequestNotAllowed
}
