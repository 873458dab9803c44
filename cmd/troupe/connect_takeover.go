package main

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/apps/connect/worker/takeover"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

type takeoverFlags struct {
	from     workerFlags
	set      []string
	isDryRun bool
}

func newConnectTakeover() *cobra.Command {
	var t takeoverFlags
	c := withWorker(&cobra.Command{
		Use: "takeover [CONNECTOR]...", Short: "Move connectors from Java's Kafka Connect, with their offsets",
		Long: `Move connectors from a cluster of Kafka Connect 3.5 or newer to Troupe's workers; without names, all of them.

The command first reports what would differ for each connector, and moves nothing if one is blocked. It then stops each connector on the
Java cluster, copies its configuration and offsets, and starts it on Troupe's workers. Java's connectors stay there, stopped.
A connector that does not run on Troupe's workers is resumed on the Java cluster.
If the Java cluster uses other brokers, the connectors' topics must be promoted copies in a mirror of those.
It is safe to run the command again. The exit code is 1 if a connector is blocked or cannot be moved.`,
		Example: `  troupe connect takeover --from http://connect-1:8083 --dry-run
  troupe connect takeover orders-cdc orders-sink --from http://connect-1:8083`,
	}, t.run)
	f, login := c.Flags(), &t.from.login
	login.password.flag = "--from-password-file"
	login.password.variable = "TROUPE_FROM_PASSWORD"
	f.StringVar(&t.from.url, "from", "", "the `URL` of a Java worker's REST API")
	f.StringVar(&login.ca, "from-ca", "", "the `file` with the CA certificate of the Java worker")
	f.StringVar(&login.cert, "from-cert", "", "the `file` with a client certificate for the Java worker")
	f.StringVar(&login.key, "from-key", "", "the `file` with that certificate's private key")
	f.StringVar(&login.user, "from-user", "", "the user `name` for the Java worker")
	f.StringVar(&login.password.file, "from-password-file", "", "the `file` with that user's password; otherwise $TROUPE_FROM_PASSWORD or a prompt")
	f.StringArrayVar(&t.set, "set", nil, "`NAME=VALUE` of a setting to replace in each connector that is moved")
	f.BoolVar(&t.isDryRun, "dry-run", false, "only report what would differ")
	return c
}

func (f *takeoverFlags) run(w workerCall, names []string) (err error) {
	if f.from.url == "" {
		return usagef("--from is required: give the URL of a Java worker, such as http://connect-1:8083")
	}
	t := &takeover.Takeover{Troupe: w.Client, Set: map[string]string{}}
	for _, pair := range f.set {
		name, value, isPair := strings.Cut(pair, "=")
		if !isPair {
			return usagef("--set %s: write NAME=VALUE", name)
		}
		t.Set[name] = value
	}
	t.Java, err = f.from.open(w.command)
	if err != nil {
		return usageError{errors.New(strings.NewReplacer("--url", "--from", "--from", "--from", "--", "--from-").Replace(err.Error()))}
	}
	defer t.Java.Close()
	connectors, err := t.Plan(w.ctx, names)
	if java, ok := errors.AsType[takeover.JavaError](err); ok && client.HasStatus(java.Cause, http.StatusUnauthorized) {
		return fmt.Errorf("%w: log in with --from-user", err)
	} else if err != nil {
		return err
	}
	w.printTakeover(connectors)
	if slices.ContainsFunc(connectors, func(c *takeover.Connector) bool { return c.Result == takeover.Blocked }) {
		err = errors.New("nothing was moved: fix the blocked connectors, or name the others")
	} else if !f.isDryRun {
		err = w.moveAll(t, connectors)
	}
	return errors.Join(err, w.printJSON(w.command.OutOrStdout(), connectors))
}

func (w workerCall) printTakeover(connectors []*takeover.Connector) {
	out := w.command.OutOrStdout()
	if len(connectors) == 0 {
		w.printf(out, "The Java cluster has no connectors.\n")
	}
	for _, c := range connectors {
		w.printf(out, "%s: %s\n  class    %s\n  state    %s\n  offsets  %d\n", c.Name, c.Result, c.Class, c.State, c.Offsets)
		for _, p := range c.Problems {
			w.printf(out, "  refused  %s: %s\n", p.Setting, p.Message)
		}
		for _, difference := range c.Differences {
			w.printf(out, "  differs  %s\n", difference)
		}
		for _, p := range c.Warnings {
			w.printf(out, "  ignored  %s: %s\n", p.Setting, p.Message)
		}
		w.printf(out, "\n")
	}
}

func (w workerCall) moveAll(t *takeover.Takeover, connectors []*takeover.Connector) error {
	ctx := stopOnSignal(w.ctx, w.command.ErrOrStderr(), nil)
	for _, c := range connectors {
		if c.Result == takeover.Ready {
			w.report(c.Name, "stopping it on the Java cluster")
			if err := t.Move(ctx, c); err != nil {
				return fmt.Errorf("connector %s: %w", c.Name, err)
			}
			w.report(c.Name, c.Result)
		}
		if c.State == worker.Stopped || c.State == worker.Paused {
			w.report(c.Name, "it is "+c.State+", and starts with: "+w.suggest("resume", c.Name))
		}
	}
	return nil
}
