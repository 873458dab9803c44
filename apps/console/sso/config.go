package sso

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"
	"time"
)

const (
	// SecretVariable is the environment variable with the client secret, if no file is named.
	SecretVariable = "TROUPE_OIDC_CLIENT_SECRET"

	googleIssuer = "https://accounts.google.com"
	// consumerTenant is the tenant of Entra ID that has all personal Microsoft accounts.
	consumerTenant = "9188040d-6c67-4c5b-b112-36a304b66dad"

	lifetimeDefault = 8 * time.Hour
	lifetimeMax     = 12 * time.Hour
)

// Config is the section oidc of the console's configuration file.
type Config struct {
	Issuer           string        `yaml:"issuer"`
	ClientID         string        `yaml:"client-id"`
	ClientSecretFile string        `yaml:"client-secret-file"`
	Scopes           []string      `yaml:"scopes"`
	GroupsClaim      string        `yaml:"groups-claim"`
	UserClaim        string        `yaml:"user-claim"`
	CA               string        `yaml:"ca"`
	SessionLifetime  time.Duration `yaml:"session-lifetime"`
	RefreshInterval  time.Duration `yaml:"refresh-interval"`
	AllowHTTP        bool          `yaml:"allow-http"`
	LogoutURL        string        `yaml:"logout-url"`
	// KeepsTokens is set if the console logs in to a cluster with people's access tokens.
	KeepsTokens bool `yaml:"-"`

	// hasDefaultScopes is set if the file has no scopes.
	hasDefaultScopes bool
}

// IsPublic reports whether the provider is known to give an account to anybody.
func (c *Config) IsPublic() bool {
	return c.Issuer == googleIssuer || c.Issuer == "https://gitlab.com" || strings.Contains(c.Issuer, consumerTenant)
}

// Check refuses a configuration with which no safe login is possible at the console's URL.
func (c *Config) Check(consoleURL string) error {
	switch {
	case consoleURL == "":
		return errors.New("oidc needs url, the console's address in the browser, to which the identity provider sends people back")
	case c.ClientID == "":
		return errors.New("oidc.client-id is missing")
	case strings.Contains(c.Issuer, "/.well-known/"):
		return errors.New("oidc.issuer: remove /.well-known/openid-configuration from its end")
	case c.SessionLifetime != 0 && (c.SessionLifetime < time.Second || c.SessionLifetime > lifetimeMax):
		return errors.New("oidc.session-lifetime must be between 1s and 12h")
	case c.RefreshInterval != 0 && (c.RefreshInterval < time.Second || c.RefreshInterval > lifetimeMax):
		return errors.New("oidc.refresh-interval must be between 1s and 12h")
	}
	if err := c.checkURL("oidc.logout-url", c.LogoutURL); c.LogoutURL != "" && err != nil {
		return err
	}
	return errors.Join(c.checkURL("oidc.issuer", c.Issuer), c.checkURL("url", consoleURL))
}

// checkURL refuses an address at which the network could read tokens or cookies.
func (c *Config) checkURL(name, address string) error {
	u, err := url.Parse(address)
	switch {
	case err != nil || u.Host == "" || u.User != nil || u.Scheme != "https" && u.Scheme != "http":
		return fmt.Errorf("%s must be a URL such as https://HOST/PATH", name)
	case u.Scheme == "http" && !c.AllowHTTP && u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback():
		return fmt.Errorf("%s is not encrypted: use https, or set oidc.allow-http for a test installation", name)
	}
	return nil
}

// secret returns the client secret. It is empty for a public client.
func (c *Config) secret() (string, error) {
	if c.ClientSecretFile == "" {
		return strings.TrimSpace(os.Getenv(SecretVariable)), nil
	}
	content, err := os.ReadFile(c.ClientSecretFile)
	if err != nil {
		return "", fmt.Errorf("oidc.client-secret-file: %w", err)
	}
	secret := strings.TrimSpace(string(content))
	if secret == "" {
		return "", fmt.Errorf("oidc.client-secret-file: %s is empty", c.ClientSecretFile)
	}
	return secret, nil
}
