package postgres

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// SSLModes returns the values of sslmode.
func SSLModes() []string {
	return []string{"disable", "allow", "prefer", "require", "verify-ca", "verify-full"}
}

// tlsConfigs returns those to try for a host, in order. nil is a connection without TLS.
func (s *Server) tlsConfigs(host string) ([]*tls.Config, error) {
	mode := cmp.Or(s.SSLMode.Text, "prefer")
	if !slices.Contains(SSLModes(), mode) {
		return nil, connect.Invalid(s.SSLMode.Setting, "sslmode must be %s", strings.Join(SSLModes(), " or "))
	}
	if mode == "disable" {
		return []*tls.Config{nil}, nil
	}
	c := &tls.Config{ServerName: host, InsecureSkipVerify: mode != "verify-full"}
	if err := s.loadCertificates(c); err != nil {
		return nil, err
	}
	switch {
	case mode == "allow":
		return []*tls.Config{nil, c}, nil
	case mode == "prefer":
		return []*tls.Config{c, nil}, nil
	case mode == "verify-ca" && c.RootCAs == nil:
		return nil, connect.Invalid(s.RootCert.Setting, "sslmode verify-ca needs the certificate of the authority")
	case mode != "verify-full" && c.RootCAs != nil:
		c.VerifyConnection = func(state tls.ConnectionState) error { return verifyChain(state.PeerCertificates, c.RootCAs) }
	}
	return []*tls.Config{c}, nil
}

func (s *Server) loadCertificates(c *tls.Config) error {
	var files [3][]byte
	for i, path := range []Value{s.RootCert, s.Cert, s.Key} {
		if path.Text == "" {
			continue
		}
		content, err := s.Directories.ReadFile(path.Text)
		if err != nil {
			return connect.Invalid(path.Setting, "%v", err)
		}
		files[i] = content
	}
	if s.RootCert.Text != "" {
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(files[0]) {
			return connect.Invalid(s.RootCert.Setting, "%s has no certificate in PEM", s.RootCert.Text)
		}
	}
	if s.Cert.Text != "" || s.Key.Text != "" {
		if _, err := x509.ParsePKCS8PrivateKey(files[2]); err == nil { // the JDBC driver's format
			files[2] = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: files[2]})
		}
		pair, err := tls.X509KeyPair(files[1], files[2])
		if err != nil {
			return connect.Invalid(s.Key.Setting, "a certificate and its key are needed, in PEM or PKCS #8 and without a password: %v", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return nil
}

// verifyChain verifies a server's certificates, but not its name.
func verifyChain(chain []*x509.Certificate, roots *x509.CertPool) error {
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, certificate := range chain[1:] {
		options.Intermediates.AddCert(certificate)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}
	return nil
}
