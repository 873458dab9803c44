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

	"github.com/troupe-broker/troupe/apps/health"
	"github.com/troupe-broker/troupe/internal/format/when"
	"github.com/troupe-broker/troupe/node"
)

// readyTimeout is how long a node may take for one response.
const readyTimeout = 5 * time.Second

// needsTLS is the response of Go's HTTPS servers to a request without TLS.
const needsTLS = "Client sent an HTTP request to an HTTPS server."

func newReady() *cobra.Command {
	var wait time.Duration
	var inContainer, isWorker bool
	c := &cobra.Command{
		Use: "ready [ADDRESS]", Short: "Check that a node or a connector worker is ready", Args: cobra.MaximumNArgs(1),
		Long: `Check that a node accepts writes. It requests /readyz, and exits with code 1 and the reason if the node is not ready.

ADDRESS is HOST:PORT of the node's HTTP port, or https://HOST:PORT. If it is not given, $TROUPE_HTTP_LISTENER and
$TROUPE_HTTP_SECURITY_PROTOCOL decide, or it is localhost:9644. If the port has TLS, the request is repeated with HTTPS.
It has no login, and the certificate is not checked.

--worker checks /health of a connector worker instead, by default at localhost:8083. A worker that asks for a login counts as ready.

--container is the health check of the container image. It finds the node, worker or console that runs in the container, and checks
the port on its command line. Any other command counts as healthy while it runs.`,
		Example: `  troupe ready
  troupe ready kafka2:9644 --wait 5m`,
		RunE: func(c *cobra.Command, args []string) error {
			check, isServer := health.Check{Path: "/readyz", IsNode: true}, true
			if isWorker {
				check = health.Check{Address: "localhost:8083", Path: health.WorkerPath}
			}
			if inContainer {
				check, isServer = health.Find(os.DirFS("/proc"))
			}
			if inContainer && len(args) > 0 {
				return usagef("--container finds the address itself: leave out %s", args[0])
			}
			if !isServer {
				fmt.Fprintln(c.OutOrStdout(), "no node, worker or console runs here, so there is nothing to check")
				return nil
			}
			address, err := readyURL(check, args)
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
	c.Flags().Var(when.Flag(&wait, 0), "wait", "try again for this long while the node is not ready")
	c.Flags().BoolVar(&inContainer, "container", false, "check the node, worker or console that runs in this container")
	c.Flags().BoolVar(&isWorker, "worker", false, "check a connector worker instead of a node")
	c.MarkFlagsMutuallyExclusive("container", "worker")
	return c
}

// readyURL returns the address of a check, or else that of the argument or the variables.
func readyURL(check health.Check, args []string) (*url.URL, error) {
	address, scheme := cmp.Or(check.Address, os.Getenv(node.Variable("http.listener")), "localhost:9644"), "http://"
	if len(args) > 0 {
		address = args[0]
	} else if check.HasTLS || check.IsNode && strings.HasSuffix(strings.ToUpper(os.Getenv(node.Variable("http.security.protocol"))), "SSL") {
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
	return &url.URL{Scheme: u.Scheme, Host: u.Host, Path: check.Path}, nil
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
		return "", fmt.Errorf("nothing answers at %s (%w)", address, err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, 1<<10))
	report := strings.Join(strings.Fields(string(body)), " ")
	if address.Scheme == "http" && response.StatusCode == http.StatusBadRequest && report == needsTLS {
		return requestReady(ctx, &url.URL{Scheme: "https", Host: address.Host, Path: address.Path})
	}
	if address.Path == health.WorkerPath && response.StatusCode == http.StatusUnauthorized {
		return "the worker has started; more details need a login", nil
	}
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s answers %s: %s", address, response.Status, report)
	}
	return report, err
}
