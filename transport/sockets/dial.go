package sockets

import (
	"context"
	"crypto/tls"
	"net"
)

// DialTLS is like [tls.Dialer], with a [RecordBuffer] for [Wrap] below the connection.
func DialTLS(ctx context.Context, address string, config *tls.Config) (net.Conn, error) {
	plain, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	if config.ServerName == "" {
		config = config.Clone()
		config.ServerName, _, _ = net.SplitHostPort(address) // it has been dialed
	}
	raw, err := plain.(*net.TCPConn).SyscallConn()
	secure := tls.Client(NewRecordBuffer(plain, raw), config)
	if err == nil {
		err = secure.HandshakeContext(ctx)
	}
	if err != nil {
		plain.Close()
		return nil, err
	}
	return secure, nil
}
