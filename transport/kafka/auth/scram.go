package auth

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// scramTokenBytesMax is the largest token of a SCRAM exchange, which is kept until the next one.
const scramTokenBytesMax = 4 << 10

// DefaultIterations is how often Kafka's tools hash a password.
const DefaultIterations = 4096

// scramHashes has the name and the hash of each SCRAM mechanism.
var scramHashes = map[message.SCRAMMechanism]struct {
	name string
	hash func() hash.Hash
}{
	message.SCRAMSHA256: {"SCRAM-SHA-256", sha256.New},
	message.SCRAMSHA512: {"SCRAM-SHA-512", sha512.New},
}

// SCRAM returns a SCRAM mechanism for the users in the metadata (RFC 5802).
//
// user and password, if they are given, can also log in until the metadata gets a user of that
// name. An empty password is none: everybody knows it.
func SCRAM(mechanism message.SCRAMMechanism, user, password string) Mechanism {
	s := &scramUsers{mechanism: mechanism, hash: scramHashes[mechanism].hash}
	if user != "" && password != "" {
		s.first = Credential(user, password, mechanism, string(fakeSalt(user, password, 24)), DefaultIterations)
	}
	return Mechanism{Name: scramHashes[mechanism].name, begin: func() exchange { return &scramExchange{scramUsers: s} }}
}

// Credential returns what the cluster stores of a user's password.
func Credential(user, password string, mechanism message.SCRAMMechanism, salt string, iterations int) *message.SCRAMCredential {
	h := scramHashes[mechanism].hash
	salted, err := pbkdf2.Key(h, password, []byte(salt), iterations, h().Size())
	if err != nil {
		panic(err) // only for key lengths that no hash has
	}
	c := &message.SCRAMCredential{User: user, Mechanism: mechanism, Iterations: int32(iterations), Salt: salt}
	SetKeys(c, salted)
	return c
}

// SetKeys derives a credential's keys from the salted password (RFC 5802, section 3). They stay
// empty if that is, or if the mechanism is unknown.
func SetKeys(c *message.SCRAMCredential, salted []byte) {
	h := scramHashes[c.Mechanism].hash
	if h == nil || len(salted) == 0 {
		return
	}
	stored := h()
	stored.Write(sum(h, salted, "Client Key"))
	c.StoredKey = string(stored.Sum(nil))
	c.ServerKey = string(sum(h, salted, "Server Key"))
}

func sum(h func() hash.Hash, key []byte, text string) []byte {
	m := hmac.New(h, key)
	m.Write([]byte(text))
	return m.Sum(nil)
}

// scramUsers is what all exchanges of a mechanism have in common.
type scramUsers struct {
	mechanism message.SCRAMMechanism
	hash      func() hash.Hash
	// first is the user from the configuration, nil if there is none.
	first *message.SCRAMCredential
}

// find returns a user's credential, or one that no password fits.
func (s *scramUsers) find(users Users, user string) (c *message.SCRAMCredential, known bool) {
	c = users.Credential(user, s.mechanism)
	if c != nil {
		return c, true
	}
	if s.first != nil && s.first.User == user && !(&message.Login{SCRAMUser: s.first.Key()}).Revoked(users) {
		return s.first, true
	}
	return s.unknown(users, user), false
}

// unknown returns a credential that no password fits. It looks like that of another user, and is
// the same each time and on each node. Its salt follows from a key of the first administrator, or
// of another user if the configuration has none.
func (s *scramUsers) unknown(users Users, user string) *message.SCRAMCredential {
	like := s.first
	for other := range users.Credentials() {
		like = other
		break
	}
	if like == nil {
		like = &message.SCRAMCredential{Salt: strings.Repeat(" ", 24), Iterations: DefaultIterations}
	}
	secret := like.ServerKey
	if s.first != nil {
		secret = s.first.ServerKey
	}
	none := string(make([]byte, s.hash().Size()))
	return &message.SCRAMCredential{User: user, Salt: string(fakeSalt(user, secret, len(like.Salt))), Iterations: like.Iterations, StoredKey: none, ServerKey: none}
}

// fakeSalt returns a salt for a user who has none.
func fakeSalt(user, secret string, n int) []byte {
	salt := sum(sha512.New, []byte(secret), user)
	return salt[:min(n, len(salt))]
}

// scramExchange is one login: the client sends its name, and then a proof that it knows the
// password.
type scramExchange struct {
	*scramUsers
	credential *message.SCRAMCredential
	known      bool
	// token is what the client logs in with; nil if that is a password.
	token *message.DelegationToken
	// header is the client's GS2 header, which it repeats.
	header string
	// nonce is clientNonce and the broker's.
	nonce, clientNonce string
	// signed is the beginning of what both sides sign.
	signed string
}

var errMalformedSCRAM = errors.New("the SCRAM message is malformed")

func (e *scramExchange) step(env *Environment, token []byte) (outcome, error) {
	if len(token) > scramTokenBytesMax {
		return outcome{}, fmt.Errorf("the SCRAM message has %d bytes, and %d are allowed", len(token), scramTokenBytesMax)
	}
	if e.credential == nil {
		return e.begin(env, string(token))
	}
	return e.finish(string(token))
}

