package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// ErrRestored refuses a restore whose topics are all complete.
var ErrRestored = errors.New("an earlier run has restored")

// target is a topic that a restore makes.
type target struct {
	restoring.Topic
	saved *backup.Topic
	// row is its place in Restored.Topics.
	row int
	// filled counts its complete partitions.
	filled atomic.Int32
	damage atomic.Pointer[error]
	// isBegun is set if an earlier run has made the topic.
	isBegun bool
	// isOpen is set when this run has finished it.
	isOpen atomic.Bool
}

func (t *target) isWhole() bool  { return t.damage.Load() == nil }
func (t *target) isStream() bool { return config.IsStream(t.Configs) }

// queryBytes is more than its JSON has. It also limits the partitions of one query.
func (t *target) queryBytes() int {
	n := 1024 + 128*len(t.Partitions)
	for name, value := range t.Configs {
		n += 2 * (len(name) + len(value))
	}
	return n
}

type targetPartition struct {
	*target
	index int32
}

func (p targetPartition) tier() *logview.Tier { return &p.saved.Partitions[p.index].Tier }

func partitionsOf(targets []*target) (all []targetPartition) {
	for _, t := range targets {
		for i := range t.Partitions {
			all = append(all, targetPartition{t, int32(i)})
		}
	}
	return all
}

// plan decides on the backup and the topics, and changes nothing.
func (r *restoration) plan(ctx context.Context) error {
	if err := r.chooseBackup(ctx); err != nil {
		return err
	}
	if err := r.findInClusterStore(ctx); err != nil {
		return err
	}
	r.dropCopiedShareState()
	r.replaceEditions()
	r.result.Backup = summarize(r.catalog)
	r.result.TakenOverFrom = r.cluster.TakeOverFrom
	for _, warning := range r.catalog.Warnings {
		r.warnf("in the backup, %s", warning)
	}
	if err := r.choosePartial(ctx); err != nil {
		return err
	}
	names := r.Topics
	if len(names) == 0 {
		names = map[string]string{}
		for _, t := range r.catalog.Topics {
			names[t.Name] = t.Name
		}
	}
	var taken []string
	for _, name := range slices.Sorted(maps.Keys(names)) {
		saved := r.catalog.Topic(names[name])
		if saved == nil {
			return fmt.Errorf("backup %s has no topic %q: --dry-run without --topic lists all", r.catalog.ID, names[name])
		}
		existing, exists := r.cluster.Topics[name]
		if exists && name == message.SchemasTopic && existing.Source == "" {
			unused, err := r.hasUnusedSchemas(ctx)
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			exists = !unused
		}
		if exists && existing.Source != restoring.Source(r.catalog.ID, saved.Name) {
			taken = append(taken, name)
			continue
		}
		r.result.Resumed = r.result.Resumed || exists
		if exists && len(r.Configs) > 0 {
			r.warnf("%s keeps the settings of an earlier run: --config does not change them", name)
		}
		r.planTopic(name, saved, exists && !existing.Restoring)
	}
	if taken != nil {
		return fmt.Errorf("the cluster has %s already, and a restore overwrites nothing: delete what is in the way, "+
			"or restore under another name with --topic NAME=NEW", text.List(taken))
	}
	if r.result.Resumed && !r.AddAccess && len(r.targets) == 0 {
		return fmt.Errorf("%w %s from backup %s, and a restore overwrites nothing: delete what is to be "+
			"restored again, or restore under another name with --topic NAME=NEW",
			ErrRestored, text.List(slices.Sorted(maps.Keys(names))), r.catalog.ID)
	}
	if err := r.checkAttached(ctx); err != nil {
		return err
	}
	all := partitionsOf(r.targets)
	return inParallel(ctx, len(all), r.Parallel, func(_ context.Context, _, i int) (err error) {
		all[i].Partitions[all[i].index].Base, err = firstOffset(r.store, all[i].tier())
		return all[i].note(err)
	})
}

// checkAttached warns of missing objects in the topics that are not read.
func (r *restoration) checkAttached(ctx context.Context) error {
	var attached []backup.Topic
	for _, t := range filter(r.targets, func(t *target) bool { return t.Attach }) {
		attached = append(attached, *t.saved)
	}
	warnings, err := missingObjects(ctx, r.store, attached)
	r.result.Warnings = append(r.result.Warnings, filter(warnings, func(w string) bool { return !slices.Contains(r.catalog.Warnings, w) })...)
	return err
}

