package main

import (
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/admin"
)

func newGroupDeleteOffsets() *cobra.Command {
	var b clusterAddress
	var force bool
	c := &cobra.Command{
		Use: "delete-offsets GROUP TOPIC...", Short: "Delete a group's committed offsets in topics that it no longer reads",
		Args: cobra.MinimumNArgs(2), Example: "  troupe group delete-offsets billing orders",
		RunE: connected(b.withClient, func(c *cobra.Command, client *kgo.Client, args []string) error {
			if err := protectRedrive(c, kadm.NewClient(client), args[0], force); err != nil {
				return err
			}
			a := admin.NewClient(client)
			return reportEach(c, args[1:], func(topic string) error { return explainGroupError(a.DeleteOffsets(c.Context(), args[0], topic)) })
		}),
	}
	b.flag(c)
	c.Flags().BoolVar(&force, "force", false, forceRedriveHelp)
	return c
}
