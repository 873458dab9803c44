package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
)

const (
	// Commits are paused for at most firstPause. Each pause that was too short doubles the next.
	firstPause, longestPause = 500 * time.Millisecond, 4 * time.Second
	retryBackoff             = 200 * time.Millisecond
	roundsMax                = 50
)

// CreateOptions are all optional.
type CreateOptions struct {
	// Full copies everything again, except for what the cluster's tiers have in this store.
	Full bool
	// Topics are the names and patterns (as in path.Match) of a partial backup; empty: a whole one.
	Topics []string
	// BytesPerSecond limits how fast records are read; 0: no limit.
	BytesPerSecond int64
	// Parallel is the number of partitions that are copied at once; 0: [DefaultParallel].
	Parallel int
	// ObjectBytes is the size from which on an object takes no more records; 0: 16 MiB.
	ObjectBytes int
	// Patience is how long the cluster may fail to give a cut and its records; 0: 2 minutes.
	Patience time.Duration
	// DraftInterval is the most work that a killed backup loses; 0: 10 s.
	DraftInterval time.Duration
	// Progress is called once a second.
	Progress func(Progress)

	// afterCut lets a test change the cluster between a cut and its copy.
	afterCut func(round int, s *snapshot)
}

// Progress is how far a round has come.
type Progress struct {
	Round, Done, Partitions int
	// Bytes are those that all rounds have copied.
	Bytes int64
	// Missed is a partition that was compacted or deleted from during the round before; or empty.
	Missed string
}

// Created describes a new backup.
type Created struct {
	Summary
	// CopiedBytes is the size of the records that this run has written.
	CopiedBytes int64 `json:"copied_bytes"`
	// Resumed: it has continued an unfinished backup.
	Resumed bool `json:"resumed"`
	// Shared: the store is that of the cluster's tiers.
	Shared bool `json:"shared"`
	// PausedMillis is the longest time for which a commit can have waited at the cut.
	PausedMillis int64 `json:"paused_ms"`
}

// creation is a backup that is being made.
type creation struct {
	CreateOptions
	client      *kgo.Client
	store       logview.Store
	id, cluster string
	shared      bool
	selection   selection
	throttle    throttle
	// resumed: the base is a draft.
	resumed bool
	// missed are the partitions that have caused another round.
	missed map[message.PartitionID]bool
	// objects has the sizes of the store's objects at the start, if an earlier run is continued.
	// Those that are marked as damaged are left out.
	objects map[string]int64
	// drafts are superseded by the next draft, or by the catalog.
	drafts      []string
	draftNumber int
	draftedAt   int64 // the copied bytes at the last draft
	tables      map[message.PartitionID]*table
	copied      atomic.Int64

	mu       sync.Mutex
	copies   map[message.PartitionID]logCopy
	progress Progress
}

// DefaultParallel returns 8, or as many partitions as the memory limit allows.
func DefaultParallel() int {
	const partitionBytes = 40 << 20
	return int(shares.BackupCopies.Of(memory.Limit()) / partitionBytes)
}

// Create makes a backup of a running cluster. After an error, the next call continues it.
func Create(ctx context.Context, client *kgo.Client, store logview.Store, o CreateOptions) (Created, error) {
	o.Parallel = cmp.Or(o.Parallel, DefaultParallel())
	o.ObjectBytes = cmp.Or(o.ObjectBytes, 16<<20)
	o.Patience = cmp.Or(o.Patience, defaultPatience)
	o.DraftInterval = cmp.Or(o.DraftInterval, 10*time.Second)
	c := &creation{CreateOptions: o, client: client, store: newRetrying(ctx, store, o.Patience), id: backup.NewID(time.Now(), rand.Uint32()),
		selection: newSelection(o.Topics), throttle: throttle{rate: o.BytesPerSecond}, missed: map[message.PartitionID]bool{},
		tables: map[message.PartitionID]*table{}, copies: map[message.PartitionID]logCopy{}}
	if err := c.checkRequest(ctx); err != nil {
		return Created{}, err
	}
	h := &hold{store: c.store, name: remote.HoldPrefix + c.id}
	if err := h.renew(); err != nil {
		return Created{}, err
	}
	defer h.release()
	if err := c.inherit(ctx); err != nil {
		return Created{}, err
	}
	created := Created{Resumed: c.resumed, Shared: c.shared}
	catalog, paused, err := c.copyAll(ctx, h)
	if err != nil {
		return Created{}, errors.Join(err, c.writeDraft(h))
	}
	if c.shared { // it has not read the objects of tiers
		warnings, err := missingObjects(ctx, c.store, catalog.Topics)
		if err != nil {
			return Created{}, errors.Join(err, c.writeDraft(h))
		}
		catalog.Warnings = append(catalog.Warnings, warnings...)
	}
	if err := c.publish(backup.Finished, catalog, h); err != nil {
		return Created{}, err
	}
	created.Summary = summarize(catalog)
	created.CopiedBytes = c.copied.Load()
	created.PausedMillis = paused.Milliseconds()
	return created, nil
}

