package task

import (
	"context"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol/lag"
)

const (
	lagInterval = time.Second
	// factsInterval is longer, since a connector's Inspect connects to the other system.
	factsInterval  = 5 * time.Second
	inspectTimeout = 5 * time.Second
)

// inspect keeps the lag and the facts of the connector in the status, whatever its state.
func (r *runner) inspect() {
	var inspected time.Time
	for pause, isRunning := lagInterval, true; isRunning; isRunning = delay.For(r.ctx, pause) {
		p, err := r.env.Plan(r.connector.Settings)
		if err != nil {
			continue
		}
		pause = factsInterval
		if plan.IsSink(p.Connector) {
			topics, records := r.measureLag(p)
			pause = topics.stretch(lagInterval)
			r.report.update(func(s *state.Status) { s.Lag = records })
		}
		if p.Connector.Inspect != nil && time.Since(inspected) >= factsInterval {
			facts := r.loadFacts(p)
			r.report.update(func(s *state.Status) { s.Facts = facts })
			inspected = time.Now()
		}
	}
}

// measureLag returns a sink's topics, and the committed offsets that it has not made durable. Their
// number is nil if it is unknown.
func (r *runner) measureLag(p *plan.Plan) (layout, *int64) {
	ctx, cancel := context.WithTimeout(r.ctx, inspectTimeout)
	defer cancel()
	topics, err := loadLayout(ctx, r.env.Cluster, p)
	if err != nil || !r.env.Offsets.IsLoaded() {
		return nil, nil
	}
	return topics, r.countLag(ctx, p, topics)
}

func (r *runner) countLag(ctx context.Context, p *plan.Plan, topics layout) *int64 {
	cluster := r.env.Cluster
	bounds, boundsErr := topics.loadBounds(ctx, cluster, cluster.Admin.ListCommittedOffsets)
	offsets, err := r.env.Offsets.Sink(ctx, p.Name, p.Group)
	if err != nil || boundsErr != nil {
		return nil
	}
	records := int64(0)
	for _, partition := range topics.partitions() {
		start, end, err := bounds.of(partition)
		if err != nil {
			return nil
		}
		position := lag.Position{Start: start, End: end}
		if v := offsets.Decide(partition, state.Log{Topic: topics[partition.Topic].ID}); v.HasOffset() {
			position.Committed = v.Progress.Next
		}
		records += lag.Of(position).Records
	}
	return &records
}

func (r *runner) loadFacts(p *plan.Plan) map[string]string {
	ctx, cancel := context.WithTimeout(r.ctx, inspectTimeout)
	defer cancel()
	facts := map[string]string{}
	err := Guard(func() error {
		found, err := p.Connector.Inspect(ctx, Outside(r.env, p))
		for name, value := range found {
			if len(facts) < detailsMax {
				facts[name] = text.Clip(p.Redact(value), detailBytesMax)
			}
		}
		return err
	})
	if err != nil {
		facts["unknown"] = text.Clip(p.Redact(err.Error()), detailBytesMax)
	}
	return facts
}

// HasRead reports whether this process's tasks of a sink have flushed all that its topics hold.
func (s *Supervisor) HasRead(ctx context.Context, name string, c state.Connector) bool {
	p, err := s.env.Plan(c.Settings)
	if err != nil {
		return false
	}
	cluster := s.env.Cluster
	topics, err := loadLayout(ctx, cluster, p)
	bounds, boundsErr := topics.loadBounds(ctx, cluster, cluster.Admin.ListEndOffsets)
	if err != nil || boundsErr != nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, partition := range topics.partitions() {
		read, end, err := bounds.of(partition)
		for index := range c.Tasks {
			if r := s.tasks[state.TaskID{Connector: name, Task: index}]; r != nil {
				read = max(read, r.report.readUpTo(partition))
			}
		}
		if err != nil || end > read {
			return false
		}
	}
	return true
}
