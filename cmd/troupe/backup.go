package main

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/backups"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/format/when"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/objstore/s3"
	"github.com/troupe-broker/troupe/persistence/objstore/storeurl"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func newBackup() *cobra.Command {
	return commandGroup("backup", "Back up a running cluster to a bucket or a directory", `  troupe backup create s3://backups/shop
  troupe backup list s3://backups/shop`, newBackupCreate(), newBackupList(), newBackupVerify(), newBackupPrune())
}

// storeFlags are how a command reaches a bucket.
type storeFlags struct {
	s3       s3.Options
	patience time.Duration
	command  *cobra.Command
}

// add adds the flags, after those of a client if the command has one.
func (f *storeFlags) add(c *cobra.Command) {
	f.command = c
	awaited := "the store"
	if c.Flag("bootstrap") != nil {
		awaited = "the cluster or the store"
	}
	c.Flags().Var(when.Flag(&f.patience, 2*time.Minute), "timeout",
		"give up when "+awaited+" has not been ready for this long")
	c.Flags().StringVar(&f.s3.Endpoint, "endpoint", "",
		"`URL` of the store's server; for S3 it defaults to $AWS_ENDPOINT_URL, then the AWS profile's, then Amazon's")
	c.Flags().StringVar(&f.s3.Region, "region", "",
		"an S3 bucket's region; defaults to $AWS_REGION, then the AWS profile's, then the one the server reports")
}

// storeURL returns the URL for a URL or a directory's path.
func storeURL(typed string) (string, error) {
	if (typed != "" && !strings.Contains(typed, ":/") && !storeurl.IsConnectionString(typed)) || filepath.IsAbs(typed) {
		path, err := filepath.Abs(typed)
		return storeurl.Location{Directory: path}.String(), err
	}
	l, err := storeurl.Parse(typed)
	if err != nil {
		return "", usageError{err}
	}
	return l.String(), nil
}

// open opens a URL or a directory's path. With create it makes a missing directory.
func (f *storeFlags) open(typed string, create bool) (objstore.Store, error) {
	url, err := storeURL(typed)
	if err != nil {
		return nil, err
	}
	return storeurl.Open(url, storeurl.Options{S3: f.s3, Create: create})
}

// withStore calls do with a store whose requests wait while it is busy.
func (f *storeFlags) withStore(typed string, create bool, do func(objstore.Store) error) error {
	if f.patience <= 0 {
		return usagef("--timeout must be above 0")
	}
	store, err := f.open(typed, create)
	if err != nil {
		return err
	}
	defer store.Close()
	return do(backups.Patient(f.command.Context(), store, f.patience, func(cause error, left time.Duration) {
		printEscaped(f.command.ErrOrStderr(), "waiting up to %s for the store: %v\n", text.Duration(left.Round(time.Second)), cause)
	}))
}

// storeGrace is how long an interrupted command may take to save its progress.
const storeGrace = 5 * time.Second

// stopStoreOnSignal returns a context that ends at a stop signal. Calls that hang end soon after.
func stopStoreOnSignal(c *cobra.Command, store objstore.Store) context.Context {
	ctx := stopOnSignal(c.Context(), c.ErrOrStderr(), nil)
	context.AfterFunc(ctx, func() { time.AfterFunc(storeGrace, func() { _ = store.Close() }) })
	return ctx
}

