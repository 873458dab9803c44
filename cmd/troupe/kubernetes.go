package main

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/health"
	"github.com/troupe-broker/troupe/apps/kubernetes"
	"github.com/troupe-broker/troupe/apps/kubernetes/api"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/sdk"
)

func newKubernetes() *cobra.Command {
	return commandGroup("kubernetes", "Commands that the Helm chart runs inside its pods", `  troupe kubernetes operate troupe -b troupe:9092
  troupe kubernetes prepare-scale troupe 3`, newKubernetesOperate(), newKubernetesPrepareScale(),
		newKubernetesConfigure(), newKubernetesRestore(), newKubernetesAwaitRestore(), newKubernetesRecover())
}

// statusLines returns a function that prints a line with the time.
func statusLines(c *cobra.Command) func(string) {
	return func(status string) {
		printEscaped(c.OutOrStdout(), "%s %s\n", time.Now().UTC().Format(time.RFC3339), status)
	}
}

func newKubernetesOperate() *cobra.Command {
	var b clusterAddress
	var listen, release, users string
	var restore kubernetes.RestoreWatch
	var recovery kubernetes.Recovery
	c := &cobra.Command{
		Use: "operate STATEFULSET", Short: "Run safe rolling restarts and scale-downs for a StatefulSet", Args: cobra.ExactArgs(1),
		Long: `Restart the outdated pods of a StatefulSet one at a time, and only when that stops no writes. Drain nodes before a scale-down,
and remove them afterwards. The StatefulSet must have the update strategy OnDelete. See docs/operate/kubernetes.md.`,
		Example: "  troupe kubernetes operate troupe -b troupe:9092",
		RunE: func(c *cobra.Command, args []string) error {
			client, err := api.InCluster()
			if err != nil {
				return err
			}
			memory.WarnOfShortfall(slog.Default(), "the operator", shares.OperatorNeeds)
			operator := &kubernetes.Operator{API: client, Name: args[0], Release: release, NewClient: b.newClient, Report: statusLines(c)}
			operator.Restore = restore
			operator.Recovery = recovery
			if users != "" {
				operator.Users = &kubernetes.Users{File: users, LogIn: b.tryPassword}
			}
			b.followListeners(c.Context(), operator)
			listener, err := net.Listen("tcp", listen)
			if err != nil {
				return err
			}
			probes := &http.Server{Handler: operator, ReadTimeout: health.RequestTimeout,
				WriteTimeout: health.RequestTimeout}
			defer probes.Close()
			go probes.Serve(listener) // a failure shows in the liveness probe
			operator.Run(stopOnSignal(c.Context(), c.ErrOrStderr(), nil))
			return nil
		},
	}
	b.flag(c)
	c.Flags().StringVar(&listen, "listen", ":9646", "where to serve /healthz and /readyz, `HOST:PORT`")
	c.Flags().StringVar(&release, "release", "", "the `value` that the annotation troupe/release must have before /readyz succeeds")
	c.Flags().StringVar(&users, "users", "", "a JSON `file` with the users and ACLs to keep up to date")
	c.Flags().StringVar(&restore.Name, "restore", "", "the `name` of a restore that must finish before /readyz succeeds")
	c.Flags().BoolVar(&restore.IsWhole, "restore-whole", false, "update the users only after that restore")
	c.Flags().StringVar(&recovery.Name, "recovery", "", "plan the recovery of a lost quorum, once for each `name`")
	c.Flags().StringVar(&recovery.Confirm, "recovery-confirm", "", "execute the recovery's plan if it has this `code`")
	return c
}

// tryPassword logs in to the cluster as another user.
func (b *clusterAddress) tryPassword(ctx context.Context, name, password string) error {
	s, err := b.settings()
	if err != nil {
		return err
	}
	properties := maps.Clone(s.properties)
	maps.Copy(properties, map[string]string{"sasl.username": name, "sasl.password": password})
	options, err := sdk.OptionsWith(s.address, properties)
	if err != nil {
		return err
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	return sdk.Ping(ctx, client)
}

func newKubernetesPrepareScale() *cobra.Command {
	return &cobra.Command{
		Use: "prepare-scale STATEFULSET NODES", Short: "Drain the nodes that a scale-down will remove", Args: cobra.ExactArgs(2),
		Long: `Ask the operator to drain all but the first NODES nodes, and wait until the replica count can be lowered. The exit code is 1 if
the operator refuses. With the current count or more, the command cancels an earlier drain.`,
		Example: "  troupe kubernetes prepare-scale troupe 3",
		RunE: func(c *cobra.Command, args []string) error {
			nodes, err := strconv.ParseUint(args[1], 10, 31)
			if err != nil || nodes == 0 {
				return usagef("%q is not a number of nodes: write 1 or more", args[1])
			}
			client, err := api.InCluster()
			if err != nil {
				return err
			}
			return kubernetes.PrepareScale(c.Context(), client, args[0], int32(nodes), statusLines(c))
		},
	}
}

func newKubernetesConfigure() *cobra.Command {
	var p kubernetes.Place
	c := &cobra.Command{
		Use: "configure FROM TO", Short: "Write the configuration file of a node's pod", Args: cobra.ExactArgs(2),
		Long:    "Copy the properties file FROM to TO, and add the pod's node.id, bootstrap.expect, broker.rack and advertised.listeners.",
		Example: "  troupe kubernetes configure common.properties node.properties --pod troupe-0 --advertise INTERNAL://troupe-0.troupe-nodes:9092",
		RunE: func(c *cobra.Command, args []string) error {
			if p.Pod == "" || p.Advertise == "" || p.RackLabel != "" && p.Machine == "" {
				return usagef("--pod and --advertise are required, and --rack-label needs --machine")
			}
			return p.Configure(c.Context(), args[0], args[1], statusLines(c))
		},
	}
	f := c.Flags()
	f.StringVar(&p.Pod, "pod", "", "the pod's `name`; its number becomes node.id")
	f.StringVar(&p.Machine, "machine", "", "the `name` of the Kubernetes node that runs the pod")
	f.Int32Var(&p.Founders, "founders", 3, "the `number` of pods that create the cluster together")
	f.StringVar(&p.RackLabel, "rack-label", "", "the `label` of the Kubernetes node that becomes broker.rack")
	f.StringVar(&p.Advertise, "advertise", "", "the advertised `listeners` inside Kubernetes")
	f.StringVar(&p.ExternalService, "external-service", "", "the `name` of the Service whose address the listener EXTERNAL advertises")
	f.StringVar(&p.ExternalHost, "external-host", "", "a host `name` to advertise instead of that Service's address")
	return c
}
