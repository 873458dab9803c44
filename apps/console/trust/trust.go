// Package trust loads the CA certificates with which the console verifies other servers.
package trust

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
)

// File returns a configuration that trusts only the certificates in a PEM file.
func File(name string) (*tls.Config, error) {
	content, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(content) {
		return nil, fmt.Errorf("%s contains no PEM certificate", name)
	}
	return &tls.Config{RootCAs: roots}, nil
}
