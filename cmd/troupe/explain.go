package main

import (
	"context"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/internal/format/when"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func newExplain() *cobra.Command {
	return commandGroup("explain", "Explain why a group, topic or transaction is stuck, and how to fix it", `  troupe explain group billing
  troupe explain topic orders --json
  troupe explain transaction billing-0`,
		newExplainOf("group GROUP", "Find the member, partition or transaction that is blocking a group", "billing", (*admin.Client).ExplainGroup),
		newExplainOf("topic TOPIC", "Find the node, replica or transaction that is blocking a topic", "orders", (*admin.Client).ExplainTopic),
		newExplainTransaction())
}

// explainer is a method of package admin that explains something by its name.
type explainer func(*admin.Client, context.Context, string, admin.ExplainOptions) (*admin.Explanation, error)

func newExplainOf(use, short, example string, explain explainer) *cobra.Command {
	var b clientFlags
	var o admin.ExplainOptions
	kind, _, _ := strings.Cut(use, " ")
	c := b.attach(&cobra.Command{
		Use: use, Short: short, Args: cobra.ExactArgs(1),
		Long:    short + ".\n\nIt changes nothing. The exit code is 4 if the " + kind + " is stuck, and 0 if it is not.",
		Example: "  troupe explain " + kind + " " + example,
		RunE: func(c *cobra.Command, args []string) error {
			if o.Patience <= 0 || o.Watch < 0 {
				return usagef("--patience must be positive, and --watch must not be negative")
			}
			o.Flags = connectionFlags(c)
			// A ping first would wait for a seed that is frozen.
			client, err := b.newClient()
			if err != nil {
				return err
			}
			defer client.Close()
			e, err := explain(admin.NewClient(client), c.Context(), strings.Join(args, ""), o)
			if err != nil {
				// This names a wrong address or login, and else adds the remedy.
				return b.withOperator(c.Context(), func(*admin.Client) error { return err })
			}
			if !b.json {
				printExplanation(c.OutOrStdout(), e)
			}
			if err := b.printJSON(c.OutOrStdout(), e); err != nil || !e.Stuck {
				return err
			}
			return exitWith(exitWarning)
		},
	})
	c.Flags().Var(when.Flag(&o.Patience, admin.DefaultPatience), "patience",
		"how long without progress counts as stuck")
	c.Flags().Var(when.Flag(&o.Watch, admin.DefaultWatch), "watch", "how long to keep watching for progress")
	return c
}

func newExplainTransaction() *cobra.Command {
	var producer int64
	c := newExplainOf("transaction [TRANSACTIONAL-ID]", "Explain why a transaction is still open, and which consumers it blocks", "billing-0",
		func(a *admin.Client, ctx context.Context, id string, o admin.ExplainOptions) (*admin.Explanation, error) {
			if producer >= 0 {
				return a.ExplainProducer(ctx, producer, o)
			}
			return a.ExplainTransaction(ctx, id, o)
		})
	c.Aliases = []string{"txn"}
	c.Example += "\n  troupe explain transaction --producer 12"
	idOrProducer(c, &producer)
	return c
}

func printExplanation(out io.Writer, e *admin.Explanation) {
	printWrapped(out, "", "", e.Summary)
	if len(e.Causes) == 0 {
		printItems(out, "Evidence", e.Evidence)
	}
	for i, c := range e.Causes {
		if i == 0 {
			c.Evidence = append(c.Evidence, e.Evidence...)
		} else {
			printEscaped(out, "\n")
			printWrapped(out, "", "", "Also: "+c.Text)
		}
		printItems(out, "Evidence", c.Evidence)
		if len(c.Remedies) > 0 {
			printEscaped(out, "\nRemedy\n")
		}
		for _, r := range c.Remedies {
			printWrapped(out, "  ", "  ", r.Text)
			if r.Command != "" {
				printEscaped(out, "    %s\n", r.Command)
			}
		}
	}
	printItems(out, "Not checked", e.Unchecked)
}

func printItems(out io.Writer, title string, items []string) {
	if len(items) > 0 {
		printEscaped(out, "\n%s\n", title)
	}
	for _, item := range items {
		printWrapped(out, "  - ", "    ", item)
	}
}

// paragraphColumns is the width of a paragraph in a terminal.
const paragraphColumns = 100

// printWrapped prints a paragraph with the indents of its first line and of the others. Outside of
// a terminal it stays one line, for grep.
func printWrapped(out io.Writer, first, others, paragraph string) {
	line, wraps := first, isTerminal(out)
	for i, word := range strings.Split(paragraph, " ") {
		if i > 0 && wraps && utf8.RuneCountInString(line+word) >= paragraphColumns {
			printEscaped(out, "%s\n", line)
			line = others
		} else if i > 0 {
			line += " "
		}
		line += word
	}
	printEscaped(out, "%s\n", line)
}
