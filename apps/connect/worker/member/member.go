// Package member keeps a worker in its group, whose leader divides the tasks. The group only
// spreads the work: transactional IDs keep two owners of a task from both committing.
package member

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
)

const (
	protocolType = "connect"
	// protocolName keeps workers of formerProtocol, up to release 0.7.0, out of a group with these.
	// They read no formats, so they would move the keys of a new connector.
	protocolName   = "troupe-2"
	formerProtocol = "troupe"
	// heartbeatInterval is also how long a member takes to notice a rebalance.
	heartbeatInterval = 500 * time.Millisecond
	requestTimeout    = 3 * time.Second
)

// Member is a worker's membership.
type Member struct {
	Kafka       *kgo.Client
	Group, Name string
	// SessionTimeout is how long the group waits for a silent worker.
	SessionTimeout time.Duration
	Log            *slog.Logger
	// Tasks returns all tasks. With isFresh it has every change before the call.
	Tasks func(ctx context.Context, isFresh bool) ([]state.TaskID, error)
	// Changed is called when there is another assignment.
	Changed func()
	// Wake has an entry when the tasks may have changed.
	Wake <-chan struct{}

	current     atomic.Pointer[Assignment]
	problem     atomic.Pointer[error]
	awaitsOlder atomic.Bool

	// Only Run uses these.
	id          string
	generation  int32
	owned       []state.TaskID
	lastContact time.Time
}

// Assignment has the owner of each task. It does not change.
type Assignment struct {
	Self     string
	IsLeader bool
	Owners   map[state.TaskID]*Worker
}

// Assignment returns the one in force. It is empty while the worker is not in the group.
func (m *Member) Assignment() *Assignment {
	if a := m.current.Load(); a != nil {
		return a
	}
	return &Assignment{}
}

// Problem returns why the worker is not in the group; nil if it is, or is joining.
func (m *Member) Problem() error {
	if err := m.problem.Load(); err != nil {
		return *err
	}
	return nil
}

// Run keeps the membership until ctx ends.
func (m *Member) Run(ctx context.Context) {
	for failures := 0; ctx.Err() == nil; {
		err := m.join(ctx)
		if m.noteOlder(ctx, err) {
			delay.For(ctx, heartbeatInterval)
			continue
		}
		if err == nil {
			failures = 0
			m.problem.Store(nil)
			err = m.heartbeat(ctx)
		}
		if err == nil || ctx.Err() != nil || errors.Is(err, kerr.MemberIDRequired) || errors.Is(err, kerr.RebalanceInProgress) {
			continue
		}
		isExpelled := errors.Is(err, kerr.UnknownMemberID)
		if isExpelled {
			m.id = ""
		}
		if isExpelled || time.Since(m.lastContact) > m.SessionTimeout {
			m.lose(err)
		}
		failures++
		delay.For(ctx, min(time.Duration(failures)*100*time.Millisecond, time.Second))
	}
}

// AwaitsOlder reports whether workers of an older release have the group, and still run its tasks.
func (m *Member) AwaitsOlder() bool { return m.awaitsOlder.Load() }

// noteOlder reports whether older workers are the cause of a refused join. That is no problem of
// this worker: a rolling upgrade stops the next one only once this worker is healthy.
func (m *Member) noteOlder(ctx context.Context, joinErr error) (isCause bool) {
	if errors.Is(joinErr, kerr.InconsistentGroupProtocol) {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		described, err := (&kmsg.DescribeGroupsRequest{Groups: []string{m.Group}}).RequestWith(ctx, m.Kafka)
		isCause = m.AwaitsOlder()
		// A group shows no protocol during a rebalance.
		if err == nil && len(described.Groups) == 1 && described.Groups[0].Protocol != "" {
			isCause = described.Groups[0].Protocol == formerProtocol
		}
	}
	if wasCause := m.awaitsOlder.Swap(isCause); isCause && !wasCause {
		m.Log.Info("the worker joins its group when the workers of the older release have left")
		m.problem.Store(nil)
		m.current.Store(nil)
		m.Changed()
	}
	return isCause
}

// lose gives up the tasks, which others have by now.
func (m *Member) lose(err error) {
	err = fault.Explain("group "+m.Group, err)
	if m.problem.Swap(&err) == nil {
		m.Log.Warn("the worker is not in its group, and runs no task until it has joined", "err", err)
	}
	m.current.Store(nil)
	m.Changed()
}

// Leave lets the others take the tasks at once. Run must have returned.
func (m *Member) Leave() {
	if m.id == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	request := kmsg.LeaveGroupRequest{Group: m.Group, MemberID: m.id, Members: []kmsg.LeaveGroupRequestMember{{MemberID: m.id}}}
	_, _ = request.RequestWith(ctx, m.Kafka) // else the session times out
}

