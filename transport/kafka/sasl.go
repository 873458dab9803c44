package kafka

import (
	"encoding/binary"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
)

const saslAuthenticateKey = 36

// A client of a listener with SASL sends these requests before all others, except for ApiVersions
// (S115-S118). With version 0 of SaslHandshake, tokens follow without a request header.
var (
	saslHandshake = api{key: 17, min: 0, max: 1, lease: servedWithoutLease,
		schema: "s", handle: decoded(onSASLHandshake)}
	saslAuthenticate = api{key: saslAuthenticateKey, min: 0, max: 2, lease: servedWithoutLease,
		schema: "b", handle: decoded(onSASLAuthenticate)}
)

// onSASLHandshake begins a login. On a listener without SASL it responds with an error, as Kafka
// does: the client then stops and names the cause. A closed connection would look like a network
// fault.
func onSASLHandshake(c stage.Context, r *Request, q *kmsg.SASLHandshakeRequest) {
	resp := kmsg.NewPtrSASLHandshakeResponse()
	resp.SupportedMechanisms = []string{}
	login := r.conn.login
	code := message.IllegalSASLState
	if login != nil {
		code = login.Handshake(r.Version, q.Mechanism, c.Now())
	}
	if code == message.OK || code == message.UnsupportedSASLMechanism {
		resp.SupportedMechanisms = login.Mechanisms()
	}
	resp.ErrorCode = int16(code)
	if code == message.UnsupportedSASLMechanism {
		r.conn.logLoginFailure("the client asks for a SASL mechanism that is not enabled (sasl.enabled.mechanisms): " + auth.Quote(q.Mechanism))
		r.thenClose = true
		r.After(c, login.FailureDelay(), func(c stage.Context) { r.Respond(c, resp) })
		return
	}
	r.Respond(c, resp)
}

func onSASLAuthenticate(c stage.Context, r *Request, q *kmsg.SASLAuthenticateRequest) {
	resp := kmsg.NewPtrSASLAuthenticateResponse()
	resp.SASLAuthBytes = []byte{}
	login := r.conn.login
	if login == nil || !login.ExpectsToken() {
		resp.ErrorCode = int16(message.IllegalSASLState)
		resp.ErrorMessage = stringOrNil("SaslAuthenticate request received after successful authentication")
		if login == nil {
			resp.ErrorMessage = stringOrNil("This listener has no SASL authentication.")
		}
		r.Respond(c, resp)
		return
	}
	r.conn.stepLogin(c, r, q.SASLAuthBytes, func(c stage.Context, answer []byte, lifetime time.Duration, failed *auth.Failure) {
		if failed != nil {
			resp.ErrorCode = int16(message.SASLAuthenticationFailed)
			resp.ErrorMessage = &failed.Text
		} else {
			resp.ErrorMessage = new(string)
			resp.SASLAuthBytes = answer
			resp.SessionLifetimeMillis = lifetime.Milliseconds()
		}
		r.Respond(c, resp)
	})
}

// A login waits for the issuer's keys for keysWait at most, which is less than loginTimeout.
const (
	keysWait    = 6 * time.Second
	keysBackoff = 50 * time.Millisecond
)

// loginResponder gets the result of a step of a login.
type loginResponder func(c stage.Context, answer []byte, lifetime time.Duration, failed *auth.Failure)

// stepLogin passes a client's token to the login, and its result to respond. An OAuth token with an
// unknown key waits for the keys to be read, because Java's clients take a refusal as final.
func (k *connection) stepLogin(c stage.Context, r *Request, token []byte, respond loginResponder) {
	keysRead, until := k.login.AwaitedKeys(token), c.Now().Add(keysWait)
	var step func(c stage.Context)
	step = func(c stage.Context) {
		if keysRead != nil && !keysRead() && c.Now().Before(until) {
			r.After(c, keysBackoff, step)
			return
		}
		if keysRead != nil && k.login.KeysUnknown() { // clients try again after a closed connection
			r.Refuse(c, auth.ErrKeysUnknown)
			return
		}
		k.decideLogin(c, r, token, respond)
	}
	step(c)
}

// decideLogin is stepLogin without the wait. It responds to a failure with a delay, and the
// connection ends after the response.
func (k *connection) decideLogin(c stage.Context, r *Request, token []byte, respond loginResponder) {
	env := auth.Environment{Now: c.Now(), Users: r.Image, Nonce: k.opts.nonce, TokenKey: r.tokenKey()}
	if env.Nonce == nil {
		env.Nonce = func() string { return strconv.FormatUint(c.Rand().Uint64(), 36) }
	}
	k.noteLoginStep(r.Image, c.Now())
	answer, lifetime, failed := k.login.Step(&env, token)
	if failed == nil && k.login.Authenticated() {
		k.principal = k.login.Principal()
		k.groups = k.login.Groups()
		k.noteOwner(c, r.Image)
		if err := k.presence.logIn(k, r.Image, k.login.ReadableNames(token)); err != nil {
			k.loginFailed = true // the audit log has it
			failed = &auth.Failure{Text: err.Error()}
		} else {
			k.clientConn.Authenticated()
		}
	}
	if failed == nil {
		if refused := k.login.Refusal(); refused != nil { // many clients disconnect at this answer
			k.logLoginFailure(refused.Reason)
		}
		respond(c, answer, lifetime, nil)
		return
	}
	k.logLoginFailure(failed.Reason)
	r.thenClose = true
	r.After(c, k.login.FailureDelay(), func(c stage.Context) { respond(c, nil, 0, failed) })
}

// startRawToken starts a frame that is a token without a request header.
func (k *connection) startRawToken(c stage.Context, r *Request, img *image.Image) {
	r.Key = saslAuthenticateKey
	r.Image = img
	r.clientID = k.clientID
	k.stepLogin(c, r, r.frame.Bytes, func(c stage.Context, answer []byte, _ time.Duration, failed *auth.Failure) {
		if failed != nil {
			r.RespondNothing(c)
			return
		}
		a := newResponse()
		a.Bytes = binary.BigEndian.AppendUint32(a.Bytes, uint32(len(answer)))
		a.Bytes = append(a.Bytes, answer...)
		k.completeRequest(c, r, a)
	})
}
