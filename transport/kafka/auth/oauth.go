package auth

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/internal/format/claim"
)

// OAuth is how tokens of OAUTHBEARER are checked (KIP-255, KIP-768).
type OAuth struct {
	// Keys returns the public keys with this id that may have signed a token. An empty id stands for
	// all keys. nil: tokens have no signature, and everybody can make them.
	Keys func(id string) []jose.JSONWebKey
	// ReadKeys has the keys read again. Its result reports whether that has ended, also with a
	// failure. nil: the keys never change.
	ReadKeys func() (ended func() bool)
	// KeysUnknown reports whether the issuer has not sent its keys yet. nil: it has.
	KeysUnknown func() bool
	// Audience lists the audiences of which a token must have one. If it is empty, a signed token
	// must have defaultAudience or none: otherwise it is for somebody else (RFC 7519, 4.1.3).
	Audience []string
	// AnyAudience accepts every audience if Audience is empty.
	AnyAudience bool
	// Issuer is what a token must have. If it is empty, a signed token must have none, or an issuer
	// that is a parent of KeysURL: the tenants of a provider can share their keys (RFC 8725, 3.8).
	Issuer string
	// KeysURL is the address of the keys.
	KeysURL string
	// AnyIssuer accepts every issuer if Issuer is empty.
	AnyIssuer bool
	// ClockSkew is by how much clocks may differ.
	ClockSkew time.Duration
	// SubClaim and ScopeClaim are the claims with the user's name and with the scopes.
	SubClaim, ScopeClaim string
	// GroupsClaim is the claim with the user's groups; empty: they are unknown.
	GroupsClaim string
	// Scope lists the scopes that a token must have.
	Scope []string
}

// Bearer is whom a valid token stands for.
type Bearer struct {
	User    string
	Groups  *access.Groups
	expires time.Time
}

// ReadsGroups reports whether tokens can give groups. Unsigned ones do not: anybody can write them.
func (o *OAuth) ReadsGroups() bool { return o.GroupsClaim != "" && o.Keys != nil }

const oauthBearer = "OAUTHBEARER"

// OAuthBearer returns the mechanism OAUTHBEARER (RFC 7628).
func OAuthBearer(o OAuth) Mechanism {
	return Mechanism{Name: oauthBearer, begin: func() exchange { return &oauthExchange{rules: &o} }}
}

// oauthExchange is one login. A client whose token is refused gets an error as JSON first, and
// answers it with one byte.
type oauthExchange struct {
	rules *OAuth
}

// invalidToken is Kafka's answer to a token that is refused.
const invalidToken = `{"status":"invalid_token"}`

// tokenRefusal returns the answer to a token that is refused. Only the holder of a valid token
// gets an error about groups, so the answer can name that cause.
func tokenRefusal(err error) string {
	cause, isOfGroups := errors.AsType[claim.GroupsError](err)
	if !isOfGroups {
		return invalidToken
	}
	quoted, _ := json.Marshal(cause) // it is a text
	return `{"status":"invalid_token","error_description":` + string(quoted) + "}"
}

func (e *oauthExchange) step(env *Environment, message []byte) (outcome, error) {
	id, token, err := parseBearer(message)
	if err != nil {
		return outcome{}, err
	}
	bearer, err := e.rules.check(env.Now, token)
	if err != nil {
		refusal := &Failure{Text: tokenRefusal(err), Reason: "OAUTHBEARER: " + err.Error()}
		return outcome{answer: []byte(refusal.Text), claimed: e.rules.claimedUser(token), refusal: refusal}, nil
	}
	user := bearer.User
	if id != "" && id != user {
		return outcome{claimed: user}, errAuthorizationID
	}
	withdrawn := e.rules.watchKey(token)
	return outcome{answer: []byte{}, user: user, claimed: user, groups: bearer.Groups,
		expires: e.rules.sessionEnd(env.Now, bearer), proof: proof{withdrawn: withdrawn}}, nil
}

// sessionMin is the shortest session that clients can use. They authenticate again up to a second
// before its end, and get the fatal ILLEGAL_SASL_STATE if that is within minReauthInterval.
const sessionMin = 3 * time.Second

// sessionEnd returns when a session ends that begins now. That is when its token expires, unless
// the token is accepted shortly before that, or after it because of ClockSkew.
func (o *OAuth) sessionEnd(now time.Time, b Bearer) time.Time {
	if earliest := now.Add(min(sessionMin, o.ClockSkew)); b.expires.Before(earliest) {
		return earliest
	}
	return b.expires
}

