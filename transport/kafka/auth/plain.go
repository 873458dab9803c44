package auth

import (
	"bytes"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
)

// Plain returns the mechanism PLAIN with these users and passwords (RFC 4616).
func Plain(users map[string]string) Mechanism {
	p := &plainUsers{hashes: map[string][sha256.Size]byte{}}
	for user, password := range users {
		p.hashes[user] = sha256.Sum256([]byte(password))
	}
	return Mechanism{Name: "PLAIN", begin: func() exchange { return p }}
}

// plainUsers has the hash of each user's password.
type plainUsers struct {
	hashes map[string][sha256.Size]byte
}

// step checks a token of the form "authorization id NUL user NUL password".
func (p *plainUsers) step(_ *Environment, token []byte) (outcome, error) {
	parts := bytes.Split(token, []byte{0})
	if len(parts) != 3 {
		return outcome{}, failure(fmt.Sprintf("Invalid SASL/PLAIN response: expected 3 tokens, got %d", len(parts)))
	}
	user := string(parts[1])
	if user == "" {
		return outcome{}, failure("Authentication failed: username not specified")
	}
	if len(parts[2]) == 0 {
		return outcome{claimed: user}, failure("Authentication failed: password not specified")
	}
	given := sha256.Sum256(parts[2])
	want, known := p.hashes[user]
	right := subtle.ConstantTimeCompare(given[:], want[:]) == 1
	if !right || !known {
		wrong := &Failure{Text: "Authentication failed: Invalid username or password", Reason: "wrong user or password for PLAIN"}
		return outcome{claimed: user}, wrong
	}
	if id := string(parts[0]); id != "" && id != user {
		return outcome{claimed: user}, errAuthorizationID
	}
	return outcome{answer: []byte{}, user: user, claimed: user}, nil
}

// errAuthorizationID refuses a client that wants to act as somebody else.
var errAuthorizationID = failure("Authentication failed: Client requested an authorization id that is different from username")
