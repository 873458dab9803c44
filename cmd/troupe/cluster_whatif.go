package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func newClusterWhatIf() *cobra.Command {
	var b clientFlags
	var racks, nodes []string
	c := b.attach(&cobra.Command{
		Use: "what-if", Short: "Show what the loss of a rack or a node would stop", Args: cobra.NoArgs,
		Long: `Show what the loss of a rack or a node would stop: the majority of the metadata quorum, partitions, the coordinators of groups and
transactions, NATS consumers and the schema registry.
It also shows the traffic that each surviving node would get. It changes nothing.

All racks and nodes that the flags name are lost together. Without flags it shows the loss of each rack, or of each node if there
are no racks. It starts from the current state: nodes that are down stay down, and replicas that are out of sync do not count. Anything
that has stopped already is listed separately.

The exit code is 0 if nothing more would stop, 4 if some partitions would, and 5 if the whole cluster would. It is 1 if there is no
answer: the user needs DESCRIBE on the cluster, and DESCRIBE and DESCRIBE_CONFIGS on all topics.
See docs/operate/racks.md.`,
		Example: `  troupe cluster what-if
  troupe cluster what-if --rack eu-west-1a
  troupe cluster what-if --node 2 --node 5 && echo both can be stopped`,
		RunE: func(c *cobra.Command, _ []string) error {
			options, err := whatIfOptions(racks, nodes)
			if err != nil {
				return err
			}
			var forecast *admin.Forecast
			err = b.withOperator(c.Context(), func(client *admin.Client) (err error) {
				forecast, err = client.WhatIf(c.Context(), options)
				return withWhatIfRemedy(err)
			})
			if err == nil && b.json {
				err = b.printJSON(c.OutOrStdout(), forecast)
			} else if err == nil {
				err = drawForecast(c.OutOrStdout(), forecast, len(options.Losses) > 0)
			}
			if err != nil {
				return err
			}
			return forecastExit(forecast)
		},
	})
	c.Flags().StringArrayVar(&racks, "rack", nil, "simulate the loss of this `rack` (broker.rack); may be repeated")
	c.Flags().StringSliceVar(&nodes, "node", nil, "simulate the loss of this `node`; may be repeated")
	return c
}

func whatIfOptions(racks, nodes []string) (options admin.WhatIfOptions, err error) {
	loss := admin.Loss{Racks: racks}
	for _, typed := range nodes {
		id, err := nodeID(typed)
		if err != nil {
			return options, err
		}
		loss.Nodes = append(loss.Nodes, id)
	}
	if len(racks)+len(nodes) > 0 {
		options.Losses = []admin.Loss{loss}
	}
	return options, nil
}

func withWhatIfRemedy(err error) error {
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed), errors.Is(err, kerr.TopicAuthorizationFailed):
		return fmt.Errorf("%w: ask as another user, or grant the right with 'troupe acl allow'", err)
	case errors.Is(err, admin.ErrUnsettled):
		return fmt.Errorf("%w: try again, or see 'troupe doctor'", err)
	}
	return err
}

// forecastExit returns the exit code for the worst outage; nil if none stops anything.
func forecastExit(f *admin.Forecast) (exit error) {
	for i := range f.Outages {
		switch o := &f.Outages[i]; {
		case o.LosesMajority:
			return exitWith(exitCritical)
		case o.StopsAnything():
			exit = exitWith(exitWarning)
		}
	}
	return exit
}

// drawForecast prints one outage in detail, or a row for each.
func drawForecast(out io.Writer, f *admin.Forecast, inDetail bool) (err error) {
	if len(f.Present.Nodes) > 0 {
		fmt.Fprintf(out, "Down already: %s.\n", f.Present.Cause())
	}
	if f.Present.StopsAnything() {
		fmt.Fprintf(out, "Stopped already, and not counted below: %s. See 'troupe doctor'.\n", f.Present.Summary())
	}
	if len(f.Present.Nodes) > 0 || f.Present.StopsAnything() {
		fmt.Fprintln(out)
	}
	if inDetail {
		err = drawOutage(out, &f.Outages[0])
	} else {
		err = outagesTable(out, f.Outages)
	}
	err = errors.Join(err, trafficTable(out, f.Outages))
	for _, s := range f.NotChecked {
		fmt.Fprintf(out, "not checked: %s: %s\n", s.Check, s.Reason)
	}
	return err
}

// trafficTable prints what clients would send to each node that is left, unless all are idle.
func trafficTable(out io.Writer, outages []admin.Outage) error {
	isBusy := func(t admin.NodeTraffic) bool { return t.InAfter+t.OutAfter >= 1<<10 }
	if !slices.ContainsFunc(outages, func(o admin.Outage) bool { return slices.ContainsFunc(o.Traffic, isBusy) }) {
		return nil
	}
	fmt.Fprintln(out, "\nTraffic of clients in a second, on the nodes that are left:")
	return table(out, "LOSS NODE IN IN-AFTER OUT OUT-AFTER", func(row func(...any)) {
		for _, o := range outages {
			for _, t := range o.Traffic {
				row(o.Cause(), t.Node, text.Bytes(t.In), text.Bytes(t.InAfter),
					text.Bytes(t.Out), text.Bytes(t.OutAfter))
			}
		}
	})
}

func drawOutage(out io.Writer, o *admin.Outage) error {
	fmt.Fprintf(out, "The loss of %s would stop %s.\n", o.Cause(), o.Summary())
	for _, line := range o.Details() {
		fmt.Fprintln(out, "  - "+line)
	}
	var own, internal []admin.StoppedPartition
	for _, s := range o.Partitions {
		if strings.HasPrefix(s.Topic, "__") {
			internal = append(internal, s)
		} else {
			own = append(own, s)
		}
	}
	return drawFirst(out, painter(false), slices.Concat(own, internal), stoppedTable, "--json")
}

func stoppedTable(out io.Writer, list []admin.StoppedPartition) error {
	return table(out, "PARTITION REPLICAS IN-SYNC IN-SYNC-LEFT EFFECT", func(row func(...any)) {
		for i := range list {
			s := &list[i]
			row(s.Name(), joinInt32s(s.Replicas), joinInt32s(s.ISR), joinInt32s(s.InSyncLeft), string(s.Effect))
		}
	})
}

// outagesTable prints outages that are each of one rack, or each of one node.
func outagesTable(out io.Writer, outages []admin.Outage) error {
	head := "NODE"
	if len(outages) > 0 && len(outages[0].Racks) > 0 {
		head = "RACK NODES"
	}
	return table(out, head+" VOTERS-LEFT WOULD-STOP", func(row func(...any)) {
		for i := range outages {
			o, voters := &outages[i], "-"
			if o.Voters > 0 {
				voters = fmt.Sprintf("%d of %d", o.VotersLeft, o.Voters)
			}
			if len(o.Racks) > 0 {
				row(dash(o.Racks[0]), joinInt32s(o.Nodes), voters, o.Summary())
			} else {
				row(joinInt32s(o.Nodes), voters, o.Summary())
			}
		}
	})
}
