package clientconfig

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
)

// TokenLogin is a login with OAuth tokens as a command's flags give it: from a file, or by client
// credentials.
type TokenLogin struct {
	File                       string
	URL, Client, Secret, Scope string
}

// Properties returns the client properties for the login. They replace another login in a file.
func (t TokenLogin) Properties() (map[string]string, error) {
	all := map[string]string{"sasl.mechanism": "OAUTHBEARER", "sasl.jaas.config": "OAuthBearerLoginModule required;"}
	if t.File != "" {
		path, err := filepath.Abs(t.File)
		if err == nil {
			_, err = os.Stat(path)
		}
		if err != nil {
			return nil, fmt.Errorf("the token's file: %w", err)
		}
		all[tokenEndpoint] = (&url.URL{Scheme: "file", Path: filepath.ToSlash(path)}).String()
		return all, nil
	}
	if u, err := url.Parse(t.URL); err != nil || (u.Scheme != "https" && u.Scheme != "http") {
		return nil, errors.New("the token's endpoint is no URL: write https://HOST/PATH")
	}
	all[tokenEndpoint] = t.URL
	all[tokenClient] = t.Client
	all[tokenSecret] = t.Secret
	all[tokenScope] = t.Scope
	return all, nil
}

// The properties of client credentials that take precedence over their other forms.
const (
	tokenClient = "sasl.oauthbearer.client.credentials.client.id"
	tokenSecret = "sasl.oauthbearer.client.credentials.client.secret"
	tokenScope  = "sasl.oauthbearer.scope"
)

// RegistryTokenProperties returns the properties with which a schema registry gets the login of
// TokenLogin.Properties.
func RegistryTokenProperties(kafka map[string]string) map[string]string {
	const prefix = "schema.registry.bearer.auth."
	return map[string]string{prefix + "credentials.source": "OAUTHBEARER",
		prefix + "issuer.endpoint.url": kafka[tokenEndpoint], prefix + "client.id": kafka[tokenClient],
		prefix + "client.secret": kafka[tokenSecret], prefix + "scope": kafka[tokenScope]}
}