// AwaitedKeys has the issuer's keys read again if the client's next message has an OAuth token that
// none of them has signed. The result reports whether that has ended. It is nil if Step need not
// wait.
func (a *Authenticator) AwaitedKeys(message []byte) (ended func() bool) {
	e, ok := a.exchange.(*oauthExchange)
	if !ok || a.refusal != nil {
		return nil
	}
	_, token, _ := parseBearer(message) // an empty token lacks no key
	return e.rules.AwaitedKeys(token)
}

// ErrKeysUnknown is the reason why a client is disconnected whose token cannot be checked yet.
var ErrKeysUnknown = errors.New("the keys at sasl.oauthbearer.jwks.endpoint.url have not been read yet")

// KeysUnknown reports whether the client logs in with an OAuth token, and the issuer has not sent
// its keys yet.
func (a *Authenticator) KeysUnknown() bool {
	e, ok := a.exchange.(*oauthExchange)
	return ok && e.rules.LacksKeys()
}

// LacksKeys reports whether no token can be checked, since the issuer has not sent its keys yet.
func (o *OAuth) LacksKeys() bool { return o.KeysUnknown != nil && o.KeysUnknown() }

// AwaitedKeys is that of Authenticator, for a token that a client has sent as it is.
func (o *OAuth) AwaitedKeys(token string) (ended func() bool) {
	if o.ReadKeys == nil || !o.lacksKey(token) {
		return nil
	}
	return o.ReadKeys()
}

// Bearer checks a token that a client has sent as it is, as clients of HTTP do. With an error, the
// result has only the user that the token claims.
func (o *OAuth) Bearer(now time.Time, token string) (Bearer, error) {
	bearer, err := o.check(now, token)
	if err != nil {
		return Bearer{User: o.claimedUser(token)}, err
	}
	return bearer, nil
}

// Tokens returns how tokens are checked; nil without the mechanism OAUTHBEARER.
func (s *Settings) Tokens() *OAuth {
	for i := range s.Mechanisms {
		if s.Mechanisms[i].Name == oauthBearer {
			return s.Mechanisms[i].begin().(*oauthExchange).rules
		}
	}
	return nil
}

// TakesPasswords reports whether there is another mechanism than OAUTHBEARER.
func (s *Settings) TakesPasswords() bool {
	return slices.ContainsFunc(s.Mechanisms, func(m Mechanism) bool { return m.Name != oauthBearer })
}

// lacksKey reports whether a token is well-formed, and signed with none of the current keys. An
// issuer may give a new key the id of the old one, or none.
func (o *OAuth) lacksKey(token string) bool {
	_, err := o.payload(token)
	return err != nil && !errors.Is(err, errNoJWT)
}

var errNoJWT = errors.New("the token is no JWT with a signature by a public key")

var errMalformedBearer = errors.New("the OAUTHBEARER message is malformed")

// parseBearer parses "n,a=user,^Aauth=Bearer TOKEN^Akey=value^A^A", where ^A is a byte 1.
func parseBearer(message []byte) (id, token string, err error) {
	header, rest, _ := bytes.Cut(message, []byte{1})
	pairs, ended := bytes.CutSuffix(rest, []byte{1, 1})
	fields := strings.Split(string(header), ",")
	if !ended || len(fields) != 3 || fields[0] != "n" {
		return "", "", errMalformedBearer
	}
	if fields[1] != "" {
		as, valid := unescape(strings.TrimPrefix(fields[1], "a="))
		if !valid {
			return "", "", errMalformedBearer
		}
		id = as
	}
	for pair := range bytes.SplitSeq(pairs, []byte{1}) {
		scheme, value, _ := strings.Cut(strings.TrimPrefix(string(pair), "auth="), " ")
		if bytes.HasPrefix(pair, []byte("auth=")) && strings.EqualFold(scheme, "bearer") {
			return id, strings.TrimSpace(value), nil
		}
	}
	return "", "", errMalformedBearer
}

// signatures are the algorithms with a public key.
var signatures = []jose.SignatureAlgorithm{jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA}

// check returns whom a token stands for.
func (o *OAuth) check(now time.Time, token string) (b Bearer, err error) {
	payload, err := o.payload(token)
	if err != nil {
		return b, err
	}
	var claims claim.Set
	if err := json.Unmarshal(payload, &claims); err != nil {
		return b, errors.New("the token's claims are no JSON object")
	}
	expires, ok := claimTime(claims["exp"])
	if !ok {
		return b, errors.New("the token has no time at which it expires (exp)")
	}
	if !now.Before(expires.Add(o.ClockSkew)) {
		return b, fmt.Errorf("the token has expired at %s", expires.UTC().Format(time.RFC3339))
	}
	for _, name := range []string{"nbf", "iat"} {
		if begins, ok := claimTime(claims[name]); ok && begins.After(now.Add(o.ClockSkew)) {
			return b, fmt.Errorf("the token is valid only from %s (%s)", begins.UTC().Format(time.RFC3339), name)
		}
	}
	if err := o.checkIssuer(claims["iss"]); err != nil {
		return b, err
	}
	if err := o.checkAudience(claims["aud"]); err != nil {
		return b, err
	}
	scopes := claimStrings(claims[o.ScopeClaim], true)
	for _, s := range o.Scope {
		if !slices.Contains(scopes, s) {
			return b, fmt.Errorf("the token lacks the scope %s", s)
		}
	}
	user, _ := claims[o.SubClaim].(string)
	if strings.TrimSpace(user) == "" {
		return b, fmt.Errorf("the token has no user (%s)", o.SubClaim)
	}
	groups := access.UnknownGroups()
	if o.ReadsGroups() {
		groups, err = access.GroupsOfToken(claims, o.GroupsClaim)
	}
	return Bearer{User: user, Groups: groups, expires: expires}, err
}

