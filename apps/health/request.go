package health

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

const (
	// RequestTimeout is how long a node may take for one response.
	RequestTimeout = 5 * time.Second
	retryPause     = 100 * time.Millisecond
)

// needsTLS is the response of Go's HTTPS servers to a request without TLS.
const needsTLS = "Client sent an HTTP request to an HTTPS server."

// URL returns where to send the check. A typed address takes precedence over the check's own, and
// that over a node's variables.
func (c Check) URL(typed string) (*url.URL, error) {
	address, scheme := cmp.Or(typed, c.Address, os.Getenv("TROUPE_HTTP_LISTENER"), "localhost:9644"), "http://"
	nodeHasTLS := strings.HasSuffix(strings.ToUpper(os.Getenv("TROUPE_HTTP_SECURITY_PROTOCOL")), "SSL")
	if typed == "" && (c.HasTLS || (c.IsNode && nodeHasTLS)) {
		scheme = "https://"
	}
	if strings.Contains(address, "://") {
		scheme = ""
	}
	u, err := url.Parse(scheme + address)
	if err != nil || u.Port() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("%q is no address of an HTTP port: write HOST:PORT or https://HOST:PORT", address)
	}
	if u.Hostname() == "" || net.ParseIP(u.Hostname()).IsUnspecified() {
		u.Host = "localhost:" + u.Port()
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host, Path: c.Path}, nil
}

// Await returns the report of a program that is ready, or gets ready within the wait.
func Await(ctx context.Context, address *url.URL, wait time.Duration) (string, error) {
	for deadline := time.Now().Add(wait); ; {
		report, err := request(ctx, address)
		if err == nil || !time.Now().Before(deadline) || !delay.For(ctx, retryPause) {
			return report, err
		}
	}
}

// request returns the report of a node that is ready.
func request(ctx context.Context, address *url.URL) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	get, err := http.NewRequestWithContext(ctx, http.MethodGet, address.String(), nil)
	if err != nil {
		return "", err
	}
	// A node's certificate rarely names localhost, and the request has no secret.
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	response, err := transport.RoundTrip(get)
	if err != nil {
		return "", fmt.Errorf("nothing answers at %s (%w)", address, err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, 1<<10))
	report := strings.Join(strings.Fields(string(body)), " ")
	if address.Scheme == "http" && response.StatusCode == http.StatusBadRequest && report == needsTLS {
		return request(ctx, &url.URL{Scheme: "https", Host: address.Host, Path: address.Path})
	}
	if address.Path == WorkerPath && response.StatusCode == http.StatusUnauthorized {
		return "the worker has started; more details need a login", nil
	}
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s answers %s: %s", address, response.Status, report)
	}
	return report, err
}
