package share

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/anynode"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
)

const (
	// The member epochs that join and leave a group.
	joiningEpoch = 0
	leavingEpoch = -1
	// leaveTimeout is how long a member that stops waits for its coordinator.
	leaveTimeout = 2 * time.Second
	// leadersAge is how long a member without errors relies on the leaders that it knows.
	leadersAge = 10 * time.Second
)

// CheckBroker returns an error that wraps UNSUPPORTED_VERSION unless a broker can limit fetches
// exactly and renew locks.
func CheckBroker(ctx context.Context, kafka *kgo.Client) error {
	response, err := anynode.Hedge(ctx, func(ctx context.Context) (*kmsg.ApiVersionsResponse, error) {
		return kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, kafka)
	})
	if err != nil {
		return err
	}
	for _, api := range response.ApiKeys {
		if api.ApiKey == kmsg.ShareFetch.Int16() && api.MaxVersion >= 2 {
			return nil
		}
	}
	return fmt.Errorf("queues need brokers with the share groups of Kafka 4.2 or later (%w)", kerr.UnsupportedVersion)
}

// membership is the member's state at the group coordinator.
type membership struct {
	// coordinator is nil until it is found, and after an error.
	coordinator *kgo.Broker
	epoch       int32
	// hasPartitions is set if the last assignment was not empty.
	hasPartitions bool
}

// keepMembership sends heartbeats until the member stops. It then leaves at once, so that others
// get its partitions while its handlers finish. Locks do not depend on membership.
func (m *member) keepMembership() {
	var state membership
	var pause time.Duration
	for delay.For(m.stopping, pause) {
		interval, err := m.heartbeat(&state)
		if m.stopping.Err() != nil {
			break
		}
		switch {
		case err == nil && state.hasPartitions:
			pause = interval
		case err == nil: // the partitions of a new group are ready a moment after it has joined
			pause = delay.Backoff{Min: retryBackoff.Min, Max: interval}.Next(pause)
		case fault.Incurable(err), errors.Is(err, kerr.InvalidRequest), state.epoch == joiningEpoch && errors.Is(err, kerr.GroupIDNotFound):
			m.fail(err)
			return
		default:
			if !fault.IsOneOf(err, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.NotCoordinator) {
				m.Warn("the member joins its group again", "err", err)
			}
			state = membership{}
			pause = retryBackoff.Next(pause)
		}
	}
	if state.coordinator != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(m.stopping), leaveTimeout)
		defer cancel()
		// After an error the member's session at the coordinator expires.
		_, _ = state.coordinator.Request(ctx, &kmsg.ShareGroupHeartbeatRequest{GroupID: m.Group, MemberID: m.id, MemberEpoch: leavingEpoch})
	}
}

// heartbeat sends one, and returns the interval that the coordinator asks for.
func (m *member) heartbeat(state *membership) (interval time.Duration, err error) {
	if state.coordinator == nil {
		state.coordinator, err = m.findCoordinator()
		if err != nil {
			return 0, err
		}
	}
	request := &kmsg.ShareGroupHeartbeatRequest{GroupID: m.Group, MemberID: m.id, MemberEpoch: state.epoch}
	if state.epoch == joiningEpoch {
		request.SubscribedTopicNames = []string{m.Topic}
	}
	response, err := request.RequestWith(m.stopping, state.coordinator)
	if err == nil {
		err = fault.OfResponse(response.ErrorCode, response.ErrorMessage)
	}
	if err != nil {
		return 0, err
	}
	state.epoch = response.MemberEpoch
	if response.Assignment != nil {
		var assignment []partitionID
		for _, t := range response.Assignment.TopicPartitions {
			for _, number := range t.Partitions {
				assignment = append(assignment, partitionID{t.TopicID, number})
			}
		}
		state.hasPartitions = len(assignment) > 0
		m.post(func() {
			m.assignment = assignment
			m.distribute()
		})
	}
	return max(time.Duration(response.HeartbeatIntervalMillis)*time.Millisecond, retryBackoff.Min), nil
}

// findCoordinator does not use franz-go's cache, which a failed heartbeat would not clear.
func (m *member) findCoordinator() (*kgo.Broker, error) {
	response, err := anynode.Hedge(m.stopping, func(ctx context.Context) (*kmsg.FindCoordinatorResponse, error) {
		return (&kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{m.Group}}).RequestWith(ctx, m.Kafka)
	})
	if err != nil {
		return nil, err
	}
	if len(response.Coordinators) != 1 {
		return nil, errIncomplete
	}
	found := response.Coordinators[0]
	if err := fault.OfResponse(found.ErrorCode, found.ErrorMessage); err != nil {
		return nil, err
	}
	return m.Kafka.Broker(int(found.NodeID)), nil
}

func (m *member) refreshLeaders() { delay.Wake(m.staleLeaders) }

// watchLeaders reads the leaders of the topic's partitions. It goes on while the member stops,
// because the results of the last handlers need them.
func (m *member) watchLeaders() {
	var pause time.Duration
	create := m.CreatesTopic
	for delay.For(m.alive, pause) {
		leaders, err := m.readLeaders(create)
		pause = retryBackoff.Next(pause)
		switch {
		case fault.Incurable(err):
			m.fail(err)
			return
		case err != nil:
			if pause == retryBackoff.Max && m.stopping.Err() == nil { // a new topic is unknown for a moment
				m.Warn("the worker cannot fetch jobs, and tries again", "topic", m.Topic, "err", fault.WithRemedy(err))
			}
			continue
		}
		create = false
		m.post(func() {
			m.leaders = leaders
			m.distribute()
		})
		select {
		case <-m.staleLeaders:
		case <-m.alive.Done():
		case <-time.After(leadersAge):
			pause = 0
		}
	}
}

// readLeaders leaves out the partitions without a leader.
func (m *member) readLeaders(create bool) (map[partitionID]int32, error) {
	response, err := anynode.Hedge(m.alive, func(ctx context.Context) (*kmsg.MetadataResponse, error) {
		request := kmsg.NewPtrMetadataRequest()
		request.Topics = []kmsg.MetadataRequestTopic{{Topic: &m.Topic}}
		request.AllowAutoTopicCreation = create
		return request.RequestWith(ctx, m.Kafka)
	})
	if err != nil {
		return nil, err
	}
	if len(response.Topics) != 1 {
		return nil, errIncomplete
	}
	topic := response.Topics[0]
	leaders := map[partitionID]int32{}
	for _, p := range topic.Partitions {
		if p.Leader >= 0 {
			leaders[partitionID{topic.TopicID, p.Partition}] = p.Leader
		}
	}
	return leaders, kerr.ErrorForCode(topic.ErrorCode)
}
