package keystore

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// readCertificate parses the certificate of an entry. It returns nil for one that is skipped.
func (s *Store) readCertificate(entry string, der []byte) *x509.Certificate {
	c, err := parseCertificate(der)
	if err != nil {
		s.Skipped = append(s.Skipped, fmt.Errorf("%s cannot be read: %w", entry, err))
	}
	return c
}

// parseCertificate also accepts a negative serial number, as Java and OpenSSL do. Package x509
// refuses it unless the main package of the program allows it.
func parseCertificate(der []byte) (*x509.Certificate, error) {
	c, err := x509.ParseCertificate(der)
	if err == nil {
		return c, nil
	}
	copied := bytes.Clone(der)
	signed := parseBER(copied).at(0)
	serial := signed.at(0)
	if serial.tag != tagInteger { // it is the version
		serial = signed.at(1)
	}
	if serial.tag != tagInteger || len(serial.content) == 0 || serial.content[0] < 0x80 {
		return nil, err
	}
	// The certificate refers to the parsed bytes, so it gets its own serial number back.
	first := serial.content[0]
	serial.content[0] = 1
	c, err = x509.ParseCertificate(copied)
	serial.content[0] = first
	return c, err
}

// unusableKeys are the algorithms of keys that keytool and OpenSSL make, and that Go's TLS lacks.
var unusableKeys = map[string]string{"1.2.840.10040.4.1": "DSA", "1.2.840.113549.1.1.10": "RSASSA-PSS", "1.3.101.113": "Ed448"}

// comparableKey is a public key of the standard library.
type comparableKey interface{ Equal(crypto.PublicKey) bool }

var _ = []comparableKey{(*rsa.PublicKey)(nil), (*ecdsa.PublicKey)(nil), ed25519.PublicKey(nil)}

// addKey adds a private key with its certificate, which is the first of all that belongs to it.
func (s *Store) addKey(der []byte, all []*x509.Certificate) error {
	key, err := parseKey(der)
	if err != nil {
		s.Skipped = slices.Insert(s.Skipped, 0, err)
		return nil
	}
	public, _ := key.Public().(comparableKey)
	own := slices.IndexFunc(all, func(c *x509.Certificate) bool { return public != nil && public.Equal(c.PublicKey) })
	if len(all) == 0 {
		return s.lacks("the private key has no certificate: put both into the same store")
	}
	if own < 0 {
		return s.lacks("no certificate belongs to the private key: put both into the same store")
	}
	joined := tls.Certificate{PrivateKey: key, Leaf: all[own]}
	for _, c := range chainOf(all[own], all) {
		joined.Certificate = append(joined.Certificate, c.Raw)
	}
	s.Keys = append(s.Keys, joined)
	return nil
}

// parseKey reads a key in PKCS8, or in OpenSSL's older forms for RSA and elliptic curves.
func parseKey(der []byte) (crypto.Signer, error) {
	var key any
	var err error
	switch second := parseBER(der).at(1); second.tag {
	case tagInteger:
		key, err = x509.ParsePKCS1PrivateKey(der)
	case tagOctets:
		key, err = x509.ParseECPrivateKey(der)
	default:
		if name, ok := unusableKeys[second.at(0).oid()]; ok {
			return nil, fmt.Errorf("the private key is for %s, which Go does not have: create one for RSA or EC (keytool -keyalg RSA)", name)
		}
		key, err = x509.ParsePKCS8PrivateKey(der)
	}
	signer, ok := key.(crypto.Signer)
	if err != nil || !ok {
		return nil, fmt.Errorf("the private key cannot be read: %w", cmp.Or(err, errors.New("it is not for signatures")))
	}
	return signer, nil
}

// chainOf returns a certificate and its issuers among all, each after one that it has issued.
func chainOf(leaf *x509.Certificate, all []*x509.Certificate) []*x509.Certificate {
	chain := []*x509.Certificate{leaf}
	for i := 0; i < len(chain); i++ {
		for _, c := range all {
			if issues(c, chain[i]) && !slices.ContainsFunc(chain, c.Equal) {
				chain = append(chain, c)
			}
		}
	}
	return chain
}

// issues compares names and key ids. The peer checks the signatures.
func issues(issuer, c *x509.Certificate) bool {
	if len(c.AuthorityKeyId) > 0 && len(issuer.SubjectKeyId) > 0 && !bytes.Equal(c.AuthorityKeyId, issuer.SubjectKeyId) {
		return false
	}
	return strings.EqualFold(issuer.Subject.String(), c.Issuer.String())
}

// errDecryption is the result of decrypting with a wrong password.
var errDecryption = errors.New("the password does not fit")

// decryptKey calls decrypt with the key's password, and then with the store's. keytool ignores
// -keypass for PKCS12, so settings often have a password that the key never got.
func (p Passwords) decryptKey(decrypt func(password string) ([]byte, error)) ([]byte, error) {
	for _, password := range slices.Compact([]string{cmp.Or(p.Key, p.Store), p.Store}) {
		der, err := decrypt(password)
		if err == nil && isSequence(der) {
			return der, nil
		}
		if err != nil && !errors.Is(err, errDecryption) {
			return nil, fmt.Errorf("the private key cannot be read: %w", err)
		}
	}
	return nil, &PasswordError{OfKey: true, Missing: p.Key == "" && p.Store == ""}
}