// begin answers "n,,n=user,r=nonce".
func (e *scramExchange) begin(env *Environment, text string) (outcome, error) {
	binding, rest, _ := strings.Cut(text, ",")
	id, bare, ok := strings.Cut(rest, ",")
	if !ok || binding != "n" && binding != "y" {
		return outcome{}, errMalformedSCRAM
	}
	fields := strings.Split(bare, ",")
	if len(fields) < 2 {
		return outcome{}, errMalformedSCRAM
	}
	name, named := strings.CutPrefix(fields[0], "n=")
	nonce, random := strings.CutPrefix(fields[1], "r=")
	user, valid := unescape(name)
	if !named || !random || !valid || user == "" || nonce == "" {
		return outcome{}, errMalformedSCRAM
	}
	if id != "" {
		as, valid := unescape(strings.TrimPrefix(id, "a="))
		if !valid || as != user {
			return outcome{claimed: user}, errAuthorizationID
		}
	}
	if slices.Contains(fields[2:], "tokenauth=true") {
		e.findToken(env, user)
	} else {
		e.credential, e.known = e.find(env.Users, user)
	}
	e.header = text[:len(text)-len(bare)]
	e.clientNonce = nonce
	e.nonce = nonce + env.Nonce()
	answer := "r=" + e.nonce + ",s=" + base64.StdEncoding.EncodeToString([]byte(e.credential.Salt)) + ",i=" + strconv.Itoa(int(e.credential.Iterations))
	e.signed = bare + "," + answer + ","
	return outcome{answer: []byte(answer), claimed: user}, nil
}

// finish answers "c=header,r=nonce,p=proof".
func (e *scramExchange) finish(text string) (outcome, error) {
	unproved, proof, ok := cutLast(text, ",p=")
	binding, rest, _ := strings.Cut(unproved, ",")
	nonce, _, _ := strings.Cut(rest, ",")
	given, err := base64.StdEncoding.DecodeString(proof)
	header, wrong := base64.StdEncoding.DecodeString(strings.TrimPrefix(binding, "c="))
	if !ok || err != nil || wrong != nil || string(header) != e.header && string(header) != "n,," {
		return outcome{}, errMalformedSCRAM
	}
	// Older versions of librdkafka put their nonce before the whole one, which Kafka 3 accepts. The
	// proof covers both messages either way, so it cannot be used again.
	if nonce != "r="+e.nonce && nonce != "r="+e.clientNonce+e.nonce {
		return outcome{}, errors.New("the SCRAM message has another nonce")
	}
	signed := e.signed + unproved
	key := sum(e.hash, []byte(e.credential.StoredKey), signed)
	if len(given) != len(key) {
		return outcome{}, errMalformedSCRAM
	}
	subtle.XORBytes(key, key, given)
	stored := e.hash()
	stored.Write(key)
	right := subtle.ConstantTimeCompare(stored.Sum(nil), []byte(e.credential.StoredKey)) == 1
	signature := sum(e.hash, []byte(e.credential.ServerKey), signed)
	if !right || !e.known {
		return outcome{}, fmt.Errorf("wrong user or password for %s", scramHashes[e.mechanism].name)
	}
	answer := append([]byte("v="), base64.StdEncoding.EncodeToString(signature)...)
	if e.token != nil {
		done := outcome{answer: answer, user: strings.TrimPrefix(e.token.Owner, "User:"), expires: time.UnixMilli(e.token.Expires)}
		done.proof.stored = &message.Login{Token: e.token.ID}
		return done, nil
	}
	done := outcome{answer: answer, user: e.credential.User}
	done.proof.stored = &message.Login{SCRAMUser: e.credential.Key()}
	if e.credential != e.first {
		done.proof.stored.StoredKey = e.credential.StoredKey
	}
	return done, nil
}

// findToken finds the credential of a delegation token: its id is the name, and its secret in
// base64 the password (KIP-48).
func (e *scramExchange) findToken(env *Environment, id string) {
	e.token = env.Users.DelegationToken(id)
	if e.token == nil || env.TokenKey == "" || env.Now.UnixMilli() >= e.token.Expires {
		e.credential = e.unknown(env.Users, id)
		return
	}
	password := base64.StdEncoding.EncodeToString(TokenSecret(env.TokenKey, id))
	e.credential = Credential(id, password, e.mechanism, string(fakeSalt(id, env.TokenKey, 24)), DefaultIterations)
	e.known = true
}

// TokenSecret returns the secret of a delegation token. key is that of all tokens.
func TokenSecret(key, id string) []byte { return sum(sha512.New, []byte(key), id) }

func cutLast(s, separator string) (before, after string, found bool) {
	i := strings.LastIndex(s, separator)
	if i < 0 {
		return s, "", false
	}
	return s[:i], s[i+len(separator):], true
}

// unescape decodes a name, in which "=2C" is a comma and "=3D" an equals sign.
func unescape(name string) (string, bool) {
	left := strings.NewReplacer("=2C", "", "=3D", "").Replace(name)
	return strings.NewReplacer("=2C", ",", "=3D", "=").Replace(name), !strings.Contains(left, "=")
}
