package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/internal/client/clientconfig"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// mirrorSource are the flags for the source of a mirror and its rate.
type mirrorSource struct {
	from, file, rate string
	// properties and bytesPerSecond are set by parse, unless their flags are missing.
	properties     map[string]string
	bytesPerSecond *int64
}

func (s *mirrorSource) add(c *cobra.Command) {
	c.Flags().StringVar(&s.from, "from", "", "the source: `HOST:PORT`, a comma-separated list, or the path of a client.properties file")
	c.Flags().StringVar(&s.file, "from-config", "", "a client.properties `file` with the TLS and SASL for --from")
	c.Flags().StringVar(&s.rate, "rate", "", "maximum `bytes` per second across all nodes, such as 50MiB; 0 is unlimited")
}

func (s *mirrorSource) parse() (err error) {
	if s.rate != "" {
		typed := strings.TrimSuffix(s.rate, "/s")
		if strings.Trim(typed, "0123456789") == "" {
			typed += "B"
		}
		n, ok := text.ParseBytes(typed)
		if !ok || n < 0 {
			return usagef("--rate %s: write bytes a second, such as 50MiB", s.rate)
		}
		s.bytesPerSecond = &n
	}
	if s.from+s.file != "" {
		s.properties, err = clientconfig.Portable(s.from, s.file)
	}
	if err != nil {
		return usagef("the source: %w", err)
	}
	return nil
}

// mirrorCreation is `troupe mirror create` or `failback`.
type mirrorCreation struct {
	mirrorCommand
	source     mirrorSource
	definition protocol.MirrorDefinition
	dry, yes   bool
	noInherit  bool
}

func (m *mirrorCreation) command(c *cobra.Command) *cobra.Command {
	m.define(c, func(args []string) error { return m.create(args[0]) })
	m.check = m.checkFlags
	m.source.add(c)
	f, d := c.Flags(), &m.definition
	f.StringSliceVar(&d.Topics, "topics", nil, "copy only these `topics`, where * is a wildcard; _schemas is always included")
	f.StringSliceVar(&d.ExcludeTopics, "exclude-topics", nil, "exclude these `topics`")
	f.StringSliceVar(&d.Groups, "groups", nil, "copy only the offsets of these `groups`, where * is a wildcard")
	f.StringSliceVar(&d.ExcludeGroups, "exclude-groups", nil, "exclude these `groups`")
	f.BoolVar(&d.SkipACLs, "skip-acls", false, "do not copy ACLs")
	addUserFlags(c, d)
	f.BoolVar(&m.noInherit, "no-inherit", false, "take no options from an earlier mirror between the two clusters")
	f.Int16VarP(&d.ReplicationFactor, "replicas", "r", 0, "replication factor of mirrored topics; 0 uses this cluster's default")
	f.BoolVar(&m.dry, "dry-run", false, "only report the size, missing permissions and anything that cannot be mirrored")
	return c
}

func newMirrorCreate() *cobra.Command {
	return new(mirrorCreation).command(&cobra.Command{
		Use: "create NAME --from SOURCE", Short: "Start mirroring another cluster", Args: cobra.ExactArgs(1),
		Long: `Start mirroring a Kafka (2.8 or later) or Troupe cluster: all topics and groups, including those created later, with settings, ACLs
and schemas.

The nodes connect to the source, and store the credentials and the contents of key stores. The source's user needs Read and
DescribeConfigs on the topics, and Describe on the groups and the cluster. From Troupe, it also needs DescribeConfigs on
the groups that have settings. Nothing in this cluster is overwritten.

If this cluster has taken over from the same Troupe source before, the new mirror inherits --copy-users and
--rename-user from the earlier one, but no filters.

If the source has allow.everyone.if.no.acl.found=true, as Amazon MSK does by default, grant these with
'troupe acl allow --keep-open'. The first ACL on a resource locks out its other clients.
See docs/operate/from-kafka.md.`,
		Example: `  troupe mirror create old --from kafka-1:9092 --dry-run
  troupe mirror create old --from kafka.properties --rate 100MiB
  troupe mirror create shop --from kafka-1:9093 --from-config client.properties --topics 'shop.*' --groups 'shop-*'`,
	})
}

func newMirrorFailback() *cobra.Command {
	m := &mirrorCreation{definition: protocol.MirrorDefinition{Failback: true}}
	c := m.command(&cobra.Command{
		Use: "failback NAME --from SOURCE", Short: "Turn a recovered cluster into a mirror of the one that took over", Args: cobra.ExactArgs(1),
		Long: `After a failover, turn the recovered cluster into a mirror of the one that took over. Run this against the recovered cluster.

Its topics become read-only. Records that the other cluster lacks are set aside ('troupe salvage' reads them), and only the difference
is copied. 'troupe mirror promote' then moves the clients back.

It starts from the ends that the failover has recorded, with the filters and options of the first mirror. --topics and
--groups replace those filters, and exclusions are added to them.`,
		Example: `  troupe mirror failback back --from west-1:9092 --dry-run -b east-1:9092
  troupe mirror failback back --from west-1:9092 --yes -b east-1:9092`,
	})
	c.Flags().BoolVarP(&m.yes, "yes", "y", false, "skip the confirmation prompt")
	return c
}