func (m *Member) join(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*m.SessionTimeout+requestTimeout)
	defer cancel()
	metadata, _ := json.Marshal(Worker{Name: m.Name, Tasks: m.owned}) // it cannot fail
	timeout := int32(m.SessionTimeout.Milliseconds())
	join := kmsg.JoinGroupRequest{Group: m.Group, MemberID: m.id, SessionTimeoutMillis: timeout, RebalanceTimeoutMillis: timeout,
		ProtocolType: protocolType, Protocols: []kmsg.JoinGroupRequestProtocol{{Name: protocolName, Metadata: metadata}}}
	joined, err := join.RequestWith(ctx, m.Kafka)
	if err != nil {
		return err
	}
	if joined.MemberID != "" {
		m.id = joined.MemberID
	}
	if err := kerr.ErrorForCode(joined.ErrorCode); err != nil {
		return err
	}
	m.generation = joined.Generation
	request := kmsg.SyncGroupRequest{Group: m.Group, Generation: m.generation, MemberID: m.id, ProtocolType: new(protocolType),
		Protocol: new(protocolName)}
	isLeader := joined.LeaderID == m.id
	if isLeader {
		request.GroupAssignment, err = m.divide(ctx, joined.Members)
		if err != nil {
			return err
		}
	}
	synced, err := request.RequestWith(ctx, m.Kafka)
	if err == nil {
		err = kerr.ErrorForCode(synced.ErrorCode)
	}
	if err != nil {
		return err
	}
	return m.install(synced.MemberAssignment, isLeader)
}

// divide returns the whole assignment for each member, since each answers for all tasks.
func (m *Member) divide(ctx context.Context, members []kmsg.JoinGroupResponseMember) ([]kmsg.SyncGroupRequestGroupAssignment, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	tasks, err := m.Tasks(ctx, true)
	if err != nil { // an assignment from older settings is better than none, and is corrected later
		tasks, _ = m.Tasks(ctx, false)
	}
	var workers []Worker
	for _, member := range members {
		var w Worker
		if json.Unmarshal(member.ProtocolMetadata, &w) == nil {
			w.Member = member.MemberID
			workers = append(workers, w)
		}
	}
	if len(workers) == 0 {
		return nil, errors.New("the coordinator lists no worker")
	}
	assign(workers, tasks)
	data, _ := json.Marshal(workers) // strings and numbers cannot fail
	var all []kmsg.SyncGroupRequestGroupAssignment
	for _, member := range members {
		all = append(all, kmsg.SyncGroupRequestGroupAssignment{MemberID: member.MemberID, MemberAssignment: data})
	}
	return all, nil
}

func (m *Member) install(data []byte, isLeader bool) error {
	var workers []Worker
	if err := json.Unmarshal(data, &workers); err != nil {
		return fmt.Errorf("the leader's assignment cannot be read: %w", err)
	}
	a := &Assignment{Self: m.id, IsLeader: isLeader, Owners: map[state.TaskID]*Worker{}}
	for i, w := range workers {
		for _, id := range w.Tasks {
			a.Owners[id] = &workers[i]
		}
		if w.Member == m.id {
			m.owned = w.Tasks
		}
	}
	m.lastContact = time.Now()
	m.current.Store(a)
	m.Changed()
	return nil
}

// heartbeat returns when the member must join again. The leader does so when tasks come or go.
func (m *Member) heartbeat(ctx context.Context) error {
	ctx, rejoin := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer rejoin()
	watching.Go(func() { // a broker can hold a heartbeat until there is a rebalance
		defer rejoin()
		for !m.isOutdated(ctx) {
			select {
			case <-ctx.Done():
				return
			case <-m.Wake:
			}
		}
	})
	for delay.For(ctx, heartbeatInterval) {
		limited, cancel := context.WithTimeout(ctx, requestTimeout)
		response, err := (&kmsg.HeartbeatRequest{Group: m.Group, Generation: m.generation, MemberID: m.id}).RequestWith(limited, m.Kafka)
		cancel()
		if ctx.Err() != nil {
			break
		}
		if err == nil {
			err = kerr.ErrorForCode(response.ErrorCode)
			if !kerr.IsRetriable(err) {
				m.lastContact = time.Now()
			}
		}
		if refusal, isAnswer := errors.AsType[*kerr.Error](err); isAnswer && !refusal.Retriable || time.Since(m.lastContact) > m.SessionTimeout {
			return err
		}
	}
	return nil
}

func (m *Member) isOutdated(ctx context.Context) bool {
	a := m.Assignment()
	if !a.IsLeader {
		return false
	}
	tasks, _ := m.Tasks(ctx, false)
	return len(tasks) != len(a.Owners) || slices.ContainsFunc(tasks, func(id state.TaskID) bool { return a.Owners[id] == nil })
}
