package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/tagged"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// Part is something in a backup that a restore can leave out.
type Part string

// The parts. A restore of single topics has only Groups, the Settings of share groups that it
// creates, and a check of Rules.
const (
	Groups   Part = "groups"
	Users    Part = "users"
	Rules    Part = "rules"
	Quotas   Part = "quotas"
	Settings Part = "settings"
)

// Parts lists all parts.
var Parts = []Part{Groups, Users, Rules, Quotas, Settings}

// RestoreOptions are all optional.
type RestoreOptions struct {
	// ID is the backup. Empty or Latest: the one that the cluster is being restored from, or else the
	// newest.
	ID string
	// Topics has the name in the backup for each topic that is to be made; empty: the whole cluster.
	Topics map[string]string
	// ReplicationFactor replaces that of the backup, which is lowered to the number of nodes.
	ReplicationFactor int16
	// Nodes is how many the cluster should have. No topic loses replicas because fewer are in service.
	Nodes int
	// Configs replace settings of the topics.
	Configs map[string]string
	Skip    []Part
	// AddAccess lets a run that is not the first add users and rules.
	AddAccess bool
	// AllowExpiry lets retention delete old records at once, instead of after a pause.
	AllowExpiry bool
	// AllowSchemaMismatch restores single topics whose schema IDs mean something else in the cluster.
	AllowSchemaMismatch bool
	DryRun              bool
	// Parallel is the number of partitions that are copied at once; 0: [DefaultParallel].
	Parallel int
	// Patience is how long the cluster or the store may fail a request; 0: 2 minutes.
	Patience time.Duration
	// Progress is called once a second, without a round.
	Progress func(Progress)
}

// Restored is what a restore has done, or would.
type Restored struct {
	Backup Summary         `json:"backup"`
	DryRun bool            `json:"dry_run"`
	Topics []RestoredTopic `json:"topics"`
	// TakenOverFrom is the cluster that held the object store before.
	TakenOverFrom string `json:"taken_over_from,omitempty"`
	// Counts has the number of things that are added, by part.
	Counts map[Part]int `json:"counts"`
	// CopiedBytes is the size of the records that this run has sent.
	CopiedBytes int64 `json:"copied_bytes"`
	// Resumed: an earlier run has made some of the topics.
	Resumed bool `json:"resumed"`
	// Warnings name how the cluster differs from the backup.
	Warnings []string `json:"warnings,omitempty"`
}

// RestoredTopic is a topic of a restore.
type RestoredTopic struct {
	Name              string `json:"name"`
	From              string `json:"from"`
	Partitions        int    `json:"partitions"`
	ReplicationFactor int16  `json:"replication_factor"`
	Bytes             int64  `json:"bytes"`
	Method            Method `json:"method"`
	// RetentionPauseMillis is how long it keeps old records after it has opened.
	RetentionPauseMillis int64 `json:"retention_pause_ms,omitempty"`
	// Error is why the topic stays closed to clients.
	Error string `json:"error,omitempty"`
}

// Method is how a topic gets its records.
type Method string

// The methods.
const (
	Copied Method = "copy"
	// Attached: the topic refers to the backup's objects.
	Attached Method = "attach"
	// Done: an earlier run has finished the topic.
	Done Method = "done"
)

// restoration is a restore that is under way. The cluster has all of its progress.
type restoration struct {
	RestoreOptions
	client  *kgo.Client
	store   logview.Store
	catalog *backup.Catalog
	cluster *restoring.Cluster
	// targets are the topics that are not finished.
	targets []*target
	// schemas is the target for `_schemas`; nil if there is none.
	schemas *target
	result  Restored
	// done counts partitions.
	done, copied atomic.Int64
}

// Restore fills a running cluster from a backup, and overwrites nothing. After an error, the next
// call continues. A topic with damaged objects stays closed, and the others are finished.
//
// All checks come before the first change, and a dry run ends after them.
//
// Users, rules, quotas and settings come before the first topic. So no topic is open without its
// rules. A run after the last topic is refused.
func Restore(ctx context.Context, client *kgo.Client, store logview.Store, o RestoreOptions) (Restored, error) {
	o.Parallel = cmp.Or(o.Parallel, DefaultParallel())
	o.Patience = cmp.Or(o.Patience, defaultPatience)
	r := &restoration{RestoreOptions: o, client: client, store: newRetrying(ctx, store, o.Patience),
		result: Restored{DryRun: o.DryRun, Topics: []RestoredTopic{}, Counts: map[Part]int{}}}
	err := r.run(ctx)
	r.result.CopiedBytes = r.copied.Load()
	return r.result, err
}

