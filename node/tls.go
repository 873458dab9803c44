package node

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/keystore"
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

	// mu guards the fields below.
	mu sync.Mutex
	// content is that of the files from which current was made.
	content [len(tlsSettings)][]byte
	current *tls.Config
	// onRenew are called with each new configuration.
	onRenew []func(*tls.Config) error
}

// clusterTLS reads the credentials; nil if none are configured. Invalid ones are refused here,
// rather than when the first connection fails.
func clusterTLS(l setting.Layers) (*Credentials, error) {
	c, missing, given := &Credentials{}, "", false
	for i, name := range tlsSettings {
		c.files[i] = l.Text(name)
		if c.files[i] != "" {
			given = true
		} else if missing == "" {
			missing = name
		}
	}
	switch {
	case !given:
		return nil, nil
	case missing != "":
		return nil, fmt.Errorf("%s is not set: TLS between nodes needs %s, %s and %s", missing, tlsCertificate, tlsKey, tlsAuthority)
	}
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
	var content [len(tlsSettings)][]byte
	for i, file := range c.files {
		var unread error
		content[i], unread = os.ReadFile(file)
		if unread != nil && err == nil {
			err = fmt.Errorf("%s: %w", tlsSettings[i], unread)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.current
	if err == nil {
		err = c.use(content, now)
	}
	if err != nil && before != nil && c.current == before {
		// err has the cause if these fail, too.
		_ = c.use([...][]byte{c.content[0], c.content[1], content[2]}, now)
		_ = c.use([...][]byte{content[0], content[1], c.content[2]}, now)
	}
	return c.current != before, err
}

// use replaces the current configuration if the content is new and valid.
func (c *Credentials) use(content [len(tlsSettings)][]byte, now time.Time) error {
	if c.current != nil && slices.EqualFunc(content[:], c.content[:], bytes.Equal) {
		return nil
	}
	next, err := c.parse(content)
	if err == nil && c.current != nil && verifyChain(c.current, now) == nil {
		err = verifyChain(next, now)
	}
	if err != nil {
		return err
	}
	c.content = content
	c.current = next
	for _, use := range c.onRenew {
		err = errors.Join(err, use(next))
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

func (c *Credentials) parse(content [len(tlsSettings)][]byte) (*tls.Config, error) {
	config := &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert, MinVersion: tls.VersionTLS13}
	own, err := keystore.Parse(bytes.Join(content[:2], []byte("\n")), keystore.Passwords{})
	if err == nil {
		config.Certificates, err = own.KeysFor(x509.ExtKeyUsageServerAuth)
	}
	if err != nil {
		return nil, fmt.Errorf("%s=%s, %s=%s: %w: name PEM files of a certificate and its key", tlsCertificate, c.files[0], tlsKey, c.files[1], err)
	}
	trusted, err := keystore.Parse(content[2], keystore.Passwords{WithoutKeys: true})
	if err == nil {
		config.RootCAs, err = trusted.Pool(x509.ExtKeyUsageServerAuth)
	}
	if err == nil {
		config.ClientCAs, err = trusted.Pool(x509.ExtKeyUsageClientAuth)
	}
	if err != nil {
		return nil, fmt.Errorf("%s=%s: there is no certificate in it that can be used (%w): name a PEM file of the nodes' authorities",
			tlsAuthority, c.files[2], err)
	}
	config.Certificates = config.Certificates[:1]
	return config, nil
}

// verifyChain returns why other nodes with the same authorities would refuse this one; nil if they
// would not.
func verifyChain(c *tls.Config, now time.Time) error {
	chain, err := parseChain(c)
	if err != nil {
		return err
	}
	between := x509.NewCertPool()
	for _, one := range chain[1:] {
		between.AddCert(one)
	}
	_, err = chain[0].Verify(x509.VerifyOptions{Roots: c.RootCAs, Intermediates: between, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	return err
}

func parseChain(c *tls.Config) (all []*x509.Certificate, err error) {
	for _, der := range c.Certificates[0].Certificate {
		one, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	return all, nil
}
