package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"slices"
	"testing"
)

// TestDistinguishedName compares subjects with what Java prints.
func TestDistinguishedName(t *testing.T) {
	rest, err := os.ReadFile("testdata/names.pem")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`CN=alice,OU=R\+D,O=Acme\, Inc.,L=Munich,ST=Bavaria,C=DE`,
		`CN=Zoë \=\#\"\<\>\;\\ x,UID=u1,DC=example,DC=com`,
		`2.5.4.17=#0c0131,STREET=Main St 1,2.5.4.5=#13023132,1.2.840.113549.1.9.1=#16056140622e63,CN=a`,
		`CN=a+OU=c+UID=b,O=x`,
		`2.5.4.42=#0c03416e6e,2.5.4.12=#0c024472,CN=\ lead and trail\ `,
	} {
		var b *pem.Block
		b, rest = pem.Decode(rest)
		c, err := x509.ParseCertificate(b.Bytes)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := DistinguishedName(c.RawSubject); got != want || err != nil {
			t.Errorf("the name is %s, %v, want %s", got, err, want)
		}
	}
}

// TestPrincipalRules has the examples of Kafka's documentation, and wrong rules.
func TestPrincipalRules(t *testing.T) {
	rules, err := ParsePrincipalRules(`RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/, RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L , RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/L,DEFAULT`)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"CN=serviceuser,OU=ServiceUsers,O=Unknown,L=Unknown,ST=Unknown,C=Unknown": "serviceuser",
		"CN=adminUser,OU=Admin,O=Unknown,L=Unknown,ST=Unknown,C=Unknown":          "adminuser@admin",
		"O=x,cn=Bob": "bob",
		"OU=x":       "OU=x",
	} {
		if got, err := rules.User(name); got != want || err != nil {
			t.Errorf("%s is %s, %v, want %s", name, got, err, want)
		}
	}
	short, err := ParsePrincipalRules(`RULE:^CN=([^,]+).*$/$1/,DEFAULT`)
	if err != nil {
		t.Fatal(err)
	}
	if user, err := short.User("CN=anna,O=x"); user != "anna" || err != nil {
		t.Errorf("CN=anna,O=x is %s, %v", user, err)
	}
	if _, err := rules[:1].User("CN=x"); err == nil {
		t.Error("a name without a rule was accepted")
	}
	for _, wrong := range []string{"x", "RULE:a/b", "RULE:(/b/", "RULE:a/b/X", "DEFAULTRULE:a/b/", "RULE:a/$b/", "RULE:(a)/${b}/"} {
		if _, err := ParsePrincipalRules(wrong); err == nil {
			t.Errorf("%s was accepted", wrong)
		}
	}
	if rules, err := ParsePrincipalRules(" "); len(rules) != 0 || err != nil {
		t.Errorf("no rules: %v, %v", rules, err)
	}
}

// TestReplacements checks Java's escapes and references in the replacement of a rule.
func TestReplacements(t *testing.T) {
	for replacement, want := range map[string]string{
		`team\/$1`: "team/anna", `ACME\\$1`: `ACME\anna`, `$1\$`: "anna$", `\$1`: "$1", `$1_x`: "anna_x", `$10`: "anna0",
		`${unit}\.$1`: "sales.anna", `$1$3`: "anna$3", `$0`: "CN=anna,OU=sales",
	} {
		rules, err := ParsePrincipalRules(`RULE:^CN=(.*),OU=(?<unit>.*)$/` + replacement + "/")
		if err != nil {
			t.Fatal(err)
		}
		if got, err := rules.User("CN=anna,OU=sales"); got != want || err != nil {
			t.Errorf("%s gives %s, %v, want %s", replacement, got, err, want)
		}
	}
}

// TestCipherSuites checks Java's and OpenSSL's names.
func TestCipherSuites(t *testing.T) {
	ids, tls13, unknown := CipherSuites([]string{"TLS_AES_256_GCM_SHA384", "ecdhe-rsa-aes256-gcm-sha384", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "DHE-RSA-AES256-SHA"})
	if !slices.Equal(ids, []uint16{tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256}) || !tls13 || !slices.Equal(unknown, []string{"DHE-RSA-AES256-SHA"}) {
		t.Errorf("%v, %v, %v", ids, tls13, unknown)
	}
	for short, full := range openSSLNames {
		if ids, _, _ := CipherSuites([]string{short}); len(ids) != 1 {
			t.Errorf("Go does not have %s", full)
		}
	}
}

// FuzzNames reads arbitrary subjects and rules.
func FuzzNames(f *testing.F) {
	f.Add([]byte("\x30\x0c\x31\x0a\x30\x08\x06\x03\x55\x04\x03\x0c\x01a"), "RULE:^CN=(.*)$/$1/L,DEFAULT")
	f.Fuzz(func(t *testing.T, subject []byte, text string) {
		name, err := DistinguishedName(subject)
		if err != nil {
			return
		}
		if rules, err := ParsePrincipalRules(text); err == nil {
			rules.User(name)
		}
	})
}
