package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/anynode"
	"github.com/troupe-broker/troupe/internal/client/budget"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

func newBudget() *cobra.Command {
	return commandGroup("budget", "Limit the partitions, retention and bytes of the topics with a prefix",
		`  troupe budget set payments. --partitions 200 --retention 30d --bytes 500GiB
  troupe budget list`, newBudgetList(), newBudgetSet(), newBudgetUnset())
}

func newBudgetList() *cobra.Command {
	var b clientFlags
	return b.attach(&cobra.Command{
		Use: "list", Short: "List the budgets with their use", Args: cobra.NoArgs,
		Example: `  troupe budget list
  troupe budget list --json`,
		RunE: connected(b.withClient, func(c *cobra.Command, client *kgo.Client, _ []string) error {
			all, err := budget.List(c.Context(), anynode.Of(client))
			if err != nil {
				return err
			}
			const head = "PREFIX PARTITIONS MAX-PARTITIONS BYTES MAX-BYTES MAX-RETENTION STATE"
			return b.print(c.OutOrStdout(), all, head, func(row func(...any)) {
				for _, u := range all {
					used := "?"
					if u.UsedBytes >= 0 {
						used = text.Bytes(u.UsedBytes)
					}
					row(u.Prefix, u.UsedPartitions, dash(budget.Partitions.Format(u.Partitions)), used,
						dash(budget.Bytes.Format(u.Bytes)), dash(budget.Retention.Format(u.RetentionMillis)),
						budget.State(u))
				}
			})
		}),
	})
}

func newBudgetSet() *cobra.Command {
	var b clientFlags
	c := b.attach(&cobra.Command{
		Use: "set PREFIX", Short: "Set limits for the topics with a prefix", Args: cobra.ExactArgs(1),
		Long: `Set limits for the topics with a prefix. Its other limits are unchanged, and nothing is deleted.

At the limit of bytes, the topics refuse new records until some are deleted.`,
		Example: `  troupe budget set payments. --partitions 200 --retention 30d --bytes 500GiB
  troupe budget set payments.state. --retention unlimited`,
		RunE: func(c *cobra.Command, args []string) (err error) {
			change := budget.Change{Budget: protocol.Budget{Prefix: args[0]}}
			for _, l := range budget.Limits {
				if f := c.Flag(l.Name); f.Changed && err == nil {
					change.Limits = append(change.Limits, l)
					*l.In(&change.Budget), err = l.Parse(f.Value.String())
				}
			}
			if err := cmp.Or(err, protocol.CheckBudgetPrefix(args[0])); err != nil {
				return usageError{err}
			}
			if len(change.Limits) == 0 {
				return usagef("a limit is missing, such as --bytes 500GiB")
			}
			return b.alterBudget(c, change, false)
		},
	})
	for _, l := range budget.Limits {
		c.Flags().String(l.Name, "", "the "+l.Meaning)
	}
	return c
}

func newBudgetUnset() *cobra.Command {
	var b clientFlags
	c := b.attach(&cobra.Command{
		Use: "unset PREFIX", Short: "Remove some or all limits of a budget", Args: cobra.ExactArgs(1),
		Example: `  troupe budget unset payments. --bytes
  troupe budget unset payments.`,
		RunE: func(c *cobra.Command, args []string) error {
			limits := slices.DeleteFunc(slices.Clone(budget.Limits), func(l budget.Limit) bool {
				return c.Flag(l.Name).Value.String() != "true"
			})
			if !slices.ContainsFunc(budget.Limits, func(l budget.Limit) bool { return c.Flag(l.Name).Changed }) {
				limits = budget.Limits
			}
			return b.alterBudget(c, budget.Change{Budget: protocol.Budget{Prefix: args[0]}, Limits: limits}, true)
		},
	})
	for _, l := range budget.Limits {
		c.Flags().Bool(l.Name, false, fmt.Sprintf("remove the limit of %s, and keep the others", l.Name))
	}
	return c
}

// alterBudget makes a change, and prints the limits that the budget has afterwards.
func (b *clientFlags) alterBudget(c *cobra.Command, change budget.Change, mustExist bool) error {
	return b.withClient(c.Context(), func(client *kgo.Client) error {
		all, err := budget.List(c.Context(), anynode.Of(client))
		if err != nil {
			return err
		}
		next := protocol.Budget{Prefix: change.Prefix}
		if at := slices.IndexFunc(all, func(u protocol.BudgetUse) bool { return u.Prefix == change.Prefix }); at >= 0 {
			next = all[at].Budget
		} else if mustExist {
			return errors.New("there is no such budget: 'troupe budget list' shows those there are")
		}
		if err := budget.Alter(c.Context(), client, change); err != nil {
			return err
		}
		for _, l := range change.Limits {
			*l.In(&next) = *l.In(&change.Budget)
		}
		return b.print(c.OutOrStdout(), next, "PREFIX LIMIT VALUE", func(row func(...any)) {
			for _, l := range budget.Limits {
				row(next.Prefix, l.Name, dash(l.Format(*l.In(&next))))
			}
		})
	})
}
