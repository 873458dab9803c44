package ssl

import (
	"crypto/tls"
	"testing"
)

// TestVersions checks the range of TLS's versions.
func TestVersions(t *testing.T) {
	if low, high, err := Versions([]string{"TLSv1.3", "TLSv1.2"}); low != tls.VersionTLS12 || high != tls.VersionTLS13 || err != nil {
		t.Errorf("%x, %x, %v", low, high, err)
	}
	if _, _, err := Versions([]string{"SSLv3"}); err == nil {
		t.Error("SSLv3 was accepted")
	}
}
