package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// The internal topics whose leaders are coordinators.
const (
	groupStateTopic = "__consumer_offsets"
	txnStateTopic   = "__transaction_state"
)

// inquiry collects the facts for explanations. It routes its requests by its own metadata, and
// waits only once for a node that does not answer. franz-go would retry, with cached metadata.
type inquiry struct {
	ExplainOptions
	kafka *kgo.Client
	began time.Time
	// seed is a node that has answered.
	seed kmsg.Requestor

	// addresses has the nodes that are not fenced.
	addresses  map[int32]string
	partitions map[partitionRef]Partition
	// counts has the number of partitions of each topic that the user may see.
	counts   map[string]int32
	topicIDs map[string][16]byte
	names    map[[16]byte]string

	// silent has the error of each node that has not answered.
	silent map[int32]error
	// readersAreSlow is set once a request for a topic's clients has waited for a node.
	readersAreSlow bool
	// opened has clients for nodes that kafka does not know yet.
	opened    map[int32]*kgo.Client
	unchecked []string
}

// inquire begins an inquiry, which the caller closes.
func (c *Client) inquire(ctx context.Context, o ExplainOptions) (*inquiry, error) {
	o.Patience = cmp.Or(o.Patience, DefaultPatience)
	seed, _, err := c.promptNode(ctx)
	if err != nil {
		return nil, err
	}
	in := &inquiry{ExplainOptions: o, kafka: c.kafka, began: time.Now(), seed: seed,
		silent: map[int32]error{}, opened: map[int32]*kgo.Client{}}
	return in, in.loadMetadata(ctx)
}

func (in *inquiry) close() {
	for _, client := range in.opened {
		client.Close()
	}
}

// skip notes a fact that is missing.
func (in *inquiry) skip(format string, values ...any) {
	if line := text.Escape(fmt.Sprintf(format, values...)); !slices.Contains(in.unchecked, line) {
		in.unchecked = append(in.unchecked, line)
	}
}

// askSeed sends a request that any node can answer.
func (in *inquiry) askSeed(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*nodeTimeout)
	defer cancel()
	return in.seed.Request(ctx, q)
}

