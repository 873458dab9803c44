package metadata

import "github.com/troupe-broker/troupe/actors/message"

const (
	// tokensMax is the largest number of delegation tokens. Brokers compare a secret with all of
	// them.
	tokensMax = 10_000
	// renewersMax is the largest number of a token's renewers.
	renewersMax = 100
)

// alterDelegationToken creates, renews or removes a token (KIP-48). The broker has checked the
// client's rights.
func (t *task) alterDelegationToken(m *message.AlterDelegationToken) *message.Results {
	if m.By.Revoked(t.image()) {
		return &message.Results{Problems: []message.Problem{{Code: message.DelegationTokenRequestNotAllowed, Message: message.RevokedLogin}}}
	}
	t.removeTokens(func(old *message.DelegationToken) bool { return old.Expires < m.Now && old.ID != m.Token.ID })
	return &message.Results{Problems: []message.Problem{t.alterToken(m)}}
}

// removeTokens removes the tokens that end, and reports whether there were any.
func (t *task) removeTokens(ends func(*message.DelegationToken) bool) bool {
	var records []message.MetadataRecord
	for old := range t.image().DelegationTokens() {
		if ends(old) {
			records = append(records, &message.DelegationTokenRecord{DelegationToken: message.DelegationToken{ID: old.ID}, Gone: true})
		}
	}
	t.apply(records...)
	return len(records) > 0
}

// removeTokensOf removes the tokens of a user without any credential, and those that the user has
// created for others. Kafka keeps them until they expire, and nobody else could end them. It
// reports whether there were any.
func (t *task) removeTokensOf(user string) bool {
	if t.image().Credential(user, message.SCRAMSHA256) != nil || t.image().Credential(user, message.SCRAMSHA512) != nil {
		return false
	}
	return t.removeTokens(isTokenOf(user))
}

// isTokenOf returns a function that reports whether a user owns a token, or has created it.
func isTokenOf(user string) func(*message.DelegationToken) bool {
	principal := "User:" + user
	return func(t *message.DelegationToken) bool { return t.Owner == principal || t.Requester == principal }
}

func (t *task) alterToken(m *message.AlterDelegationToken) message.Problem {
	exists := t.image().DelegationToken(m.Token.ID) != nil
	names := append([]string{m.Token.ID, m.Token.Owner, m.Token.Requester}, m.Token.Renewers...)
	for _, name := range names {
		if len(name) > securityNameMax {
			return refuse(message.InvalidRequest, "A principal of a delegation token has at most %d bytes.", securityNameMax)
		}
	}
	switch {
	case exists == m.Create:
		return refuse(message.DelegationTokenNotFound, "The delegation token does not exist.")
	case len(m.Token.Renewers) > renewersMax:
		return refuse(message.InvalidRequest, "A delegation token has at most %d renewers.", renewersMax)
	case m.Create && t.image().DelegationTokenCount() >= tokensMax:
		return refuse(message.InvalidRequest, "There are %d delegation tokens already, which is the limit.", tokensMax)
	}
	r := &message.DelegationTokenRecord{DelegationToken: m.Token, Gone: m.Remove}
	if m.Remove {
		r.DelegationToken = message.DelegationToken{ID: m.Token.ID}
	}
	t.apply(r)
	return message.Problem{}
}
