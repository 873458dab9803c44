package worker

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/member"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/apps/connect/worker/task"
	"github.com/troupe-broker/troupe/internal/client/delay"
)

const defaultSessionTimeout = 6 * time.Second

// Worker is a member of a group of workers. Each answers for all connectors of the group. Any
// goroutine can call its methods.
type Worker struct {
	env        *task.Environment
	configs    *state.Configs
	statuses   *state.Statuses
	member     *member.Member
	supervisor *task.Supervisor
	// deletedTopic has the last result of CheckTopics.
	deletedTopic atomic.Pointer[error]

	// ordered, reported and rebalance wake the goroutines for tasks, statuses and the group.
	ordered, reported, rebalance chan struct{}
	close                        func()
}

// Start creates the group's topics if they are missing, reads them, and begins to join the group.
// ctx limits only this call.
func Start(ctx context.Context, o Options) (*Worker, error) {
	env, err := o.environment()
	if err != nil {
		return nil, err
	}
	w := &Worker{env: env, ordered: make(chan struct{}, 1), reported: make(chan struct{}, 1), rebalance: make(chan struct{}, 1)}
	kafka, err := env.Cluster.Inner.NewKafka(kgo.WithLogger(nil))
	if err != nil {
		env.Cluster.Close()
		return nil, err
	}
	closeTopics, err := w.openTopics(ctx)
	if err != nil {
		kafka.Close()
		env.Cluster.Close()
		return nil, err
	}
	env.Newest = w.newest
	env.Statuses = w.statuses
	env.Changed = func() { delay.Wake(w.reported) }
	w.supervisor = task.NewSupervisor(env)
	w.member = &member.Member{Kafka: kafka, Group: env.Cluster.Group, Name: cmp.Or(o.Name, "worker"), Log: env.Log, Tasks: w.allTasks,
		SessionTimeout: cmp.Or(o.SessionTimeout, defaultSessionTimeout), Changed: func() { delay.Wake(w.ordered) }, Wake: w.rebalance}
	stopMember := background(w.member.Run)
	stopOthers := background(w.followConfigs, w.orderTasks, w.publishStatuses, w.watchTopics)
	w.close = sync.OnceFunc(func() {
		stopOthers()
		w.supervisor.Close()
		stopMember()
		w.member.Leave()
		kafka.Close()
		closeTopics()
		env.Cluster.Close()
	})
	return w, nil
}

// background runs functions until stop is called, which waits for them.
func background(all ...func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, run := range all {
		running.Go(func() { run(ctx) })
	}
	return func() {
		cancel()
		running.Wait()
	}
}

func (w *Worker) openTopics(ctx context.Context) (closeAll func(), err error) {
	var errs [3]error
	var opening sync.WaitGroup
	opening.Go(func() { w.statuses, errs[2] = state.OpenStatuses(ctx, w.env.Cluster) })
	w.configs, errs[0] = state.OpenConfigs(ctx, w.env.Cluster)
	errs[1] = errs[0]
	if errs[0] == nil {
		errs[1] = w.openOffsets(ctx)
	}
	opening.Wait()
	closeAll = func() {
		for i, topic := range []interface{ Close() }{w.configs, w.env.Offsets, w.statuses} {
			if errs[i] == nil {
				topic.Close()
			}
		}
	}
	err = cmp.Or(errs[:]...)
	if err != nil {
		closeAll()
	}
	return closeAll, err
}

// openOffsets creates their topic only while there are no connectors.
func (w *Worker) openOffsets(ctx context.Context) (err error) {
	if w.configs.Len() > 0 {
		err = w.env.Cluster.CheckOffsets(ctx)
	}
	if err == nil {
		w.env.Offsets, err = state.OpenOffsets(ctx, w.env.Cluster)
	}
	return err
}

// Close lets the tasks commit and end, and leaves the group. A second call does nothing.
func (w *Worker) Close() { w.close() }

// Health returns why the worker cannot run tasks, or nil.
func (w *Worker) Health() error {
	var deleted error
	if err := w.deletedTopic.Load(); err != nil {
		deleted = *err
	}
	return errors.Join(w.member.Problem(), w.configs.Err(), deleted)
}

func (w *Worker) watchTopics(ctx context.Context) {
	const interval = 3 * time.Second
	for delay.For(ctx, interval) {
		err := w.env.Cluster.CheckTopics(ctx)
		if before := w.deletedTopic.Swap(&err); err != nil && (before == nil || *before == nil) {
			w.env.Log.Error("a topic of the workers is missing", "err", err)
		}
	}
}

// ClusterID returns the ID of the brokers' cluster.
func (w *Worker) ClusterID(ctx context.Context) (string, error) { return w.env.Cluster.ID(ctx) }

func (w *Worker) newest(ctx context.Context, name string) (state.Connector, bool, error) {
	err := w.configs.Sync(ctx)
	c, ok := w.configs.Get(name)
	return c, ok, err
}

func (w *Worker) allTasks(ctx context.Context, isFresh bool) (all []state.TaskID, err error) {
	if isFresh {
		err = w.configs.Sync(ctx)
	}
	for name, c := range w.configs.All() {
		for index := range c.Tasks {
			all = append(all, state.TaskID{Connector: name, Task: index})
		}
	}
	slices.SortFunc(all, func(a, b state.TaskID) int { return cmp.Or(cmp.Compare(a.Connector, b.Connector), a.Task-b.Task) })
	return all, err
}

func (w *Worker) followConfigs(ctx context.Context) {
	for _, err := range w.configs.Changes(ctx) {
		if err != nil {
			w.env.Log.Warn("the settings of the connectors cannot be read", "err", err)
		}
		delay.Wake(w.ordered)
		delay.Wake(w.rebalance)
	}
}

// orderTasks keeps the tasks that are assigned to this worker in step with their settings.
func (w *Worker) orderTasks(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.ordered:
		}
		assignment, wanted := w.member.Assignment(), map[state.TaskID]state.Connector{}
		for id, owner := range assignment.Owners {
			if c, exists := w.configs.Get(id.Connector); exists && id.Task < c.Tasks && owner.Member == assignment.Self {
				wanted[id] = c
			}
		}
		w.supervisor.Set(wanted)
		delay.Wake(w.reported)
	}
}
