package node

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/go-jose/go-jose/v4"
)

// errNoKeys is the error for a valid key set without a key for signatures.
var errNoKeys = errors.New("it has no key that Troupe can check signatures with")

// parseJWKS returns the public keys for signatures in a key set. Other keys are ignored, as RFC
// 7517, section 5, advises.
func parseJWKS(content []byte) (*jose.JSONWebKeySet, error) {
	var all struct {
		Keys []map[string]any `json:"keys"`
		// Address is set in the document that describes an OpenID provider.
		Address string `json:"jwks_uri"`
	}
	if err := json.Unmarshal(bytes.TrimPrefix(content, []byte("\ufeff")), &all); err != nil {
		return nil, fmt.Errorf("it is no JWKS: %w", err)
	}
	if len(all.Keys) == 0 && all.Address != "" {
		return nil, fmt.Errorf("it is no JWKS, but the provider's configuration: its keys are at %q", all.Address)
	}
	set := &jose.JSONWebKeySet{}
	var ignored error
	for _, members := range all.Keys {
		key, err := parseJWK(members)
		if err != nil {
			ignored = cmp.Or(ignored, err)
			continue
		}
		set.Keys = append(set.Keys, key)
	}
	switch {
	case all.Keys == nil:
		return nil, errors.New(`it is no JWKS: it has no member "keys"`)
	case len(set.Keys) == 0 && ignored != nil:
		return nil, fmt.Errorf("%w: %w", errNoKeys, ignored)
	case len(set.Keys) == 0:
		return nil, fmt.Errorf("%w: it has 0 keys", errNoKeys)
	case len(set.Keys) > keysMax:
		return nil, fmt.Errorf("it has %d keys, and 1 to %d are expected", len(set.Keys), keysMax)
	}
	return set, nil
}

// urlAlphabet converts standard base64 to that of JOSE. Kafka's library reads both.
var urlAlphabet = strings.NewReplacer("+", "-", "/", "_", "=", "")

// parseJWK reads the members that make up a public key. Issuers write the others, such as the
// thumbprint of a certificate, in ways that package jose refuses.
func parseJWK(members map[string]any) (key jose.JSONWebKey, err error) {
	public := map[string]any{"kty": members["kty"], "crv": members["crv"], "kid": members["kid"], "use": members["use"]}
	for _, name := range []string{"n", "e", "x", "y"} {
		if number, ok := members[name].(string); ok {
			public[name] = urlAlphabet.Replace(number)
		}
	}
	encoded, _ := json.Marshal(public) // it was JSON
	if err := key.UnmarshalJSON(encoded); err != nil {
		return key, err
	}
	if !key.IsPublic() || key.Use != "" && key.Use != "sig" {
		return key, errors.New("a key is secret, or is for encryption")
	}
	return key, nil
}
