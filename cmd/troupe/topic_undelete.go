package main

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// topicUndeletion has the flags of topic undelete.
type topicUndeletion struct {
	client  clientFlags
	options admin.UndeleteOptions
	configs []string
	skip    string
	yes     bool
}

func newTopicUndelete() *cobra.Command {
	var u topicUndeletion
	c := u.client.attach(&cobra.Command{
		Use: "undelete NAME...", Short: "Bring deleted topics back", Args: cobra.MinimumNArgs(1),
		Long: `Bring deleted topics back with their records, settings, committed offsets, queue state and NATS consumers.

It never replaces a topic. Old records stay for up to a day, and --dry-run shows what retention then deletes.`,
		Example: "  troupe topic undelete orders\n  troupe topic undelete orders --as orders-old -c retention.ms=-1",
		RunE: func(c *cobra.Command, names []string) error {
			if err := u.parse(names); err != nil {
				return err
			}
			return u.client.withClient(c.Context(), func(client *kgo.Client) error {
				return u.run(c, admin.NewClient(client), names)
			})
		},
	})
	f := c.Flags()
	f.StringVar(&u.options.ID, "id", "", "the topic's `ID`, if several deleted topics had the name")
	f.StringVar(&u.options.As, "as", "", "bring it back under this `name`")
	f.StringArrayVarP(&u.configs, "config", "c", nil,
		"retention.ms, retention.bytes or cleanup.policy on its return, `name=value`; may be repeated")
	f.StringVar(&u.skip, "skip", "", "`rules`: allow a name that the ACLs protect less than the former name")
	f.BoolVar(&u.options.Force, "force", false, "undelete although consumers of a later topic of that name are running")
	f.BoolVar(&u.options.DryRun, "dry-run", false, "show what would return, and change nothing")
	f.BoolVarP(&u.yes, "yes", "y", false, "undelete even if retention will delete records at once")
	return c
}

func (u *topicUndeletion) parse(names []string) error {
	if u.skip != "" && u.skip != "rules" {
		return usagef("--skip takes only rules")
	}
	if len(names) > 1 && u.options.ID+u.options.As != "" {
		return usagef("--id and --as are for a single topic")
	}
	u.options.SkipRules = u.skip != ""
	u.options.Settings = map[string]string{}
	changes, err := configChanges(u.configs, nil)
	for _, change := range changes {
		u.options.Settings[change.Name] = *change.Value
	}
	return err
}

const staysDeleted = "it stays deleted: to keep all records, add --config retention.ms=-1, or else --yes"

func (u *topicUndeletion) run(c *cobra.Command, a *admin.Client, names []string) error {
	all := []admin.Undeleted{}
	err := reportEach(c, names, func(name string) error {
		if !u.isConfirmed(c, a, name) {
			return errors.New(staysDeleted)
		}
		back, err := a.UndeleteTopic(c.Context(), name, u.options)
		if err != nil {
			return explainDeletedError(name, err)
		}
		all = append(all, back)
		if !u.client.json {
			printUndeleted(c, back, u.options.DryRun)
		}
		return nil
	})
	if u.client.json {
		return cmp.Or(u.client.print(c.OutOrStdout(), all, "", nil), err)
	}
	return err
}

// isConfirmed asks at a terminal if retention will delete records at once.
func (u *topicUndeletion) isConfirmed(c *cobra.Command, a *admin.Client, name string) bool {
	if u.yes || u.options.DryRun || !printsToTerminal(c) {
		return true
	}
	options := u.options
	options.DryRun = true
	preview, _ := a.UndeleteTopic(c.Context(), name, options) // the undelete itself reports an error
	return preview.Expired <= 0 || !preview.KeptUntil.IsZero() ||
		confirmed(c, "On its return, "+preview.ExpiredText()+". Undelete "+name+"?")
}

func printUndeleted(c *cobra.Command, u admin.Undeleted, isDryRun bool) {
	verb, content := "is back", text.Plural(u.Topic.Partitions, "partition")
	if isDryRun {
		verb = "would return"
	}
	if u.Topic.Records >= 0 {
		content = text.Plural(u.Topic.Records, "record") + " in " + content
	}
	printEscaped(c.OutOrStdout(), "%s %s with %s\n", u.Name, verb, content)
	if expired := u.ExpiredText(); expired != "" {
		printEscaped(c.OutOrStdout(), "%s; retention.ms=-1 and retention.bytes=-1 keep them\n", expired)
	}
	for _, warning := range u.Warnings {
		printEscaped(c.ErrOrStderr(), "warning: %s\n", warning)
	}
}

// explainDeletedError adds the remedy to an error about a deleted topic.
func explainDeletedError(name string, err error) error {
	switch {
	case errors.Is(err, admin.ErrSeveralDeletedTopics):
		return fmt.Errorf("%w: choose one with --id, from 'troupe topic list --deleted'", err)
	case errors.Is(err, admin.ErrNoDeletedTopic):
		return fmt.Errorf("%w: see 'troupe topic list --deleted'. A topic is kept for deleted.topic.retention.ms, "+
			"or until a disk runs short; after that, only a backup has it", err)
	case errors.Is(err, admin.ErrGroupHasMembers):
		return fmt.Errorf("%w, or use --force", err)
	case errors.Is(err, kerr.TopicAlreadyExists):
		return fmt.Errorf("%w. An undelete never replaces a topic: bring %s back under another name with --as, "+
			"or stop the clients that create it and delete the new topic first", err, name)
	}
	return err
}

func listDeletedTopics(c *cobra.Command, b *clientFlags, client *kgo.Client) error {
	all, err := admin.NewClient(client).DeletedTopics(c.Context(), admin.DeletedOptions{Sizes: true})
	if err != nil {
		return err
	}
	if kept, err := admin.NewClient(client).DeletedTopicRetention(c.Context()); kept == 0 && err == nil {
		printEscaped(c.ErrOrStderr(), "note: deletions are final here: set deleted.topic.retention.ms to keep topics\n")
	}
	return b.print(c.OutOrStdout(), all, "NAME ID PARTITIONS RECORDS SIZE DELETED PURGE-IN BY", func(row func(...any)) {
		for _, t := range all {
			size := "-"
			if t.Bytes >= 0 {
				size = text.Bytes(t.Bytes)
			}
			row(t.Name, t.ID, t.Partitions, orDash(t.Records), size, t.DeletedAt.Local().Format(time.RFC3339),
				timeToPurge(t), dash(t.DeletedBy))
		}
	})
}
