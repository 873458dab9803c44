package tlsconfig

import (
	"strings"
	"testing"
)

func TestParseName(t *testing.T) {
	const bob = "CN=bob,O=Some Org,C=GB"
	for typed, want := range map[string]string{
		bob: bob, "CN=bob, O=Some Org, C=GB": bob, "C = GB, O = Some Org, CN = bob": bob,
		"cn=bob,o=Some Org,c=GB": bob, "/C=GB/O=Some Org/CN=bob": bob,
		"C=GB,CN=bob": "C=GB,CN=bob", `CN=a\ ,O=b\, Inc.+OU=c`: `CN=a\ ,O=b\, Inc.+OU=c`,
		"emailAddress=e@x,CN=eve": "1.2.840.113549.1.9.1=#1603654078,CN=eve", "2.5.4.5=#130131": "2.5.4.5=#130131",
		"": "", "ann": "", "/ops": "", "YW5u==": "", "CN=a,b": "",
	} {
		if parts, isName := ParseName(typed); strings.Join(parts, ",") != want || isName != (want != "") {
			t.Errorf("%q gives %q, want %q", typed, parts, want)
		}
	}
}
