package mysql

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/url"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/keystore"
	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// sslMode is a level of protection. Each includes the ones before it.
type sslMode uint8

const (
	sslDisabled sslMode = iota
	sslPreferred
	sslRequired
	sslVerifyCA
	sslVerifyIdentity
)

func (s *Server) sslMode() (sslMode, error) {
	switch strings.ReplaceAll(strings.ToLower(strings.TrimSpace(s.SSLMode.Text)), "-", "_") {
	case "disabled", "disable", "false":
		return sslDisabled, nil
	case "", "preferred", "prefer":
		return sslPreferred, nil
	case "required", "require", "trust", "skip_verify":
		return sslRequired, nil
	case "verify_ca":
		return sslVerifyCA, nil
	case "verify_identity", "verify_full", "true":
		return sslVerifyIdentity, nil
	}
	return 0, connect.Invalid(s.SSLMode.Setting,
		"the TLS mode must be disabled, preferred, required, verify_ca or verify_identity")
}

// tlsConfig returns nil for a connection without TLS. A trust store is never without effect: with
// one, the modes preferred and required are verify_ca.
func (s *Server) tlsConfig(host string) (c *tls.Config, isRequired bool, err error) {
	mode, err := s.sslMode()
	if err != nil || mode == sslDisabled {
		return nil, false, err
	}
	c = &tls.Config{InsecureSkipVerify: mode != sslVerifyIdentity}
	if err := cmp.Or(s.loadTrust(c), s.loadKey(c), s.limitVersions(c)); err != nil {
		return nil, false, err
	}
	if c.RootCAs != nil {
		mode = max(mode, sslVerifyCA)
	}
	if mode == sslVerifyCA {
		if c.RootCAs == nil {
			return nil, false, connect.Invalid(cmp.Or(s.TrustStore.Setting, s.SSLMode.Setting),
				"verify_ca needs a trust store; for a public authority, choose verify_identity")
		}
		c.VerifyConnection = func(state tls.ConnectionState) error {
			_, err := ssl.VerifyChain(state, c.RootCAs)
			return err
		}
	}
	return ssl.ForHost(c, host), mode >= sslRequired || s.KeyStore.Text != "", nil
}

func (s *Server) loadTrust(c *tls.Config) error {
	if s.TrustStore.Text == "" {
		return nil
	}
	store, err := s.readStore(s.TrustStore.Text,
		keystore.Passwords{Store: s.TrustStorePassword.Text, WithoutKeys: true})
	if err == nil {
		c.RootCAs, err = store.Pool(x509.ExtKeyUsageServerAuth)
	}
	return storeError(err, "trust store", s.TrustStore, s.TrustStorePassword)
}

func (s *Server) loadKey(c *tls.Config) error {
	if s.KeyStore.Text == "" {
		return nil
	}
	store, err := s.readStore(s.KeyStore.Text,
		keystore.Passwords{Store: s.KeyStorePassword.Text, Key: s.KeyPassword.Text})
	if err == nil {
		c.Certificates, err = store.KeysFor(x509.ExtKeyUsageClientAuth)
	}
	return storeError(err, "key store", s.KeyStore, s.KeyStorePassword)
}

// readStore takes a path, a file: URL, or PEM itself.
func (s *Server) readStore(path string, passwords keystore.Passwords) (*keystore.Store, error) {
	path = strings.TrimSpace(path)
	if strings.HasPrefix(path, "-----BEGIN") {
		return keystore.Parse([]byte(path), passwords)
	}
	if u, err := url.Parse(path); err == nil && u.Scheme == "file" {
		path = cmp.Or(u.Opaque, u.Path)
	}
	content, err := s.Directories.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return keystore.Parse(content, passwords)
}

func storeError(err error, kind string, store, password Value) error {
	if err == nil {
		return nil
	}
	setting := store.Setting
	if _, is := errors.AsType[*keystore.PasswordError](err); is {
		setting = cmp.Or(password.Setting, setting)
	}
	return connect.Invalid(setting, "the %s: %v", kind, err)
}

func (s *Server) limitVersions(c *tls.Config) error {
	list := s.property("tlsVersions", "enabledTLSProtocols", "enabledSslProtocolSuites")
	switch has12, has13 := strings.Contains(list.Text, "1.2"), strings.Contains(list.Text, "1.3"); {
	case list.Text == "", has12 && has13:
	case has12:
		c.MaxVersion = tls.VersionTLS12
	case has13:
		c.MinVersion = tls.VersionTLS13
	default:
		return connect.Invalid(list.Setting, "only TLSv1.2 and TLSv1.3 are supported")
	}
	return nil
}
