package message

// DelegationToken lets programs log in for a user without the user's password (KIP-48). Its secret
// is not stored: brokers compute it from ID and delegation.token.secret.key.
type DelegationToken struct {
	ID string
	// Owner and Requester are principals. The requester may have created the token for another.
	Owner, Requester string
	// Renewers are further principals that may renew the token and end it.
	Renewers []string
	// Issued, Expires and MaxExpires are milliseconds since 1970. Renewing moves Expires, up to
	// MaxExpires.
	Issued, Expires, MaxExpires int64
}

// AlterDelegationToken creates, renews or removes a token. It is answered by Results with one
// problem.
type AlterDelegationToken struct {
	Token DelegationToken
	// Create is set for a new token. Others must exist.
	Create bool
	Remove bool
	// Now is when the request was made. Tokens that have expired by then are removed, too.
	Now int64
	// By is the login of the client; nil if it does not depend on the metadata.
	By *Login
}
