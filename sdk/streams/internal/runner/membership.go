package runner

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/txn"
	"github.com/troupe-broker/troupe/sdk/streams/internal/assign"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

const (
	heartbeatInterval = 500 * time.Millisecond
	// leaveTimeout is how long a copy tries to leave its group.
	leaveTimeout = 3 * time.Second
)

// role is what a copy does for a task.
type role struct {
	// tenure is 0 for a standby. For an active task it changes whenever another copy may have had the
	// task meanwhile.
	tenure int
	warmup bool
}

func (r role) active() bool { return r.tenure != 0 }

// membership keeps the copy in its group. Its client of franz-go consumes nothing.
type membership struct {
	session *session
	kafka   *kgo.Client
	kill    context.CancelFunc
	// made is closed when kafka is set. The client can call back sooner.
	made chan struct{}
	// assigned has a value after a new assignment.
	assigned chan struct{}
	warnings limiter
	// trouble is why the copy has no valid assignment.
	trouble trouble

	mu       sync.Mutex
	self     report
	identity txn.Member
	// void is true if identity must not commit any more.
	void    bool
	current map[task.ID]role
	tenures int
	// hosts has the address of the copy that runs a task.
	hosts map[task.ID]string
	// next is closed at the next assignment.
	next chan struct{}
}

// join begins to join the application's group. With a state directory, the copy is a static member:
// after a crash it takes its own place again, and need not wait for the session timeout.
func join(s *session) (*membership, error) {
	m := &membership{session: s, made: make(chan struct{}), assigned: make(chan struct{}, 1), next: make(chan struct{}),
		self: report{Version: protocolVersion, Layout: s.layout.fingerprint, Began: time.Now().UnixNano(), Session: rand.Text(),
			Copy: s.engine.ID(), Address: s.config.Address}}
	m.trouble.set(errNotJoined)
	alive, kill := context.WithCancel(s.alive)
	m.kill = kill
	options := []kgo.Opt{kgo.WithContext(alive), kgo.ConsumerGroup(s.plan.App), kgo.ConsumeTopics(s.plan.Inputs()...),
		kgo.DisableAutoCommit(), kgo.SessionTimeout(s.config.SessionTimeout), kgo.RebalanceTimeout(s.config.SessionTimeout),
		kgo.Balancers(balancer{m}), kgo.HeartbeatInterval(heartbeatInterval), kgo.WithHooks(m), kgo.WithLogger(nil)}
	if s.engine.Persistent() {
		m.identity.InstanceID = new(s.copyName())
		options = append(options, kgo.InstanceID(*m.identity.InstanceID))
	}
	var err error
	m.kafka, err = s.client.NewKafka(options...)
	if err != nil {
		kill()
		return nil, fmt.Errorf("the client's options do not fit a stream application: %w", err)
	}
	close(m.made)
	return m, nil
}

// copyName returns the copy's instance ID, which is also its transactional ID.
func (s *session) copyName() string { return s.nameOfCopy(s.engine.ID()) }

func (s *session) nameOfCopy(id string) string { return s.plan.App + "-" + id }

// OnGroupManageError implements kgo.HookGroupManageError.
func (m *membership) OnGroupManageError(err error) {
	s := m.session
	m.trouble.set(err)
	switch {
	case errors.Is(err, context.Canceled):
	case errors.Is(err, kerr.InconsistentGroupProtocol):
		s.end(fmt.Errorf("other consumers use the group %s: stop them, or give the application another name (%w)", s.plan.App, err))
	case isFatal(err):
		s.end(fault.Explain("group "+s.plan.App, err))
	case m.warnings.allow():
		s.warn("a stream application joins its group again", "err", err)
	}
}

// report returns what the leader needs to know of this copy.
func (m *membership) report() report {
	holds := m.session.holds()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.self.Warmup = nil
	for i, id := range m.session.layout.tasks {
		if m.current[id].active() {
			holds[i] = assign.Running
		}
		if m.current[id].warmup {
			m.self.Warmup = append(m.self.Warmup, i)
		}
	}
	m.self.Joins++
	m.self.Holds = holds
	m.self.Generation = m.identity.Generation
	return m.self
}

