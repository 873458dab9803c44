package keystore

import (
	"bytes"
	"crypto/hmac"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
)

// PKCS12 is RFC 7292. Go's libraries for it read either one key with its chain, or trusted
// certificates only. keytool puts any number of both into one file.

// Object identifiers of PKCS12.
const (
	oidData          = "1.2.840.113549.1.7.1"
	oidEncryptedData = "1.2.840.113549.1.7.6"
	oidKeyBag        = "1.2.840.113549.1.12.10.1.1"
	oidShroudedBag   = "1.2.840.113549.1.12.10.1.2"
	oidCertBag       = "1.2.840.113549.1.12.10.1.3"
	oidLocalKeyID    = "1.2.840.113549.1.9.21"
	oidPBMAC1        = "1.2.840.113549.1.5.14"
	// oidJavaTrusted is the attribute with which Java marks a trusted certificate.
	oidJavaTrusted = "2.16.840.1.113894.746875.1.1"
)

var errMalformedPKCS12 = errors.New("the PKCS12 store cannot be read: it is damaged or incomplete, or has another format")

// bag is an entry of a PKCS12 store.
type bag element

func (b bag) kind() string   { return element(b).at(0).oid() }
func (b bag) value() element { return element(b).at(1, 0) }

// attribute returns the value of an attribute, or the zero element.
func (b bag) attribute(id string) element {
	for _, a := range element(b).at(2).children {
		if a.at(0).oid() == id {
			return a.at(1, 0)
		}
	}
	return element{}
}

func (s *Store) parsePKCS12(content []byte, p Passwords) error {
	bags, err := openPKCS12(content, p.Store)
	if err != nil {
		return err
	}
	keys := slices.DeleteFunc(slices.Clone(bags), func(b bag) bool { return b.kind() != oidKeyBag && b.kind() != oidShroudedBag })
	// A key and its certificate have the same id. These certificates come first.
	var own, others []*x509.Certificate
	for i, b := range bags {
		if b.kind() != oidCertBag {
			continue
		}
		c := s.readCertificate(fmt.Sprintf("the certificate in entry %d", i+1), b.value().at(1, 0).octets())
		if c == nil {
			continue
		}
		id := b.attribute(oidLocalKeyID).octets()
		ofKey := id != nil && slices.ContainsFunc(keys, func(key bag) bool { return bytes.Equal(key.attribute(oidLocalKeyID).octets(), id) })
		if ofKey {
			own = append(own, c)
		} else {
			others = append(others, c)
		}
		// OpenSSL marks nothing, and a store without keys can only be meant as a trust store.
		if ofKey || len(keys) == 0 || b.attribute(oidJavaTrusted).raw != nil {
			s.Trusted = append(s.Trusted, c)
		}
	}
	if p.WithoutKeys {
		return nil
	}
	return s.addPKCS12Keys(keys, append(own, others...), p)
}

func (s *Store) addPKCS12Keys(keys []bag, certificates []*x509.Certificate, p Passwords) (err error) {
	for _, key := range keys {
		der := key.value().raw
		if key.kind() == oidShroudedBag {
			der, err = p.decryptPKCS8(key.value())
		}
		if err != nil {
			return err
		}
		if err := s.addKey(der, certificates); err != nil {
			return err
		}
	}
	return nil
}

// openPKCS12 checks and decrypts a store, and returns its entries.
func openPKCS12(content []byte, password string) (bags []bag, err error) {
	file := parseBER(content)
	signed := file.at(1, 1, 0).octets()
	if file.at(0).number() != 3 || file.at(1, 0).oid() != oidData || !isSequence(signed) {
		return nil, errMalformedPKCS12
	}
	if mac := file.at(2); mac.raw != nil && password != "" {
		if err := verifyMAC(mac, signed, password); err != nil {
			return nil, err
		}
	}
	for _, part := range parseBER(signed).children {
		data := part.at(1, 0).octets()
		if part.at(0).oid() == oidEncryptedData {
			encrypted := part.at(1, 0, 1)
			data, err = decrypt(encrypted.at(1), encrypted.at(2).octets(), password)
		}
		switch {
		case errors.Is(err, errDecryption):
			return nil, &PasswordError{Missing: password == ""}
		case err != nil:
			return nil, fmt.Errorf("the PKCS12 store cannot be read: %w", err)
		case !isSequence(data):
			return nil, errMalformedPKCS12
		}
		for _, e := range parseBER(data).children {
			bags = append(bags, bag(e))
		}
	}
	return bags, nil
}

// verifyMAC checks the password of a store, and that its content is unchanged.
func verifyMAC(mac element, signed []byte, password string) (err error) {
	algorithm := mac.at(0, 0)
	id, parameters := algorithm.at(0).oid(), algorithm.at(1)
	modern := id == oidPBMAC1 // RFC 9879
	if modern {
		id = parameters.at(1, 0).oid()
	}
	hash, ok := hashes[id]
	if !ok {
		return fmt.Errorf("the PKCS12 store cannot be read: %w", errAlgorithm(id))
	}
	var key []byte
	if modern {
		// A short key could be guessed, and would fit any password.
		key, err = deriveKey(parameters.at(0), password, min(max(parameters.at(0, 1, 2).number(), 20), 64))
	} else {
		key = derivePKCS12(hash, bmpString(password), mac.at(1).octets(), mac.at(2).number(), forMAC, hash().Size())
	}
	if err != nil {
		return fmt.Errorf("the PKCS12 store cannot be read: %w", err)
	}
	sum := hmac.New(hash, key)
	sum.Write(signed)
	if !hmac.Equal(sum.Sum(nil), mac.at(0, 1).octets()) {
		return &PasswordError{}
	}
	return nil
}
