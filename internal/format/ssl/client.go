// Package ssl makes the TLS of a client from Kafka's properties: for connections to brokers, and
// for requests to the issuer of OAuth tokens, which brokers send too.
package ssl

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/keystore"
	"github.com/troupe-broker/troupe/internal/renewal"
)

// The properties with certificates and keys: files, and the text itself. Java's clients and
// librdkafka have different names for them.
var (
	trustStore = []string{"ssl.truststore.location", "ssl.truststore.certificates", "ssl.ca.location", "ssl.ca.pem"}
	keyStore   = []string{
		"ssl.keystore.location", "ssl.keystore.certificate.chain", "ssl.keystore.key",
		"ssl.certificate.location", "ssl.certificate.pem", "ssl.key.location", "ssl.key.pem",
	}
)

// Properties are those that Client obeys. The type of a store follows from its content.
var Properties = slices.Concat(trustStore, keyStore, []string{
	"ssl.truststore.type", "ssl.truststore.password", "ssl.keystore.type", "ssl.keystore.password", "ssl.key.password",
	"ssl.endpoint.identification.algorithm", "ssl.enabled.protocols", "ssl.protocol",
})

// Verification is the property with which librdkafka turns off all checks of certificates. Client
// obeys it too. A broker must not accept it for the keys of tokens.
const Verification = "enable.ssl.certificate.verification"

// unsupported maps the properties that restrict a connection, and that Client cannot obey, to the
// reason.
var unsupported = map[string]string{
	"ssl.cipher.suites":        "Go chooses the cipher suites",
	"ssl.curves.list":          "Go chooses the curves",
	"ssl.sigalgs.list":         "Go chooses the signature algorithms",
	"ssl.crl.location":         "revoked certificates would be accepted",
	"ssl.engine.factory.class": "Go's TLS is used",
	"ssl.engine.location":      "Go's TLS is used",
	"ssl.providers":            "Go's TLS is used",
}

// Client returns the configuration for the properties that begin with "ssl.". It ignores others.
// The connections that this package makes with it follow changes of the files: see Current.
func Client(properties map[string]string) (*tls.Config, error) {
	p := settings(maps.Clone(properties))
	for _, name := range slices.Sorted(maps.Keys(p)) {
		if err := Check(name, p[name]); err != nil {
			return nil, err
		}
	}
	if names := p.renewablePaths(); len(names) > 0 {
		return p.watch(names)
	}
	t, err := p.load()
	if err != nil {
		return nil, err
	}
	return t.Config, nil
}

func (p settings) load() (t *renewal.TLS, err error) {
	t = &renewal.TLS{Config: &tls.Config{}}
	if err := p.readVersions(t.Config); err != nil {
		return nil, err
	}
	if err := p.readAuthorities(t); err != nil {
		return nil, err
	}
	if err := p.readKeys(t.Config); err != nil {
		return nil, err
	}
	p.readVerification(t.Config)
	return t, nil
}

// WithoutAuthorities returns a copy of some properties that trusts the system's authorities.
func WithoutAuthorities(properties map[string]string) map[string]string {
	rest := maps.Clone(properties)
	maps.DeleteFunc(rest, func(name, _ string) bool { return slices.Contains(trustStore, name) })
	return rest
}

// Check returns an error for a property that restricts a connection, if Client cannot obey it.
func Check(name, value string) error {
	if reason, ok := unsupported[name]; ok && value != "" {
		return fmt.Errorf("%s is not supported: %s", name, reason)
	}
	return nil
}

type settings map[string]string

func (p settings) readVersions(config *tls.Config) (err error) {
	names := strings.Fields(strings.ReplaceAll(p["ssl.enabled.protocols"], ",", " "))
	config.MinVersion, config.MaxVersion, err = Versions(names)
	config.MinVersion = max(config.MinVersion, tls.VersionTLS12)
	if err == nil && config.MaxVersion != 0 && config.MaxVersion < config.MinVersion {
		err = errors.New("versions before TLSv1.2 are unsafe: add TLSv1.2 or TLSv1.3")
	}
	if err != nil {
		return fmt.Errorf("ssl.enabled.protocols: %w", err)
	}
	// In Java, ssl.protocol is the highest version.
	if p["ssl.protocol"] == "TLSv1.2" && config.MinVersion == tls.VersionTLS12 {
		config.MaxVersion = tls.VersionTLS12
	}
	return nil
}