// accept takes an assignment. A task keeps its tenure only if no generation lies in between.
func (m *membership) accept(a assignment) {
	<-m.made
	memberID, generation := m.kafka.GroupMetadata()
	m.mu.Lock()
	defer m.mu.Unlock()
	same := memberID == m.identity.ID && generation == m.identity.Generation
	// A static member first gets the assignment of the process before it.
	if a.Session != m.self.Session || same && m.void {
		m.kafka.ForceRebalance()
	}
	if a.Layout == m.self.Layout {
		defer m.trouble.set(nil)
	} else if a.Session == m.self.Session {
		m.trouble.set(errSuperseded)
	}
	if same {
		return
	}
	continues := memberID == m.identity.ID && generation == m.identity.Generation+1 && !m.void
	before := m.current
	m.identity.ID = memberID
	m.identity.Generation = generation
	m.void = false
	m.self.Peers = a.Peers
	m.current = map[task.ID]role{}
	m.hosts = map[task.ID]string{}
	if a.Layout == m.self.Layout {
		m.setRoles(a, before, continues)
	} else if a.Session == m.self.Session && m.warnings.allow() {
		m.session.warn("a copy gets no tasks, because a newer one has other topics or stores")
	}
	close(m.next)
	m.next = make(chan struct{})
	delay.Wake(m.assigned)
}

func (m *membership) setRoles(a assignment, before map[task.ID]role, continues bool) {
	each := func(indexes []int, do func(task.ID)) {
		for _, i := range indexes {
			if tasks := m.session.layout.tasks; i >= 0 && i < len(tasks) {
				do(tasks[i])
			}
		}
	}
	each(a.Standby, func(id task.ID) { m.current[id] = role{} })
	each(a.Warmup, func(id task.ID) { m.current[id] = role{warmup: true} })
	each(a.Active, func(id task.ID) {
		m.current[id] = before[id]
		if !continues || !before[id].active() {
			m.tenures++
			m.current[id] = role{tenure: m.tenures}
		}
	})
	for address, indexes := range a.Hosts {
		each(indexes, func(id task.ID) { m.hosts[id] = address })
	}
}

func (m *membership) roles() map[task.ID]role {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.current)
}

// errMoved is the error of a commit for a task that another copy may have.
var errMoved = errors.New("the task was assigned anew")

// identify returns the identity that can commit for batches, and a channel that is closed at the
// next assignment.
func (m *membership) identify(batches ...*batch) (txn.Member, <-chan struct{}, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, b := range batches {
		if m.void || m.current[b.task].tenure != b.tenure {
			return txn.Member{}, nil, errMoved
		}
	}
	return m.identity, m.next, nil
}

// rebalance asks for a new assignment.
func (m *membership) rebalance() {
	<-m.made
	m.kafka.ForceRebalance()
}

// owns reports whether a tenure lasts. If not, the task gets another role.
func (m *membership) owns(id task.ID, tenure int) bool {
	_, _, err := m.identify(&batch{task: id, tenure: tenure})
	return err == nil
}

// renounce ends all tenures after a commit with an unknown outcome. The next generation fences a
// request that may still be on its way, and its tasks ask the coordinator what is committed.
func (m *membership) renounce() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.void = true
	m.kafka.ForceRebalance()
}

// abortTransactionsOf ends the open transactions of copies that have left the group. Their tasks
// and all readers of their outputs would wait for the transaction timeout. A copy that is still
// alive loses one transaction.
func (m *membership) abortTransactionsOf(copies []string) {
	s := m.session
	for _, id := range copies {
		go func() {
			ctx, cancel := context.WithTimeout(s.alive, leaveTimeout)
			defer cancel()
			request := kmsg.NewPtrInitProducerIDRequest()
			request.TransactionalID = new(s.nameOfCopy(id))
			request.TransactionTimeoutMillis = int32(transactionTimeout.Milliseconds())
			<-m.made
			_, _ = request.RequestWith(ctx, m.kafka) // otherwise the timeout ends the transaction
		}()
	}
}

// leave leaves the group, also as a static member, so that the others take the tasks at once.
func (m *membership) leave() {
	defer m.kafka.Close()
	defer m.kill()
	ctx, cancel := context.WithTimeout(m.session.alive, leaveTimeout)
	defer cancel()
	_ = m.kafka.LeaveGroupContext(ctx) // otherwise the session timeout ends the membership
	if m.identity.InstanceID != nil {
		request := kmsg.NewPtrLeaveGroupRequest()
		request.Group = m.session.plan.App
		request.Members = []kmsg.LeaveGroupRequestMember{{InstanceID: m.identity.InstanceID}}
		request.Members[0].MemberID, _ = m.kafka.GroupMetadata()
		_, _ = request.RequestWith(ctx, m.kafka)
	}
}