func newBackupCreate() *cobra.Command {
	var b clientFlags
	var f storeFlags
	var o backups.CreateOptions
	var throttle string
	c := b.attach(&cobra.Command{
		Use: "create URL", Short: "Make a backup of a running cluster", Args: cobra.ExactArgs(1),
		Long: `Back up all topics and their settings, group offsets, users, ACLs, quotas, schemas and JetStream's state. Each transaction is
included completely or not at all. URL is s3://BUCKET/PREFIX, azblob://CONTAINER/PREFIX, gs://BUCKET/PREFIX or a
directory. Credentials come from the cloud's usual environment variables.

Only new records are copied, and an interrupted backup continues when the command runs again. A backup stored at the cluster's
remote.storage.url shares the objects of tiered topics. Backups are not encrypted, and contain all records and password hashes.

With --topic the backup is partial. It contains these topics with their groups' offsets and streams, and the schemas.`,
		Example: `  troupe backup create /mnt/backups/shop
  troupe backup create s3://backups/shop --endpoint https://s3.example.com
  troupe backup create /mnt/backups/shop --topic orders --topic 'billing.*' --throttle 20MiB`,
		RunE: func(c *cobra.Command, args []string) (err error) {
			if c.Flags().Changed("topic") && len(o.Topics) == 0 {
				return usagef("--topic needs a name or a pattern")
			}
			o.BytesPerSecond, err = parseThrottle(throttle)
			if err != nil {
				return err
			}
			o.Patience = f.patience
			b.patience = f.patience
			if o.Parallel < 1 || o.Parallel > 256 || o.Patience <= 0 {
				return usagef("--parallel must be 1 to 256, and --timeout above 0")
			}
			o.Progress = func(at backups.Progress) {
				cause := ""
				if at.Missed != "" {
					cause = "; " + at.Missed + " was compacted or trimmed during the last round"
				}
				b.printf(c.ErrOrStderr(), "round %d: %d of %d partitions, %s copied%s\n", max(at.Round, 1), at.Done, at.Partitions,
					text.Bytes(at.Bytes), cause)
			}
			return f.withStore(args[0], true, func(store objstore.Store) error {
				return b.withClient(c.Context(), func(client *kgo.Client) error { return createBackup(c, client, store, args[0], o, &b.printer) })
			})
		},
	})
	f.add(c)
	c.Flags().BoolVar(&o.Full, "full", false, "copy all records instead of making an incremental backup")
	c.Flags().StringSliceVar(&o.Topics, "topic", nil, "back up only the topics and streams with this `name`, where * is a wildcard; repeatable")
	c.Flags().StringVar(&throttle, "throttle", "", "maximum `size` to read per second, such as 20MiB; unlimited by default")
	c.Flags().IntVar(&o.Parallel, "parallel", backups.DefaultParallel(),
		"number of partitions to copy in parallel; each uses about 40 MiB of memory")
	return c
}

func createBackup(c *cobra.Command, client *kgo.Client, store objstore.Store, typed string, o backups.CreateOptions, p *printer) error {
	ctx := stopStoreOnSignal(c, store)
	made, err := backups.Create(ctx, client, store, o)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w: run the command again to continue the backup", context.Cause(ctx))
	}
	if err != nil {
		return withRemedy(err)
	}
	if len(made.Selection) == 0 { // a partial backup does not count as the cluster's last
		url, _ := storeURL(typed) // the store is open
		err = admin.NewClient(client).RecordBackup(ctx, admin.Backup{ID: made.ID, Time: made.Time, URL: url, Bytes: made.Bytes})
	}
	if err != nil {
		made.Warnings = append(made.Warnings, fmt.Sprintf("the console will not show this backup: %v", err))
	}
	for _, warning := range made.Warnings {
		p.printf(c.ErrOrStderr(), "warning: %s\n", warning)
	}
	p.printf(c.OutOrStdout(), "backup %s has %s, %s and %s of records; %s were copied\n", made.ID, text.Plural(made.Topics, "topic"),
		text.Plural(made.Groups, "group"), text.Bytes(made.Bytes), text.Bytes(made.CopiedBytes))
	for _, note := range partialNote(made.Selection) {
		p.printf(c.OutOrStdout(), "it is %s\n", note)
	}
	return p.printJSON(c.OutOrStdout(), made)
}

// partialNote returns a note about a partial backup, and none for a whole one.
func partialNote(selection []string) []string {
	if len(selection) == 0 {
		return nil
	}
	return []string{"partial: only " + text.List(selection)}
}

func newBackupList() *cobra.Command {
	var f storeFlags
	var p printer
	c := &cobra.Command{
		Use: "list URL", Short: "List completed backups, oldest first", Args: cobra.ExactArgs(1),
		Example: "  troupe backup list /mnt/backups/shop",
		RunE: func(c *cobra.Command, args []string) error {
			return f.withStore(args[0], false, func(store objstore.Store) error {
				all, err := backups.List(store)
				if err != nil {
					return err
				}
				return p.print(c.OutOrStdout(), all, "ID TIME CLUSTER TOPICS GROUPS SIZE NOTES", func(row func(...any)) {
					for _, s := range all {
						if s.Error != "" {
							row(s.ID, "-", "-", "-", "-", "-", s.Error)
							continue
						}
						row(s.ID, s.Time.Format(time.RFC3339), s.Cluster, s.Topics, s.Groups, text.Bytes(s.Bytes), text.List(append(partialNote(s.Selection), s.Warnings...)))
					}
				})
			})
		},
	}
	f.add(c)
	p.flag(c)
	return c
}

