// Package issuer signs OAuth tokens for tests.
package issuer

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// Issuer has one key.
type Issuer struct {
	// Keys is the value for sasl.oauthbearer.jwks.endpoint.url.
	Keys string

	t      testing.TB
	signer jose.Signer
}

// New writes the public key to a file that lasts as long as the test.
func New(t testing.TB) *Issuer {
	i := &Issuer{t: t}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	i.must(err)
	i.signer, err = jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, nil)
	i.must(err)
	set, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public()}}})
	i.must(err)
	path := filepath.Join(t.TempDir(), "keys.json")
	i.must(os.WriteFile(path, set, 0o600))
	i.Keys = "file://" + path
	return i
}

// Token returns one that is valid for an hour, with the claim "groups".
func (i *Issuer) Token(user string, groups ...string) string {
	return i.Expiring(time.Hour, user, groups...)
}

// Expiring is Token with another lifetime.
func (i *Issuer) Expiring(lifetime time.Duration, user string, groups ...string) string {
	expires := float64(time.Now().Add(lifetime).UnixMilli()) / 1000
	groups = append([]string{}, groups...) // null would leave them unknown
	return i.Sign(map[string]any{"sub": user, "groups": groups, "exp": expires})
}

// Sign returns a token with exactly these claims.
func (i *Issuer) Sign(claims map[string]any) string {
	payload, err := json.Marshal(claims)
	i.must(err)
	signed, err := i.signer.Sign(payload)
	i.must(err)
	token, err := signed.CompactSerialize()
	i.must(err)
	return token
}

func (i *Issuer) must(err error) {
	if err != nil {
		i.t.Fatal(err)
	}
}
