package sdk

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/polling"
)

// leaveTimeout is how long a member tries to tell the brokers that it leaves.
const leaveTimeout = 5 * time.Second

// session is the life of one client of franz-go, which keeps a member in its group and fetches. It
// ends if the client cannot go on, as with a topic that was made again.
type session struct {
	*member
	kafka  *kgo.Client
	poller *polling.Poller
	// made is closed when kafka is set. The client can call back sooner.
	made chan struct{}
	// alive ends all requests of the client.
	alive context.Context
	// end lets the session finish. The error is its reason.
	end context.CancelCauseFunc

	// committing is full during a commit, and rebalancing while partitions come or go.
	committing, rebalancing chan struct{}
	// watchNow ends the pause of watchLoop.
	watchNow chan struct{}
	// owned are the partitions that OnAssigned has got. rebalancing guards it.
	owned []TopicPartition

	// The scheduler's lock guards these.
	seen         map[string]topicState // the topics that the client reads
	cancelCommit context.CancelFunc    // of the last commit
}

// runSession polls until ctx ends, or returns the reason for another session.
func runSession(ctx context.Context, m *member) error {
	s := &session{member: m, made: make(chan struct{}), committing: make(chan struct{}, 1), rebalancing: make(chan struct{}, 1),
		seen: map[string]topicState{}, cancelCommit: func() {}, poller: polling.New(m.group, m.chosen.probe),
		watchNow: make(chan struct{}, 1)}
	var kill context.CancelFunc
	s.alive, kill = context.WithCancel(m.chosen.parent)
	defer kill()
	ctx, s.end = context.WithCancelCause(ctx)
	defer s.end(nil)
	var err error
	s.kafka, err = kgo.NewClient(s.options()...)
	if err != nil {
		m.fail(fmt.Errorf("the options of group %s are not valid: %w", m.group, err))
		return err
	}
	m.scheduler.mu.Lock()
	m.scheduler.buffer.kafka = s.kafka
	m.scheduler.buffer.consumer = s.poller.Consumer
	m.scheduler.mu.Unlock()
	close(s.made)

	var loops sync.WaitGroup
	loops.Go(func() { s.commitLoop(ctx) })
	loops.Go(func() { s.watchLoop(ctx) })
	loops.Go(func() { s.probeLoop(ctx) })
	for ctx.Err() == nil {
		fetches := s.poller.Poll(ctx, pollRecordsMax)
		s.dispatch(fetches)
		s.kafka.AllowRebalance()
		fetches.EachError(s.fetchFailed)
		m.scheduler.awaitRoom(ctx)
	}
	s.giveBack(nil, true)
	if m.scheduler.stopping.Err() != nil { // handlers can outlast a rebalance
		if err := m.scheduler.drain(func(*partition) bool { return true }, 0); err != nil {
			m.fail(err)
		}
	}
	defer time.AfterFunc(leaveTimeout, kill).Stop()
	s.leave()
	kill()
	loops.Wait()
	s.giveBack(nil, false) // partitions that were assigned during the stop
	return context.Cause(ctx)
}

// leave closes the client. For a static member of the consumer protocol, the request of franz-go
// lacks the instance id. Its successor would then wait for the session timeout.
func (s *session) leave() {
	defer s.kafka.CloseAllowingRebalance()
	if s.chosen.instanceID == nil || s.kafka.OptValue(kgo.ServerSideBalancer) != true {
		return
	}
	const staticLeaveEpoch = -2
	request := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	request.Group = s.group
	request.InstanceID = s.chosen.instanceID
	request.MemberEpoch = staticLeaveEpoch
	request.MemberID, _ = s.kafka.GroupMetadata()
	_ = s.kafka.LeaveGroupContext(s.alive) // it ends the heartbeats
	_, _ = request.RequestWith(s.alive, s.kafka)
}

// probeLoop lets the scheduler look for the end of an outage.
func (s *session) probeLoop(ctx context.Context) {
	for ; ctx.Err() == nil; delay.For(ctx, time.Second) {
		s.scheduler.probe()
	}
}

// dispatch gives the records of a poll to the scheduler.
func (s *session) dispatch(fetches kgo.Fetches) {
	s.scheduler.mu.Lock()
	defer s.scheduler.mu.Unlock()
	fetches.EachTopic(func(t kgo.FetchTopic) {
		for i := range t.Partitions {
			f := &t.Partitions[i]
			p := s.scheduler.partitions[TopicPartition{t.Topic, f.Partition}]
			resumesAt := int64(-1)
			if loss, ok := errors.AsType[*kgo.ErrDataLoss](f.Err); ok {
				resumesAt = loss.ResetTo
			} else if len(f.Records) > 0 {
				resumesAt = f.Records[0].Offset
			}
			switch {
			case p == nil || p.revoked || resumesAt < 0:
			case t.TopicID != [16]byte{} && t.TopicID != p.topicID:
				p.revoked = true
				s.topicChanged(t.Topic)
			case p.start != startTrusted && len(f.Records) > 0 && resumesAt < p.next:
				s.rewind(p, max(f.LogStartOffset, 0))
			case p.done.known() && resumesAt < p.next:
				s.rewind(p, resumesAt)
			case len(f.Records) > 0:
				p.start = startTrusted
				s.scheduler.dispatch(p, f)
			}
		}
	})
	s.scheduler.wake()
}