// readVerification turns off the checks that the properties waive.
func (p settings) readVerification(config *tls.Config) {
	algorithm, set := p["ssl.endpoint.identification.algorithm"]
	switch {
	case strings.EqualFold(p[Verification], "false"):
		slog.Warn("certificates are not checked, so anybody can pose as the broker: remove " + Verification + "=false")
		config.InsecureSkipVerify = true
	case set && (algorithm == "" || strings.EqualFold(algorithm, "none")):
		config.InsecureSkipVerify = true // VerifyConnection checks all but the host name
		config.VerifyConnection = func(state tls.ConnectionState) error {
			_, err := VerifyChain(state, config.RootCAs)
			return err
		}
	}
}

// readAuthorities trusts those of all properties together, or else those of the system.
// librdkafka has the word "probe" for these.
func (p settings) readAuthorities(t *renewal.TLS) error {
	config := t.Config
	for _, name := range trustStore {
		if p[name] == "" || name == "ssl.ca.location" && p[name] == "probe" {
			continue
		}
		store, err := p.parse([]string{name}, "ssl.truststore.password")
		if err != nil {
			return err
		}
		pool, err := store.Pool(x509.ExtKeyUsageServerAuth)
		if err != nil {
			return fmt.Errorf("%s: %w", p.describe(name), err)
		}
		t.Authorities = append(t.Authorities, store.Authorities(x509.ExtKeyUsageServerAuth)...)
		if config.RootCAs == nil {
			config.RootCAs = pool
			continue
		}
		for _, c := range store.Authorities(x509.ExtKeyUsageServerAuth) {
			config.RootCAs.AddCert(c)
		}
	}
	return nil
}

func (p settings) readKeys(config *tls.Config) error {
	names := slices.DeleteFunc(slices.Clone(keyStore), func(name string) bool { return p[name] == "" })
	if len(names) == 0 {
		return nil
	}
	store, err := p.parse(names, "ssl.keystore.password")
	if err != nil {
		return err
	}
	if len(store.Keys)+len(store.Skipped) == 0 {
		return fmt.Errorf("%s has no private key: name its file in ssl.key.location", p.describe(names[0]))
	}
	config.Certificates, err = store.KeysFor(x509.ExtKeyUsageClientAuth)
	if err != nil {
		return fmt.Errorf("%s: %w", p.describe(names[0]), err)
	}
	return nil
}

// parse reads the contents of some properties as one store, whose password is in another property.
func (p settings) parse(names []string, password string) (*keystore.Store, error) {
	var parts [][]byte
	for _, name := range names {
		content, err := p.content(name)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		parts = append(parts, content)
	}
	passwords := keystore.Passwords{Store: p[password], Key: p["ssl.key.password"], WithoutKeys: password == "ssl.truststore.password"}
	store, err := keystore.Parse(bytes.Join(parts, []byte("\n")), passwords)
	if wrong, ok := errors.AsType[*keystore.PasswordError](err); ok {
		if wrong.OfKey {
			password = "ssl.key.password"
		}
		err = fmt.Errorf("%w: check %s", err, password)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.describe(names[0]), err)
	}
	for _, cause := range store.Skipped {
		slog.Warn("an entry of a store is skipped", "store", p.describe(names[0]), "err", cause)
	}
	return store, nil
}

// describe names a store in a message. The text of a store is secret.
func (p settings) describe(name string) string {
	if strings.HasSuffix(name, ".location") {
		return name + "=" + p[name]
	}
	return name
}

// content returns the text of a property, or that of the file that it names. librdkafka also takes
// a directory of authorities.
func (p settings) content(name string) ([]byte, error) {
	value := p[name]
	included, isIncluded := p[name+includedSuffix]
	switch {
	case isIncluded:
		return base64.StdEncoding.DecodeString(included)
	case !strings.HasSuffix(name, ".location"):
		return []byte(value), nil
	case strings.Contains(value, "-----BEGIN"):
		return nil, errors.New("it has the content of a file: write the path")
	}
	entries, err := os.ReadDir(value)
	if err != nil || name != "ssl.ca.location" {
		return os.ReadFile(value)
	}
	var all []byte
	for _, e := range entries {
		// A directory also has other directories, and links that lead nowhere.
		if file, err := os.ReadFile(filepath.Join(value, e.Name())); err == nil && bytes.Contains(file, []byte("CERTIFICATE-----")) {
			all = append(all, file...)
		}
	}
	return all, nil
}
