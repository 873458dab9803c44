package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/node"
)

func newConfigMetrics() *cobra.Command {
	return &cobra.Command{
		Use: "metrics", Short: "Write the reference page of every metric (docs/metrics.md)", Args: cobra.NoArgs,
		Example: "  troupe config metrics > docs/metrics.md",
		RunE: func(c *cobra.Command, _ []string) error {
			writeMetrics(c.OutOrStdout())
			return nil
		},
	}
}

const metricsPreface = `# Metrics and health

<!-- Made by "troupe config metrics > docs/metrics.md" from the metrics themselves. -->

A broker serves HTTP at ` + "`http.listener`" + ` (` + "`--http`" + `, port 9644).

| path | response |
|---|---|
| ` + "`/healthz`" + ` | 200 while the process lives, also while it starts or waits for other nodes. Use it as the liveness probe. |
| ` + "`/readyz`" + ` | 200 while the node accepts writes, else 503 with the reason. Use it as the readiness probe. |
| ` + "`/metrics`" + ` | the metrics below, for Prometheus |
| ` + "`/jsz`, `/varz`" + ` | with a listener for NATS clients: [streams, consumers and traffic](nats.md#monitoring), as a NATS server shows them |

A node is not ready in these cases:

- It starts or stops.
- It does not reach the controller, or the controller has fenced it.
- Its disk is full or has failed.
- Some of its replicas have not caught up since it started.
- Every partition that it leads has fewer in-sync replicas than ` + "`min.insync.replicas`" + `. If only some have, the node stays ready and ` + "`/readyz`" + ` reports
  their number. Otherwise one restarting node would take the others out of service.

Nodes must find each other before they are ready. On Kubernetes, set ` + "`publishNotReadyAddresses: true`" + ` on the headless service.

## Alerts

| alert | expression |
|---|---|
| partitions have replicas that are not in sync | ` + "`sum(troupe_under_replicated_partitions) > 0`" + ` |
| writes with acks=all are refused | ` + "`sum(troupe_under_min_isr_partitions) > 0`" + ` |
| partitions have no leader | ` + "`max(troupe_leaderless_partitions) > 0`" + ` |
| no controller is active, or several are | ` + "`sum(troupe_active_controller) != 1`" + ` |
| a disk is nearly full | ` + "`troupe_disk_free_bytes / troupe_disk_size_bytes < 0.1`" + ` |
| a disk is full | ` + "`troupe_disk_full > 0`" + ` |
| a node accepts no writes | ` + "`troupe_ready == 0`" + ` |
| consumers fall behind | ` + "`sum by (group, topic) (troupe_group_lag) > 10000`" + ` |

Let the first, the second and the last condition hold for some minutes before the alert fires (` + "`for:`" + ` in Prometheus).

## All metrics

`

// writeMetrics writes a table of all metrics.
func writeMetrics(out io.Writer) {
	fmt.Fprint(out, metricsPreface, "| name | type | labels | meaning |\n|---|---|---|---|\n")
	for _, m := range node.Metrics() {
		fmt.Fprintf(out, "| `%s` | %s | %s | %s |\n", m.Name, m.Type, strings.Join(m.Labels, ", "), strings.ReplaceAll(m.Help, "|", "\\|"))
	}
}
