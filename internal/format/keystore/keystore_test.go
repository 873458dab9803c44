package keystore

import (
	"crypto/x509"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The stores in testdata were made with keytool and openssl. All have the same certificate, except
// for those of testdata/make.sh.

func TestKeys(t *testing.T) {
	for name, p := range map[string]Passwords{
		"key.p12":     {Store: "storepass"},
		"openssl.p12": {Store: "storepass"},
		"key.jks":     {Store: "storepass", Key: "keypass"},
		"key.pem":     {Key: "keypass"},
	} {
		s, err := Parse(content(t, name), p)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if len(s.Keys) != 1 || s.Keys[0].Leaf.Subject.CommonName != "node" || s.Keys[0].PrivateKey == nil || len(s.Keys[0].Certificate) != 1 {
			t.Errorf("%s: %+v", name, s.Keys)
		}
	}
}

func TestTrustStores(t *testing.T) {
	for _, name := range []string{"trust.p12", "openssl-trust.p12", "trust.jks", "key.pem", "key.jks", "key.p12"} {
		s, err := Parse(content(t, name), Passwords{Store: "storepass", WithoutKeys: true})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if pool, err := s.Pool(x509.ExtKeyUsageServerAuth); err != nil || len(s.Trusted) != 1 || pool == nil {
			t.Errorf("%s: %+v, %v", name, s.Trusted, err)
		}
	}
}

// TestErrors checks that an error names the cause.
func TestErrors(t *testing.T) {
	for _, c := range []struct {
		name string
		Passwords
		want string
	}{
		{"key.p12", Passwords{Store: "wrong"}, "its password is another"},
		{"key.p12", Passwords{}, "it has a password, and none is given"},
		{"chain/dsa.p12", Passwords{Store: "wrong", WithoutKeys: true}, "its password is another"},
		{"chain/brainpool.crt", Passwords{}, "certificate 1 cannot be read"},
		{"trust.jks", Passwords{Store: "wrong"}, "probably because its password is another"},
		{"key.jks", Passwords{Store: "storepass"}, "node: the private key cannot be read, probably because its password is another"},
		{"key.pem", Passwords{}, "the private key is encrypted, and there is no password for it"},
		{"key.pem", Passwords{Key: "wrong"}, "probably because its password is another"},
	} {
		if _, err := Parse(content(t, c.name), c.Passwords); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %+v: the error is %v, want %q", c.name, c.Passwords, err, c.want)
		}
	}
	certificate, _, _ := strings.Cut(string(content(t, "key.pem"))[strings.Index(string(content(t, "key.pem")), "-----BEGIN CERT"):], "-----END")
	for text, want := range map[string]string{
		"":                 "it is empty",
		"hello":            "it is neither PEM nor PKCS12 nor JKS",
		"\xce\xce\xce\xce": "it is a JCEKS store: convert it",
		certificate:        "it has no complete certificate or key",
		"0\x80":            "the PKCS12 store cannot be read",
	} {
		if _, err := Parse([]byte(text), Passwords{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: the error is %v, want %q", text, err, want)
		}
	}
}

func TestEndlessHashing(t *testing.T) {
	defer func(before time.Duration) { patience = before }(patience)
	patience = time.Nanosecond
	if _, err := Parse(content(t, "key.p12"), Passwords{Store: "storepass"}); err == nil || !strings.Contains(err.Error(), "its password is hashed for more than") {
		t.Error(err)
	}
}

func content(t *testing.T, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return b
}