func (r *restoration) run(ctx context.Context) error {
	if err := r.plan(ctx); err != nil {
		return err
	}
	r.warnOfEditions()
	additions, err := r.planAdditions(ctx)
	if err != nil {
		return err
	}
	if err := r.planRetention(ctx, additions); err != nil {
		return err
	}
	if err := r.check(ctx, additions); err != nil {
		return err
	}
	groups := r.planGroups() // without those of damaged topics
	if r.DryRun {
		return r.damage()
	}
	if err := r.whileHeld(ctx, func() error { return r.apply(ctx, additions, groups) }); err != nil {
		return r.unfinished(err)
	}
	return r.damage()
}

// apply makes all changes of a restore. A refusal that it can meet belongs into check too.
func (r *restoration) apply(ctx context.Context, a additions, groups []backup.Group) error {
	if r.cluster.TakeOverFrom != "" {
		if _, err := r.ask(ctx, restoring.Query{TakeOver: true}); err != nil {
			return err
		}
	}
	if err := r.add(ctx, a); err != nil {
		return err
	}
	if r.schemas != nil {
		if err := r.replaceSchemas(ctx, r.schemas); err != nil {
			return err
		}
	}
	if err := r.begin(ctx, r.targets, false); err != nil {
		return err
	}
	if err := r.commitGroups(ctx, groups); err != nil {
		return err
	}
	if err := r.withProgress(ctx, r.fill); err != nil {
		return err
	}
	return r.endInitialPasswords(ctx)
}

// unfinished adds to the error of a restore that has begun how to go on.
func (r *restoration) unfinished(err error) error {
	var closed []string
	for _, t := range filter(r.targets, func(t *target) bool { return !t.isOpen.Load() }) {
		closed = append(closed, t.Name)
	}
	if closed == nil {
		return err
	}
	return fmt.Errorf("%w\nThe restore is not finished, and these topics are missing or closed to clients: %s. "+
		"Remove the cause and run the same command again, which continues. To give up a topic, delete it", err, text.List(closed))
}

func (r *restoration) warnf(format string, values ...any) {
	r.result.Warnings = append(r.result.Warnings, fmt.Sprintf(format, values...))
}

func askRestore(ctx context.Context, to kmsg.Requestor, query restoring.Query, batches []byte) (reply restoring.Reply, err error) {
	attached := tagged.Attachment{Tag: protocol.RestoreBatchesTag, Bytes: batches}
	err = restoreField.Ask(ctx, timedRequestor{to}, query, &reply, attached)
	return reply, cmp.Or(err, problemError(reply.Problem))
}

// ask sends a query to any node, until neither it nor an item of it has a transient error.
func (r *restoration) ask(ctx context.Context, query restoring.Query) (reply restoring.Reply, err error) {
	err = persist(ctx, r.Patience, func() error {
		reply, err = askRestore(ctx, r.client, query, nil)
		for _, p := range reply.Problems {
			if one := problemError(p); isTransient(one) && p.Code != message.UnknownTopicOrPartition {
				return one
			}
		}
		return err
	})
	return reply, err
}

func (r *restoration) begin(ctx context.Context, targets []*target, validateOnly bool) error {
	return r.decide(ctx, targets, func(all *restoring.Topics) restoring.Query {
		all.NextProducerID = r.catalog.NextProducerID
		all.ValidateOnly = validateOnly
		return restoring.Query{Begin: all}
	})
}

// finish opens the topics that are not damaged.
func (r *restoration) finish(ctx context.Context, targets []*target) error {
	for _, t := range targets {
		pause := time.Duration(r.result.Topics[t.row].RetentionPauseMillis) * time.Millisecond
		if pause > 0 { // it begins now, since the copy may have taken longer
			const name = protocol.RetentionPausedUntil
			t.Configs[name] = setting.LaterPause(t.Configs[name], protocol.PauseEnd(time.Now().Add(pause)))
		}
	}
	err := r.decide(ctx, targets, func(all *restoring.Topics) restoring.Query { return restoring.Query{Finish: all} })
	for _, t := range targets {
		t.isOpen.Store(err == nil && t.isWhole())
	}
	return err
}

