package kafka

import (
	"crypto/hmac"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
)

// Delegation tokens (KIP-48, KIP-373). Only clients that have authenticated with something else
// than a token use these APIs (S124).
var (
	createDelegationToken   = api{key: 38, min: 1, max: 3, schema: "s@3+ s@3+ (s s) 8", handle: decoded(onCreateDelegationToken)}
	renewDelegationToken    = api{key: 39, min: 1, max: 2, schema: "b 8", handle: decoded(onRenewDelegationToken)}
	expireDelegationToken   = api{key: 40, min: 1, max: 2, schema: "b 8", handle: decoded(onExpireDelegationToken)}
	describeDelegationToken = api{key: 41, min: 1, max: 3, schema: "(s s)", handle: decoded(onDescribeDelegationToken)}
)

// userType is the only type of principals.
const userType = "User"

// checkTokenRequest returns an error if the client cannot use delegation tokens, or nobody can.
func (r *Request) checkTokenRequest(c stage.Context) message.Code {
	k := r.conn
	switch {
	case k.principal == anonymous || k.login != nil && k.login.ByToken() || r.refuseRevokedLogin(c):
		return message.DelegationTokenRequestNotAllowed
	case r.tokenKey() == "":
		return message.DelegationTokenAuthDisabled
	}
	return message.OK
}

// tokenKey is the cluster's secret for delegation tokens, empty if there is none.
func (r *Request) tokenKey() string { return r.Layers().Text("delegation.token.secret.key") }

func onCreateDelegationToken(c stage.Context, r *Request, q *kmsg.CreateDelegationTokenRequest) {
	t := message.DelegationToken{ID: newTokenID(c), Owner: r.Principal(), Requester: r.Principal(), Issued: c.Now().UnixMilli()}
	code := r.checkTokenRequest(c)
	if q.OwnerPrincipalName != nil && *q.OwnerPrincipalName != "" && code == message.OK {
		t.Owner = userType + ":" + *q.OwnerPrincipalName
		if q.OwnerPrincipalType != nil && *q.OwnerPrincipalType != userType {
			code = message.InvalidPrincipalType
		}
		create := createsTokens(t.Owner)
		if t.Owner != t.Requester && code == message.OK {
			code = r.conn.check(c, r.Image, r.Key, create)
		}
		if code == message.OK {
			code = r.checkActsFor(t.Owner, create)
		}
	}
	if code == message.OK {
		code = checkKeepsGroups(r, &t)
	}
	for _, p := range q.Renewers {
		if p.PrincipalType != userType && code == message.OK {
			code = message.InvalidPrincipalType
		}
		t.Renewers = append(t.Renewers, p.PrincipalType+":"+p.PrincipalName)
	}
	l := r.Layers()
	lifetime := l.Number("delegation.token.max.lifetime.ms")
	if q.MaxLifetimeMillis > 0 {
		lifetime = min(lifetime, q.MaxLifetimeMillis)
	}
	t.MaxExpires = later(t.Issued, lifetime)
	t.Expires = min(t.MaxExpires, later(t.Issued, l.Number("delegation.token.expiry.time.ms")))
	alterToken(c, r, code, &message.AlterDelegationToken{Token: t, Create: true}, func(c stage.Context, code message.Code) {
		resp := kmsg.NewPtrCreateDelegationTokenResponse()
		resp.ErrorCode = int16(code)
		resp.PrincipalType, resp.PrincipalName = splitPrincipal(t.Owner)
		resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName = splitPrincipal(t.Requester)
		resp.IssueTimestamp = -1
		resp.ExpiryTimestamp = -1
		resp.MaxTimestamp = -1
		resp.HMAC = []byte{}
		if code == message.OK {
			resp.IssueTimestamp = t.Issued
			resp.ExpiryTimestamp = t.Expires
			resp.MaxTimestamp = t.MaxExpires
			resp.TokenID = t.ID
			resp.HMAC = auth.TokenSecret(r.tokenKey(), t.ID)
		}
		r.Respond(c, resp)
	})
}

func createsTokens(owner string) access.Action {
	return access.Action{Operation: kmsg.ACLOperationCreateTokens, Type: kmsg.ACLResourceTypeUser, Name: owner}
}

// later adds milliseconds to a time without overflow.
func later(at, millis int64) int64 { return at + min(millis, 1<<62) }

// newTokenID returns a random id like a UUID.
func newTokenID(c stage.Context) string {
	var id message.TopicID
	for i := range id {
		id[i] = byte(c.Rand().Uint32())
	}
	return id.String()
}

// splitPrincipal splits "User:alice".
func splitPrincipal(p string) (kind, name string) { return p[:len(userType)], p[len(userType)+1:] }

// alterToken has the controller store or remove a token, unless code is an error already.
func alterToken(c stage.Context, r *Request, code message.Code, m *message.AlterDelegationToken, then func(c stage.Context, code message.Code)) {
	if code != message.OK {
		then(c, code)
		return
	}
	m.Now = c.Now().UnixMilli()
	m.By = r.loginForController(c)
	askController(c, r, m, adminTimeout, func(c stage.Context, answer *message.Results, p message.Problem) {
		code := problems(answer, p, 1)[0].Code
		changed := func(img *image.Image) bool {
			t := img.DelegationToken(m.Token.ID)
			return code != message.OK || (t == nil) == m.Remove && (t == nil || t.Expires == m.Token.Expires)
		}
		r.awaitImage(c, changed, func(c stage.Context) { then(c, code) })
	})
}

