package auth

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// proof is what a client has logged in with. It is zero for PLAIN, whose users change only at a
// restart.
type proof struct {
	// stored is the password or delegation token; nil if the metadata does not decide the login.
	stored *message.Login
	// withdrawn reports whether the key of an OAuth token is gone; nil for other mechanisms.
	withdrawn func() bool
}

func (p proof) at(now time.Time) *message.Login {
	if p.stored == nil {
		return nil
	}
	login := *p.stored
	login.Now = now.UnixMilli()
	return &login
}

// Login returns the client's login for a request to the controller; nil if the metadata does not
// decide it.
func (a *Authenticator) Login(now time.Time) *message.Login { return a.proof.at(now) }

// Revoked reports whether the client's password, token or signing key no longer counts.
func (a *Authenticator) Revoked(users message.Logins, now time.Time) bool {
	return a.Login(now).Revoked(users) || a.HasLostKey()
}

// HasLostKey reports whether the issuer has withdrawn the key of the client's OAuth token.
func (a *Authenticator) HasLostKey() bool { return a.proof.withdrawn != nil && a.proof.withdrawn() }

// OwnPasswordSet keeps the login valid after the client itself has replaced its password. It needs
// one request for each mechanism.
func (a *Authenticator) OwnPasswordSet(c *message.SCRAMCredential) {
	if old := a.proof.stored; old != nil && old.User == c.User && (old.Mechanism == c.Mechanism || old.StoredKey == "") {
		a.proof.stored = &message.Login{SCRAMUser: c.Key(), StoredKey: c.StoredKey}
	}
}

// OwnPasswordDeleted keeps the login valid after the client itself has deleted its password for one
// mechanism, as long as it has the one that it had for the other before.
func (a *Authenticator) OwnPasswordDeleted(u message.SCRAMUser, before message.Logins) {
	if a.proof.stored == nil || a.proof.stored.SCRAMUser != u {
		return
	}
	other := message.SCRAMSHA256
	if u.Mechanism == other {
		other = message.SCRAMSHA512
	}
	if c := before.Credential(u.User, other); c != nil {
		a.proof.stored = &message.Login{SCRAMUser: c.Key(), StoredKey: c.StoredKey}
	}
}
