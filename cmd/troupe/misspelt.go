package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// refuseMisspeltTopic takes a topic that does not exist, and returns an error if a similar one
// does. A user who may list nothing gets none.
func refuseMisspeltTopic(ctx context.Context, a *kadm.Client, name string) error {
	topics, _ := a.ListTopics(ctx)
	if meant := text.Misspelt(name, topics.Names()); meant != "" {
		return fmt.Errorf("there is no topic %s: is %s meant? Otherwise create it with 'troupe topic create %[1]s'", name, meant)
	}
	return nil
}

const newGroupHelp = "create the group even if its name is nearly that of another"

// refuseMisspeltGroup returns an error if a group does not exist, and a similar one does. isNew is
// the flag --new-group.
func refuseMisspeltGroup(ctx context.Context, a *kadm.Client, name string, isNew bool) error {
	if isNew {
		return nil
	}
	groups, err := a.ListGroups(ctx)
	if meant := text.Misspelt(name, groups.Groups()); meant != "" && err == nil {
		return fmt.Errorf("there is no group %s: is %s meant? Otherwise add --new-group", name, meant)
	}
	return nil
}

// withGroup is withOperator for a command that creates a missing group.
func (b *clusterAddress) withGroup(c *cobra.Command, name string, isNew bool, do func(*admin.Client) error) error {
	return b.withClient(c.Context(), func(client *kgo.Client) error {
		if err := refuseMisspeltGroup(c.Context(), kadm.NewClient(client), name, isNew); err != nil {
			return err
		}
		return withRemedy(do(admin.NewClient(client)))
	})
}