func (in *inquiry) loadMetadata(ctx context.Context) error {
	response, err := in.askSeed(ctx, kmsg.NewPtrMetadataRequest())
	if err != nil {
		return fmt.Errorf("ask for the topics: %w", err)
	}
	r := response.(*kmsg.MetadataResponse)
	in.addresses = map[int32]string{}
	in.partitions = map[partitionRef]Partition{}
	in.counts = map[string]int32{}
	in.topicIDs = map[string][16]byte{}
	in.names = map[[16]byte]string{}
	for _, b := range r.Brokers {
		in.addresses[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	for _, t := range r.Topics {
		name := stringOrEmpty(t.Topic)
		in.counts[name] = int32(len(t.Partitions))
		in.topicIDs[name] = t.TopicID
		in.names[t.TopicID] = name
		for _, p := range t.Partitions {
			in.partitions[partitionRef{name, p.Partition}] = Partition{
				Topic: name, Partition: p.Partition, Leader: p.Leader, Epoch: p.LeaderEpoch, Replicas: p.Replicas, ISR: p.ISR}
		}
	}
	return nil
}

// partitionsOf returns the partitions of topics. A missing topic has none.
func (in *inquiry) partitionsOf(topics ...string) (all []partitionRef) {
	for _, topic := range topics {
		for index := range in.counts[topic] {
			all = append(all, partitionRef{topic, index})
		}
	}
	return all
}

// requireTopic returns the broker's reason if a topic is not in the metadata.
func (in *inquiry) requireTopic(ctx context.Context, topic string) error {
	if in.counts[topic] > 0 {
		return nil
	}
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	response, err := in.askSeed(ctx, q)
	if err != nil {
		return err
	}
	for _, t := range response.(*kmsg.MetadataResponse).Topics {
		err = kerr.ErrorForCode(t.ErrorCode)
	}
	return &TopicError{topic, cmp.Or[error](err, kerr.UnknownTopicOrPartition)}
}

// isDown reports whether a node is fenced, or has not answered.
func (in *inquiry) isDown(node int32) bool { return in.addresses[node] == "" || in.silent[node] != nil }

func (in *inquiry) broker(node int32) (*kgo.Broker, error) {
	if in.isDown(node) {
		return nil, cmp.Or[error](in.silent[node], kerr.BrokerNotAvailable)
	}
	// For an unknown node the client first asks any other, which may be frozen. Its only seed is not.
	known, discovered := in.kafka.Broker(int(node)), in.kafka.DiscoveredBrokers()
	if len(discovered) == 0 && len(in.kafka.SeedBrokers()) == 1 ||
		slices.ContainsFunc(discovered, func(b *kgo.Broker) bool { return *b == *known }) {
		return known, nil
	}
	if in.opened[node] == nil {
		client, err := openClient(in.kafka, kgo.SeedBrokers(in.addresses[node]))
		if err != nil {
			return nil, err
		}
		in.opened[node] = client
	}
	return in.opened[node].SeedBrokers()[0], nil
}

// inquireNodes sends a request to each of some nodes at once, and returns the responses that
// arrive. A request that a broker is too old for has none.
func inquireNodes[R kmsg.Response, T any](ctx context.Context, in *inquiry, items map[int32]T, request func(T) kmsg.Request) map[int32]R {
	limited, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	nodes := slices.Sorted(maps.Keys(items))
	responses, errs := make([]kmsg.Response, len(nodes)), make([]error, len(nodes))
	var asked panics.Group
	for i, node := range nodes {
		b, err := in.broker(node)
		errs[i] = err
		if err == nil {
			q := request(items[node])
			asked.Go(func() { responses[i], errs[i] = b.Request(limited, q) })
		}
	}
	asked.Wait()
	all := map[int32]R{}
	for i, node := range nodes {
		switch {
		case errs[i] == nil:
			all[node] = responses[i].(R)
		case in.isDown(node) || isConnectionFailure(errs[i]):
			in.silent[node] = cmp.Or(in.silent[node], errs[i])
			in.skip("Node %d does not answer.", node)
		default:
			in.skip("A request to node %d has failed: %v.", node, errs[i])
		}
	}
	return all
}

func isConnectionFailure(err error) bool {
	_, isNet := errors.AsType[net.Error](err) // a deadline of the context is one too
	return isNet || kgo.IsRetryableBrokerErr(err)
}

// byLeader groups partitions by their leaders. It leaves out those without one.
func (in *inquiry) byLeader(partitions []partitionRef) map[int32][]partitionRef {
	led := map[int32][]partitionRef{}
	for _, p := range partitions {
		if s, ok := in.partitions[p]; ok && !s.Leaderless() {
			led[s.Leader] = append(led[s.Leader], p)
		}
	}
	return led
}

// Types of coordinators in FindCoordinator.
const (
	groupCoordinator int8 = iota
	txnCoordinator
)

// findCoordinator returns the coordinator of a group or a transactional ID. It tries for a moment,
// because the first request to a cluster creates the internal topic.
func (in *inquiry) findCoordinator(ctx context.Context, kind int8, key string) (node int32, err error) {
	for deadline := time.Now().Add(nodeTimeout); ; {
		q := kmsg.NewPtrFindCoordinatorRequest()
		q.CoordinatorType = kind
		q.CoordinatorKey = key
		q.CoordinatorKeys = []string{key}
		response, err := in.askSeed(ctx, q)
		if err != nil {
			return -1, err
		}
		r := response.(*kmsg.FindCoordinatorResponse)
		node, err = r.NodeID, kerr.ErrorForCode(r.ErrorCode)
		for _, c := range r.Coordinators {
			node, err = c.NodeID, kerr.ErrorForCode(c.ErrorCode)
		}
		if !lacksCoordinator(err) || time.Now().After(deadline) || !delay.For(ctx, 100*time.Millisecond) {
			return node, err
		}
	}
}

// lacksCoordinator reports whether an error means that no coordinator is active.
func lacksCoordinator(err error) bool {
	return errors.Is(err, kerr.CoordinatorNotAvailable) || errors.Is(err, kerr.NotCoordinator) ||
		errors.Is(err, kerr.CoordinatorLoadInProgress)
}

// noCoordinator returns the cause for a coordinator that is not active. node is -1 if there is
// none.
func (in *inquiry) noCoordinator(node int32, topic, consequence string) Cause {
	state := "It has no coordinator, because its partition of " + topic + " has no leader."
	if node >= 0 && in.isDown(node) {
		state = fmt.Sprintf("Its coordinator, node %d, does not answer.", node)
	} else if node >= 0 {
		state = fmt.Sprintf("Its coordinator, node %d, is not active: it is loading, or cannot write to %s.", node, topic)
	}
	return Cause{Reason: ReasonNoCoordinator, Stuck: true, Text: state + " " + consequence, tentative: node >= 0 && !in.isDown(node),
		Remedies: []Remedy{in.remedy("Start the nodes that are down. This names them:", "explain topic", []string{topic})}}
}