// checkRequest refuses the store of another cluster's tiers, and topics that do not exist.
func (c *creation) checkRequest(ctx context.Context) error {
	claims, err := objstore.ReadClaims(c.store)
	if err != nil {
		return err
	}
	m, err := awaitMetadata(ctx, c.client, c.Patience)
	if err != nil {
		return err
	}
	c.cluster = m.Saved.Cluster
	c.shared = claims.Holder() == c.cluster
	if holder := claims.Holder(); holder != "" && !c.shared {
		return fmt.Errorf("the store has the tiers of another cluster, %s: name another prefix or directory", holder)
	}
	return c.selection.check(m)
}

// copyAll runs the rounds. Meanwhile it reports progress, writes drafts and renews the hold.
func (c *creation) copyAll(ctx context.Context, h *hold) (catalog *backup.Catalog, paused time.Duration, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return c.accompany(ctx, h) })
	g.Go(func() (err error) {
		catalog, paused, err = c.rounds(ctx)
		if err == nil {
			cancel()
		}
		return err
	})
	err = g.Wait()
	return catalog, paused, err
}

func (c *creation) accompany(ctx context.Context, h *hold) error {
	for drafted := time.Now(); delay.For(ctx, min(time.Second, c.DraftInterval)); {
		if c.Progress != nil {
			c.mu.Lock()
			p := c.progress
			c.mu.Unlock()
			p.Bytes = c.copied.Load()
			c.Progress(p)
		}
		if err := h.renew(); err != nil {
			return err
		}
		if time.Since(drafted) < c.DraftInterval {
			continue
		}
		if err := c.writeDraft(h); err != nil {
			return err
		}
		drafted = time.Now()
	}
	return nil
}

func (c *creation) rounds(ctx context.Context) (*backup.Catalog, time.Duration, error) {
	var failingSince time.Time
	var held *lease
	defer func() { held.release(ctx) }()
	round, pause := 1, firstPause
	for {
		before := c.copied.Load()
		s, err := takeSnapshot(ctx, c.client, c.selection, pause)
		if s != nil && s.paused >= pause {
			pause = min(2*pause, longestPause)
		}
		var missed *source
		if err == nil {
			held.release(ctx) // only now, so that no removal is under way at the next cut
			held = s.lease
			missed, err = c.copyRound(ctx, s, round)
		}
		if err == nil || failingSince.IsZero() || c.copied.Load()-before >= int64(c.ObjectBytes) {
			failingSince = time.Now()
		}
		switch {
		case ctx.Err() != nil:
			return nil, 0, ctx.Err()
		case isTransient(err) && time.Since(failingSince) < c.Patience:
			delay.For(ctx, retryBackoff)
		case err != nil:
			return nil, 0, err
		case missed == nil:
			catalog, err := c.catalog(s)
			return catalog, s.paused, err
		case round == roundsMax:
			return nil, 0, tooFast(missed)
		default:
			round++
			c.mu.Lock()
			c.progress.Missed = missed.String()
			c.mu.Unlock()
		}
	}
}

// tooFast is the error for a partition that has lost records in every round.
func tooFast(s *source) error {
	const noHold = "its leader does not keep them for a backup: make room on its disk"
	switch {
	case s.Tier != nil:
		return fmt.Errorf("clients delete records of the tiered %s faster than they are copied: make the backup at remote.storage.url", s)
	case s.topic.Compacted:
		return fmt.Errorf("%s is compacted faster than its records are copied, and %s", s, noHold)
	}
	return fmt.Errorf("records of %s are deleted faster than they are copied, and %s", s, noHold)
}

