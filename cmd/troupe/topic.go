package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/mirrors"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func newTopic() *cobra.Command {
	return commandGroup("topic", "Create, list, describe, alter, copy and delete topics", `  troupe topic create orders --partitions 12
  troupe topic describe orders --json`,
		newTopicCreate(), newTopicList(), newTopicDescribe(), newTopicAlter(), newTopicDeleteRecords(),
		newTopicDelete(), newTopicUndelete(), newTopicCopy())
}

func newTopicCreate() *cobra.Command {
	var b clusterAddress
	var partitions int32
	var replicas int16
	var configs []string
	var lenient bool
	c := &cobra.Command{
		Use: "create NAME...", Short: "Create topics", Args: cobra.MinimumNArgs(1),
		Example: "  troupe topic create orders --partitions 12 --config retention.ms=3600000",
		RunE: func(c *cobra.Command, names []string) error {
			overrides, err := parsePairs("--config", configs)
			if err != nil {
				return err
			}
			return b.withAdmin(c.Context(), func(a *kadm.Client) error {
				made, err := a.CreateTopics(c.Context(), partitions, replicas, overrides, names...)
				if err != nil {
					return err
				}
				return reportEach(c, names, func(name string) error {
					r := made[name]
					least := r.Configs["min.insync.replicas"]
					warning := setting.MinInSyncWarning(name, r.ReplicationFactor, least.MaybeValue())
					if warning != "" {
						printEscaped(c.ErrOrStderr(), "warning: %s\n", warning)
					}
					if !lenient || !errors.Is(r.Err, kerr.TopicAlreadyExists) {
						return fault.WithBrokerMessage(r.Err, r.ErrMessage)
					}
					return nil
				})
			})
		},
	}
	b.flag(c)
	c.Flags().Int32VarP(&partitions, "partitions", "p", -1, "number of partitions; -1 uses the broker's default")
	c.Flags().Int16VarP(&replicas, "replicas", "r", -1, "replication factor; -1 uses the broker's default")
	c.Flags().StringArrayVarP(&configs, "config", "c", nil, "a topic setting, `name=value`; may be repeated")
	c.Flags().BoolVar(&lenient, "if-not-exists", false, "do not fail for a topic that exists already")
	return c
}

// reportEach calls do for each name and prints the errors, one a line. It returns errReported if
// there was one.
func reportEach(c *cobra.Command, names []string, do func(name string) error) error {
	failed := false
	for _, name := range names {
		if err := do(name); err != nil {
			failed = true
			printFailure(c.ErrOrStderr(), fmt.Errorf("%s: %w", name, err))
		}
	}
	if failed {
		return errReported
	}
	return nil
}

// topicRow is a topic in a list.
type topicRow struct {
	Name       string `json:"name"`
	ID         string `json:"id"`
	Partitions int    `json:"partitions"`
	Replicas   int    `json:"replicas"`
	Internal   bool   `json:"internal"`
	Stored     *int64 `json:"stored_bytes,omitempty"` // nil: unknown
}

func (r topicRow) size() string {
	if r.Stored == nil {
		return "-"
	}
	return text.Bytes(*r.Stored)
}

func newTopicList() *cobra.Command {
	var b clientFlags
	var internal, deleted bool
	c := b.attach(&cobra.Command{
		Use: "list", Short: "List topics", Args: cobra.NoArgs,
		Example: "  troupe topic list --json\n  troupe topic list --deleted",
		RunE: connected(b.withClient, func(c *cobra.Command, client *kgo.Client, _ []string) error {
			if deleted {
				return listDeletedTopics(c, &b, client)
			}
			topics, err := kadm.NewClient(client).ListTopicsWithInternal(c.Context())
			if err != nil {
				return err
			}
			rows := []*topicRow{}
			for _, t := range topics.Sorted() {
				if internal || !t.IsInternal {
					rows = append(rows, new(newTopicRow(t)))
				}
			}
			addSizes(c.Context(), client, rows)
			return b.print(c.OutOrStdout(), rows, "NAME PARTITIONS REPLICAS SIZE", func(row func(...any)) {
				for _, r := range rows {
					row(r.Name, r.Partitions, r.Replicas, r.size())
				}
			})
		}),
	})
	c.Flags().BoolVar(&internal, "internal", false, "list internal topics too")
	c.Flags().BoolVar(&deleted, "deleted", false, "list the deleted topics that can still be undeleted")
	return c
}

