package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/sdk/admin"
)

// groupDetails is a group as the command shows it.
type groupDetails struct {
	*admin.Group
	// Lag and LagSeconds are nil instead of 0 if a partition could not be measured.
	Lag        *int64   `json:"lag"`
	LagSeconds *float64 `json:"lag_seconds"`
	// IsLagPartial is set if more records may wait, also in a partition without a commit.
	IsLagPartial bool           `json:"lag_is_partial,omitempty"`
	Partitions   []partitionLag `json:"partitions"`
	// Uncommitted have records, but neither a commit nor a member.
	Uncommitted []partitionLag `json:"uncommitted_partitions,omitempty"`
}

// partitionLag is the lag in a partition, with its error as text.
type partitionLag struct {
	admin.PartitionLag
	Problem string `json:"problem,omitempty"`
}

func detailsOf(g *admin.Group) groupDetails {
	s := groupDetails{Group: g, Lag: &g.Lag, LagSeconds: &g.LagSeconds,
		IsLagPartial: len(g.Partitions) == 0 || slices.ContainsFunc(g.Partitions, admin.PartitionLag.IsUnknown),
		Partitions:   []partitionLag{}}
	if g.Lag == 0 && slices.ContainsFunc(g.Partitions, lacksLag) {
		s.Lag = nil
	}
	if g.LagSeconds == 0 && slices.ContainsFunc(g.Partitions, lacksAge) {
		s.LagSeconds = nil
	}
	for _, p := range g.Partitions {
		switch {
		case p.Err != nil:
			s.Partitions = append(s.Partitions, partitionLag{p, p.Err.Error()})
		case p.IsUnknown() && p.Committed != nil:
			s.Partitions = append(s.Partitions, partitionLag{p, "the committed offset is beyond the end"})
		case p.IsUnknown() && p.Member == "":
			s.Uncommitted = append(s.Uncommitted, partitionLag{PartitionLag: p})
		default:
			s.Partitions = append(s.Partitions, partitionLag{PartitionLag: p})
		}
	}
	return s
}

func lacksLag(p admin.PartitionLag) bool { return p.Err != nil }
func lacksAge(p admin.PartitionLag) bool { return lacksLag(p) || p.Lag != nil && p.LagSeconds == nil }

// totalText formats a value over all partitions, and marks it if that of some is unknown.
func totalText[N int64 | float64](total *N, format string, isPartial bool) string {
	switch {
	case total == nil, isPartial && *total == 0:
		return "-"
	case isPartial:
		format = "at least " + format
	}
	return fmt.Sprintf(format, *total)
}

func newGroupDescribe() *cobra.Command {
	var b clientFlags
	return b.attach(&cobra.Command{
		Use: "describe GROUP...", Short: "Show groups with members, assignments, committed offsets and lag", Args: cobra.MinimumNArgs(1),
		Long: `Show groups with members, assignments, committed offsets and lag.

The lag of a partition is in records, from the committed offset to the end, and in seconds: the age of the first unread record.
The progress is the verdict of 'troupe doctor', such as advancing, paused or stuck. Unknown values are -, or null with --json.
There the total leaves out partitions without a commit, and lag_is_partial is set if they have records.`,
		Example: `  troupe group describe billing
  troupe group describe billing --json | jq .lag_seconds`,
		RunE: connected(b.withOperator, func(c *cobra.Command, a *admin.Client, names []string) error {
			sheets, err := describeGroups(c.Context(), a, names)
			if err != nil {
				return err
			}
			if b.json {
				return b.print(c.OutOrStdout(), sheets, "", nil)
			}
			for i := range sheets {
				if err := sheets[i].print(c.OutOrStdout()); err != nil {
					return err
				}
			}
			return nil
		}),
	})
}

// describeGroups measures the ages last, so that a missing group is reported at once.
func describeGroups(ctx context.Context, a *admin.Client, names []string) (sheets []groupDetails, err error) {
	groups := make([]*admin.Group, len(names))
	for i, name := range names {
		groups[i], err = a.DescribeGroup(ctx, name)
		if err != nil {
			return nil, err
		}
	}
	for _, g := range groups {
		if err := a.MeasureAges(ctx, g); err != nil {
			return nil, err
		}
	}
	if err := a.MeasureProgress(ctx, groups...); err != nil {
		return nil, err
	}
	for _, g := range groups {
		sheets = append(sheets, detailsOf(g))
	}
	return sheets, nil
}

func (s *groupDetails) print(out io.Writer) error {
	printEscaped(out, "%s  %s  protocol %s  coordinator %d  members %d  lag %s records, %s s  progress %s\n",
		s.Name, s.State, dash(s.Protocol), s.Coordinator, len(s.Members),
		totalText(s.Lag, "%d", s.IsLagPartial),
		totalText(s.LagSeconds, "%.1f", s.IsLagPartial || slices.ContainsFunc(s.Group.Partitions, lacksAge)),
		dash(string(s.Progress)))
	if s.Type == "share" {
		fmt.Fprintln(out, "a share group: COMMITTED is its first unfinished offset, and 'troupe queue describe' shows more")
	}
	if err := printMembers(out, s.Members); err != nil || len(s.Group.Partitions) == 0 {
		return err
	}
	return table(out, "TOPIC PARTITION COMMITTED END LAG SECONDS MEMBER", func(row func(...any)) {
		for _, r := range slices.Concat(s.Partitions, s.Uncommitted) {
			row(r.Topic, r.Partition, formatOrDash(r.Committed, "%d"), formatOrDash(r.End, "%d"), formatOrDash(r.Lag, "%d"),
				formatOrDash(r.LagSeconds, "%.1f"), dash(r.Member), r.Problem)
		}
	})
}

func printMembers(out io.Writer, members []admin.Member) error {
	if len(members) == 0 {
		return nil
	}
	return table(out, "MEMBER CLIENT HOST ASSIGNED", func(row func(...any)) {
		for i := range members {
			m := &members[i]
			row(m.ID, dash(m.Client), m.Host, dash(formatPartitions(m.Assigned, "/")))
		}
	})
}

// formatOrDash formats a number, or returns a dash for an unknown one.
func formatOrDash[N any](n *N, format string) string {
	if n == nil {
		return "-"
	}
	return fmt.Sprintf(format, *n)
}

// formatPartitions formats the partitions of topics like "orders/0,1,2 returns/0".
func formatPartitions(byTopic map[string][]int32, separator string) string {
	var parts []string
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		parts = append(parts, topic+separator+joinInt32s(byTopic[topic]))
	}
	return strings.Join(parts, " ")
}