func (r *restoration) planTopic(name string, saved *backup.Topic, finished bool) {
	var begunWith int16
	if existing := r.cluster.Topics[name]; existing.Source != "" {
		begunWith = existing.Replicas
	}
	row := RestoredTopic{Name: name, From: saved.Name, Partitions: len(saved.Partitions), Bytes: saved.Bytes(), Method: Done,
		ReplicationFactor: cmp.Or(begunWith, r.ReplicationFactor, int16(min(int(saved.ReplicationFactor), max(r.cluster.Nodes, 1))))}
	if finished {
		r.result.Topics = append(r.result.Topics, row)
		return
	}
	if begunWith == 0 && r.ReplicationFactor == 0 && row.ReplicationFactor < saved.ReplicationFactor {
		r.warnf("%s gets %s instead of %d, since no more nodes run", name, text.Plural(row.ReplicationFactor, "replica"), saved.ReplicationFactor)
	}
	t := &target{saved: saved, isBegun: begunWith > 0, row: len(r.result.Topics),
		Topic: restoring.Topic{Name: name, From: saved.Name, ReplicationFactor: row.ReplicationFactor, Configs: r.topicSettings(name, saved)}}
	if name == saved.Name {
		t.ID = saved.PublicID()
	}
	if name == saved.Name && len(r.Topics) > 0 && saved.Configs["nats.stream"]+saved.Configs["nats.subjects"] != "" {
		r.warnf("%s is a stream: its mirrors go on at their own sequences, and its sources copy it from the start, so create both again", name)
	}
	for _, p := range saved.Partitions {
		t.Partitions = append(t.Partitions, restoring.Partition{LeaderEpoch: p.LeaderEpoch})
	}
	t.Attach = r.cluster.HasBackup && setting.AsksForTiering(t.Configs)
	row.Method = Copied
	if t.Attach {
		row.Method = Attached
	}
	r.targets = append(r.targets, t)
	if name == message.SchemasTopic {
		r.schemas = t
	}
	r.result.Topics = append(r.result.Topics, row)
}

// topicSettings returns the settings of a backup's topic that fit the cluster and the name.
func (r *restoration) topicSettings(name string, saved *backup.Topic) map[string]string {
	own := map[string]string{}
	maps.Copy(own, saved.Configs)
	drop := func(prefixes ...string) {
		maps.DeleteFunc(own, func(key, _ string) bool {
			return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
		})
	}
	drop("leader.replication.throttled.", "follower.replication.throttled.") // they name nodes
	if cluster := own[setting.PromotedTo]; cluster != "" {
		r.warnf("%s takes writes again, although a mirror had moved it to the cluster %s, which may have newer records",
			name, cluster)
	}
	delete(own, setting.PromotedTo) // it closes only the topic that was backed up
	if setting.AsksForTiering(own) && !r.cluster.HasStore {
		r.warnf("%s is not tiered any more, since the cluster has no %s", name, setting.RemoteURL)
		drop("remote.", "local.retention.")
	}
	for _, key := range slices.Sorted(maps.Keys(own)) {
		// nameOrigins has its own warning.
		if key != protocol.OriginTopics && r.leavesOut(message.ResourceTopic, name, key) {
			delete(own, key)
		}
	}
	if name != saved.Name {
		if config.IsStream(own) {
			r.warnf("%s is no JetStream stream, since the subjects and consumers belong to %s", name, saved.Name)
		}
		drop("nats.", setting.RegistryState)
	}
	if name != message.SchemasTopic {
		maps.Copy(own, r.Configs)
	}
	r.nameOrigins(name, saved, own)
	return own
}

var errFound = errors.New("found")

// firstOffset returns where a copy of a tier begins. That is before the tier's start if the start
// is inside a batch.
func firstOffset(store logview.Store, t *logview.Tier) (int64, error) {
	var first remote.Entry
	err := remote.Walk(store, t, func(e remote.Entry) error {
		first = e
		return errFound
	})
	if !errors.Is(err, errFound) {
		return t.Start, err
	}
	if first.Base >= t.Start {
		return t.Start, nil
	}
	index, err := remote.ReadIndex(store, first)
	if err != nil {
		return 0, err
	}
	block, err := remote.ReadBlocks(store, index.Blocks[index.Find(t.Start):][:1], nil)
	if err != nil {
		return 0, err
	}
	_, base, _ := remote.Cut(block, t.Start, t.End, 0, true)
	return min(base, t.Start), nil
}
