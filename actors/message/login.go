package message

// Login names what in the metadata a client has logged in with. A request that carries it is
// refused once that is deleted or replaced.
type Login struct {
	// Token is the id of a delegation token; empty for a password.
	Token string
	// SCRAMUser and StoredKey identify a password. StoredKey is empty for the password in a node's
	// settings, which counts until the cluster gets a user of that name.
	SCRAMUser
	StoredKey string
	// Now is when the request was made, in milliseconds since 1970.
	Now int64
}

// Logins has the passwords and tokens of a cluster, as image.Image does.
type Logins interface {
	// Credential returns nil if the user has none for the mechanism.
	Credential(user string, mechanism SCRAMMechanism) *SCRAMCredential
	// DelegationToken returns nil if there is none.
	DelegationToken(id string) *DelegationToken
	// WasDeleted reports whether the cluster has deleted a user of that name.
	WasDeleted(user string) bool
}

// RevokedLogin is the message for a client whose login no longer counts.
const RevokedLogin = "The password or token with which this connection has logged in is no longer valid: log in again."

// Revoked reports whether the client could not log in again in the same way. Nil is never revoked.
func (l *Login) Revoked(all Logins) bool {
	switch {
	case l == nil:
		return false
	case l.Token != "":
		t := all.DelegationToken(l.Token)
		return t == nil || t.Expires <= l.Now
	case l.StoredKey == "":
		return all.Credential(l.User, SCRAMSHA256) != nil || all.Credential(l.User, SCRAMSHA512) != nil ||
			all.WasDeleted(l.User)
	}
	c := all.Credential(l.User, l.Mechanism)
	return c == nil || c.StoredKey != l.StoredKey
}

func (l *Login) fields(c *codec) {
	if l == nil {
		return
	}
	c.string(&l.Token)
	c.string(&l.User)
	number(c, &l.Mechanism)
	c.string(&l.StoredKey)
	number(c, &l.Now)
}
