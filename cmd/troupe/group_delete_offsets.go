package main

import (
	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/sdk/admin"
)

func newGroupDeleteOffsets() *cobra.Command {
	var b clusterAddress
	c := &cobra.Command{
		Use: "delete-offsets GROUP TOPIC...", Short: "Delete a group's committed offsets in topics that it no longer reads",
		Args: cobra.MinimumNArgs(2), Example: "  troupe group delete-offsets billing orders",
		RunE: connected(b.withOperator, func(c *cobra.Command, a *admin.Client, args []string) error {
			return reportEach(c, args[1:], func(topic string) error { return explainGroupError(a.DeleteOffsets(c.Context(), args[0], topic)) })
		}),
	}
	b.flag(c)
	return c
}
