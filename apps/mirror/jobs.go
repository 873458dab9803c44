package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/protocol"
)

const (
	// jobLease is how long a job goes on after the last query for it.
	jobLease = 2 * time.Second
	// jobMemory is how long its result is kept after that.
	jobMemory = time.Minute
	// jobsMax limits the jobs that run at once.
	jobsMax = 32
)

// caller is the client that waits for a job.
type caller struct {
	// report takes the job's progress. Any goroutine can call it.
	report func(protocol.MirrorProgress)
	// polled gets an element with each query of the client.
	polled chan struct{}
}

// confirm returns once the client has asked again, so it has not been interrupted before the call.
func (c caller) confirm(ctx context.Context) error {
	select {
	case <-c.polled:
	default:
	}
	select {
	case <-c.polled:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// jobs runs operations for as long as their clients wait.
type jobs struct {
	run func(context.Context, *protocol.MirrorJob, caller) (protocol.MirrorResult, error)

	mu sync.Mutex
	// term is nil unless the node leads the metadata quorum.
	term    context.Context
	endTerm func()
	byID    map[[16]byte]*job
	running int
}

type job struct {
	state protocol.MirrorJobState
	// lease ends the job.
	lease  *time.Timer
	polled chan struct{}
}

// allow ends all jobs when the node no longer leads.
func (j *jobs) allow(ctx context.Context, leads bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case leads && j.term == nil:
		j.term, j.endTerm = context.WithCancel(ctx)
		j.byID = map[[16]byte]*job{}
	case !leads && j.term != nil:
		j.endTerm()
		j.term = nil
	}
}

func (j *jobs) poll(q *protocol.MirrorJob) protocol.MirrorJobState {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch one := j.byID[q.ID]; {
	case j.term == nil:
		return protocol.MirrorJobState{}
	case one != nil:
		if !one.state.Done {
			one.lease.Reset(jobLease)
			delay.Wake(one.polled)
		}
		return one.state
	case j.running >= jobsMax:
		return protocol.MirrorJobState{Progress: protocol.MirrorProgress{Waiting: []string{"other commands on mirrors are running"}}}
	}
	ctx, cancel := context.WithCancel(j.term)
	one, all := &job{lease: time.AfterFunc(jobLease, cancel), polled: make(chan struct{}, 1)}, j.byID
	all[q.ID] = one
	j.running++
	go func() {
		defer cancel()
		result, err := j.run(ctx, q, caller{polled: one.polled, report: func(p protocol.MirrorProgress) {
			j.mu.Lock()
			defer j.mu.Unlock()
			one.state.Progress = p
		}})
		j.finish(one, result, err, ctx.Err() != nil, func() { delete(all, q.ID) })
	}()
	return protocol.MirrorJobState{Started: true}
}

// finish keeps a result for a while. A job that was interrupted begins again with the next query.
func (j *jobs) finish(one *job, result protocol.MirrorResult, err error, interrupted bool, forget func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.running--
	one.lease.Stop()
	if err != nil && (interrupted || errors.Is(err, errRestarted)) {
		forget()
		return
	}
	one.state = protocol.MirrorJobState{Done: true, Result: result}
	if err != nil {
		one.state.Error = err.Error()
	}
	time.AfterFunc(jobMemory, func() {
		j.mu.Lock()
		defer j.mu.Unlock()
		forget()
	})
}

var errRestarted = errors.New("the mirror has changed while the command ran")

func (r *Runner) runJob(ctx context.Context, q *protocol.MirrorJob, caller caller) (result protocol.MirrorResult, err error) {
	if err := checkPatterns(q.Topics, q.Groups); err != nil {
		return result, err
	}
	if q.Op == protocol.MirrorCreate {
		result.Plan, err = r.create(ctx, q, caller)
		return result, err
	}
	if q.Op == protocol.MirrorUpdate || q.Op == protocol.MirrorFilter || q.Op == protocol.MirrorDelete {
		result.LeftOut, err = r.update(ctx, q) // it ends the conductor
		return result, err
	}
	err = r.withConductor(ctx, q.Mirror, func(ctx context.Context, c *conductor) (err error) {
		switch q.Op {
		case protocol.MirrorPause:
			err = c.setState(ctx, message.MirrorPaused)
		case protocol.MirrorResume:
			err = c.resume(ctx, q.Groups)
		case protocol.MirrorVerify, protocol.MirrorPromote, protocol.MirrorFailover:
			result, err = c.runChecked(ctx, q, caller)
		default:
			err = fmt.Errorf("this release has no operation %q on mirrors", q.Op)
		}
		return err
	})
	return result, err
}

func noMirror(name string) error {
	return fmt.Errorf("there is no mirror %s: `troupe mirror list` shows all", name)
}

// withConductor runs work for as long as the conductor of a mirror runs.
func (r *Runner) withConductor(ctx context.Context, name string, work func(context.Context, *conductor) error) error {
	var c *conductor
	exists := true
	err := await(ctx, func() bool {
		m := r.node.Image().Mirror(name)
		exists = m != nil
		_, c = r.parts(m)
		return c != nil || !exists
	})
	if !exists {
		return noMirror(name)
	}
	if err != nil {
		return errRestarted
	}
	inner, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-c.ended:
			cancel()
		case <-inner.Done():
		}
	}()
	err = work(inner, c)
	if err != nil && inner.Err() != nil {
		return errRestarted
	}
	return err
}

