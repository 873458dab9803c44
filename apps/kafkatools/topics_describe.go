package kafkatools

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// topicDescription has all that --describe prints of one topic.
type topicDescription struct {
	kmsg.MetadataResponseTopic
	configs []kmsg.DescribeConfigsResponseResourceConfig
	brokers []kmsg.MetadataResponseBroker
	moves   map[topicPartition]kmsg.ListPartitionReassignmentsResponseTopicPartition
	// eligible has the columns for eligible leader replicas, if the broker reports them.
	eligible map[topicPartition]string
}

func describeTopics(v *invocation, c *cluster) error {
	found, err := topicsToDescribe(v, c)
	if err != nil || len(found.Topics) == 0 {
		return err
	}
	names := topicNames(found)
	configs, err := c.configs(kmsg.ConfigResourceTypeTopic, names...)
	if err != nil {
		return err
	}
	d := topicDescription{brokers: found.Brokers}
	d.moves, err = c.reassignments()
	if err == nil && !v.has("topic-id") {
		d.eligible, err = c.eligibleLeaders(names)
	}
	if err != nil {
		return err
	}
	hash := func(t kmsg.MetadataResponseTopic) uint32 { return stringHash(*t.Topic) }
	for _, t := range hashOrder(hashOrder(found.Topics, len(names)*4/3+1, hash), len(names), hash) {
		slices.SortFunc(t.Partitions,
			func(a, b kmsg.MetadataResponseTopicPartition) int { return int(a.Partition - b.Partition) })
		d.MetadataResponseTopic = t
		d.configs = configs[*t.Topic]
		d.print(v)
	}
	return nil
}

func topicsToDescribe(v *invocation, c *cluster) (*kmsg.MetadataResponse, error) {
	if !v.has("topic-id") {
		return existingTopics(v, c)
	}
	id := v.value("topic-id")
	all, err := c.metadata("listTopics", nil)
	if v.err != nil || err != nil {
		return nil, cmp.Or(v.err, err)
	}
	all.Topics = slices.DeleteFunc(all.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return formatUUID(t.TopicID) != id || (t.IsInternal && v.has("exclude-internal"))
	})
	if len(all.Topics) == 0 && !v.has("if-exists") {
		return nil, fmt.Errorf("TopicId '%s' does not exist as expected", id)
	}
	return all, nil
}

// reassignments returns the partitions that are being moved, or none if the user may not know.
func (c *cluster) reassignments() (map[topicPartition]kmsg.ListPartitionReassignmentsResponseTopicPartition, error) {
	r, err := send(c, "listPartitionReassignments", kmsg.NewPtrListPartitionReassignmentsRequest(),
		func(r *kmsg.ListPartitionReassignmentsResponse) error {
			return responseError(r.ErrorCode, r.ErrorMessage)
		})
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	moves := map[topicPartition]kmsg.ListPartitionReassignmentsResponseTopicPartition{}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			moves[topicPartition{t.Topic, p.Partition}] = p
		}
	}
	return moves, nil
}

// eligibleLeaders returns the value of topicDescription.eligible.
func (c *cluster) eligibleLeaders(topics []string) (map[topicPartition]string, error) {
	if ok, err := c.supports(kmsg.DescribeTopicPartitions); !ok {
		return nil, err
	}
	request := kmsg.NewPtrDescribeTopicPartitionsRequest()
	for _, name := range topics {
		request.Topics = append(request.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
	}
	columns := map[topicPartition]string{}
	for {
		r, err := send[*kmsg.DescribeTopicPartitionsResponse](c, "describeTopicPartitions", request, nil)
		if err != nil {
			return nil, err
		}
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				columns[topicPartition{orNull(t.Topic), p.Partition}] =
					"\tElr: " + joinNumbers(p.EligibleLeaderReplicas) + "\tLastKnownElr: " + joinNumbers(p.LastKnownELR)
			}
		}
		if r.NextCursor == nil {
			return columns, nil
		}
		request.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: r.NextCursor.Topic,
			Partition: r.NextCursor.Partition}
	}
}

func (d *topicDescription) print(v *invocation) {
	filters := v.present(partitionFilters)
	overrides := d.overrides()
	onlyOverrides := v.has("topics-with-overrides")
	if len(filters) == 0 && len(d.Partitions) > 0 && (!onlyOverrides || overrides != "") {
		v.printf("Topic: %s\tTopicId: %s\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s\n",
			*d.Topic, formatUUID(d.TopicID), len(d.Partitions), d.replicationFactor(&d.Partitions[0]), overrides)
	}
	if onlyOverrides {
		return
	}
	for _, p := range d.Partitions {
		if len(filters) == 0 || slices.ContainsFunc(filters,
			func(filter string) bool { return d.matches(&p, filter) }) {
			v.printf("%s\n", d.partitionLine(&p))
		}
	}
}

// overrides returns the settings that do not have Kafka's default.
func (d *topicDescription) overrides() string {
	var pairs []string
	hash := func(c kmsg.DescribeConfigsResponseResourceConfig) uint32 { return stringHash(c.Name) }
	for _, c := range hashOrder(d.configs, defaultCapacity, hash) {
		if c.Source != kmsg.ConfigSourceDefaultConfig {
			pairs = append(pairs, c.Name+"="+orNull(c.Value))
		}
	}
	return strings.Join(pairs, ",")
}

// replicationFactor does not count the replicas that a move is adding.
func (d *topicDescription) replicationFactor(p *kmsg.MetadataResponseTopicPartition) int {
	if move, ok := d.moves[topicPartition{*d.Topic, p.Partition}]; ok {
		return len(move.Replicas) - len(move.AddingReplicas)
	}
	return len(p.Replicas)
}

func (d *topicDescription) hasLeader(p *kmsg.MetadataResponseTopicPartition) bool {
	return slices.ContainsFunc(d.brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == p.Leader })
}

// matches reports whether one of partitionFilters selects a partition.
func (d *topicDescription) matches(p *kmsg.MetadataResponseTopicPartition, filter string) bool {
	minISR := 1
	for _, c := range d.configs {
		if c.Name == "min.insync.replicas" {
			minISR, _ = strconv.Atoi(orNull(c.Value))
		}
	}
	switch filter {
	case "under-replicated-partitions":
		return len(p.ISR) < d.replicationFactor(p)
	case "under-min-isr-partitions":
		return !d.hasLeader(p) || len(p.ISR) < minISR
	case "at-min-isr-partitions":
		return len(p.ISR) == minISR
	}
	return !d.hasLeader(p)
}

func (d *topicDescription) partitionLine(p *kmsg.MetadataResponseTopicPartition) string {
	leader := "none"
	if d.hasLeader(p) {
		leader = strconv.Itoa(int(p.Leader))
	}
	line := fmt.Sprintf("\tTopic: %s\tPartition: %d\tLeader: %s\tReplicas: %s\tIsr: %s",
		*d.Topic, p.Partition, leader, joinNumbers(p.Replicas), joinNumbers(p.ISR))
	key := topicPartition{*d.Topic, p.Partition}
	if move, ok := d.moves[key]; ok {
		line += "\tAdding Replicas: " + joinNumbers(move.AddingReplicas) + "\tRemoving Replicas: " +
			joinNumbers(move.RemovingReplicas)
	}
	return line + cmp.Or(d.eligible[key], "\tElr: N/A\tLastKnownElr: N/A")
}