func (m *mirrorCreation) checkFlags() error {
	if m.source.from+m.source.file == "" {
		return usagef("--from is missing: write the address of the source, or its client.properties file")
	}
	if m.c.Flags().Changed("copy-users") && !m.definition.CopyUsers && !m.noInherit {
		return usagef("--copy-users=false needs --no-inherit, since an earlier mirror may have copied users")
	}
	if m.definition.ReplicationFactor < 0 {
		return usagef("--replicas %d: write 1 or more, or 0 for this cluster's default", m.definition.ReplicationFactor)
	}
	return cmp.Or(refuseEmptyLists(m.c, "topics", "groups"), m.refuseQuestion(m.definition.Failback && !m.yes && !m.dry), m.source.parse())
}

func (m *mirrorCreation) create(name string) error {
	m.definition.Source = m.source.properties
	m.definition.BytesPerSecond = *cmp.Or(m.source.bytesPerSecond, new(int64))
	job := protocol.MirrorJob{Op: protocol.MirrorCreate, Mirror: name, Definition: &m.definition, DryRun: true}
	job.NoInherit = m.noInherit
	job.BytesPerSecond = m.source.bytesPerSecond
	if m.dry || m.definition.Failback && !m.yes {
		if err := m.runCreation(job); err != nil || m.dry {
			return err
		}
		if err := m.confirm(false, "Make these topics read-only copies?"); err != nil {
			return err
		}
	}
	job.DryRun = false
	return m.runCreation(job)
}

func (m *mirrorCreation) runCreation(job protocol.MirrorJob) error {
	result, err := m.run(m.c.Context(), job)
	plan, out := result.Plan, m.c.OutOrStdout()
	if plan == nil {
		return err
	}
	if m.json {
		plan.Topics = notNull(plan.Topics)
		plan.Groups = notNull(plan.Groups)
		return errors.Join(m.printJSON(out, plan), err)
	}
	var topics, partitions, records, bytes int64
	printErr := table(out, "TOPIC PARTITIONS RECORDS SIZE COPY", func(row func(...any)) {
		for _, t := range plan.Topics {
			size := "-"
			if t.Bytes >= 0 {
				size = text.Bytes(t.Bytes)
			}
			row(t.Name, t.Partitions, text.Count(t.Records), size, copyNote(t))
			if t.Conflict != "" {
				continue
			}
			topics++
			partitions += int64(t.Partitions)
			records += t.Records
			bytes += max(t.Bytes, 0)
		}
	})
	printEscaped(out, "\n%s with %s, %s and %s; %s; %s\n", text.Plural(topics, "topic"), text.Plural(partitions, "partition"),
		text.Plural(records, "record"), text.Bytes(bytes), text.Plural(len(plan.Groups), "group"), text.Plural(plan.ACLs, "ACL"))
	var conflicts []string
	for _, t := range plan.Topics {
		if t.Conflict != "" {
			conflicts = append(conflicts, fmt.Sprintf("%s: %s.", t.Name, t.Conflict))
		}
	}
	m.printList("Inherited from the first mirror:", plan.Inherited)
	m.printList("Not copied:", conflicts)
	m.printList("Does not come along:", plan.LeftBehind)
	m.printList("Only this cluster has:", plan.OnlyHere)
	m.printList("Missing rights at the source:", plan.MissingRights)
	if err == nil && !job.DryRun {
		printEscaped(out, "\nThe mirror %s is copying. 'troupe mirror status %[1]s' shows how far it is.\n", job.Mirror)
	}
	return errors.Join(printErr, err)
}

// copyNote returns what becomes of a topic.
func copyNote(t protocol.MirrorPlannedTopic) string {
	switch {
	case t.Conflict != "":
		return "not copied"
	case !t.Exists:
		return "new"
	case t.SetAside == 0 && t.CopiedAgain == 0:
		return "exists; only the difference is copied"
	}
	note := "exists"
	if t.SetAside > 0 {
		note += "; sets aside " + text.Plural(t.SetAside, "offset")
	}
	if t.CopiedAgain > 0 {
		note += "; copies " + text.Plural(t.CopiedAgain, "offset") + " again"
	}
	return note
}

// notNull returns a list that JSON shows as one, also if it is empty.
func notNull[T any](list []T) []T { return append([]T{}, list...) }

// printList prints nothing without items.
func (m *mirrorCommand) printList(head string, items []string) {
	if len(items) > 0 {
		printEscaped(m.c.OutOrStdout(), "\n%s\n", head)
	}
	for _, item := range items {
		printEscaped(m.c.OutOrStdout(), "  - %s\n", item)
	}
}
