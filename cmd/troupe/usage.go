package main

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func newUsage() *cobra.Command {
	var b clientFlags
	var by string
	var throttled bool
	c := b.attach(&cobra.Command{
		Use: "usage [PREFIX...]", Short: "Show bytes stored, in and out, and time throttled, by prefix, topic or user",
		Long: `Show bytes stored, in and out, and time throttled, by prefix, topic or user.

A topic's prefix ends with its first dot, unless you name prefixes. STORED is one copy, without replicas.
Rates cover ten seconds, and totals begin at each node's start. Other users need DESCRIBE on the cluster.`,
		Example: "  troupe usage\n  troupe usage payments. --by topic\n  troupe usage --throttled",
		RunE: func(c *cobra.Command, prefixes []string) error {
			if !slices.Contains([]string{"prefix", "topic", "user"}, by) {
				return usagef("--by %s: write prefix, topic or user", by)
			}
			if len(prefixes) > 0 && (by == "user" || throttled) {
				return usagef("prefixes choose topics: leave them out with --by user and --throttled")
			}
			return b.withOperator(c.Context(), func(a *admin.Client) error {
				u, err := a.Usage(c.Context())
				if err != nil {
					return err
				}
				if len(u.Missing) > 0 {
					printEscaped(c.ErrOrStderr(), "warning: %s\n", u.MissingText())
				}
				if throttled {
					return b.printThrottles(c.OutOrStdout(), u.Throttles, u.Missing)
				}
				rows := map[string][]admin.UsageRow{"prefix": u.ByPrefix(prefixes...), "topic": u.TopicsOf(prefixes...),
					"user": u.Users}
				return b.printUsage(c.OutOrStdout(), by, rows[by], u.Missing)
			})
		},
	})
	c.Flags().StringVar(&by, "by", "prefix", "the `kind` of rows: prefix, topic or user")
	c.Flags().BoolVar(&throttled, "throttled", false, "list the clients that were throttled in the last hour")
	return c
}

// usageJSON is the output of usage with --json.
type usageJSON struct {
	Rows any `json:"rows"`
	// MissingNodes have not reported, so the true values may be higher.
	MissingNodes []int32 `json:"missing_nodes,omitempty"`
}

func (p *printer) printUsage(out io.Writer, by string, rows []admin.UsageRow, missing []int32) error {
	head := strings.ToUpper(by) + " " + cmp.Or(map[string]string{"user": "NAME"}[by], "STORED")
	return p.print(out, usageJSON{rows, missing}, head+" IN/S OUT/S IN OUT THROTTLED", func(row func(...any)) {
		for _, r := range rows {
			second := text.Bytes(r.StoredBytes)
			if by == "user" {
				second = dash(r.ReadableName)
			}
			row(r.Name, second, text.Bytes(r.PerSecond.BytesIn), text.Bytes(r.PerSecond.BytesOut),
				text.Bytes(r.BytesIn), text.Bytes(r.BytesOut), text.Duration(r.Throttled()))
		}
	})
}

func (p *printer) printThrottles(out io.Writer, all []admin.Throttle, missing []int32) error {
	const head = "USER NAME CLIENT-ID HOST NODE THROTTLED AGO QUOTA"
	return p.print(out, usageJSON{all, missing}, head, func(row func(...any)) {
		for _, t := range all {
			row(dash(t.User), dash(t.Name), dash(t.ClientID), dash(t.Host), t.Node, text.Duration(t.Total),
				text.Duration(t.Ago.Round(time.Second)), t.QuotaText())
		}
	})
}

// addSizes sets the sizes of the named topics, or of all. It sets none unless all nodes report.
func addSizes(ctx context.Context, client *kgo.Client, rows []*topicRow, names ...string) {
	u, err := admin.NewClient(client).Usage(ctx, names...)
	if err != nil || len(u.Missing) > 0 {
		return
	}
	sizes := map[string]int64{}
	for _, t := range u.Topics {
		sizes[t.Name] = t.StoredBytes
	}
	for _, r := range rows {
		r.Stored = new(sizes[r.Name])
	}
}
