package ssl

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Java and OpenSSL compare a host's name with the common name of a certificate that has no DNS
// names, and keytool makes such certificates. Go does not. A tls.Config alone cannot add that
// check, because its callbacks do not learn the host if that is an IP address.

// ForHost returns the configuration for one connection.
func ForHost(config *tls.Config, host string) *tls.Config {
	config = Current(config)
	one := config.Clone()
	one.ServerName = host
	if config.InsecureSkipVerify {
		return one
	}
	one.InsecureSkipVerify = true // VerifyConnection checks everything
	one.VerifyConnection = func(state tls.ConnectionState) error {
		chains, err := VerifyChain(state, config.RootCAs)
		if err != nil {
			return err
		}
		leaf := state.PeerCertificates[0]
		// The limits of an authority were checked against the DNS names only.
		limited := slices.ContainsFunc(slices.Concat(chains...), func(c *x509.Certificate) bool {
			return len(c.PermittedDNSDomains)+len(c.ExcludedDNSDomains) > 0
		})
		named := x509.Certificate{DNSNames: []string{leaf.Subject.CommonName}}
		if len(leaf.DNSNames) == 0 && !limited && named.VerifyHostname(host) == nil {
			return nil
		}
		return verificationError(state, leaf.VerifyHostname(host))
	}
	return one
}

// VerifyChain checks that a server's certificate is trusted, whatever its host name is.
func VerifyChain(state tls.ConnectionState, roots *x509.CertPool) ([][]*x509.Certificate, error) {
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, c := range state.PeerCertificates[1:] {
		options.Intermediates.AddCert(c)
	}
	chains, err := state.PeerCertificates[0].Verify(options)
	return chains, verificationError(state, err)
}

// verificationError wraps an error as package tls does for its own checks.
func verificationError(state tls.ConnectionState, err error) error {
	if err == nil {
		return nil
	}
	return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
}

// IsAlert reports whether the server has ended a connection with an alert of TLS, as it does when
// it refuses the client's certificate or versions.
func IsAlert(err error) bool {
	failed, ok := errors.AsType[*net.OpError](err)
	return ok && failed.Op == "remote error"
}

// Transport returns a transport for rare requests, which accepts common names. It keeps no
// connection open.
func Transport(config *tls.Config) http.RoundTripper { return transport{config} }

type transport struct{ config *tls.Config }

func (t transport) RoundTrip(q *http.Request) (*http.Response, error) {
	one := &http.Transport{TLSClientConfig: ForHost(t.config, q.URL.Hostname()), DisableKeepAlives: true,
		Proxy: http.ProxyFromEnvironment}
	return one.RoundTrip(q)
}

// KafkaOptions joins the options that a client's properties stand for with further ones. The
// connections of the result accept common names, unless the further options decide on dialing.
func KafkaOptions(configured, further []kgo.Opt) []kgo.Opt {
	joined := slices.Concat(configured, further)
	// Options can be read from a client only. This one connects to nobody.
	probe, err := kgo.NewClient(append(slices.Clip(configured), kgo.DisableClientMetrics())...)
	if err != nil {
		return joined
	}
	defer probe.Close()
	d := &dialer{}
	d.config, _ = probe.OptValue(kgo.DialTLSConfig).(*tls.Config)
	dialed := slices.Concat(configured, []kgo.Opt{kgo.DialTLSConfig(nil), kgo.Dialer(d.dial), kgo.WithHooks(d)}, further)
	// franz-go refuses a dialer beside TLS. So a further dialer cannot turn the encryption off.
	if d.config == nil || kgo.ValidateOpts(joined...) != nil || kgo.ValidateOpts(dialed...) != nil {
		return joined
	}
	return dialed
}

// dialer opens encrypted connections to brokers.
type dialer struct {
	config *tls.Config
	// timeout is the client's kgo.DialTimeout, which franz-go applies to its own dialer only.
	timeout atomic.Int64
}

// OnNewClient implements kgo.HookNewClient.
func (d *dialer) OnNewClient(client *kgo.Client) {
	timeout, _ := client.OptValue(kgo.DialTimeout).(time.Duration)
	d.timeout.Store(int64(timeout))
}

func (d *dialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	encrypted := tls.Dialer{NetDialer: &net.Dialer{Timeout: time.Duration(d.timeout.Load())},
		Config: ForHost(d.config, host)}
	return encrypted.DialContext(ctx, network, address)
}