// copyRound copies all partitions up to a cut. It returns one of which it may have missed records.
func (c *creation) copyRound(ctx context.Context, s *snapshot, round int) (missed *source, err error) {
	if s.metadata.Saved.Cluster != c.cluster {
		return nil, errors.New("another cluster answers at the address now")
	}
	ctx, cancel := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	defer renewing.Wait()
	defer cancel()
	renewing.Go(func() { s.lease.keep(ctx) })
	if c.afterCut != nil {
		c.afterCut(round, s)
	}
	slices.SortStableFunc(s.sources, func(a, b *source) int { return c.urgency(b) - c.urgency(a) })
	outcomes, err := c.copySources(ctx, s, round)
	if err != nil {
		return nil, err
	}
	var after map[string]cut.Bounds
	for i, one := range s.sources {
		mayBeNew := outcomes[i].gap != noGap && !one.bounds.Held
		if mayBeNew && after == nil {
			n, _ := leadersOf(c.client, s.metadata) // all have one at a cut
			after, err = n.bounds(ctx, 0)
			if err != nil {
				return nil, err
			}
		}
		// A gap in a sealed segment may be from after the cut. Before the next cut it is not.
		b, ok := after[one.id.String()]
		if outcomes[i].overtaken || mayBeNew && (!ok || b.LeaderEpoch != one.LeaderEpoch || b.Sealed > outcomes[i].gap) {
			c.missed[one.id] = true
			missed = cmp.Or(missed, one)
		}
	}
	return missed, nil
}

// urgency is high for a partition that is likely to lose records soon. Its hold is then short, and
// without one it has the best chance.
func (c *creation) urgency(s *source) int {
	switch {
	case c.missed[s.id]:
		return 3
	case cut.StageOf(s.topic.Name) == cut.Progress:
		return 2
	case s.topic.Compacted || config.IsStream(s.topic.Configs):
		return 1
	}
	return 0
}

// copySources goes on with other partitions after a transient error, so that the next round is
// short.
func (c *creation) copySources(ctx context.Context, at *snapshot, round int) ([]outcome, error) {
	sources := at.sources
	c.mu.Lock()
	c.progress = Progress{Round: round, Partitions: len(sources), Missed: c.progress.Missed}
	c.mu.Unlock()
	for _, s := range sources {
		if cut.StageOf(s.topic.Name) == cut.Progress && c.tables[s.id] == nil {
			c.tables[s.id] = &table{}
		}
	}
	outcomes, failures := make([]outcome, len(sources)), make([]error, len(sources))
	builders := make([]remote.Builder, c.Parallel)
	err := inParallel(ctx, len(sources), c.Parallel, func(ctx context.Context, worker, i int) (err error) {
		outcomes[i], err = c.copySource(ctx, sources[i], &builders[worker])
		if err != nil {
			failures[i] = fmt.Errorf("%s: %w", sources[i], err)
		} else if !outcomes[i].overtaken {
			at.lease.finished(sources[i])
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.progress.Done++
		// A frozen node would delay each of its partitions.
		if isTransient(err) && !errors.Is(err, context.DeadlineExceeded) {
			return nil
		}
		return failures[i]
	})
	return outcomes, cmp.Or(err, cmp.Or(failures...))
}

func (c *creation) copySource(ctx context.Context, s *source, builder *remote.Builder) (outcome, error) {
	if t := c.tables[s.id]; t != nil {
		gap, err := t.readTo(ctx, s)
		return outcome{gap: gap}, err
	}
	c.mu.Lock()
	one := copier{creation: c, source: s, builder: builder, logCopy: c.copies[s.id], outcome: outcome{gap: noGap}}
	c.mu.Unlock()
	err := one.run(ctx)
	c.save(s.id, one.logCopy)
	return one.outcome, err
}

func (c *creation) save(id message.PartitionID, l logCopy) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.copies[id] = l
}

// inParallel calls do for the numbers below n, on some workers, until the first error.
func inParallel(ctx context.Context, n, workers int, do func(ctx context.Context, worker, i int) error) error {
	g, ctx := errgroup.WithContext(ctx)
	var next atomic.Int64
	for worker := range workers {
		g.Go(func() (err error) {
			for i := int(next.Add(1)) - 1; i < n && err == nil; i = int(next.Add(1)) - 1 {
				err = ctx.Err()
				if err == nil {
					err = do(ctx, worker, i)
				}
			}
			return err
		})
	}
	return g.Wait()
}