// findToken returns a copy of the token with a secret, if the client may renew it and end it.
func (r *Request) findToken(c stage.Context, secret []byte) (message.DelegationToken, message.Code) {
	if code := r.checkTokenRequest(c); code != message.OK {
		return message.DelegationToken{}, code
	}
	for t := range r.Image.DelegationTokens() {
		if !hmac.Equal(auth.TokenSecret(r.tokenKey(), t.ID), secret) {
			continue
		}
		switch {
		case !isRenewer(t, r.Principal()):
			return message.DelegationToken{}, message.DelegationTokenOwnerMismatch
		case t.Expires < c.Now().UnixMilli():
			return message.DelegationToken{}, message.DelegationTokenExpired
		}
		return *t, message.OK
	}
	return message.DelegationToken{}, message.DelegationTokenNotFound
}

func isRenewer(t *message.DelegationToken, principal string) bool {
	return t.Owner == principal || t.Requester == principal || slices.Contains(t.Renewers, principal)
}

func onRenewDelegationToken(c stage.Context, r *Request, q *kmsg.RenewDelegationTokenRequest) {
	t, code := r.findToken(c, q.HMAC)
	period := r.Layers().Number("delegation.token.expiry.time.ms")
	if q.RenewTimeMillis > 0 {
		period = min(period, q.RenewTimeMillis)
	}
	t.Expires = min(t.MaxExpires, later(c.Now().UnixMilli(), period))
	alterToken(c, r, code, &message.AlterDelegationToken{Token: t}, func(c stage.Context, code message.Code) {
		resp := kmsg.NewPtrRenewDelegationTokenResponse()
		resp.ErrorCode = int16(code)
		resp.ExpiryTimestamp = -1
		if code == message.OK {
			resp.ExpiryTimestamp = t.Expires
		}
		r.Respond(c, resp)
	})
}

// onExpireDelegationToken sets when a token expires. A negative period removes it at once.
func onExpireDelegationToken(c stage.Context, r *Request, q *kmsg.ExpireDelegationTokenRequest) {
	t, code := r.findToken(c, q.HMAC)
	t.Expires = min(t.MaxExpires, later(c.Now().UnixMilli(), max(q.ExpiryPeriodMillis, 0)))
	alterToken(c, r, code, &message.AlterDelegationToken{Token: t, Remove: q.ExpiryPeriodMillis < 0}, func(c stage.Context, code message.Code) {
		resp := kmsg.NewPtrExpireDelegationTokenResponse()
		resp.ErrorCode = int16(code)
		resp.ExpiryTimestamp = -1
		if code == message.OK {
			resp.ExpiryTimestamp = t.Expires
		}
		r.Respond(c, resp)
	})
}

// onDescribeDelegationToken lists tokens that the client may use or describe. Null owners stand for
// all.
func onDescribeDelegationToken(c stage.Context, r *Request, q *kmsg.DescribeDelegationTokenRequest) {
	resp := kmsg.NewPtrDescribeDelegationTokenResponse()
	resp.TokenDetails = []kmsg.DescribeDelegationTokenResponseTokenDetail{}
	code := r.checkTokenRequest(c)
	resp.ErrorCode = int16(code)
	if code != message.OK {
		r.Respond(c, resp)
		return
	}
	now := c.Now()
	for t := range r.Image.DelegationTokens() {
		owned := func(o kmsg.DescribeDelegationTokenRequestOwner) bool {
			return isRenewer(t, o.PrincipalType+":"+o.PrincipalName)
		}
		if (q.Owners == nil || slices.ContainsFunc(q.Owners, owned)) && t.Expires >= now.UnixMilli() && r.seesToken(t) {
			resp.TokenDetails = append(resp.TokenDetails, describedToken(t, r.tokenKey()))
		}
	}
	r.Respond(c, resp)
}

// seesToken reports whether the client gets a token's description, which has its secret.
func (r *Request) seesToken(t *message.DelegationToken) bool {
	if r.outrankedBy(t.Owner) {
		return false
	}
	return isRenewer(t, r.Principal()) ||
		r.may(access.Action{Operation: kmsg.ACLOperationDescribe, Type: kmsg.ACLResourceTypeDelegationToken, Name: t.ID}) ||
		r.may(access.Action{Operation: kmsg.ACLOperationDescribeTokens, Type: kmsg.ACLResourceTypeUser, Name: t.Owner})
}

func describedToken(t *message.DelegationToken, key string) kmsg.DescribeDelegationTokenResponseTokenDetail {
	d := kmsg.NewDescribeDelegationTokenResponseTokenDetail()
	d.PrincipalType, d.PrincipalName = splitPrincipal(t.Owner)
	d.TokenRequesterPrincipalType, d.TokenRequesterPrincipalName = splitPrincipal(t.Requester)
	d.IssueTimestamp = t.Issued
	d.ExpiryTimestamp = t.Expires
	d.MaxTimestamp = t.MaxExpires
	d.TokenID = t.ID
	d.HMAC = auth.TokenSecret(key, t.ID)
	d.Renewers = []kmsg.DescribeDelegationTokenResponseTokenDetailRenewer{}
	for _, p := range t.Renewers {
		kind, name := splitPrincipal(p)
		d.Renewers = append(d.Renewers, kmsg.DescribeDelegationTokenResponseTokenDetailRenewer{PrincipalType: kind, PrincipalName: name})
	}
	return d
}
