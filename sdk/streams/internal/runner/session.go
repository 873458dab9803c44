package runner

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/sdk/streams/internal/assign"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

const (
	// checkInterval is the time between two looks at the topics and at unused databases.
	checkInterval = 10 * time.Second
	// unusedLimit is how long the database of a task that has left is kept for its return.
	unusedLimit = 10 * time.Minute
	// stopTimeout is how long a session that ends tries to commit.
	stopTimeout = 10 * time.Second
)

// session runs the tasks of one layout.
type session struct {
	*Runner
	layout *layout
	// alive ends when the session stops waiting for the brokers.
	alive context.Context
	// end stops the session. The error is its reason.
	end context.CancelCauseFunc

	group     *membership
	committer *committer
	lookout   *lookout
	globals   globals
	faults    *faults
	letters   limiter
	late      limiter
	outage    trouble
	// unmarked has an end of the manifest without the mark of a reset. One task at a time takes it.
	unmarked chan int64
	// positions has what is read of positionsPartition. One task at a time takes it.
	positions chan *positions
	limits    topicLimits
	// active is the number of tasks that share the buffer.
	active atomic.Int64
	// sorting is the number of tasks that share the memory for records that wait for their turn.
	sorting atomic.Int64

	mu      sync.Mutex
	workers map[task.ID]*worker
	feeds   map[string]link.Feed
	// unused has the time since which a database has had no worker.
	unused map[string]time.Time
}

// runSession returns nil when ctx has ended, or the reason why the session has.
func runSession(ctx context.Context, r *Runner, l *layout) error {
	s := &session{Runner: r, layout: l, workers: map[task.ID]*worker{}, feeds: map[string]link.Feed{}, unused: map[string]time.Time{}}
	s.unmarked = make(chan int64, 1)
	s.unmarked <- 0
	s.positions = make(chan *positions, 1)
	s.positions <- &positions{metadata: map[string]string{}}
	running, end := context.WithCancelCause(context.WithoutCancel(ctx))
	s.end = end
	defer context.AfterFunc(ctx, func() { end(nil) })()
	alive, kill := context.WithCancel(context.WithoutCancel(ctx))
	s.alive = alive
	defer kill()
	defer context.AfterFunc(r.client.Closed(), kill)()

	r.engine.Expect(s.databases())
	s.faults = newFaults(s)
	s.committer = newCommitter(s)
	s.lookout = newLookout(s)
	var loops sync.WaitGroup
	loops.Go(s.committer.run) // it aborts a transaction that could hold a global table back
	loops.Go(func() { s.watchTopics(running) })
	s.loadGlobals(running, &loops)
	err := running.Err()
	if err == nil {
		s.group, err = join(s)
	}
	if err != nil {
		end(err)
		kill()
		s.committer.stop()
		loops.Wait()
		return reasonOf(running)
	}
	r.session.Store(s)
	loops.Go(func() { s.committer.garbage.run(running) })
	loops.Go(func() { s.watchEnds(running) })
	loops.Go(func() { s.logRestores(running) })
	loops.Go(func() { s.watchLeftovers(running) })
	loops.Go(func() { s.lookout.run(running) })
	loops.Go(func() { s.lookout.discover(running) })
	go func() { // followAssignments too can wait for a commit
		<-running.Done()
		delay.For(alive, stopTimeout)
		kill()
	}()
	s.followAssignments(running)

	s.setWorkers(running, nil)
	s.committer.stop()
	loops.Wait()
	r.session.Store(nil)
	s.group.leave()
	for _, feed := range s.feeds {
		feed.Close()
	}
	return reasonOf(running)
}

// reasonOf returns why a session has ended, or nil if it was asked to.
func reasonOf(running context.Context) error {
	if cause := context.Cause(running); cause != context.Canceled {
		return cause
	}
	return nil
}

// databases returns how many databases this copy has if all tasks come to it.
func (s *session) databases() (n int) {
	for _, id := range s.layout.tasks {
		if len(s.plan.Part(id.Part).Stores) > 0 {
			n++
		}
	}
	return n + len(s.plan.Globals)
}

func (s *session) watchTopics(ctx context.Context) {
	for delay.For(ctx, checkInterval) {
		if _, change := s.topicsAreUnchanged(ctx, s.layout); change != nil {
			s.end(change)
		}
	}
}

func (s *session) followAssignments(ctx context.Context) {
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	for {
		select {
		case <-s.group.assigned:
			s.setWorkers(ctx, s.group.roles())
		case <-ticker.C:
			s.removeUnused()
		case <-ctx.Done():
			return
		}
	}
}