// decide sends the topics that are not damaged to the controller, and returns all refusals.
func (r *restoration) decide(ctx context.Context, targets []*target, query func(*restoring.Topics) restoring.Query) error {
	var refusals []error
	for _, some := range chunks(filter(targets, (*target).isWhole), (*target).queryBytes) {
		all := &restoring.Topics{Backup: r.catalog.ID}
		for _, t := range some {
			all.Topics = append(all.Topics, t.Topic)
		}
		reply, err := r.ask(ctx, query(all))
		if err == nil && len(reply.Problems) != len(some) {
			err = errors.New("the broker has not answered for each topic")
		}
		if err != nil {
			return err
		}
		for i, p := range reply.Problems {
			if err := problemError(p); err != nil {
				refusals = append(refusals, fmt.Errorf("%s: %w", some[i].Name, err))
			}
		}
	}
	return errors.Join(refusals...)
}

// withProgress reports the counts of some work while it runs.
func (r *restoration) withProgress(ctx context.Context, work func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	var reporter errgroup.Group
	reporter.Go(func() error {
		partitions := len(partitionsOf(r.targets))
		for r.Progress != nil && delay.For(ctx, time.Second) {
			r.Progress(Progress{Done: int(r.done.Load()), Partitions: partitions, Bytes: r.copied.Load()})
		}
		return nil
	})
	err := work(ctx)
	cancel()
	return cmp.Or(err, reporter.Wait())
}

// fill opens the schemas first, since records refer to them, and then the topics that need no copy.
// Streams are opened together, since one can copy another.
func (r *restoration) fill(ctx context.Context) error {
	stages := make([][]*target, 4)
	for _, t := range r.targets {
		stage := 2
		switch {
		case t.Name == message.SchemasTopic:
			stage = 0
		case t.isStream():
			stage = 3
		case t.Attach:
			stage = 1
		}
		stages[stage] = append(stages[stage], t)
	}
	for _, targets := range stages {
		if err := r.fillStage(ctx, targets); err != nil {
			return err
		}
	}
	return nil
}

// fillStage opens a topic that is copied as soon as it is complete, and the others at the end.
func (r *restoration) fillStage(ctx context.Context, targets []*target) error {
	waits := func(t *target) bool { return t.Attach || t.isStream() }
	all := partitionsOf(targets)
	err := inParallel(ctx, len(all), r.Parallel, func(ctx context.Context, _, i int) error {
		p := all[i]
		if err := p.note((&filler{restoration: r, targetPartition: p}).run(ctx)); err != nil {
			return err
		}
		r.done.Add(1)
		if int(p.filled.Add(1)) < len(p.Partitions) || waits(p.target) {
			return nil
		}
		return r.finish(ctx, []*target{p.target})
	})
	if err != nil {
		return err
	}
	return r.finish(ctx, filter(targets, waits))
}

// damage adds the damage of topics to the result, and returns it.
func (r *restoration) damage() error {
	var all []error
	for _, t := range r.targets {
		if found := t.damage.Load(); found != nil {
			r.result.Topics[t.row].Error = (*found).Error()
			all = append(all, *found)
		}
	}
	if all == nil {
		return nil
	}
	return fmt.Errorf("%w\nThese topics cannot be restored from this backup: delete them if they exist, "+
		"and name another backup with --id and --topic", errors.Join(all...))
}

// note keeps an error that is damage for the end of the restore, and returns any other.
func (p targetPartition) note(err error) error {
	if err == nil {
		return nil
	}
	err = fmt.Errorf("%s/%d: %w", p.Name, p.index, err)
	if !remote.IsDamaged(err) {
		return err
	}
	p.damage.CompareAndSwap(nil, &err)
	return nil
}

// chunkBytes is the size from which on a query takes no more items.
const chunkBytes = restoring.QueryBytesMax / 8

// chunks divides items so that each part fits a query.
func chunks[T any](items []T, size func(T) int) (all [][]T) {
	for len(items) > 0 {
		n := 1
		for bytes := size(items[0]); n < len(items) && bytes+size(items[n]) <= chunkBytes; n++ {
			bytes += size(items[n])
		}
		all = append(all, items[:n])
		items = items[n:]
	}
	return all
}

func filter[T any](items []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(items), func(one T) bool { return !keep(one) })
}