// checkIssuer refuses a token of another issuer that has the same keys.
func (o *OAuth) checkIssuer(claim any) error {
	issuer, _ := claim.(string)
	parent := strings.TrimSuffix(issuer, "/")
	ownsKeys := strings.Contains(parent, "://") && strings.HasPrefix(o.KeysURL, parent+"/")
	byDefault := o.AnyIssuer || claim == nil || o.Keys == nil || ownsKeys
	switch {
	case o.Issuer == "" && !byDefault:
		return fmt.Errorf("the token's issuer (iss) is %s, and sasl.oauthbearer.expected.issuer is not set",
			Quote(issuer))
	case o.Issuer != "" && issuer != o.Issuer:
		return errors.New("the token has another issuer (iss) than sasl.oauthbearer.expected.issuer")
	}
	return nil
}

// defaultAudience is the name of a broker whose settings give it none.
const defaultAudience = "kafka"

// checkAudience refuses a token that was issued for another service.
func (o *OAuth) checkAudience(claim any) error {
	audiences := claimStrings(claim, false)
	expected := slices.ContainsFunc(o.Audience, func(s string) bool { return slices.Contains(audiences, s) })
	byDefault := o.AnyAudience || claim == nil || o.Keys == nil || slices.Contains(audiences, defaultAudience)
	if expected || (len(o.Audience) == 0 && byDefault) {
		return nil
	}
	return fmt.Errorf("the token's audience (aud) is %s, which is not in sasl.oauthbearer.expected.audience",
		Quote(strings.Join(audiences, ",")))
}

// claimedUser returns the user that a token names, without checking anything.
func (o *OAuth) claimedUser(token string) string {
	user, _ := claim.Unverified(token)[o.SubClaim].(string)
	return user
}

// payload returns the claims of a token if its signature is right.
func (o *OAuth) payload(token string) ([]byte, error) {
	if o.Keys == nil {
		return unsecuredPayload(token)
	}
	signed, err := jose.ParseSignedCompact(token, signatures)
	if err != nil {
		return nil, errNoJWT
	}
	id := signed.Signatures[0].Header.KeyID
	keys := o.Keys(id)
	for _, key := range keys {
		if key.IsPublic() && (key.Use == "" || key.Use == "sig") {
			if payload, err := signed.Verify(key.Key); err == nil {
				return payload, nil
			}
		}
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("the token is signed with the key %s, which is not at sasl.oauthbearer.jwks.endpoint.url", Quote(id))
	}
	return nil, errors.New("the token's signature is wrong")
}

// unsecuredPayload returns the claims of a token without a signature.
func unsecuredPayload(token string) ([]byte, error) {
	parts := strings.Split(token, ".")
	header := struct{ Alg string }{}
	if len(parts) == 3 && parts[2] == "" {
		decoded, _ := base64.RawURLEncoding.DecodeString(parts[0])
		_ = json.Unmarshal(decoded, &header) // the algorithm stays empty
	}
	if header.Alg != "none" {
		return nil, errors.New("the token has a signature, and there are no keys to check it: set sasl.oauthbearer.jwks.endpoint.url")
	}
	return base64.RawURLEncoding.DecodeString(parts[1])
}

// claimTime converts seconds since 1970.
func claimTime(claim any) (time.Time, bool) {
	seconds, ok := claim.(float64)
	if !ok || seconds < 0 || seconds > 1e11 {
		return time.Time{}, false
	}
	return time.UnixMilli(int64(seconds * 1000)), true
}

// claimStrings returns the elements of a claim that is a text or a list. A text can have several,
// separated by blanks.
func claimStrings(claim any, split bool) (all []string) {
	switch claim := claim.(type) {
	case string:
		if split {
			return strings.Fields(claim)
		}
		return []string{claim}
	case []any:
		for _, e := range claim {
			if s, ok := e.(string); ok {
				all = append(all, s)
			}
		}
	}
	return all
}
