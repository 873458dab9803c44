package node

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/keystore"
	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/internal/renewal"
	"github.com/troupe-broker/troupe/transport/kafka/tlsconfig"
	"github.com/troupe-broker/troupe/transport/login"
)

// listenerTLS has the certificate, the key and the authorities of a listener for Kafka clients. Its
// files are read again while the node runs (see renew).
type listenerTLS struct {
	listener string
	// host is what the listener advertises; it may be empty.
	host   string
	layers setting.Layers
	// options is what the files do not change.
	options    tls.Config
	principals tlsconfig.PrincipalRules
	// sessionMax is how long a login by certificate counts on the NATS and HTTP ports; 0 with SASL, or
	// without a limit.
	sessionMax time.Duration
	clients    login.Trust
	// refusals are the handshakes of Kafka clients that have failed since a change.
	refusals             clientRefusals
	keyFiles, trustFiles renewal.Files[parsedStore]

	// mu guards the fields below.
	mu sync.Mutex
	// current was made from own and trusted, which are never nil.
	current      *tls.Config
	own, trusted *parsedStore
	// problem is why a start would refuse the files as they were last read.
	problem error
	// wasFit is set once clients could accept own.
	wasFit bool
	// preceding are the authorities that were there when the truststore last gained one, at gained.
	preceding []*x509.Certificate
	gained    time.Time
}

// parsedStore is the content of a key store, or of a truststore.
type parsedStore struct {
	// source is the file, or the setting that has the content.
	source string
	keys   []tls.Certificate
	pool   *x509.CertPool
	// authorities are the certificates in pool.
	authorities []*x509.Certificate
	// skipped has the cause for each entry that cannot be used.
	skipped []error
}

// readTLS returns the TLS settings of a listener. Invalid ones are refused here, rather than when
// the first client connects.
func (c *Config) readTLS(l setting.Layers, listener, protocol, host string) (*listenerTLS, error) {
	t := &listenerTLS{listener: listener, host: host, layers: l, own: &parsedStore{}, trusted: &parsedStore{}}
	var err error
	versions, as := l.OfListener(listener, "ssl.enabled.protocols")
	t.options.MinVersion, t.options.MaxVersion, err = ssl.Versions(setting.Elements(versions))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", as, err)
	}
	if err := c.readCiphers(l, t); err != nil {
		return nil, err
	}
	rules, as := l.OfListener(listener, "ssl.principal.mapping.rules")
	t.principals, err = tlsconfig.ParsePrincipalRules(rules)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", as, err)
	}
	t.options.ClientAuth = clientAuth(l, listener, protocol)
	t.options.DynamicRecordSizingDisabled = true
	if protocol == "SSL" {
		t.sessionMax = setting.Duration(max(numberOf(l.OfListener(listener, "connections.max.reauth.ms")), 0))
	}
	t.current = t.options.Clone()
	t.store("keystore").watch(&t.keyFiles, t.parseKeys)
	t.store("truststore").watch(&t.trustFiles, t.parseAuthorities)
	_, err = t.renew(time.Now())
	for _, cause := range slices.Concat(t.own.skipped, t.trusted.skipped) {
		c.note("%v: this entry is skipped", cause)
	}
	return t, err
}

// clientAuth returns whether clients present certificates. With SASL_SSL they do only if the
// listener's own setting requires it, as in Kafka (KIP-684).
func clientAuth(l setting.Layers, listener, protocol string) tls.ClientAuthType {
	value, as := l.OfListener(listener, "ssl.client.auth")
	if protocol == "SASL_SSL" && as == "ssl.client.auth" {
		value = "none"
	}
	return map[string]tls.ClientAuthType{"required": tls.RequireAndVerifyClientCert, "requested": tls.VerifyClientCertIfGiven}[value]
}

func (c *Config) readCiphers(l setting.Layers, t *listenerTLS) error {
	names, as := l.OfListener(t.listener, "ssl.cipher.suites")
	if names == "" {
		return nil
	}
	ids, tls13, unknown := tlsconfig.CipherSuites(setting.Elements(names))
	t.options.CipherSuites = ids
	switch {
	case len(ids) == 0 && !tls13:
		return fmt.Errorf("%s: Go has none of these cipher suites: %s", as, names)
	case len(ids) == 0: // only suites of TLS 1.3
		t.options.MinVersion = tls.VersionTLS13
	}
	if t.options.MaxVersion != 0 && t.options.MinVersion > t.options.MaxVersion {
		return fmt.Errorf("%s has only cipher suites of TLS 1.3, which ssl.enabled.protocols leaves out", as)
	}
	if len(unknown) > 0 {
		c.note("%s: Go does not have the cipher suites %s, or finds them unsafe", as, strings.Join(unknown, ", "))
	}
	return nil
}

