package auth

import "github.com/troupe-broker/troupe/actors/message"

// Resume returns the authenticator of a connection whose client has proven a password elsewhere.
// It has no mechanism, so the client cannot become somebody else.
func Resume(password message.Login) *Authenticator {
	return &Authenticator{settings: &Settings{}, state: authenticated, user: password.User, claimed: password.User,
		proof: proof{stored: &password}}
}