func newTopicRow(t kadm.TopicDetail) topicRow {
	return topicRow{Name: t.Topic, ID: message.TopicID(t.ID).String(), Partitions: len(t.Partitions), Replicas: t.Partitions.NumReplicas(), Internal: t.IsInternal}
}

// topicDetails is the description of a topic.
type topicDetails struct {
	topicRow
	Configs map[string]string `json:"configs"` // the topic's overrides
	Parts   []partitionRow    `json:"partition_details"`
	Tiers   *admin.Tiers      `json:"tiers,omitempty"`  // of a tiered topic
	Mirror  string            `json:"mirror,omitempty"` // of a read-only copy
}

type partitionRow struct {
	Partition   int32        `json:"partition"`
	Leader      int32        `json:"leader"`
	LeaderEpoch int32        `json:"leader_epoch"`
	Replicas    []int32      `json:"replicas"`
	ISR         []int32      `json:"isr"`
	Start       int64        `json:"start"` // -1: unknown, as without a leader
	End         int64        `json:"end"`
	Problem     string       `json:"problem,omitempty"`
	Tiers       *admin.Tiers `json:"tiers,omitempty"`
}

func newTopicDescribe() *cobra.Command {
	var b clientFlags
	return b.attach(&cobra.Command{
		Use: "describe NAME...", Short: "Show topics with their partitions, offsets and settings", Args: cobra.MinimumNArgs(1),
		Long: `Show topics with their partitions, offsets and settings.

For a tiered topic it also shows the size on the leaders' disks and in the object store, if you may describe the cluster and the
topic's settings. Records that are uploaded and still on disk count in both.`,
		Example: "  troupe topic describe orders",
		RunE: connected(b.withClient, func(c *cobra.Command, client *kgo.Client, names []string) error {
			sheets, err := describeTopics(c.Context(), kadm.NewClient(client), names)
			if err == nil {
				err = addTiers(c.Context(), client, sheets)
			}
			if err != nil {
				return err
			}
			copies, err := mirrors.Copies(c.Context(), client, names...)
			if err != nil {
				return err
			}
			var rows []*topicRow
			for i := range sheets {
				sheets[i].Mirror = copies[sheets[i].Name]
				rows = append(rows, &sheets[i].topicRow)
			}
			addSizes(c.Context(), client, rows, names...)
			if b.json {
				return b.print(c.OutOrStdout(), sheets, "", nil)
			}
			for _, s := range sheets {
				if err := s.print(c); err != nil {
					return err
				}
			}
			return nil
		}),
	})
}

func (s topicDetails) print(c *cobra.Command) error {
	out := c.OutOrStdout()
	printEscaped(out, "%s  id %s  partitions %d  replicas %d  size %s\n", s.Name, s.ID, s.Partitions, s.Replicas,
		s.size())
	if s.Mirror != "" {
		printEscaped(out, "  a read-only copy of the mirror %s: see 'troupe mirror status %[1]s'\n", s.Mirror)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Configs)) {
		printEscaped(out, "  %s=%s\n", name, s.Configs[name])
	}
	header := "PARTITION LEADER EPOCH REPLICAS ISR START END"
	if t := s.Tiers; t != nil {
		fmt.Fprintf(out, "  %s on disk, %s in the store, %s to upload\n", text.Bytes(t.Local), text.Bytes(t.Remote), text.Bytes(t.Waiting))
		header += " DISK STORE"
	}
	return table(out, header, func(row func(...any)) {
		for _, p := range s.Parts {
			cells := []any{p.Partition, orDash(p.Leader), p.LeaderEpoch, p.Replicas, p.ISR, orDash(p.Start), orDash(p.End)}
			switch {
			case p.Tiers != nil:
				cells = append(cells, text.Bytes(max(p.Tiers.Local, 0)), text.Bytes(p.Tiers.Remote))
			case s.Tiers != nil:
				cells = append(cells, "-", "-")
			}
			row(append(cells, p.Problem)...)
		}
	})
}

