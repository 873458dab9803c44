package renewal

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"
)

// Port names the PEM files of an HTTPS port. They are read for each connection.
type Port struct {
	// Flags are the options that name Certificate and Key, for errors.
	Flags string
	// Key is empty if the certificate's file has it.
	Certificate, Key string
	// Authorities sign the certificates that clients must present; empty: they need none.
	Authorities, AuthoritiesFlag string
	// ReadFile replaces os.ReadFile, unless it is nil.
	ReadFile func(path string) ([]byte, error)
	Log      *slog.Logger
}

// Config returns the configuration of the port. While the file of the authorities is wrong, no
// client is let in, since its change may have removed one.
func (p Port) Config() (*tls.Config, error) {
	own, err := p.watch(p.Flags, parseKeys, p.Certificate, cmp.Or(p.Key, p.Certificate))
	var trusted *Files[TLS]
	if err == nil && p.Authorities != "" {
		trusted, err = p.watch(p.AuthoritiesFlag, parseAuthorities, p.Authorities)
	}
	if err != nil {
		return nil, err
	}
	return &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		keys, _ := own.Refresh(time.Now()) // the last good ones serve
		config := &tls.Config{Certificates: keys.Config.Certificates, SessionTicketsDisabled: true}
		if trusted == nil {
			return config, nil
		}
		authorities, err := trusted.Refresh(time.Now())
		config.ClientAuth = tls.RequireAndVerifyClientCert
		config.ClientCAs = authorities.Config.ClientCAs
		return config, err
	}}, nil
}

func (p Port) watch(flags string, parse func([][]byte, time.Time) (*TLS, error), paths ...string) (*Files[TLS], error) {
	read := p.ReadFile
	if read == nil {
		read = os.ReadFile
	}
	distinct := slices.Compact(slices.Clone(paths))
	f := &Files[TLS]{Name: flags + " " + strings.Join(distinct, " and "), Read: Reader(read, paths...), Parse: parse,
		Log: cmp.Or(p.Log, slog.Default())}
	_, err := Monitor(f, distinct)
	return f, err
}

func parseKeys(contents [][]byte, now time.Time) (*TLS, error) {
	if bytes.Contains(contents[1], []byte("ENCRYPTED")) {
		return nil, errors.New("the key has a password: save it without one, with openssl pkey")
	}
	pair, err := tls.X509KeyPair(contents[0], contents[1])
	if err != nil {
		return nil, fmt.Errorf("%w: name PEM files of a certificate and its key", err)
	}
	return &TLS{Config: &tls.Config{Certificates: []tls.Certificate{pair}}}, CheckValidity(pair.Leaf, now)
}

func parseAuthorities(contents [][]byte, _ time.Time) (*TLS, error) {
	t := &TLS{Config: &tls.Config{ClientCAs: x509.NewCertPool()}}
	for block, rest := pem.Decode(contents[0]); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" {
			t.Config.ClientCAs.AddCert(c)
			t.Authorities = append(t.Authorities, c)
		}
	}
	if len(t.Authorities) == 0 {
		return nil, errors.New("it has no certificate in PEM format")
	}
	return t, nil
}

// CheckValidity returns an error if a certificate has expired, or is not valid yet.
func CheckValidity(c *x509.Certificate, now time.Time) error {
	if now.After(c.NotAfter) {
		return fmt.Errorf("the certificate has expired at %s: renew it", c.NotAfter.UTC().Format(time.RFC3339))
	}
	if now.Before(c.NotBefore) {
		return fmt.Errorf("the certificate is valid only from %s: check the clock",
			c.NotBefore.UTC().Format(time.RFC3339))
	}
	return nil
}
