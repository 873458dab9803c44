package auth

import (
	"crypto/ed25519"
	"slices"

	"github.com/go-jose/go-jose/v4"
)

// watchKey returns a function that reports whether the key of an accepted token is withdrawn. A
// connection calls it for each request, so it verifies the signature only after the keys were read
// again. It is for one goroutine.
func (o *OAuth) watchKey(token string) (isWithdrawn func() bool) {
	var checked []jose.JSONWebKey
	return func() bool {
		if o.Keys == nil {
			return false
		}
		keys := o.Keys("")
		if len(keys) > 0 && slices.EqualFunc(keys, checked, isSameKey) {
			return false
		}
		if o.lacksKey(token) {
			return true
		}
		checked = keys
		return false
	}
}

// isSameKey may be false for equal keys that were read at different times.
func isSameKey(a, b jose.JSONWebKey) bool {
	switch key := a.Key.(type) {
	case ed25519.PublicKey:
		return a.KeyID == b.KeyID && key.Equal(b.Key)
	case ed25519.PrivateKey, []byte: // they verify no token, and == would panic
		return !b.IsPublic()
	}
	return a.KeyID == b.KeyID && a.Key == b.Key
}
