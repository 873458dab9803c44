package main

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// topicDeletion has the flags of topic delete.
type topicDeletion struct {
	cluster                        clusterAddress
	lenient, discardSchemas, purge bool
	id                             string
}

func newTopicDelete() *cobra.Command {
	var d topicDeletion
	c := &cobra.Command{
		Use: "delete NAME...", Short: "Delete topics", Args: cobra.MinimumNArgs(1),
		Long: `Delete topics.

The records stay on disk until the topic is purged, and until then 'troupe topic undelete' brings it back. That
lasts for deleted.topic.retention.ms, a day by default.

--purge deletes the topic of that name for good. If there is none, it purges the deleted topic that had the name.`,
		Example: "  troupe topic delete orders\n  troupe topic delete orders --purge",
		RunE:    d.run,
	}
	d.cluster.flag(c)
	c.Flags().BoolVar(&d.lenient, "if-exists", false, "do not fail for a topic that does not exist")
	c.Flags().BoolVar(&d.discardSchemas, "discard-schemas", false,
		"allow deleting _schemas with all schemas, to replace it from a backup or a mirror")
	c.Flags().BoolVar(&d.purge, "purge", false, "remove the records now, so that the topic cannot be undeleted")
	c.Flags().StringVar(&d.id, "id", "", "with --purge: the `ID` of a deleted topic; an existing topic stays")
	return c
}

func (d *topicDeletion) run(c *cobra.Command, names []string) error {
	if c.Flags().Changed("id") && (d.id == "" || !d.purge || len(names) > 1) {
		return usagef("--id needs --purge, one name, and an ID from 'troupe topic list --deleted'")
	}
	if d.purge { // a second purge of a name would reach an earlier topic
		slices.Sort(names)
		names = slices.Compact(names)
	}
	if !d.discardSchemas {
		return d.cluster.withClient(c.Context(), func(client *kgo.Client) error { return d.delete(c, client, names) })
	}
	client, err := d.cluster.dial(c.Context(), kgo.ClientID(protocol.AdminClientID))
	if err != nil {
		return err
	}
	defer client.Close()
	return d.delete(c, client, names)
}

func (d *topicDeletion) delete(c *cobra.Command, client *kgo.Client, names []string) error {
	ctx, a := c.Context(), admin.NewClient(client)
	result := func(name string) error { return d.purgeTopic(ctx, client, name) }
	var deleted kadm.DeleteTopicResponses
	if !d.purge {
		var err error
		deleted, err = kadm.NewClient(client).DeleteTopics(ctx, names...)
		if err != nil {
			return err
		}
		result = func(name string) error { return fault.WithBrokerMessage(deleted[name].Err, deleted[name].ErrMessage) }
	}
	err := reportEach(c, names, func(name string) error {
		err := result(name)
		if d.lenient && (errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, admin.ErrNoDeletedTopic)) {
			return nil
		}
		return err
	})
	var options admin.DeletedOptions
	if len(names) == 1 {
		options.Name = names[0]
	}
	kept, _ := a.DeletedTopics(ctx, options) // the notes are optional
	seen := map[string]bool{}
	for _, t := range kept {
		words := t.Name
		if seen[t.Name] {
			words += " --id " + t.ID
		}
		seen[t.Name] = true
		if d.purge && slices.Contains(names, t.Name) {
			printEscaped(c.ErrOrStderr(), "note: a deleted topic %s with the ID %s keeps its records\n", t.Name, t.ID)
		} else if message.TopicID(deleted[t.Name].ID).String() == t.ID {
			printEscaped(c.ErrOrStderr(), "note: the records stay until they are purged, in %s or when a disk runs "+
				"short: 'troupe topic undelete %s' brings them back\n", timeToPurge(t), words)
		}
	}
	return err
}

// purgeTopic looks before it purges. A repeated request would find the name unused too, and that
// must not lead to the purge of an earlier topic.
func (d *topicDeletion) purgeTopic(ctx context.Context, client *kgo.Client, name string) error {
	a := admin.NewClient(client)
	var missing error
	if d.id == "" {
		q := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}
		listed, err := q.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		if len(listed.Topics) != 1 || listed.Topics[0].ErrorCode != kerr.UnknownTopicOrPartition.Code {
			return a.PurgeTopic(ctx, name)
		}
		missing = kerr.UnknownTopicOrPartition
	}
	t, err := a.FindDeletedTopic(ctx, name, d.id)
	switch {
	case errors.Is(err, admin.ErrNoDeletedTopic), errors.Is(err, admin.ErrNotReported):
		return cmp.Or(missing, err)
	case err != nil:
		return explainDeletedError(name, err)
	}
	return a.PurgeDeletedTopic(ctx, t)
}

func timeToPurge(t admin.DeletedTopic) string {
	return text.Duration(max(time.Until(t.PurgeAt.Add(time.Second)), 0).Truncate(time.Second))
}