// setWorkers gives each task its role, and stops the workers of all others. It does not wait for a
// worker that changes its role.
func (s *session) setWorkers(ctx context.Context, roles map[task.ID]role) {
	var leaving []*worker
	active := 0
	s.mu.Lock()
	for id, w := range s.workers {
		if _, stays := roles[id]; !stays {
			leaving = append(leaving, w)
		}
	}
	for id, role := range roles {
		if s.workers[id] == nil {
			s.workers[id] = newWorker(s, id)
		}
		if role.active() {
			active++
		}
		s.workers[id].setRole(ctx, role)
	}
	s.active.Store(int64(active))
	s.mu.Unlock()
	var all sync.WaitGroup
	for _, w := range leaving {
		all.Go(func() {
			w.close()
			s.mu.Lock()
			defer s.mu.Unlock()
			delete(s.workers, w.id)
		})
	}
	all.Wait()
}

// holds returns how much this copy has of each task of the layout, apart from running it.
func (s *session) holds() []assign.Hold {
	stored := s.engine.Names()
	s.mu.Lock()
	defer s.mu.Unlock()
	holds := make([]assign.Hold, len(s.layout.tasks))
	for i, id := range s.layout.tasks {
		w := s.workers[id]
		switch {
		case w != nil && w.caughtUp.Load():
			holds[i] = assign.CaughtUp
		case w != nil:
			holds[i] = assign.Following
		case slices.Contains(stored, id.String()):
			holds[i] = assign.OnDisk
		}
	}
	return holds
}

// removeUnused deletes the databases of tasks that have not run here for unusedLimit. Their
// changelogs have all of their rows.
func (s *session) removeUnused() {
	s.mu.Lock()
	used := map[string]bool{}
	for id, w := range s.workers {
		used[id.String()] = len(w.part.Stores) > 0 || w.spills.Load()
	}
	s.mu.Unlock()
	for _, g := range s.globals {
		used[g.database()] = true
	}
	for _, name := range s.engine.Names() {
		switch {
		case used[name]:
			delete(s.unused, name)
		case s.unused[name].IsZero():
			s.unused[name] = time.Now()
		case time.Since(s.unused[name]) > unusedLimit:
			delete(s.unused, name)
			if err := s.engine.Remove(name); err != nil {
				s.warn("the state of a task that has left cannot be deleted", "task", name, "err", err)
			}
		}
	}
}

// subscribe reads a partition of one of the layout's topics.
func (s *session) subscribe(topic string, partition int32, offset int64, wake func()) (link.Subscription, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.feeds[topic] == nil {
		feed, err := s.client.NewFeed(s.layout.topics[topic], s.deliveryBytes())
		if err != nil {
			return nil, fatal(err)
		}
		s.feeds[topic] = feed
	}
	return s.feeds[topic].Subscribe(partition, offset, wake), nil
}

// deliveryBytes returns the memory for one delivery. A task reads its inputs or its changelogs, and
// has up to three deliveries of each.
func (s *session) deliveryBytes() int32 {
	partitions := 0
	for _, id := range s.layout.tasks {
		part := s.plan.Part(id.Part)
		partitions += max(len(part.Inputs), len(part.Stores))
	}
	return int32(min(max(s.config.FetchBytes/3/max(partitions, 1), 32<<10), 1<<30))
}

// env returns what a task needs of the session.
func (s *session) env(ctx context.Context) *task.Env {
	// Brokers refuse records from more than an hour ahead by default.
	const ahead, batchOverhead = time.Hour, 512
	batchBytes, _ := s.client.Kafka().OptValue(kgo.ProducerBatchMaxBytes).(int32)
	return &task.Env{App: s.plan.App, Context: ctx, DeadLetters: s.config.DeadLetters,
		RecordBytesMax: int(batchBytes) - batchOverhead, Limits: s.limits.get, Ahead: ahead, Now: time.Now, Global: s.globals.getter,
		OnLetter: s.logLetter, Watches: s.faults.watches, OnDisorder: s.countDisorder, Tracer: s.config.Tracer,
		LateRecords: s.layout.lateRecords}
}

func (s *session) logLetter(r *kgo.Record, reason error) {
	if !s.letters.allow() {
		return
	}
	keyValues := []any{"topic", r.Topic, "partition", r.Partition, "offset", r.Offset, "dead letters", s.config.DeadLetters, "err", reason}
	if p, ok := errors.AsType[*task.Panic](reason); ok {
		keyValues = append(keyValues, "stack", p.Stack)
	}
	s.log(kgo.LogLevelError, "a record goes to the dead letters", keyValues...)
}
