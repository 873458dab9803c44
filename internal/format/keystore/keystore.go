// Package keystore reads certificates and private keys from the files that Kafka's settings name:
// PEM, PKCS12 and JKS.
package keystore

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Store is the content of a file.
type Store struct {
	// Trusted are the certificates that a trust store stands for. In PEM these are all. In other
	// formats, Java trusts the certificate that belongs to a private key, too, but not its issuers.
	Trusted []*x509.Certificate
	// Keys have a private key with its certificate and those of the authorities that issued it.
	Keys []tls.Certificate
	// Skipped has the cause for each certificate or key that Go cannot use. It does not spoil the
	// other entries.
	Skipped []error

	// distrusted has the purposes for which a certificate of Trusted must not be trusted.
	distrusted map[*x509.Certificate][]x509.ExtKeyUsage
}

// Passwords open a store.
type Passwords struct {
	// Store is for the file as a whole. PEM has none. As in Java, a file that is not encrypted can
	// be read without it.
	Store string
	// Key is for the private keys. If it is empty or does not fit, the store's password is tried.
	Key string
	// WithoutKeys leaves out the private keys of a trust store, whose password may be unknown.
	WithoutKeys bool
}

// PasswordError is the error for a password that is missing or wrong.
type PasswordError struct {
	// OfKey is set for the password of a private key, and not for that of the store.
	OfKey bool
	// Missing is set if no password was given.
	Missing bool
}

func (e *PasswordError) Error() string {
	switch {
	case e.OfKey && e.Missing:
		return "the private key is encrypted, and there is no password for it"
	case e.OfKey:
		return "the private key cannot be read, probably because its password is another"
	case e.Missing:
		return "it has a password, and none is given"
	}
	return "it cannot be read, probably because its password is another"
}

// patience is how long Parse tries. The file sets how often its password is hashed, which takes
// hours if it is damaged there.
var patience = 20 * time.Second

// Parse reads a store. Its format follows from the content, as Java does it for PKCS12 and JKS.
func Parse(content []byte, p Passwords) (*Store, error) {
	s := &Store{distrusted: map[*x509.Certificate][]x509.ExtKeyUsage{}}
	done := make(chan error, 1)
	go func() { done <- s.parse(content, p) }()
	select {
	case err := <-done:
		if err != nil {
			return nil, err
		}
	case <-time.After(patience):
		return nil, fmt.Errorf("its password is hashed for more than %v: the file is damaged, or was made with too many iterations", patience)
	}
	if len(s.Trusted)+len(s.Keys) == 0 {
		return nil, s.lacks("it has no certificate and no key")
	}
	return s, nil
}

func (s *Store) parse(content []byte, p Passwords) error {
	switch {
	case bytes.HasPrefix(content, []byte{0xfe, 0xed, 0xfe, 0xed}):
		return s.parseJKS(content, p)
	case bytes.HasPrefix(content, []byte{0xce, 0xce, 0xce, 0xce}):
		return errors.New("it is a JCEKS store: convert it with 'keytool -importkeystore -deststoretype PKCS12'")
	case len(content) > 1 && content[0] == tagSequence && content[1] >= 0x80:
		if c, err := parseCertificate(content); err == nil { // as 'keytool -exportcert' writes it
			s.Trusted = append(s.Trusted, c)
			return nil
		}
		return s.parsePKCS12(content, p)
	case len(bytes.TrimSpace(content)) == 0:
		return errors.New("it is empty")
	}
	return s.parsePEM(content, p)
}

// Authorities returns the certificates that are trusted for a purpose: x509.ExtKeyUsageServerAuth
// or x509.ExtKeyUsageClientAuth.
func (s *Store) Authorities(purpose x509.ExtKeyUsage) []*x509.Certificate {
	return slices.DeleteFunc(slices.Clone(s.Trusted), func(c *x509.Certificate) bool { return slices.Contains(s.distrusted[c], purpose) })
}

// Pool returns the Authorities as a pool, and an error if there are none.
func (s *Store) Pool(purpose x509.ExtKeyUsage) (*x509.CertPool, error) {
	all := s.Authorities(purpose)
	if len(all) == 0 {
		return nil, s.lacks("it has no trusted certificate: add that of the authority")
	}
	pool := x509.NewCertPool()
	for _, c := range all {
		pool.AddCert(c)
	}
	return pool, nil
}

// KeysFor returns the keys, and an error if there are none. A store can have several aliases. Keys
// with a certificate for another purpose come after the others, and those of authorities last.
func (s *Store) KeysFor(purpose x509.ExtKeyUsage) ([]tls.Certificate, error) {
	if len(s.Keys) == 0 {
		return nil, s.lacks("there is no private key in it")
	}
	rank := func(key tls.Certificate) int {
		switch usage := key.Leaf.ExtKeyUsage; {
		case key.Leaf.IsCA:
			return 2
		case len(usage) > 0 && !slices.Contains(usage, purpose) && !slices.Contains(usage, x509.ExtKeyUsageAny):
			return 1
		}
		return 0
	}
	keys := slices.Clone(s.Keys)
	slices.SortStableFunc(keys, func(a, b tls.Certificate) int { return rank(a) - rank(b) })
	return keys, nil
}

// lacks returns the error for a store without an entry. A skipped one is the likelier cause.
func (s *Store) lacks(otherwise string) error {
	if len(s.Skipped) > 0 {
		return s.Skipped[0]
	}
	return errors.New(otherwise)
}
