package node

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/keystore"
	"github.com/troupe-broker/troupe/internal/renewal"
)

// The settings of TLS between nodes: all three, or none.
const (
	tlsCertificate = "cluster.tls.certificate"
	tlsKey         = "cluster.tls.key"
	tlsAuthority   = "cluster.tls.authority"
)

var tlsSettings = [...]string{tlsCertificate, tlsKey, tlsAuthority}

// Credentials are the certificate, the key and the authorities by which nodes authenticate each
// other, as clients and as servers. Their files are read again while the node runs (see renew). Nil
// credentials stand for plain TCP.
type Credentials struct {
	// files are in the order of tlsSettings.
	files [len(tlsSettings)]string
	// host is the name by which other nodes dial this one; empty if it is unknown.
	host        string
	keyFiles    renewal.Files[tls.Certificate]
	trustedFile renewal.Files[nodeAuthorities]
	trials      peerTrials

	// mu guards the fields below.
	mu sync.Mutex
	// current was made from key and trusted.
	current *tls.Config
	key     *tls.Certificate
	trusted *nodeAuthorities
	// problem is why a start would refuse the files as they were last read.
	problem error
	// onRenew are called with each new configuration.
	onRenew []func(*tls.Config) error
}

// nodeAuthorities is the content of cluster.tls.authority.
type nodeAuthorities struct {
	ofServers, ofClients *x509.CertPool
	all                  []*x509.Certificate
}

// clusterTLS reads the credentials; nil if none are configured. Invalid ones are refused here,
// rather than when the first connection fails.
func clusterTLS(l setting.Layers, advertised string) (*Credentials, error) {
	var files [len(tlsSettings)]string
	for i, name := range tlsSettings {
		files[i] = l.Text(name)
	}
	switch missing := slices.Index(files[:], ""); {
	case files == [len(tlsSettings)]string{}:
		return nil, nil
	case missing >= 0:
		return nil, fmt.Errorf("%s is not set: TLS between nodes needs %s, %s and %s",
			tlsSettings[missing], tlsCertificate, tlsKey, tlsAuthority)
	}
	return readCredentials(files, advertised)
}

func readCredentials(files [len(tlsSettings)]string, advertised string) (*Credentials, error) {
	c := &Credentials{files: files}
	if host, _, err := net.SplitHostPort(advertised); err == nil && !unspecified(host) {
		c.host = host
	}
	c.keyFiles.Name = fmt.Sprintf("%s=%s, %s=%s", tlsCertificate, files[0], tlsKey, files[1])
	c.keyFiles.Read = renewal.Reader(readStoreFile, files[0], files[1])
	c.keyFiles.Parse = parseNodeKey
	c.trustedFile.Name = tlsAuthority + "=" + files[2]
	c.trustedFile.Read = renewal.Reader(readStoreFile, files[2])
	c.trustedFile.Parse = parseNodeAuthorities
	_, err := c.renew(time.Now())
	return c, err
}

// Config returns the configuration for new connections; nil for plain TCP.
func (c *Credentials) Config() *tls.Config {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current
}

// renew reads the files again, and uses their content if it is new.
//
// They are replaced one after the other, perhaps with a pause. If other nodes would refuse the
// content, renew returns an error, and the node keeps its current credentials. It still takes
// the authorities alone, or the certificate alone, if that fits what it has.
func (c *Credentials) renew(now time.Time) (changed bool, err error) {
	if c == nil {
		return false, nil
	}
	key, keyErr := c.keyFiles.Refresh(now)
	trusted, trustErr := c.trustedFile.Refresh(now)
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.current
	c.problem = cmp.Or(keyErr, trustErr)
	if c.problem == nil {
		c.problem = c.use(key, trusted, now)
	}
	if before != nil && c.current == before { // the problem has the cause if these fail, too
		if trustErr == nil {
			_ = c.use(c.key, trusted, now)
		}
		if keyErr == nil {
			_ = c.use(key, c.trusted, now)
		}
	}
	return c.current != before, c.problem
}

// use replaces the current configuration if the parts are new and fit each other.
func (c *Credentials) use(key *tls.Certificate, trusted *nodeAuthorities, now time.Time) (err error) {
	if key == c.key && trusted == c.trusted {
		return nil
	}
	if err := c.verify(key, trusted, now); err != nil {
		return fmt.Errorf("%s=%s: other nodes would refuse it: %w", tlsCertificate, c.files[0], err)
	}
	c.key = key
	c.trusted = trusted
	c.current = &tls.Config{Certificates: []tls.Certificate{*key}, RootCAs: trusted.ofServers,
		ClientCAs: trusted.ofClients, ClientAuth: tls.RequireAndVerifyClientCert, MinVersion: tls.VersionTLS13}
	for _, use := range c.onRenew {
		err = errors.Join(err, use(c.current))
	}
	return err
}

// addOnRenew has use called with every configuration other than the given one: at once, if that is
// already out of date.
func (c *Credentials) addOnRenew(has *tls.Config, use func(*tls.Config) error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.onRenew = append(c.onRenew, use)
	if has == c.current {
		return nil
	}
	return use(c.current)
}

// serverConfig returns the configuration of a listener that stays open while the files change.
func (c *Credentials) serverConfig() *tls.Config {
	server := c.Config().Clone()
	server.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return c.Config(), nil }
	return server
}

func parseNodeKey(contents [][]byte, _ time.Time) (*tls.Certificate, error) {
	var keys []tls.Certificate
	own, err := keystore.Parse(bytes.Join(contents, []byte("\n")), keystore.Passwords{})
	if err == nil {
		keys, err = own.KeysFor(x509.ExtKeyUsageServerAuth)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: name PEM files of a certificate and its key", err)
	}
	return &keys[0], nil
}

func parseNodeAuthorities(contents [][]byte, _ time.Time) (*nodeAuthorities, error) {
	a := &nodeAuthorities{}
	store, err := keystore.Parse(contents[0], keystore.Passwords{WithoutKeys: true})
	if err == nil {
		a.all = store.Trusted
		a.ofServers, err = store.Pool(x509.ExtKeyUsageServerAuth)
	}
	if err == nil {
		a.ofClients, err = store.Pool(x509.ExtKeyUsageClientAuth)
	}
	if err != nil {
		return nil, fmt.Errorf("there is no certificate in it that can be used (%w): "+
			"name a PEM file of the nodes' authorities", err)
	}
	return a, nil
}

// verify makes the checks of another node with the same authorities. A node is server and client.
func (c *Credentials) verify(key *tls.Certificate, trusted *nodeAuthorities, now time.Time) error {
	if err := renewal.CheckValidity(key.Leaf, now); err != nil {
		return err
	}
	options := x509.VerifyOptions{Roots: trusted.ofServers, Intermediates: x509.NewCertPool(), CurrentTime: now}
	for _, cert := range renewal.Chains([]tls.Certificate{*key}) {
		options.Intermediates.AddCert(cert)
	}
	_, err := key.Leaf.Verify(options)
	if err == nil {
		options.Roots = trusted.ofClients
		options.KeyUsages = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
		_, err = key.Leaf.Verify(options)
	}
	if invalid, is := errors.AsType[x509.CertificateInvalidError](err); is && invalid.Reason == x509.IncompatibleUsage {
		return fmt.Errorf("%w: issue it for both server and client authentication", err)
	}
	if err != nil {
		return fmt.Errorf("%w: add its CA to %s on all nodes", err, tlsAuthority)
	}
	if err := key.Leaf.VerifyHostname(c.host); err != nil && c.host != "" {
		return fmt.Errorf("%w: issue it for %s, which this node advertises", err, c.host)
	}
	return nil
}