// Config returns the configuration for new connections.
func (t *listenerTLS) Config() *tls.Config {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.current
}

// principal returns the principal of a client's certificate.
func (t *listenerTLS) principal(c *x509.Certificate) (string, error) {
	name, err := tlsconfig.DistinguishedName(c.RawSubject)
	if err != nil {
		return "", err
	}
	user, err := t.principals.User(name)
	return "User:" + user, err
}

// renew reads the files again, and uses their content if it is new. If a store is invalid, renew
// returns an error, and the listener keeps what it has of that one. The other is still renewed.
func (t *listenerTLS) renew(now time.Time) (changed bool, err error) {
	own, ownErr := t.keyFiles.Refresh(now)
	trusted, trustErr := t.trustFiles.Refresh(now)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.problem = errors.Join(ownErr, trustErr)
	own, trusted = cmp.Or(own, t.own), cmp.Or(trusted, t.trusted)
	if own == t.own && trusted == t.trusted {
		return false, t.problem
	}
	t.refusals.filesChanged(now, lacksAuthority(t.trusted.authorities, trusted.authorities) ||
		(len(t.own.keys) > 0 && hasOtherIdentity(t.own.keys[0].Leaf, own.keys[0].Leaf)))
	if trusted != t.trusted {
		t.clients.SetAuthorities(trusted.pool)
	}
	if lacksAuthority(trusted.authorities, t.trusted.authorities) {
		t.preceding = t.trusted.authorities
		t.gained = now
	}
	t.wasFit = t.wasFit || checkFitness(own.keys, t.host) == nil
	t.own = own
	t.trusted = trusted
	// The copy has no keys of session tickets, so no earlier session is resumed.
	t.current = t.options.Clone()
	t.current.Certificates = own.keys
	t.current.ClientCAs = trusted.pool
	return true, t.problem
}

// noteRefusal records a handshake that has failed for a certificate.
func (t *listenerTLS) noteRefusal(remote net.Addr, err error) {
	t.refusals.add(time.Now(), remote, err)
}

// watch makes files stand for a store.
func (s storeContent) watch(files *renewal.Files[parsedStore],
	parse func(storeContent, time.Time) (*parsedStore, error)) {
	files.Read = func() ([][]byte, error) {
		content, err := s.read()
		return [][]byte{content}, err
	}
	files.Parse = func(contents [][]byte, now time.Time) (*parsedStore, error) {
		read := s
		read.content = contents[0]
		return parse(read, now)
	}
}

func (t *listenerTLS) parseKeys(s storeContent, now time.Time) (*parsedStore, error) {
	if s.as == "" {
		return nil, fmt.Errorf("listeners: %s encrypts connections and has no certificate: set ssl.keystore.location "+
			"to a file with the broker's key and certificate (PEM, PKCS12 or JKS)", t.listener)
	}
	store, parsed, err := s.parse()
	if err != nil {
		return nil, err
	}
	keys, err := store.KeysFor(x509.ExtKeyUsageServerAuth)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s, err)
	}
	// Each client gets the first certificate that has its server name and an algorithm that it knows.
	isInvalid := func(key tls.Certificate) bool { return renewal.CheckValidity(key.Leaf, now) != nil }
	parsed.keys = slices.DeleteFunc(slices.Clone(keys), isInvalid)
	if len(parsed.keys) == 0 {
		return nil, fmt.Errorf("%s: %w", s, renewal.CheckValidity(keys[0].Leaf, now))
	}
	return parsed, nil
}

func (t *listenerTLS) parseAuthorities(s storeContent, _ time.Time) (*parsedStore, error) {
	if t.options.ClientAuth == tls.NoClientCert {
		return &parsedStore{}, nil
	}
	if s.as == "" {
		return nil, fmt.Errorf("ssl.client.auth: clients of %s present certificates: set ssl.truststore.location "+
			"to a file with the authorities that sign them", t.listener)
	}
	store, parsed, err := s.parse()
	if err != nil {
		return nil, err
	}
	parsed.pool, err = store.Pool(x509.ExtKeyUsageClientAuth)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s, err)
	}
	parsed.authorities = store.Authorities(x509.ExtKeyUsageClientAuth)
	return parsed, nil
}

