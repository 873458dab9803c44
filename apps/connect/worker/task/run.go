package task

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/anynode"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/level"
	"github.com/troupe-broker/troupe/internal/client/tracing"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// awaitingOffsets is the detail of a task that cannot start yet.
const awaitingOffsets = "it waits until earlier transactions in the topic of offsets have ended"

// run is a task from one producer epoch to its end.
type run struct {
	*runner
	plan   *plan.Plan
	tracer *tracing.Tracer
	// work ends stopGrace after the task is stopped, or with the run.
	work    context.Context
	endWork context.CancelFunc
	limits  topicLimits
	skips   delay.Quota // for the lines about skipped records

	producer  *state.Producer
	clusterID string
	// task describes the run to the connector, once earlier runs are fenced.
	task connect.Task
	// isOrdered is set if each topic of a sink falls to one task, which merges its partitions.
	isOrdered bool

	// earlier is the failure of the runs before, and openedAt is zero until the connector is open.
	earlier  failure
	openedAt time.Time

	mu sync.Mutex
	// hasWorked is set after a commit or a time without failure, and isOver when the run has ended.
	hasWorked, isOver bool
}

func newRun(r *runner, p *plan.Plan) *run {
	u := &run{runner: r, plan: p, tracer: tracing.NewTracer(r.env.Traces, "troupe.connector", p.Name), limits: topicLimits{cluster: r.env.Cluster}}
	p.Losses.Report = u.lossReporter()
	u.work, u.endWork = context.WithCancel(context.Background())
	stop := context.AfterFunc(r.ctx, func() { r.afterGrace(stopGrace, u.endWork) })
	context.AfterFunc(u.work, func() { stop() })
	return u
}

// close reports whether the run has worked.
func (u *run) close() bool {
	u.endWork()
	if u.producer != nil {
		u.producer.Close()
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.isOver = true
	return u.hasWorked
}

// newTask returns what the connector learns about the run.
func (u *run) newTask(featureLevel int16) connect.Task {
	t := u.plan.Task(u.env.Cluster.Group, u.id.Task)
	t.Cluster = u.clusterID
	t.FeatureLevel = int(featureLevel)
	t.Log = u.log
	t.FindPositions = u.env.Offsets.FindPositions
	t.Report = func(name, value string) { u.report.setDetail(name, u.plan.Redact(value)) }
	return t
}

// opened notes that the connector is open. A task that has failed stays so until it has recovered.
func (u *run) opened() {
	if !u.hasOpened && u.id.Task == 0 {
		for _, w := range u.plan.Warnings {
			u.log.Warn("a connector's setting has no effect", "setting", w.Setting, "reason", w.Message)
		}
	}
	u.hasOpened = true
	if u.report.snapshot().State != state.Failed {
		u.report.setState(state.Running)
	}
	u.openedAt = time.Now()
	u.earlier = u.failure
	u.failure.topic = ""
}

// fence returns when no earlier task can commit what this one will, and the offsets are read.
//
// Its own transactional ID fences earlier runs of this task. With other settings, any task can have
// had its work. So task 0 fences all, and stores a generation for which the others wait. A task
// that takes its ID later than that finds its settings outdated.
func (u *run) fence(options ...kgo.Opt) error {
	u.report.setDetail("starting", awaitingOffsets)
	defer u.report.setDetail("starting", "")
	if err := u.awaitGeneration(); err != nil {
		return err
	}
	var err error
	options = append(options, kgo.ProducerBatchMaxBytesFn(u.limits.batchBytes))
	u.producer, err = u.env.Cluster.NewProducer(u.ctx, u.env.Cluster.TransactionalID(u.id), options...)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(u.ctx, 2*state.TransactionTimeout)
	defer cancel()
	u.clusterID, err = u.env.Cluster.ID(ctx)
	if err != nil {
		return err
	}
	featureLevel, err := anynode.Hedge(ctx, func(ctx context.Context) (int16, error) {
		return level.Of(ctx, u.env.Cluster.Kafka)
	})
	if err != nil {
		return err
	}
	u.task = u.newTask(featureLevel)
	newest, exists, err := u.env.Newest(ctx, u.id.Connector)
	if err != nil {
		return err
	}
	if !exists || newest.Target != state.Running || newest.Version() != u.connector.Version() {
		return errReopen
	}
	return u.beginGeneration(ctx)
}

// awaitGeneration waits for task 0. It ends its predecessor's transaction first, which would keep
// every task from reading the offsets.
func (u *run) awaitGeneration() error {
	offsets := u.env.Offsets
	for hasFenced := false; u.id.Task > 0; hasFenced = true {
		if offsets.IsLoaded() {
			if g, err := offsets.Generation(u.id.Connector); err != nil || g == u.nextGeneration(g) {
				return err
			}
		}
		if !hasFenced {
			if err := u.env.Cluster.Fence(u.ctx, u.env.Cluster.TransactionalID(u.id)); err != nil {
				return err
			}
		}
		if !delay.For(u.ctx, 50*time.Millisecond) {
			return u.ctx.Err()
		}
	}
	return nil
}

// beginGeneration fences the tasks of other settings if this is task 0, and reads the offsets.
func (u *run) beginGeneration(ctx context.Context) error {
	offsets, name := u.env.Offsets, u.id.Connector
	if err := offsets.Sync(ctx); err != nil {
		return err
	}
	if err := u.storeFormat(ctx); err != nil {
		return err
	}
	last, err := offsets.Generation(name)
	own := u.nextGeneration(last)
	u.isOrdered = own.Order == state.OrderKept
	switch {
	case err != nil:
		return err
	case last.Tasks == 1 && own.Tasks == 1:
		return u.beginAtEnds(ctx)
	case last == own:
		return nil
	case u.id.Task > 0:
		return errReopen
	}
	for index := 1; index < last.Tasks; index++ {
		if err := u.env.Cluster.Fence(ctx, u.env.Cluster.TransactionalID(state.TaskID{Connector: name, Task: index})); err != nil {
			return err
		}
	}
	if err := u.beginAtEnds(ctx); err != nil {
		return err
	}
	if err := u.producer.Write(ctx, state.GroupOffsets{}, offsets.GenerationRecord(name, own)); err != nil {
		return err
	}
	return offsets.Sync(ctx)
}

func (u *run) skipsBad() bool { return u.plan.Config.Text("errors.tolerance") == "all" }

// tolerate returns nil if a bad record may be skipped, and logs that. place names the record.
func (u *run) tolerate(place string, failure *plan.Failure) error {
	if failure.StopsTask() || u.work.Err() != nil || (failure.IsLoss() && !u.skipsBad()) {
		return fmt.Errorf("%s: %w", place, failure)
	}
	if !u.skipsBad() {
		return fmt.Errorf("%s: %w (fix that, or let errors.tolerance=all drop the record)", place, failure)
	}
	message := u.plan.Redact(place + ": " + failure.Error())
	u.report.setError("skipped " + message)
	if unlogged, logs := u.skips.Take(10, time.Second); logs {
		u.log.Warn("a bad record is skipped", "err", message, "unlogged_before", unlogged)
	}
	return nil
}