// addTiers adds the bytes of the topics whose settings show that they are tiered.
func addTiers(ctx context.Context, client *kgo.Client, sheets []topicDetails) error {
	var names []string
	for _, s := range sheets {
		if setting.AsksForTiering(s.Configs) {
			names = append(names, s.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	survey, err := admin.NewClient(client).Survey(ctx, admin.SurveyOptions{Topics: names, Tiers: true})
	if err != nil {
		return err
	}
	for i := range sheets {
		s, t := &sheets[i], survey.Topic(sheets[i].Name)
		if t == nil {
			continue
		}
		s.Tiers = t.Tiers()
		for j := range s.Parts {
			if l := t.Log(s.Parts[j].Partition); l != nil {
				s.Parts[j].Tiers = l.Tiers
			}
		}
	}
	return nil
}

// existingTopics lists topics, and fails for the first that has an error.
func existingTopics(ctx context.Context, a *kadm.Client, names ...string) (kadm.TopicDetails, error) {
	topics, err := a.ListTopicsWithInternal(ctx, names...)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if t := topics[name]; t.Err != nil {
			if errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
				err = refuseMisspeltTopic(ctx, a, name)
			}
			return nil, cmp.Or(err, explainTopicError(name, t.Err))
		}
	}
	return topics, nil
}

func describeTopics(ctx context.Context, a *kadm.Client, names []string) ([]topicDetails, error) {
	topics, err := existingTopics(ctx, a, names...)
	if err != nil {
		return nil, err
	}
	starts, err := offsets.EachListed(a.ListStartOffsets(ctx, names...))
	if err != nil {
		return nil, err
	}
	ends, err := offsets.EachListed(a.ListEndOffsets(ctx, names...))
	if err != nil {
		return nil, err
	}
	configs, err := describeConfigs(ctx, a, names...)
	if err != nil {
		return nil, err
	}
	sheets := make([]topicDetails, 0, len(names))
	for _, name := range names {
		r, _ := configs.On(name, nil)
		sheets = append(sheets, newTopicDetails(topics[name], starts[name], ends[name], r))
	}
	return sheets, nil
}

// describeConfigs returns the configs of topics, or none if the user may not see them.
func describeConfigs(ctx context.Context, a *kadm.Client, names ...string) (kadm.ResourceConfigs, error) {
	configs, err := a.DescribeTopicConfigs(ctx, names...)
	if _, refused := errors.AsType[*kadm.AuthError](err); refused {
		return nil, nil
	}
	return configs, err
}

func newTopicDetails(t kadm.TopicDetail, starts, ends map[int32]kadm.ListedOffset, configs kadm.ResourceConfig) topicDetails {
	s := topicDetails{topicRow: newTopicRow(t), Configs: map[string]string{}}
	for _, c := range configs.Configs {
		if c.Source.String() == "DYNAMIC_TOPIC_CONFIG" {
			s.Configs[c.Key] = c.MaybeValue()
		}
	}
	for _, d := range t.Partitions.Sorted() {
		row := partitionRow{Partition: d.Partition, Leader: d.Leader, LeaderEpoch: d.LeaderEpoch, Replicas: d.Replicas, ISR: d.ISR,
			Start: listedAt(starts, d.Partition), End: listedAt(ends, d.Partition)}
		if err := cmp.Or(d.Err, starts[d.Partition].Err, ends[d.Partition].Err); err != nil {
			row.Problem = err.Error()
		}
		s.Parts = append(s.Parts, row)
	}
	return s
}

// listedAt returns a partition's listed offset, -1 if it is unknown.
func listedAt(listed map[int32]kadm.ListedOffset, partition int32) int64 {
	if o, ok := listed[partition]; ok && o.Err == nil {
		return o.Offset
	}
	return -1
}

// orDash formats a number, or returns a dash for a negative one, which stands for unknown.
func orDash[N int32 | int64](n N) string {
	if n < 0 {
		return "-"
	}
	return strconv.FormatInt(int64(n), 10)
}

// explainTopicError adds the remedy to the error for a missing topic.
func explainTopicError(name string, err error) error {
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return fmt.Errorf("there is no topic %s: create it with 'troupe topic create %s'", name, name)
	}
	return fmt.Errorf("%s: %w", name, err)
}

