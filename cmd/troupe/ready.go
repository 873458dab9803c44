package main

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

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/node"
)

// readyTimeout is how long a node may take for one response.
const readyTimeout = 5 * time.Second

func newReady() *cobra.Command {
	var wait time.Duration
	c := &cobra.Command{
		Use: "ready [ADDRESS]", Short: "Check that a node accepts writes", Args: cobra.MaximumNArgs(1),
		Long: `Check that a node accepts writes. It requests /readyz, and ends with exit code 1 and the reason if the node is not ready.

ADDRESS is HOST:PORT of the node's HTTP port, or https://HOST:PORT. If it is not given, $TROUPE_HTTP_LISTENER and
$TROUPE_HTTP_SECURITY_PROTOCOL decide, or it is localhost:9644. The request has no login, and the certificate is not checked.`,
		Example: `  troupe ready
  troupe ready kafka2:9644 --wait 5m`,
		RunE: func(c *cobra.Command, args []string) error {
			address, err := readyURL(args)
			if err != nil {
				return err
			}
			deadline := time.Now().Add(wait)
			report, err := requestReady(c.Context(), address)
			for err != nil && time.Now().Before(deadline) {
				time.Sleep(retryPause)
				report, err = requestReady(c.Context(), address)
			}
			if err == nil {
				printEscaped(c.OutOrStdout(), "%s\n", report)
			}
			return err
		},
	}
	c.Flags().DurationVar(&wait, "wait", 0, "try again for this long while the node is not ready")
	return c
}

// readyURL returns the address of /readyz.
func readyURL(args []string) (*url.URL, error) {
	address, scheme := cmp.Or(os.Getenv(node.Variable("http.listener")), "localhost:9644"), "http://"
	if len(args) > 0 {
		address = args[0]
	} else if strings.HasSuffix(strings.ToUpper(os.Getenv(node.Variable("http.security.protocol"))), "SSL") {
		scheme = "https://"
	}
	if strings.Contains(address, "://") {
		scheme = ""
	}
	u, err := url.Parse(scheme + address)
	if err != nil || u.Port() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, usagef("%q is no address of an HTTP port: write HOST:PORT or https://HOST:PORT", address)
	}
	if u.Hostname() == "" || net.ParseIP(u.Hostname()).IsUnspecified() {
		u.Host = "localhost:" + u.Port()
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host, Path: "/readyz"}, nil
}

// requestReady returns the report of a node that is ready.
func requestReady(ctx context.Context, address *url.URL) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address.String(), nil)
	if err != nil {
		return "", err
	}
	// A node's certificate rarely names localhost, and the request has no secret.
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return "", fmt.Errorf("no node answers at %s (%w)", address, err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, 1<<10))
	report := strings.Join(strings.Fields(string(body)), " ")
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s answers %s: %s", address, response.Status, report)
	}
	return report, err
}
