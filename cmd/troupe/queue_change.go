package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func newQueueRedrive() *cobra.Command {
	s := redriveFlags{isOfQueue: true}
	return s.command(&cobra.Command{
		Short: "Send a share group's dead letters back to their original topics",
		Long: `Return the dead letters of a share group to the partitions that they came from, as new records with a new timestamp and without the
headers __dlq.errors.*. Their delays and their time to live begin again. The group can keep running.
Other queues skip the records, unless the output says otherwise. Consumer groups receive them again.
If a dead letter does not include the original record, the record is read from its topic, which must still have it.

` + redriveHelp,
		Example: `  troupe queue redrive workers --dry-run
  troupe queue redrive workers
  troupe queue redrive workers --reason expired --since 2h`,
	}, "the one in the group's settings")
}

// checkQueue returns an error unless a group is a share group.
func checkQueue(c *cobra.Command, client *kgo.Client, group string) error {
	_, err := admin.NewClient(client).DescribeQueue(c.Context(), group)
	return withRemedy(err)
}

func newQueueReset() *cobra.Command {
	s := resetFlags{resetter: queueResetter}
	return s.command(&cobra.Command{
		Short: "Set the start offsets of a share group without members",
		Long: `Set the start offsets of a share group without members, and create the group if it does not exist. Every record from there on is
delivered again, even if it was finished. Earlier records are skipped, even if they are delayed or waiting to be dead-lettered. The
counters are reset to 0.

--to takes what 'troupe group reset' takes. +N and -N count from the first unfinished offset.`,
		Example: `  troupe queue reset workers --topic jobs --to end --dry-run
  troupe queue reset workers --topic jobs --to start
  troupe queue reset workers --topic jobs/3 --to 1h`,
	}, "show the new start offsets, and change nothing")
}

func newQueueDelete() *cobra.Command {
	var b clientFlags
	var topics []string
	var dry bool
	c := b.attach(&cobra.Command{
		Use: "delete GROUP", Short: "Delete a share group without members, or its state in some topics", Args: cobra.ExactArgs(1),
		Long: `Delete a share group without members, or its state in some topics, and show the records that it had not finished.

The topics keep their records, and the group's settings stay, except for a pause. Members that return begin at
share.auto.offset.reset. If a queue had finished jobs, they and 'troupe queue create' are refused until a reset.
To remove a queue with its jobs, also delete its topic and its dead-letter topic.`,
		Example: "  troupe queue delete workers --dry-run\n  troupe queue delete workers --topic jobs",
		RunE: connected(b.withOperator, func(c *cobra.Command, a *admin.Client, args []string) error {
			q, err := a.DescribeQueue(c.Context(), args[0])
			if err != nil {
				return err
			}
			if len(q.Members) > 0 {
				return fmt.Errorf("%s has members (%d): stop them first (see 'troupe queue describe %[1]s')", q.Name, len(q.Members))
			}
			for _, topic := range topics {
				if !slices.Contains(q.Topics(), topic) {
					return fmt.Errorf("%s has no state in %s", q.Name, topic)
				}
			}
			q.Partitions = slices.DeleteFunc(q.Partitions, func(p admin.QueuePartition) bool { return len(topics) > 0 && !slices.Contains(topics, p.Topic) })
			subject, outcome := "the group", "would be deleted"
			if len(topics) > 0 {
				subject = "the state in " + text.List(topics)
			}
			if !dry {
				outcome, err = "is deleted", a.DeleteQueue(c.Context(), q.Name, topics...)
			}
			if err != nil {
				return err
			}
			if len(q.Partitions) > 0 && q.Settings["share.auto.offset.reset"] == "earliest" {
				printEscaped(c.ErrOrStderr(), "note: the records stay in %s, and a new group can run finished jobs "+
					"again: 'troupe topic delete' removes them\n", text.List(q.Topics()))
			}
			shown := queueDetailsOf([]*admin.Queue{q})[0]
			if b.json {
				return b.printJSON(c.OutOrStdout(), shown.Partitions)
			}
			err = shown.printPartitions(c.OutOrStdout())
			printEscaped(c.OutOrStdout(), "%s %s\n", subject, outcome)
			return err
		}),
	})
	c.Flags().StringArrayVar(&topics, "topic", nil, "delete only the state in this `topic`; may be repeated")
	c.Flags().BoolVar(&dry, "dry-run", false, "show what would be deleted, and change nothing")
	return c
}
