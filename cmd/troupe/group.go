package main

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func newGroup() *cobra.Command {
	return commandGroup("group", "Manage consumer groups, their offsets and their dead letters",
		`  troupe group describe billing
  troupe group reset billing --topic orders --to 1h --dry-run`,
		newGroupList(), newGroupDescribe(), newGroupReset(), newGroupSeek(), newGroupRedrive(), newGroupRemoveMember(),
		newGroupDeleteOffsets(), newGroupDelete())
}

// groupRow is a group in a list.
type groupRow struct {
	Group        string `json:"group"`
	State        string `json:"state"`
	ProtocolType string `json:"protocol_type"` // "consumer" for consumers
	Coordinator  int32  `json:"coordinator"`   // a node
	// GroupType is classic, consumer, share or streams; empty if it is unknown.
	GroupType string `json:"group_type"`
	// Lag is nil if it is unknown. If IsLagPartial is set, it lacks some partitions.
	Lag          *int64 `json:"lag"`
	IsLagPartial bool   `json:"lag_is_partial,omitempty"`
}

func newGroupList() *cobra.Command {
	var b clientFlags
	var states []string
	var withLag bool
	c := b.attach(&cobra.Command{
		Use: "list", Short: "List groups with state, coordinator and lag", Args: cobra.NoArgs,
		Long: `List groups with state, coordinator and lag.

TYPE is what the members are, such as consumer or connect. GROUP-TYPE is their protocol: classic, consumer (KIP-848),
share or streams. LAG is in records. It is - if it is unknown, and begins with >= if some partitions are unknown.`,
		Example: `  troupe group list
  troupe group list --state Empty --json`,
		RunE: connected(b.withClient, func(c *cobra.Command, client *kgo.Client, _ []string) error {
			listed, err := kadm.NewClient(client).ListGroups(c.Context(), states...)
			if err != nil {
				return err
			}
			if !withLag && !b.json && !isTerminal(c.OutOrStdout()) {
				return table(c.OutOrStdout(), "GROUP STATE TYPE COORDINATOR", func(row func(...any)) {
					for _, l := range listed.Sorted() {
						row(l.Group, l.State, dash(l.ProtocolType), l.Coordinator)
					}
				})
			}
			survey, err := admin.NewClient(client).Survey(c.Context(), admin.SurveyOptions{Groups: true})
			if err != nil {
				printEscaped(c.ErrOrStderr(), "troupe: the lag is unknown: %v\n", err)
				survey = &admin.Survey{}
			}
			rows := groupRows(listed, survey.Groups)
			const head = "GROUP STATE TYPE COORDINATOR GROUP-TYPE LAG"
			return b.print(c.OutOrStdout(), rows, head, func(row func(...any)) {
				for _, r := range rows {
					row(r.Group, r.State, dash(r.ProtocolType), r.Coordinator, dash(r.GroupType), r.lagText())
				}
			})
		}),
	})
	c.Flags().StringSliceVar(&states, "state", nil, "only groups in these `states`: Empty, PreparingRebalance, CompletingRebalance, Stable, Dead")
	c.Flags().BoolVar(&withLag, "lag", false, "print GROUP-TYPE and LAG even if the output is not a terminal")
	return c
}

func groupRows(listed kadm.ListedGroups, surveyed []*admin.Group) []groupRow {
	byName := map[string]*admin.Group{}
	for _, g := range surveyed {
		byName[g.Name] = g
	}
	rows := []groupRow{}
	for _, l := range listed.Sorted() {
		r := groupRow{Group: l.Group, State: l.State, ProtocolType: l.ProtocolType, Coordinator: l.Coordinator}
		if g := byName[l.Group]; g != nil {
			r.GroupType = g.Type
			isMeasured := g.Err == nil && len(g.Partitions) > 0 && !slices.ContainsFunc(g.Partitions, lacksLag)
			if isMeasured || g.Lag > 0 {
				r.Lag = &g.Lag
				r.IsLagPartial = g.Err != nil || slices.ContainsFunc(g.Partitions, admin.PartitionLag.IsUnknown)
			}
		}
		rows = append(rows, r)
	}
	return rows
}

func (r groupRow) lagText() string {
	switch {
	case !r.IsLagPartial:
		return formatOrDash(r.Lag, "%d")
	case *r.Lag == 0:
		return "-"
	}
	return formatOrDash(r.Lag, ">=%d")
}

func newGroupDelete() *cobra.Command {
	var b clusterAddress
	var force bool
	c := &cobra.Command{
		Use: "delete GROUP...", Short: "Delete groups without members, with their committed offsets", Args: cobra.MinimumNArgs(1),
		Example: "  troupe group delete billing",
		RunE: connected(b.withClient, func(c *cobra.Command, client *kgo.Client, names []string) error {
			a := kadm.NewClient(client)
			for _, name := range names {
				if err := protectRedrive(c, a, name, force); err != nil {
					return err
				}
			}
			isForgotten := map[string]bool{}
			for _, name := range names {
				hadProgress, err := forgetRedrive(c, a, name, force)
				if err != nil {
					return fmt.Errorf("%s: %w", name, err)
				}
				isForgotten[name] = hadProgress
			}
			deleted, err := a.DeleteGroups(c.Context(), names...)
			if err != nil {
				return err
			}
			return reportEach(c, names, func(name string) error {
				r, ok := deleted[name]
				if !ok {
					return errors.New("the broker has not answered for it")
				}
				if isForgotten[name] && errors.Is(r.Err, kerr.GroupIDNotFound) {
					return nil
				}
				return explainGroupError(fault.WithBrokerMessage(r.Err, r.ErrMessage))
			})
		}),
	}
	b.flag(c)
	c.Flags().BoolVar(&force, "force", false, forceRedriveHelp)
	return c
}

// explainGroupError adds the remedy to an error about a group.
func explainGroupError(err error) error {
	switch {
	case errors.Is(err, kerr.NonEmptyGroup):
		return fmt.Errorf("it has members: stop them first (%w)", err)
	case errors.Is(err, kerr.GroupIDNotFound):
		return fmt.Errorf("%w (%w)", withRemedy(admin.ErrUnknownGroup), err)
	}
	return err
}
