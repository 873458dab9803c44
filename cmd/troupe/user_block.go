package main

import (
	"cmp"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/security"
)

func newUserBlock() *cobra.Command {
	var b clientFlags
	var o security.BlockOptions
	c := b.attach(&cobra.Command{
		Use: "block NAME", Short: "Block a person or a service on every port", Args: cobra.ExactArgs(1),
		Long: `Block a person or a service on every port, also on open connections, whatever ACLs and super.users allow.
NAME is a user, the user name or email address in an OAuth token, or the common name of a certificate.
User:ID blocks only that principal. The exit code is 1 if the name matches nobody, or a node does not confirm.`,
		Example: `  troupe user block ann --reason 'left the company'
  troupe user block bob@example.com --in-advance`,
		RunE: connected(b.withClient, func(c *cobra.Command, client *kgo.Client, args []string) error {
			o.Name = args[0]
			result, err := security.BlockUser(c.Context(), client, o)
			return b.printBlockResult(c, "blocked", result, err)
		}),
	})
	c.Flags().StringVar(&o.Reason, "reason", "", "a `text` for the list of blocks and the audit log")
	c.Flags().BoolVar(&o.InAdvance, "in-advance", false, "accept a name that the cluster does not know yet")
	return c
}

func newUserUnblock() *cobra.Command {
	var b clientFlags
	return b.attach(&cobra.Command{
		Use: "unblock NAME", Short: "Lift a block", Args: cobra.ExactArgs(1), Example: "  troupe user unblock ann",
		RunE: connected(b.withClient, func(c *cobra.Command, client *kgo.Client, args []string) error {
			result, err := security.UnblockUser(c.Context(), client, args[0])
			return b.printBlockResult(c, "unblocked", result, err)
		}),
	})
}

func newUserBlocks() *cobra.Command {
	var b clientFlags
	return b.attach(&cobra.Command{
		Use: "blocks", Short: "List who is blocked", Args: cobra.NoArgs, Example: "  troupe user blocks",
		RunE: connected(b.withClient, func(c *cobra.Command, client *kgo.Client, _ []string) error {
			all, err := security.ListBlocks(c.Context(), client)
			if err != nil {
				return err
			}
			return b.print(c.OutOrStdout(), all, security.BlocksHead, all.Rows)
		}),
	})
}

func (p *printer) printBlockResult(c *cobra.Command, done string, r security.BlockResult, err error) error {
	if err != nil {
		return err
	}
	for _, warning := range r.Warnings {
		printEscaped(c.ErrOrStderr(), "warning: %s\n", warning)
	}
	p.printf(c.OutOrStdout(), "%s %s\n", done, r.Name)
	if len(r.Reached) == 0 {
		return cmp.Or(p.printJSON(c.OutOrStdout(), r), r.Err())
	}
	return cmp.Or(p.print(c.OutOrStdout(), r, security.ReachedHead, r.Rows), r.Err())
}
