package main

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/apply"
	"github.com/troupe-broker/troupe/sdk/admin"
)

const (
	// previewTimeout is how long a preview may delay a change, which may be the cure of a full disk.
	previewTimeout = 5 * time.Second
	// previewTopicsMax is how many topics a change lists without --dry-run.
	previewTopicsMax = 10
)

// alterFlags are those of the commands that change settings.
type alterFlags struct {
	clientFlags
	dryRun, yes bool
}

func (f *alterFlags) attach(c *cobra.Command) *cobra.Command {
	c.Flags().BoolVar(&f.dryRun, "dry-run", false, "only check the change, and show what retention would delete")
	c.Flags().BoolVar(&f.yes, "yes", false, "skip the confirmation prompt for a change that deletes records or moves keys")
	return f.clientFlags.attach(c)
}

// alter shows what a change of settings deletes, and makes it. Without flags it writes nothing to
// stdout, and a preview that fails does not stop it.
func (f *alterFlags) alter(c *cobra.Command, client *kgo.Client, s configTarget, changes []kadm.AlterConfig) error {
	p, err := f.preview(c.Context(), client, s, changes)
	if err != nil && f.dryRun {
		return err
	}
	if err != nil {
		p = &admin.RetentionPreview{Topics: []admin.RetentionLoss{},
			Unknown: []string{"It is unknown what the change deletes: " + err.Error() + "."}}
	}
	if len(changes) > 0 && (f.dryRun || len(p.Topics) > 0) {
		if err := s.validate(c.Context(), client, changes); err != nil {
			return err
		}
	}
	// A cluster that does not answer has delayed the change enough.
	isRisky := err == nil && warnOfRisk(c, client, s, changes)
	if f.dryRun && !f.json {
		printPreview(c.OutOrStdout(), p, len(p.Topics))
		if len(p.Topics)+len(p.Unknown) == 0 {
			f.printf(c.OutOrStdout(), "The change does not shorten the retention of any topic.\n")
		}
		f.printf(c.OutOrStdout(), "This was a dry run: nothing is changed.\n")
	}
	if !f.dryRun && len(changes) > 0 {
		printPreview(c.ErrOrStderr(), p, previewTopicsMax)
		if (isRisky || losesRecords(p)) && f.mayAsk(c) && !confirmed(c, "Change the settings?") {
			return errors.New("nothing is changed")
		}
		if err := s.alter(c.Context(), client, changes); err != nil {
			return err
		}
	}
	return f.printJSON(c.OutOrStdout(), p)
}

func (f *alterFlags) preview(ctx context.Context, client *kgo.Client, s configTarget,
	changes []kadm.AlterConfig) (*admin.RetentionPreview, error) {
	change := admin.SettingsChange{Topic: s.topic, Values: map[string]*string{}}
	if s.group == "" {
		change.Values = valuesOfChanges(changes)
	}
	if s.topic == "" && !s.all {
		change.Node = &s.broker
	}
	if !f.dryRun {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, previewTimeout)
		defer cancel()
	}
	return admin.NewClient(client).PreviewRetention(ctx, change)
}

// warnOfRisk prints apply's warning of losses that the retention preview does not measure. It is
// silent if the settings cannot be read, since the change itself needs no such right.
func warnOfRisk(c *cobra.Command, client *kgo.Client, s configTarget, changes []kadm.AlterConfig) (hasWarned bool) {
	name := cmp.Or(s.topic, s.group)
	if name == "" || len(changes) == 0 {
		return false
	}
	kind := kmsg.ConfigResourceTypeTopic
	if s.group != "" {
		kind = kmsg.ConfigResourceTypeGroupConfig
	}
	ctx, cancel := context.WithTimeout(c.Context(), previewTimeout)
	defer cancel()
	risk, _ := apply.ReadRisk(ctx, client, kind, name, valuesOfChanges(changes))
	if risk != "" {
		printEscaped(c.ErrOrStderr(), "%s: %s\n", name, risk)
	}
	return risk != ""
}

func valuesOfChanges(changes []kadm.AlterConfig) map[string]*string {
	values := map[string]*string{}
	for _, change := range changes {
		values[change.Name] = change.Value
	}
	return values
}

// mayAsk reports whether a person would see a question, and has not answered it with --yes.
func (f *alterFlags) mayAsk(c *cobra.Command) bool { return !f.yes && printsToTerminal(c) }

func printsToTerminal(c *cobra.Command) bool { return isTTY(c.OutOrStdout()) && isTTY(c.ErrOrStderr()) }

// losesRecords reports whether records are at stake.
func losesRecords(p *admin.RetentionPreview) bool {
	return slices.ContainsFunc(p.Topics, func(l admin.RetentionLoss) bool {
		return l.Records > 0 || (l.Compacts && l.Total > 0) || len(p.Unknown) > 0
	})
}

func printPreview(out io.Writer, p *admin.RetentionPreview, topicsMax int) {
	for _, loss := range p.Topics[:min(len(p.Topics), topicsMax)] {
		printEscaped(out, "%s: %s\n", loss.Topic, loss.String())
	}
	if len(p.Topics) > topicsMax {
		printEscaped(out, "The change affects %d topics in all. --dry-run and --json list them.\n", len(p.Topics))
	}
	for _, sentence := range p.Unknown {
		printEscaped(out, "%s\n", sentence)
	}
}