// storeContent is a key store or a truststore as the settings give it.
type storeContent struct {
	// as is the name of the setting; empty if there is none.
	as string
	// file is empty if the setting has the content itself.
	file      string
	content   []byte
	passwords keystore.Passwords
	// passwordAs and keyPasswordAs are the names of the settings with the passwords.
	passwordAs, keyPasswordAs string
}

// String names the store in an error.
func (s storeContent) String() string {
	if s.file == "" {
		return s.as
	}
	return s.as + "=" + s.file
}

func (s storeContent) parse() (*keystore.Store, *parsedStore, error) {
	store, err := keystore.Parse(s.content, s.passwords)
	wrong, ofPassword := errors.AsType[*keystore.PasswordError](err)
	switch {
	case ofPassword && wrong.OfKey:
		return nil, nil, fmt.Errorf("%s, %s: %w", s.keyPasswordAs, s, err)
	case ofPassword:
		return nil, nil, fmt.Errorf("%s, %s: %w", s.passwordAs, s, err)
	case err != nil:
		return nil, nil, fmt.Errorf("%s: %w", s, err)
	}
	parsed := &parsedStore{source: cmp.Or(absolutePath(s.file), s.as)}
	for _, cause := range store.Skipped {
		parsed.skipped = append(parsed.skipped, fmt.Errorf("%s: %w", s, cause))
	}
	return store, parsed, nil
}

// store returns the settings of the "keystore" or the "truststore" of the listener.
func (t *listenerTLS) store(kind string) (s storeContent) {
	inline := map[string][]string{"keystore": {"ssl.keystore.key", "ssl.keystore.certificate.chain"}, "truststore": {"ssl.truststore.certificates"}}
	location := map[string]string{"keystore": "ssl.keystore.location", "truststore": "ssl.truststore.location"}
	password := map[string]string{"keystore": "ssl.keystore.password", "truststore": "ssl.truststore.password"}
	s.passwords.Store, s.passwordAs = t.layers.OfListener(t.listener, password[kind])
	s.passwords.Key, s.keyPasswordAs = t.layers.OfListener(t.listener, "ssl.key.password")
	s.passwords.WithoutKeys = kind == "truststore"
	file, as := t.layers.OfListener(t.listener, location[kind])
	ownFile := file != "" && as != location[kind] // it counts more than a text for all listeners
	for _, name := range inline[kind] {
		value, as := t.layers.OfListener(t.listener, name)
		if value != "" && (as != name || !ownFile) {
			s.content = append(s.content, value+"\n"...)
			s.as = cmp.Or(s.as, as)
		}
	}
	if s.as == "" && file != "" {
		s.as = as
		s.file = file
	}
	return s
}

// read returns the content of the store as it is now.
func (s storeContent) read() ([]byte, error) {
	if s.file == "" {
		return s.content, nil
	}
	if info, err := os.Stat(s.file); err == nil && info.IsDir() && !s.passwords.WithoutKeys {
		return readKeyDirectory(s.as, s.file)
	}
	content, err := readStoreFile(s.file)
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%s: there is no file %s", s.as, s.file)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.as, err)
	}
	return content, nil
}

// readKeyDirectory reads a key and its certificates as Kubernetes mounts them from a TLS Secret.
func readKeyDirectory(as, directory string) ([]byte, error) {
	key, keyErr := readStoreFile(filepath.Join(directory, "tls.key"))
	chain, err := readStoreFile(filepath.Join(directory, "tls.crt"))
	if err := cmp.Or(keyErr, err); err != nil {
		return nil, fmt.Errorf("%s is a directory, so it needs the files tls.key and tls.crt: %w", as, err)
	}
	return slices.Concat(key, []byte("\n"), chain), nil
}

// storeBytesMax is the largest key store or truststore. Java's own, with all public authorities,
// has a few hundred kilobytes.
const storeBytesMax = 16 << 20

func readStoreFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, storeBytesMax+1))
	if err == nil && len(content) > storeBytesMax {
		err = fmt.Errorf("%s is too large", path)
	}
	return content, err
}
