package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// A connection stays open after its password or token was revoked, as in Kafka, unless checkOwner
// ends it. It must not get other access then: it uses no delegation tokens, and changes no
// passwords and no rules.

// refuseRevokedLogin reports whether the client's login is revoked. The connection then ends after
// the response, so that a client with a new password logs in with it.
func (r *Request) refuseRevokedLogin(c stage.Context) bool {
	k := r.conn
	if k.login == nil || !k.login.Revoked(r.Image, c.Now()) {
		return false
	}
	k.opts.Audit.LoginFailed(k.auditClient(), k.login.Claimed(), "the login is revoked, so "+kmsg.NameForKey(r.Key)+" is refused")
	r.thenClose = true
	return true
}

var revokedLogin = message.Problem{Code: message.ClusterAuthorizationFailed, Message: message.RevokedLogin}

// checkAltersACLs returns a problem if the client may not change rules.
func (r *Request) checkAltersACLs(c stage.Context) message.Problem {
	if r.refuseRevokedLogin(c) {
		return revokedLogin
	}
	return r.checkACLs(c, kmsg.ACLOperationAlter)
}

// checkAltersPasswords returns a problem if the client may not change passwords.
func (r *Request) checkAltersPasswords(c stage.Context) message.Problem {
	if r.refuseRevokedLogin(c) {
		return revokedLogin
	}
	return refusal(r.checkCluster(c, kmsg.ACLOperationAlter))
}

// loginForController returns the login that the controller checks again, since this node's image
// may lack a revocation. It is nil without a login.
func (r *Request) loginForController(c stage.Context) *message.Login {
	if r.conn.login == nil {
		return nil
	}
	return r.conn.login.Login(c.Now())
}

// followOwnPassword passes the changes that the controller has accepted to the client's login. all
// has a problem for each change. The request's image is that from before them.
func (r *Request) followOwnPassword(m *message.AlterSCRAMCredentials, all []message.Problem) {
	login := r.conn.login
	if login == nil {
		return
	}
	for i, u := range m.Deletions {
		if all[i].Code == message.OK {
			login.OwnPasswordDeleted(u, r.Image)
		}
	}
	for i := range m.Upsertions {
		if all[len(m.Deletions)+i].Code == message.OK {
			login.OwnPasswordSet(&m.Upsertions[i])
		}
	}
}

// keepsConfiguredPassword reports whether a password in the node's settings outlasts the deletion
// of a user. An initial password for SCRAM has ended for good once the cluster has stored the user.
func (r *Request) keepsConfiguredPassword(user string) bool {
	isInitial := slices.Contains(r.conn.opts.ConfiguredUsers, user) &&
		!r.Image.User(user).Exists && !r.Image.WasDeleted(user)
	return isInitial || slices.Contains(r.conn.opts.PlainUsers, user)
}