func newBackupVerify() *cobra.Command {
	var f storeFlags
	var p printer
	var id string
	c := &cobra.Command{
		Use: "verify URL", Short: "Read a backup and check every checksum", Args: cobra.ExactArgs(1),
		Long: `Read a whole backup and check every checksum. It needs no cluster. Damage is listed with topic, partition, offsets and object, and
the exit code is 1. Without --id it reads the newest whole-cluster backup, and the newest partial one of each selection.`,
		Example: "  troupe backup verify /mnt/backups/shop",
		RunE: func(c *cobra.Command, args []string) error {
			return f.withStore(args[0], false, func(store objstore.Store) error {
				catalogs, err := backups.FindRestorable(store, id)
				for i := 0; err == nil && i < len(catalogs); i++ {
					err = verifyBackup(c, store, catalogs[i], &p)
				}
				return err
			})
		},
	}
	f.add(c)
	p.flag(c)
	c.Flags().StringVar(&id, "id", backups.Latest, "the backup's ID, from 'troupe backup list'")
	return c
}

func verifyBackup(c *cobra.Command, store objstore.Store, catalog *backup.Catalog, p *printer) error {
	v, err := backups.Verify(c.Context(), store, catalog, func(done, all int64) {
		p.printf(c.ErrOrStderr(), "%s of %s read\n", text.Bytes(done), text.Bytes(all))
	})
	if err != nil {
		return err
	}
	for _, d := range v.Damage {
		p.printf(c.OutOrStdout(), "%s\n", d)
	}
	if err := p.printJSON(c.OutOrStdout(), v); err != nil {
		return err
	}
	if len(v.Damage) > 0 {
		command := "troupe backup create"
		if !v.IsMarked {
			command += " --full"
		}
		return fmt.Errorf("backup %s is damaged in %s: make a new one with '%s'; an object that it shares with a "+
			"tiered topic has to be put back", v.ID, text.Plural(len(v.Damage), "place"), command)
	}
	p.printf(c.OutOrStdout(), "backup %s is whole: %s, %s\n", v.ID, text.Plural(v.Objects, "object"), text.Bytes(v.Bytes))
	for _, note := range partialNote(catalog.Selection) {
		p.printf(c.OutOrStdout(), "it is %s\n", note)
	}
	return nil
}

func newBackupPrune() *cobra.Command {
	var f storeFlags
	var p printer
	var o backups.PruneOptions
	var age string
	c := &cobra.Command{
		Use: "prune URL", Short: "Delete old backups, and the objects that nothing else needs", Args: cobra.ExactArgs(1),
		Long: `Delete old backups, and the objects that no other backup and no tiered topic needs. With both --keep and --older-than, a backup
stays if either keeps it. The newest backup of a cluster is deleted only by --id. Partial backups are counted separately from
whole-cluster ones, and a backup that is being restored is kept. It needs no cluster, and may run during a backup.
It reads the newest backup first, and deletes nothing by these rules if that is damaged.`,
		Example: `  troupe backup prune /mnt/backups/shop --keep 7 --dry-run
  troupe backup prune /mnt/backups/shop --older-than 30d`,
		RunE: func(c *cobra.Command, args []string) error {
			if age != "" {
				millis, ok := when.ParseMillis(age)
				o.OlderThan = time.Duration(millis) * time.Millisecond
				if !ok || millis <= 0 || o.OlderThan.Milliseconds() != millis {
					return usagef("--older-than %s: write a time such as 12h or 30d", age)
				}
			}
			if byRules := o.Keep > 0 || age != ""; o.Keep < 0 || byRules == (len(o.IDs) > 0) {
				return usagef("name the backups with --keep 1 or more and --older-than, or else with --id")
			}
			return f.withStore(args[0], false, func(store objstore.Store) error { return pruneBackups(c, store, o, &p) })
		},
	}
	f.add(c)
	p.flag(c)
	c.Flags().IntVar(&o.Keep, "keep", 0, "keep this many of each cluster's newest backups")
	c.Flags().StringVar(&age, "older-than", "", "keep backups newer than this `time`, such as 30d")
	c.Flags().StringSliceVar(&o.IDs, "id", nil, "delete exactly these backups")
	c.Flags().BoolVar(&o.DryRun, "dry-run", false, "only show what would be deleted")
	return c
}

func pruneBackups(c *cobra.Command, store objstore.Store, o backups.PruneOptions, p *printer) error {
	pruned, err := backups.Prune(c.Context(), store, o)
	out, verb := c.OutOrStdout(), "deleted"
	if o.DryRun {
		verb = "would delete"
	}
	for _, id := range pruned.Backups {
		p.printf(out, "%s backup %s\n", verb, id)
	}
	if err != nil {
		return err
	}
	for _, id := range pruned.Spared {
		p.printf(out, "kept backup %s, which is being restored\n", id)
	}
	p.printf(out, "%s %s with %s; kept %s\n", verb, text.Plural(pruned.Objects, "object"), text.Bytes(pruned.Bytes),
		text.Plural(pruned.Kept, "backup"))
	if pruned.Deferred != "" {
		p.printf(out, "%s\n", pruned.Deferred)
	}
	return p.printJSON(out, pruned)
}
