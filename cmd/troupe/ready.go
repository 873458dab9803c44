package main

import (
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/health"
	"github.com/troupe-broker/troupe/internal/format/when"
)

func newReady() *cobra.Command {
	var wait, startWait time.Duration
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
			address, err := check.URL(strings.Join(args, ""))
			if err != nil {
				return usageError{err}
			}
			if check.IsStarting {
				wait = max(wait, startWait)
			}
			report, err := health.Await(c.Context(), address, wait)
			if err == nil {
				printEscaped(c.OutOrStdout(), "%s\n", report)
			}
			return err
		},
	}
	c.Flags().Var(when.Flag(&wait, 0), "wait", "try again for this long while the node is not ready")
	c.Flags().Var(when.Flag(&startWait, 0), "start-wait", "with --container: the same, but only in the program's first five minutes")
	c.Flags().BoolVar(&inContainer, "container", false, "check the node, worker or console that runs in this container")
	c.Flags().BoolVar(&isWorker, "worker", false, "check a connector worker instead of a node")
	c.MarkFlagsMutuallyExclusive("container", "worker")
	return c
}
