package main

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/security"
)

func newQuota() *cobra.Command {
	return commandGroup("quota", "Manage per-node quotas for users, client IDs and IP addresses",
		`  troupe quota set --for-user anna --produce 10MiB
  troupe quota list
  troupe quota unset --for-user anna`, newQuotaList(), newQuotaSet(), newQuotaUnset())
}

func newQuotaList() *cobra.Command {
	var b clientFlags
	return b.attach(&cobra.Command{
		Use: "list", Short: "List the quotas", Args: cobra.NoArgs,
		Long: `List the quotas. Without describe-configs on the cluster, you get only your own.`,
		Example: `  troupe quota list
  troupe quota list --json`,
		RunE: connected(b.withClient, func(c *cobra.Command, client *kgo.Client, _ []string) error {
			quotas, note, err := security.VisibleQuotas(c.Context(), client)
			if err != nil {
				return err
			}
			if note != "" {
				printEscaped(c.ErrOrStderr(), "%s\n", note)
			}
			return b.printQuotas(c, quotas...)
		}),
	})
}

func (p *printer) printQuotas(c *cobra.Command, quotas ...security.Quota) error {
	return p.print(c.OutOrStdout(), quotas, "USER CLIENT-ID IP LIMIT VALUE", func(row func(...any)) {
		for _, q := range quotas {
			for _, l := range security.Limits {
				if value, set := q.Limits[l.Key]; set {
					row(dash(q.User), dash(q.ClientID), dash(q.IP), l.Name, l.Format(value))
				}
			}
		}
	})
}

// quotaChange has the flags of the commands that change a quota.
type quotaChange struct {
	clientFlags
	security.Entity
}

func (q *quotaChange) flags(c *cobra.Command) {
	q.attach(c)
	c.Flags().StringVar(&q.User, "for-user", "", "the `name` of the user; * is each user without a quota of their own")
	c.Flags().StringVar(&q.ClientID, "for-client", "", "the client `id`, or *; with --for-user, only that user's clients")
	c.Flags().StringVar(&q.IP, "for-ip", "", "the IP `address`, or *")
}

func newQuotaSet() *cobra.Command {
	var q quotaChange
	c := &cobra.Command{
		Use: "set", Short: "Set quotas for a user, client ID or IP address", Args: cobra.NoArgs,
		Long: `Set quotas for a user, client ID or IP address. Its other quotas are unchanged.

Each quota applies per node. A client that exceeds it is throttled. KB and MB are powers of 1000; K, M, KiB and MiB of 1024.`,
		Example: `  troupe quota set --for-user anna --produce 10MiB --consume 50MiB
  troupe quota set --for-user '*' --cpu 50%
  troupe quota set --for-ip 192.0.2.7 --connections 20`,
		RunE: func(c *cobra.Command, _ []string) (err error) {
			set := map[string]float64{}
			for _, l := range security.Limits {
				if f := c.Flags().Lookup(l.Name); f.Changed && err == nil {
					set[l.Key], err = l.Parse(f.Value.String())
				}
			}
			if err := cmp.Or(err, q.Check(set)); err != nil {
				return usageError{err}
			}
			if len(set) == 0 {
				return usagef("a limit is missing, such as --produce 10MiB")
			}
			return q.withClient(c.Context(), func(client *kgo.Client) error {
				if err := security.AlterQuota(c.Context(), client, q.Entity, set, nil); err != nil {
					return err
				}
				warnOfName(c, client, "User:"+q.User)
				return q.printQuotas(c, security.Quota{Entity: q.Entity, Limits: set})
			})
		},
	}
	q.flags(c)
	for _, l := range security.Limits {
		c.Flags().String(l.Name, "", "the "+l.Meaning)
	}
	return c
}

func newQuotaUnset() *cobra.Command {
	var q quotaChange
	c := &cobra.Command{
		Use: "unset [LIMIT...]", Short: "Remove some or all quotas of a user, client ID or IP address",
		Example: `  troupe quota unset --for-user anna --produce
  troupe quota unset --for-ip 192.0.2.7`,
		RunE: func(c *cobra.Command, names []string) error {
			for _, l := range security.Limits {
				if c.Flags().Changed(l.Name) {
					names = append(names, l.Name)
				}
			}
			keys, err := quotaKeys(names)
			if err := cmp.Or(err, q.Check(nil)); err != nil {
				return usageError{err}
			}
			return q.withClient(c.Context(), func(client *kgo.Client) error { return q.unset(c, client, keys) })
		},
	}
	q.flags(c)
	for _, l := range security.Limits {
		c.Flags().Bool(l.Name, false, "remove the limit on the "+l.Meaning)
	}
	return c
}

// quotaKeys returns Kafka's keys for names of limits, which may be such keys already.
func quotaKeys(names []string) (keys []string, err error) {
	for _, name := range names {
		i := slices.IndexFunc(security.Limits, func(l security.Limit) bool { return l.Name == name || l.Key == name })
		if i < 0 {
			var known []string
			for _, l := range security.Limits {
				known = append(known, l.Name)
			}
			return nil, usagef("%q is no limit: write one of %s", name, strings.Join(known, ", "))
		}
		keys = append(keys, security.Limits[i].Key)
	}
	return keys, nil
}

// unset removes the limits with these keys, or all if there are no keys, and prints them.
func (q *quotaChange) unset(c *cobra.Command, client *kgo.Client, keys []string) error {
	quotas, err := security.ListQuotas(c.Context(), client)
	if err != nil {
		return err
	}
	removed := security.Quota{Entity: q.Entity, Limits: map[string]float64{}}
	var remove []string
	for _, quota := range quotas {
		for key, value := range quota.Limits {
			if quota.Entity == q.Entity && (len(keys) == 0 || slices.Contains(keys, key)) {
				removed.Limits[key] = value
				remove = append(remove, key)
			}
		}
	}
	if len(remove) == 0 {
		return errors.New("there is no such quota: 'troupe quota list' shows those there are")
	}
	if err := security.AlterQuota(c.Context(), client, q.Entity, nil, remove); err != nil {
		return err
	}
	return q.printQuotas(c, removed)
}
