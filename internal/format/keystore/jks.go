package keystore

import (
	"bytes"
	"crypto/sha1"
	"crypto/x509"
	"fmt"
	"slices"
	"unicode"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
)

func (s *Store) parseJKS(content []byte, p Passwords) error {
	all, err := loadJKS(content, p.Store)
	if err != nil {
		return err
	}
	for _, alias := range all.Aliases() {
		if all.IsTrustedCertificateEntry(alias) {
			err = s.addJKSCertificate(all, alias)
		} else {
			err = s.addJKSKey(all, alias, p)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", alias, err)
		}
	}
	return nil
}

// loadJKS reads the entries of a store. Its password serves only for the checksum at its end, and
// Java checks none without a password. The library always does, so it gets one that fits.
func loadJKS(content []byte, password string) (keystore.KeyStore, error) {
	unread := bytes.NewReader(content)
	_ = keystore.New().Load(unread, nil) // finds the end, after which a line end may follow
	content = content[:len(content)-unread.Len()]
	body := content[:max(len(content)-sha1.Size, 0)]
	checksum := func(password string) []byte {
		sum := sha1.Sum(slices.Concat(utf16BE(password), []byte("Mighty Aphrodite"), body))
		return sum[:]
	}
	all := keystore.New(keystore.WithOrderedAliases(), keystore.WithCaseExactAliases())
	if err := all.Load(bytes.NewReader(slices.Concat(body, checksum(""))), nil); err != nil {
		return all, fmt.Errorf("the JKS store cannot be read: %w", err)
	}
	if password != "" && !bytes.HasSuffix(content, checksum(password)) {
		return all, &PasswordError{}
	}
	return all, nil
}

func (s *Store) addJKSCertificate(all keystore.KeyStore, alias string) error {
	entry, err := all.GetTrustedCertificateEntry(alias)
	if err != nil {
		return err
	}
	if c := s.readCertificate("the certificate "+alias, entry.Certificate.Content); c != nil {
		s.Trusted = append(s.Trusted, c)
	}
	return nil
}

func (s *Store) addJKSKey(all keystore.KeyStore, alias string, p Passwords) error {
	found, err := all.GetPrivateKeyEntryCertificateChain(alias)
	if err != nil {
		return err
	}
	var chain []*x509.Certificate
	for i, one := range found {
		c := s.readCertificate("a certificate of "+alias, one.Content)
		if c == nil {
			continue
		}
		chain = append(chain, c)
		if i == 0 {
			s.Trusted = append(s.Trusted, c)
		}
	}
	if p.WithoutKeys {
		return nil
	}
	der, err := p.decryptKey(func(password string) ([]byte, error) {
		entry, err := all.GetPrivateKeyEntry(alias, latin1(password))
		if err != nil {
			return nil, errDecryption
		}
		return entry.PrivateKey, nil
	})
	if err != nil {
		return err
	}
	return s.addKey(der, chain)
}

// latin1 returns a byte for each character if that is possible, since the library takes each byte
// for one of Java's characters.
func latin1(password string) (encoded []byte) {
	for _, r := range password {
		if r > unicode.MaxLatin1 {
			return []byte(password)
		}
		encoded = append(encoded, byte(r))
	}
	return encoded
}
