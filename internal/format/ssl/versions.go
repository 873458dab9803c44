package ssl

import (
	"crypto/tls"
	"fmt"
)

// protocols are Java's names of the versions of TLS.
var protocols = map[string]uint16{
	"TLSv1": tls.VersionTLS10, "TLSv1.1": tls.VersionTLS11, "TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13,
}

// Versions returns the lowest and the highest of some versions of TLS (ssl.enabled.protocols).
func Versions(names []string) (lowest, highest uint16, err error) {
	for _, name := range names {
		v, ok := protocols[name]
		if !ok {
			return 0, 0, fmt.Errorf("%q is not one of TLSv1.2, TLSv1.3 (and TLSv1, TLSv1.1, which are unsafe)", name)
		}
		if lowest == 0 || v < lowest {
			lowest = v
		}
		highest = max(highest, v)
	}
	return lowest, highest, nil
}
