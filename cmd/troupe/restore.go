package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/backups"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/persistence/objstore"
)

// restoreFlags are the flags of troupe restore.
type restoreFlags struct {
	backups.RestoreOptions
	topics, configs, skip []string
}

func newRestore() *cobra.Command { return restoreCommand(&clientFlags{}, &restoreFlags{}) }

func restoreCommand(b *clientFlags, f *restoreFlags) *cobra.Command {
	var s storeFlags
	c := b.attach(&cobra.Command{
		Use: "restore URL", Short: "Restore a whole backup into a new cluster, or restore individual topics", Args: cobra.ExactArgs(1),
		Long: `Restore a backup into a running cluster of any size: topics with their settings and offsets, group offsets, users, ACLs,
quotas, schemas and JetStream's state. With --topic, restore only these topics, optionally under another name. Nothing is overwritten.

A topic is unavailable to clients until it is complete. Tiered topics need no download if the backup is at the cluster's
remote.storage.url. An interrupted restore continues when the command runs again. See docs/operate/backup.md.`,
		Example: `  troupe restore s3://backups/shop --dry-run
  troupe restore s3://backups/shop
  troupe restore /mnt/backups/shop --topic orders=orders-monday --config retention.ms=-1`,
		RunE: func(c *cobra.Command, args []string) error {
			f.Patience = s.patience
			b.patience = s.patience
			if err := f.parse(); err != nil {
				return err
			}
			verb := "copied"
			if f.DryRun {
				verb = "read"
			}
			f.Progress = func(at backups.Progress) {
				b.printf(c.ErrOrStderr(), "%d of %d partitions, %s %s\n", at.Done, at.Partitions, text.Bytes(at.Bytes), verb)
			}
			return s.withStore(args[0], false, func(store objstore.Store) error {
				return b.withClient(c.Context(), func(client *kgo.Client) error { return restoreBackup(c, client, store, f.RestoreOptions, &b.printer) })
			})
		},
	})
	s.add(c)
	c.Flags().StringVar(&f.ID, "id", backups.Latest, "the backup's ID, from 'troupe backup list'")
	c.Flags().StringSliceVar(&f.topics, "topic", nil, "restore only this topic, `NAME[=NEW]`; may be repeated")
	c.Flags().Int16VarP(&f.ReplicationFactor, "replicas", "r", 0, "replication factor; 0 uses the one in the backup, capped at the number of nodes")
	c.Flags().StringArrayVarP(&f.configs, "config", "c", nil, "a setting for all restored topics, `name=value`; may be repeated")
	c.Flags().StringSliceVar(&f.skip, "skip", nil, "skip these `parts`: groups, users, rules (ACLs), quotas, settings")
	c.Flags().BoolVar(&f.AddAccess, "add-access", false, "restore missing users and ACLs even after an earlier run, such as one with --topic")
	c.Flags().BoolVar(&f.AllowExpiry, "allow-expiry", false, "let retention delete old records at once, without its pause")
	c.Flags().BoolVar(&f.AllowSchemaMismatch, "allow-schema-mismatch", false,
		"restore topics whose schema IDs this cluster lacks, or has for other schemas")
	c.Flags().BoolVar(&f.DryRun, "dry-run", false, "only check the restore, read the records that it would copy, and show what it would do")
	c.Flags().IntVar(&f.Parallel, "parallel", backups.DefaultParallel(),
		"number of partitions to copy in parallel; each uses about 20 MiB of memory")
	return c
}

// parse completes the options.
func (f *restoreFlags) parse() error {
	if f.Parallel < 1 || f.Parallel > 256 || f.Patience <= 0 || f.ReplicationFactor < 0 {
		return usagef("--parallel must be 1 to 256, --timeout above 0, and --replicas 0 or more")
	}
	f.Topics = map[string]string{}
	for _, typed := range f.topics {
		from, name, renamed := strings.Cut(typed, "=")
		if !renamed {
			name = from
		}
		if from == "" || name == "" || f.Topics[name] != "" {
			return usagef("--topic %s: write NAME or NAME=NEW, and give each topic a name of its own", typed)
		}
		f.Topics[name] = from
	}
	if f.topics != nil && len(f.Topics) == 0 {
		return usagef("--topic is empty: write NAME or NAME=NEW")
	}
	for _, part := range f.skip {
		if !slices.Contains(backups.Parts, backups.Part(part)) {
			return usagef("--skip %s: write groups, users, rules, quotas or settings", part)
		}
		f.Skip = append(f.Skip, backups.Part(part))
	}
	configs, err := parsePairs("--config", f.configs)
	f.Configs = map[string]string{}
	for name, value := range configs {
		f.Configs[name] = *value
	}
	return err
}

func restoreBackup(c *cobra.Command, client *kgo.Client, store objstore.Store, o backups.RestoreOptions, p *printer) error {
	ctx := stopStoreOnSignal(c, store)
	done, err := backups.Restore(ctx, client, store, o)
	damaged := slices.ContainsFunc(done.Topics, func(t backups.RestoredTopic) bool { return t.Error != "" })
	switch {
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("%w: run the command again to continue the restore", context.Cause(ctx))
	case errors.Is(err, kerr.ClusterAuthorizationFailed), errors.Is(err, kerr.TopicAuthorizationFailed),
		errors.Is(err, kerr.GroupAuthorizationFailed):
		return withAdvice(err, "Run the command as a super user. The backup's ACLs may already be in effect.")
	case err != nil && !damaged:
		return err
	}
	for _, warning := range done.Warnings {
		p.printf(c.ErrOrStderr(), "warning: %s\n", warning)
	}
	return errors.Join(err, printRestored(c.OutOrStdout(), done, err == nil, p))
}

func printRestored(out io.Writer, done backups.Restored, complete bool, p *printer) error {
	err := p.print(out, done, "TOPIC FROM PARTITIONS REPLICAS SIZE METHOD", func(row func(...any)) {
		for _, t := range done.Topics {
			if t.Error != "" {
				t.Method = "damaged"
			}
			row(t.Name, t.From, t.Partitions, t.ReplicationFactor, text.Bytes(t.Bytes), string(t.Method))
		}
	})
	if err != nil || !complete {
		return err
	}
	restored, took, copied := "restored", "took", "; "+text.Bytes(done.CopiedBytes)+" were copied"
	if done.DryRun {
		restored, took, copied = "would restore", "would take", ""
	}
	if done.TakenOverFrom != "" {
		p.printf(out, "%s over the object store from the cluster %s\n", took, done.TakenOverFrom)
	}
	things := []string{text.Plural(len(done.Topics), "topic")}
	for _, part := range backups.Parts {
		if n := done.Counts[part]; n > 0 {
			things = append(things, text.Plural(n, strings.TrimSuffix(string(part), "s")))
		}
	}
	p.printf(out, "%s %s from backup %s of %s%s\n", restored, strings.Join(things, ", "), done.Backup.ID,
		done.Backup.Time.Format(time.RFC3339), copied)
	return nil
}
