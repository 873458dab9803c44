package keystore

import (
	"bytes"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// chainFiles returns files of testdata/make.sh, one after the other.
func chainFiles(t *testing.T, names ...string) (all []byte) {
	t.Helper()
	for _, name := range names {
		all = append(all, content(t, "chain/"+name)...)
	}
	return all
}

func mustParse(t *testing.T, content []byte, p Passwords) *Store {
	t.Helper()
	s, err := Parse(content, p)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func commonNames(all []*x509.Certificate) string {
	var names []string
	for _, c := range all {
		names = append(names, c.Subject.CommonName)
	}
	return strings.Join(names, " ")
}

// firstChain returns the names in the chain of the first key for a purpose.
func firstChain(t *testing.T, s *Store, purpose x509.ExtKeyUsage) string {
	t.Helper()
	keys, err := s.KeysFor(purpose)
	if err != nil {
		t.Fatal(err)
	}
	chain, err := x509.ParseCertificates(slices.Concat(keys[0].Certificate...))
	if err != nil {
		t.Fatal(err)
	}
	return commonNames(chain)
}

const brokerChain = "broker middle root"

// TestEncryptedPEM reads a key in each encryption, beside certificates in the wrong order.
func TestEncryptedPEM(t *testing.T) {
	keys, _ := filepath.Glob("testdata/chain/*.key")
	if len(keys) == 0 {
		t.Fatal("there are no keys")
	}
	for _, key := range keys {
		t.Run(filepath.Base(key), func(t *testing.T) {
			file := chainFiles(t, "root.crt", filepath.Base(key), "negative.crt", "broker.crt", "middle.crt")
			if got := firstChain(t, mustParse(t, file, Passwords{Key: "keypass"}), x509.ExtKeyUsageServerAuth); got != brokerChain {
				t.Errorf("the chain is %s", got)
			}
			_, err := Parse(file, Passwords{Key: "wrong"})
			if wrong, ok := errors.AsType[*PasswordError](err); !ok || !wrong.OfKey {
				t.Errorf("with a wrong password: %v", err)
			}
		})
	}
}

// TestPEMAsPeopleSaveIt reads the same blocks with other line ends and surroundings.
func TestPEMAsPeopleSaveIt(t *testing.T) {
	text := string(chainFiles(t, "traditional-aes256.key", "broker.crt", "middle.crt", "root.crt"))
	saved := []string{"\ufeff" + text, "0 s:CN=broker\n" + text, "\xfe\xff" + string(utf16BE(text)), strings.ReplaceAll(text, "-\n-", "--")}
	for _, end := range []string{"\r\n", "\r", "", " ", "\n    ", `\n`, " \\\n"} {
		saved = append(saved, strings.ReplaceAll(text, "\n", end))
	}
	for _, file := range saved {
		if got := firstChain(t, mustParse(t, []byte(file), Passwords{Key: "keypass"}), x509.ExtKeyUsageServerAuth); got != brokerChain {
			t.Errorf("%q: the chain is %s", file, got)
		}
	}
	for file, want := range map[string]string{
		text[:len(text)-50]:                        "block 4 ends in the midst",
		strings.Replace(text, "\nMII", "\n*II", 1): "is damaged",
	} {
		if _, err := Parse([]byte(file), Passwords{Key: "keypass"}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want %q", err, want)
		}
	}
}

// TestStores checks the key and the trusted certificates of each store. The issuers of a key are
// trusted only if they have an entry of their own.
func TestStores(t *testing.T) {
	for _, c := range []struct {
		name string
		Passwords
		trusted string
	}{
		{"legacy.p12", Passwords{Store: "storepass"}, "broker"},
		{"legacy.p12", Passwords{Store: "storepass", Key: "ignored by keytool"}, "broker"},
		{"empty-password.p12", Passwords{}, "broker"},
		{"unencrypted.p12", Passwords{Store: "changeit"}, "broker"},
		{"umlaut.p12", Passwords{Store: "störepass"}, "broker"},
		{"umlaut.jks", Passwords{Store: "störepass", Key: "käypass"}, "broker"},
		{"umlaut.jks", Passwords{Key: "käypass"}, "broker"},
		{"aliases.pkcs12", Passwords{Store: "storepass"}, "client broker root negative"},
		{"aliases.jks", Passwords{Store: "storepass"}, "client broker negative root"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := mustParse(t, append(chainFiles(t, c.name), '\n'), c.Passwords)
			if got := firstChain(t, s, x509.ExtKeyUsageServerAuth); got != brokerChain || commonNames(s.Trusted) != c.trusted {
				t.Errorf("the chain is %s, and trusted are %s", got, commonNames(s.Trusted))
			}
			if got := firstChain(t, s, x509.ExtKeyUsageClientAuth); len(s.Keys) > 1 && got != "client middle root" {
				t.Errorf("the chain of a client is %s", got)
			}
		})
	}
}

// inBER encodes a value with indefinite lengths, and its strings in two parts.
func inBER(e element) []byte {
	switch {
	case e.tag == tagOctets:
		parts := []byte{tagOctets | tagConstructed, 0x80}
		for part := range slices.Chunk(e.content, len(e.content)/2+1) {
			parts = append(binary.BigEndian.AppendUint16(append(parts, tagOctets, 0x82), uint16(len(part))), part...)
		}
		return append(parts, 0, 0)
	case e.tag&tagConstructed == 0:
		return e.raw
	}
	encoded := []byte{e.tag, 0x80}
	for _, child := range e.children {
		encoded = append(encoded, inBER(child)...)
	}
	return append(encoded, 0, 0)
}

func TestPKCS12InBER(t *testing.T) {
	file := inBER(parseBER(chainFiles(t, "legacy.p12")))
	if got := firstChain(t, mustParse(t, file, Passwords{Store: "storepass"}), x509.ExtKeyUsageServerAuth); got != brokerChain {
		t.Errorf("the chain is %s", got)
	}
}

// TestChangedStoresAreRefused checks that the password protects the parts that are not encrypted.
func TestChangedStoresAreRefused(t *testing.T) {
	for name, alias := range map[string][]byte{"aliases.jks": []byte("a-client"), "aliases.pkcs12": utf16BE("a-client")} {
		changed := bytes.Replace(chainFiles(t, name), alias, bytes.ToUpper(alias), 1)
		if _, err := Parse(changed, Passwords{Store: "storepass"}); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}

// TestDamagedPKCS12 changes and cuts a store at every byte. Its entries may get lost, but no
// reader may panic.
func TestDamagedPKCS12(t *testing.T) {
	file := chainFiles(t, "unencrypted.p12")
	for i := range file {
		if _, err := Parse(file[:i], Passwords{}); err == nil {
			t.Errorf("the first %d bytes were accepted", i)
		}
		changed := bytes.Clone(file)
		changed[i] ^= 0xa5
		if s, err := Parse(changed, Passwords{}); err == nil && len(s.Trusted)+len(s.Keys) == 0 {
			t.Errorf("byte %d: a store without content was accepted", i)
		}
	}
}

// TestAuthorities checks which certificates are trusted for servers, and for clients.
func TestAuthorities(t *testing.T) {
	for files, want := range map[string][2]string{
		"root.der":                            {"root", "root"},
		"negative.crt brainpool.crt root.crt": {"negative root", "negative root"},
		"for-servers.crt middle.crt":          {"root middle", "middle"},
		"not-for-servers.crt":                 {"", "root"},
		"umlaut.jks":                          {"broker", "broker"},
	} {
		s := mustParse(t, chainFiles(t, strings.Fields(files)...), Passwords{WithoutKeys: true})
		got := [2]string{commonNames(s.Authorities(x509.ExtKeyUsageServerAuth)), commonNames(s.Authorities(x509.ExtKeyUsageClientAuth))}
		if got != want || len(s.Skipped) != strings.Count(files, "brainpool") {
			t.Errorf("%s: trusted are %q, want %q; skipped: %v", files, got, want, s.Skipped)
		}
	}
	negative := mustParse(t, chainFiles(t, "negative.crt"), Passwords{}).Trusted[0]
	if err := negative.CheckSignatureFrom(negative); err != nil {
		t.Errorf("the certificate with a negative serial number is changed: %v", err)
	}
}

func TestDSAKeyIsNamed(t *testing.T) {
	_, err := mustParse(t, chainFiles(t, "dsa.p12"), Passwords{Store: "storepass"}).KeysFor(x509.ExtKeyUsageServerAuth)
	if err == nil || !strings.Contains(err.Error(), "the private key is for DSA") {
		t.Error(err)
	}
}