// rewind ends the session, so that the next one reads a partition from an earlier offset. The
// scheduler's lock is held.
func (s *session) rewind(p *partition, offset int64) {
	s.scheduler.rewind(p, offset)
	s.end(fmt.Errorf("%s/%d: the broker has lost records", p.Topic, p.Partition))
}

// fetchFailed decides whether the client goes on after an error, another session, or none.
func (s *session) fetchFailed(topic string, partition int32, err error) {
	place := topic
	if partition >= 0 {
		place = fmt.Sprintf("%s/%d", topic, partition)
	}
	_, ofGroup := errors.AsType[*kgo.ErrGroupSession](err)
	if ofGroup || topic == "" {
		place = "group " + s.group
	}
	switch {
	case s.chosen.parent.Err() != nil:
		s.fail(fmt.Errorf("the context of kgo.WithContext has ended: %w", s.chosen.parent.Err()))
	case fault.Incurable(err), errors.Is(err, kerr.OffsetOutOfRange):
		s.fail(fault.Explain(place, err))
	case ofGroup:
		s.setTrouble(&s.troubles.join, fmt.Errorf("the member is not in the group: %w", err))
	case errors.Is(err, context.Canceled):
	case errors.Is(err, polling.ErrDamaged):
		s.setDamage(fault.Explain(place, err))
		fallthrough
	case passes(err) && !errors.Is(err, kerr.UnknownTopicID):
		s.log.often("a partition cannot be read at the moment", "topic", topic, "partition", partition, "err", err)
	default:
		s.end(fault.Explain(place, err))
	}
}

// assigned is called when the group has given partitions to the member, before begin.
func (s *session) assigned(names []TopicPartition) {
	s.rebalancing <- struct{}{}
	defer func() { <-s.rebalancing }()
	s.setTrouble(&s.troubles.join, nil)
	s.checkMemberID()
	names = slices.DeleteFunc(names, func(name TopicPartition) bool { return slices.Contains(s.owned, name) })
	if s.scheduler.stopping.Err() == nil {
		s.owned = append(s.owned, names...)
		s.callHook("OnAssigned", s.onAssigned, names)
	}
}

// checkMemberID ends the session if it has partitions from an earlier membership.
func (s *session) checkMemberID() {
	<-s.made
	memberID, _ := s.kafka.GroupMetadata()
	s.scheduler.mu.Lock()
	defer s.scheduler.mu.Unlock()
	for _, p := range s.scheduler.partitions {
		if p.memberID != memberID {
			s.end(errExpelled)
		}
	}
}

// revoked is called before partitions go to another member.
func (s *session) revoked(names []TopicPartition) {
	if len(names) > 0 {
		s.giveBack(names, true)
	}
}

// lost is called when all partitions may belong to other members already.
func (s *session) lost([]TopicPartition) {
	s.setTrouble(&s.troubles.join, errors.New("the member has lost its partitions, and joins again"))
	s.giveBack(nil, false)
}

// giveBack ends the work on partitions, or on all for nil. It waits for their running handlers, and
// commits what is handled if the member still may. Other records are for the next member.
func (s *session) giveBack(names []TopicPartition, commit bool) {
	<-s.made
	leaves := func(name TopicPartition) bool {
		_, found := slices.BinarySearchFunc(names, name, TopicPartition.compare)
		return found || names == nil
	}
	of := func(p *partition) bool { return leaves(p.TopicPartition) }
	s.scheduler.revoke(of) // also while an earlier call waits
	s.rebalancing <- struct{}{}
	defer func() { <-s.rebalancing }()
	if err := s.scheduler.drain(of, s.chosen.grace); err != nil && s.scheduler.stopping.Err() != nil {
		s.fail(err)
	} else if err != nil {
		s.log.error("a partition is given up while its handler runs", "err", err)
	}
	s.commitLast(of, commit)
	gone := slices.DeleteFunc(slices.Clone(s.owned), func(name TopicPartition) bool { return !leaves(name) })
	s.owned = slices.DeleteFunc(s.owned, leaves)
	slices.SortFunc(gone, TopicPartition.compare)
	s.callHook("OnRevoked", s.onRevoked, gone)
}

// callHook calls one of the group's hooks. It ends the member if the hook fails or does not return.
func (s *session) callHook(name string, hook func(context.Context, []TopicPartition) error, partitions []TopicPartition) {
	if hook == nil || len(partitions) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(s.scheduler.stopping), drainTimeout)
	defer cancel()
	result := make(chan error, 1)
	go func() {
		defer func() {
			if cause := recover(); cause != nil {
				result <- fmt.Errorf("panic: %v", cause)
			}
		}()
		result <- hook(ctx, partitions)
	}()
	var err error
	select {
	case err = <-result:
	case <-time.After(drainTimeout + returnTimeout):
		err = errors.New("it has not returned when its context ended")
	}
	if err != nil {
		s.fail(fmt.Errorf("%s of group %s: %w", name, s.group, err))
	}
}