func newTopicAlter() *cobra.Command {
	var b alterFlags
	var partitions int
	var set, unset []string
	c := &cobra.Command{
		Use: "alter NAME", Short: "Add partitions to a topic, or change its settings", Args: cobra.ExactArgs(1),
		Example: "  troupe topic alter orders --partitions 24 --config retention.ms=-1 --unset segment.bytes",
		RunE: func(c *cobra.Command, args []string) error {
			changes, err := configChanges(set, unset)
			if err != nil {
				return err
			}
			if len(changes) == 0 && partitions == 0 {
				return usagef("say what to alter: --partitions, --config or --unset")
			}
			err = b.withClient(c.Context(), func(client *kgo.Client) error {
				return b.alterTopic(c, client, args[0], partitions, changes)
			})
			if err == nil && slices.ContainsFunc(changes, endsTiering) {
				fmt.Fprintln(c.ErrOrStderr(), "warning: any uploaded records are given up. Those that can still be read are deleted "+
					"when a replica without them leads, such as one that was moved: copy what you need now")
			}
			return err
		},
	}
	b.attach(c)
	c.Flags().IntVarP(&partitions, "partitions", "p", 0, "the new total number of partitions")
	c.Flags().StringArrayVarP(&set, "config", "c", nil, "a setting to change, `name=value`; may be repeated")
	c.Flags().StringArrayVar(&unset, "unset", nil, "the `name` of a setting to reset; may be repeated")
	return c
}

func endsTiering(c kadm.AlterConfig) bool {
	return c.Name == "remote.storage.enable" && (c.Value == nil || !setting.AsksForTiering(map[string]string{c.Name: *c.Value}))
}

func (f *alterFlags) alterTopic(c *cobra.Command, client *kgo.Client, name string, partitions int,
	changes []kadm.AlterConfig) error {
	if name == "" { // a configTarget would take it for a broker
		return errors.New("the name of the topic is empty")
	}
	ctx, a := c.Context(), kadm.NewClient(client)
	if partitions != 0 { // before any setting is changed
		if err := refuseCopies(ctx, client, "add partitions", name); err != nil {
			return err
		}
		if err := f.confirmGrowth(c, client, name, partitions, changes); err != nil {
			return err
		}
	}
	if err := f.alter(c, client, configTarget{topic: name}, changes); err != nil {
		return err
	}
	if partitions == 0 {
		if copies, _ := mirrors.Copies(ctx, client, name); copies[name] != "" { // the note is optional
			printEscaped(c.ErrOrStderr(), "note: %s is a copy of the mirror %s: the change holds until the source changes the same setting\n", name, copies[name])
		}
		return nil
	}
	update := a.UpdatePartitions
	if f.dryRun {
		update = a.ValidateUpdatePartitions
	}
	grown, err := update(ctx, partitions, name)
	if err != nil {
		return err
	}
	r, err := grown.On(name, nil)
	if err != nil {
		return err
	}
	err = fault.WithBrokerMessage(r.Err, r.ErrMessage)
	if f.dryRun && setting.LiftsGrowthRefusal(valuesOfChanges(changes), err) {
		return nil
	}
	return err
}
