package ssl

import (
	"context"
	"crypto/tls"
	"net"
	"time"
)

// Dial opens one encrypted connection to a broker, within franz-go's default time. It accepts
// common names.
func Dial(ctx context.Context, config *tls.Config, network, address string) (net.Conn, error) {
	d := &dialer{config: config}
	d.timeout.Store(int64(10 * time.Second))
	return d.dial(ctx, network, address)
}