// update changes or deletes a mirror, and returns the copies that new filters leave out.
func (r *Runner) update(ctx context.Context, q *protocol.MirrorJob) (leftOut []string, err error) {
	img := r.node.Image()
	m := img.Mirror(q.Mirror)
	if m == nil {
		return nil, noMirror(q.Mirror)
	}
	d := definitionOf(m)
	if q.Op == protocol.MirrorFilter {
		leftOut, err = d.setFilters(img, q.Filters)
		if err != nil {
			return nil, err
		}
	}
	return leftOut, r.redefine(ctx, q, d)
}

// redefine stores a definition with the job's source, rate and CopyUsers, or deletes its mirror.
func (r *Runner) redefine(ctx context.Context, q *protocol.MirrorJob, d *definition) error {
	if q.Source != nil {
		d.Source = q.Source
	}
	if q.BytesPerSecond != nil {
		d.BytesPerSecond = max(*q.BytesPerSecond, 0)
	}
	setsUsers := q.Op == protocol.MirrorFilter && q.Definition != nil
	if setsUsers {
		d.CopyUsers = q.Definition.CopyUsers
	}
	l := newLink(r.node, d)
	defer l.close()
	if q.Source != nil {
		if err := l.source.reach(ctx); err != nil {
			return l.unreachable(err)
		}
	}
	if setsUsers {
		if err := l.checkCopyUsers(ctx); err != nil {
			return err
		}
	}
	stored, err := r.node.encode(d.MirrorDefinition)
	if err != nil && q.Op != protocol.MirrorDelete {
		return err
	}
	return l.change(ctx, func(set *message.SetMirror) bool {
		set.Mirror.Definition = cmp.Or(stored, d.stored)
		set.Remove = q.Op == protocol.MirrorDelete
		set.WithTopics = q.WithTopics
		return true
	})
}

// resume also has stopped topics checked again, and some moved groups follow the source again.
func (c *conductor) resume(ctx context.Context, groups []string) error {
	img, m := c.mirror()
	if m == nil {
		return errDeleted
	}
	if missing := unmatched(groups, m.MovedGroups); len(missing) > 0 {
		return fmt.Errorf("no group that has moved matches %q", missing[0])
	}
	err := c.change(ctx, func(q *message.SetMirror) bool {
		q.Mirror.MovedGroups = slices.DeleteFunc(slices.Clone(q.Mirror.MovedGroups), func(name string) bool { return matchesAny(groups, name) })
		return len(groups) > 0
	})
	if err != nil || len(groups) > 0 {
		return err
	}
	if err := c.setState(ctx, message.MirrorRunning); err != nil {
		return err
	}
	var changes []message.MirrorTopicChange
	for t := range img.TopicsOfMirror(c.name) {
		if t.Mirror.Stopped != "" && !c.isLeftOut(t) {
			changes = append(changes, message.MirrorTopicChange{Op: message.MirrorStop, Name: t.Name, ID: t.ID})
		}
	}
	if _, err := c.local.alterTopics(ctx, c.definition, changes); err != nil {
		return err
	}
	c.topics.forgetConflicts()
	delay.Wake(c.topics.wake)
	return nil
}
