// Package tlsconfig reads Kafka's settings about TLS: names of ciphers, and the rules for
// principals of client certificates.
package tlsconfig

import (
	"crypto/tls"
	"slices"
	"strings"
)

// openSSLNames are OpenSSL's names of the cipher suites before TLS 1.3.
var openSSLNames = map[string]string{
	"ECDHE-ECDSA-AES128-GCM-SHA256": "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
	"ECDHE-RSA-AES128-GCM-SHA256":   "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
	"ECDHE-ECDSA-AES256-GCM-SHA384": "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
	"ECDHE-RSA-AES256-GCM-SHA384":   "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
	"ECDHE-ECDSA-CHACHA20-POLY1305": "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
	"ECDHE-RSA-CHACHA20-POLY1305":   "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
	"ECDHE-ECDSA-AES128-SHA":        "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
	"ECDHE-RSA-AES128-SHA":          "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
	"ECDHE-ECDSA-AES256-SHA":        "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
	"ECDHE-RSA-AES256-SHA":          "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
}

// CipherSuites finds cipher suites by Java's or OpenSSL's names (ssl.cipher.suites). unknown lists
// those that Go does not have. Suites of TLS 1.3 are left out: Go always offers all three.
func CipherSuites(names []string) (ids []uint16, tls13 bool, unknown []string) {
	for _, name := range names {
		full := strings.ToUpper(name)
		if known, ok := openSSLNames[full]; ok {
			full = known
		}
		i := slices.IndexFunc(tls.CipherSuites(), func(s *tls.CipherSuite) bool { return s.Name == full })
		if i < 0 {
			unknown = append(unknown, name)
			continue
		}
		s := tls.CipherSuites()[i]
		if slices.Equal(s.SupportedVersions, []uint16{tls.VersionTLS13}) {
			tls13 = true
		} else {
			ids = append(ids, s.ID)
		}
	}
	return ids, tls13, unknown
}
