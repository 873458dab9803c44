package metadata

import (
	"cmp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// partitionsMax is how many partitions one request may create, as in Kafka. It bounds the size of
// one log entry.
const partitionsMax = 10_000

// createTopics checks and creates topics, each on its own (S100-S102).
func (t *task) createTopics(m *message.CreateTopics) *message.TopicsCreated {
	answer := &message.TopicsCreated{Results: make([]message.TopicCreated, len(m.Topics))}
	count, room := countNames(m.Topics), partitionsMax
	for i := range m.Topics {
		n, r := &m.Topics[i], &answer.Results[i]
		r.Name = n.Name
		r.Problem = t.attempt(!m.ValidateOnly, func(t *task) message.Problem {
			if count[n.Name] > 1 {
				return refuse(message.InvalidRequest, "Duplicate topic name.")
			}
			return t.createTopic(n, r, &room)
		})
		if r.Code != message.OK {
			*r = message.TopicCreated{Problem: r.Problem, Name: n.Name, Partitions: -1, ReplicationFactor: -1}
		} else if m.ValidateOnly {
			r.ID = message.TopicID{}
		}
	}
	return answer
}

func countNames(topics []message.NewTopic) map[string]int {
	count := make(map[string]int, len(topics))
	for i := range topics {
		count[topics[i].Name]++
	}
	return count
}

func (t *task) createTopic(n *message.NewTopic, r *message.TopicCreated, room *int) message.Problem {
	if p := t.checkTopicName(n.Name); p.Code != message.OK {
		return p
	}
	configs := withStatePolicy(n.Name, n.Configs)
	if p := t.checkNewSettings(n.Name, configs, 1); p.Code != message.OK {
		return p
	}
	if err := checkNewStateTopic(n.Name, overridesOf(configs), t.layers()); err != nil {
		return refuse(message.InvalidConfig, "%s", err)
	}
	placed, p := t.assignReplicas(n, room)
	if p.Code != message.OK {
		return p
	}
	if err := checkStreamPartitions(n.Name, len(placed), nil, overridesOf(configs)); err != nil {
		return refuse(message.InvalidConfig, "%s", err)
	}
	if p := checkCreationLimits(t, n.Name, overridesOf(configs), placed); p.Code != message.OK {
		return p
	}
	if p := checkCreationBudgets(t, n.Name, overridesOf(configs), len(placed)); p.Code != message.OK {
		return p
	}
	r.ID = t.newUUID()
	r.Partitions = int32(len(placed))
	r.ReplicationFactor = int16(len(placed[0]))
	t.collect(&message.TopicRecord{Name: n.Name, ID: r.ID, Internal: isInternalTopic(n.Name)})
	chosen, firstEpoch := placementOfNew(len(n.Assignment) > 0), t.image().FirstLeaderEpoch(n.Name)
	for i, replicas := range placed {
		partition := t.newPartition(message.PartitionID{Topic: r.ID, Index: int32(i)}, replicas)
		partition.Placement = chosen
		partition.LeaderEpoch = max(partition.LeaderEpoch, firstEpoch)
		t.collect(partition)
	}
	if t.awaitsReplicas(n, len(placed[0])) {
		t.collect(&message.AwaitsReplicasRecord{ID: r.ID, IsSet: true})
	}
	r.Configs = sortConfigs(configs)
	for _, c := range r.Configs {
		t.collect(&message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceTopic, Name: n.Name}, Key: c.Name, Value: c.Value})
	}
	return message.Problem{}
}

// checkNewSettings checks the overrides of a new topic that has at least so many partitions, alone
// and together.
func (t *task) checkNewSettings(topic string, configs []message.ConfigEntry, partitions int) message.Problem {
	if p := checkNewConfigs(configs); p.Code != message.OK {
		return p
	}
	own := overridesOf(configs)
	if err := t.layers().CheckTopic(own, own); err != nil {
		return refuse(message.InvalidConfig, "%s", err)
	}
	err := cmp.Or(t.checkSubjects(topic, own), t.checkStreamPromises(topic, nil, own), checkStreamPartitions(topic, partitions, nil, own))
	if err != nil {
		return refuse(message.InvalidConfig, "%s", err)
	}
	return message.Problem{}
}

// checkTopicName refuses a name that is invalid, exists, or collides with another in metrics (S44).
func (t *task) checkTopicName(name string) message.Problem {
	if p := checkTopicNameSyntax(name); p.Code != message.OK {
		return p
	}
	if name == metadataTopic {
		return refuse(message.InvalidRequest, "Creation of internal topic %s is prohibited.", name)
	}
	if t.image().Topic(name) != nil {
		return refuse(message.TopicAlreadyExists, "Topic '%s' already exists.", name)
	}
	if other, yes := t.image().Collides(name); yes {
		return refuse(message.InvalidTopicException, "Topic '%s' collides with existing topic: %s", name, other)
	}
	return message.Problem{}
}

// checkNewConfigs checks a new topic's overrides.
func checkNewConfigs(configs []message.ConfigEntry) message.Problem {
	var null []string
	for _, c := range configs {
		if c.Value == nil {
			null = append(null, c.Name)
		}
	}
	if len(null) > 0 {
		return refuse(message.InvalidConfig, "Null value not supported for topic configs: %s", strings.Join(null, ","))
	}
	for _, c := range configs {
		s, err := setting.Find(setting.OfTopic, c.Name)
		if err == nil {
			err = s.Check(*c.Value)
		}
		if err != nil {
			return refuse(message.InvalidConfig, "%s", err)
		}
	}
	return message.Problem{}
}

func overridesOf(configs []message.ConfigEntry) map[string]string {
	own := make(map[string]string, len(configs))
	for _, c := range configs {
		own[c.Name] = *c.Value
	}
	return own
}

// sortConfigs orders overrides by name. Of two with the same name the last one counts.
func sortConfigs(configs []message.ConfigEntry) []message.ConfigEntry {
	last := make(map[string]int, len(configs))
	for i, c := range configs {
		last[c.Name] = i
	}
	kept := make([]message.ConfigEntry, 0, len(last))
	for i, c := range configs {
		if last[c.Name] == i {
			kept = append(kept, c)
		}
	}
	slices.SortFunc(kept, func(a, b message.ConfigEntry) int { return strings.Compare(a.Name, b.Name) })
	return kept
}

// assignReplicas returns the replicas of a new topic's partitions: as the request assigns them, or
// as they are placed.
func (t *task) assignReplicas(n *message.NewTopic, room *int) ([][]message.NodeID, message.Problem) {
	if len(n.Assignment) > 0 {
		return t.assignManually(n, room)
	}
	partitions, replication := int(n.Partitions), int(n.ReplicationFactor)
	if replication == 0 || replication < -1 {
		return nil, refuse(message.InvalidReplicationFactor, "Replication factor must be larger than 0, or -1 to use the default value.")
	}
	if partitions == 0 || partitions < -1 {
		return nil, refuse(message.InvalidPartitions, "Number of partitions was set to an invalid non-positive value.")
	}
	if partitions == -1 {
		partitions = int(t.layers().Number("num.partitions"))
	}
	if replication == -1 {
		replication = t.defaultReplicationFactor()
	}
	if p := reservePartitions(room, partitions); p.Code != message.OK {
		return nil, p
	}
	placed, err := t.placeReplicas(nil, partitions, replication)
	if err != nil {
		return nil, refuse(message.InvalidReplicationFactor, "%s", err)
	}
	return placed, message.Problem{}
}

// defaultReplicationFactor returns default.replication.factor. Unless an operator has set it, it
// does not exceed the nodes that take replicas.
func (t *task) defaultReplicationFactor() int {
	s, _ := setting.Lookup(setting.OfBroker, defaultFactorSetting)
	count := int(t.layers().Number(s.Name))
	if t.layers().Resolve(s, nil).Source == setting.FromDefault {
		return max(1, min(count, t.image().UncordonedCount()))
	}
	return count
}

// reservePartitions subtracts new partitions from what one request may create.
func reservePartitions(room *int, partitions int) message.Problem {
	if partitions > *room {
		return refuse(message.PolicyViolation, "Excessively large number of partitions per request.")
	}
	*room -= partitions
	return message.Problem{}
}

func (t *task) assignManually(n *message.NewTopic, room *int) ([][]message.NodeID, message.Problem) {
	if n.ReplicationFactor != -1 {
		return nil, refuse(message.InvalidRequest, "A manual partition assignment was specified, but replication factor was not set to -1.")
	}
	if n.Partitions != -1 {
		return nil, refuse(message.InvalidRequest, "A manual partition assignment was specified, but numPartitions was not set to -1.")
	}
	if p := reservePartitions(room, len(n.Assignment)); p.Code != message.OK {
		return nil, p
	}
	byIndex := make(map[int32][]message.NodeID, len(n.Assignment))
	for _, a := range n.Assignment {
		if _, twice := byIndex[a.Partition]; twice {
			return nil, refuse(message.InvalidReplicaAssignment, "Found multiple manual partition assignments for partition %d", a.Partition)
		}
		byIndex[a.Partition] = a.Replicas
	}
	placed := make([][]message.NodeID, len(n.Assignment))
	for i := range placed {
		replicas, found := byIndex[int32(i)]
		if !found {
			return nil, refuse(message.InvalidReplicaAssignment, "partitions should be a consecutive 0-based integer sequence")
		}
		placed[i] = replicas
	}
	return placed, t.checkManualAssignment(placed, 0, 0)
}

// checkManualAssignment refuses an assignment if a list of replicas
//
//   - is empty, or names a node twice, one that is not registered or one that is cordoned,
//   - has another length than replication or, if that is 0, than the first list,
//   - has no active node.
//
// first is the index of the first partition.
func (t *task) checkManualAssignment(placed [][]message.NodeID, first, replication int) message.Problem {
	for i, replicas := range placed {
		if replication == 0 {
			replication = len(replicas)
		}
		if p := t.checkReplicas(replicas, replication, nil); p.Code != message.OK {
			return p
		}
		if !slices.ContainsFunc(replicas, t.image().Active) {
			return refuse(message.InvalidReplicaAssignment, "All brokers specified in the manual partition assignment for partition %d are fenced or in controlled shutdown.", first+i)
		}
	}
	return message.Problem{}
}

// checkReplicas checks one list of replicas. A node that already has a replica keeps it even if it
// is cordoned.
func (t *task) checkReplicas(replicas []message.NodeID, replication int, already []message.NodeID) message.Problem {
	const begin = "The manual partition assignment includes "
	if len(replicas) == 0 {
		return refuse(message.InvalidReplicaAssignment, begin+"an empty replica list.")
	}
	for i, n := range replicas {
		if t.image().Broker(n) == nil {
			return refuse(message.InvalidReplicaAssignment, begin+"broker %d, but no such broker is registered.", n)
		}
		if slices.Contains(replicas[:i], n) {
			return refuse(message.InvalidReplicaAssignment, begin+"the broker %d more than once.", n)
		}
		if t.cordoned(n) && !slices.Contains(already, n) {
			return refuse(message.InvalidReplicaAssignment, begin+"broker %d, but all its log directories are cordoned: it gets no new replicas.", n)
		}
	}
	if len(replicas) != replication {
		return refuse(message.InvalidReplicaAssignment, begin+"a partition with %d replica(s), but this is not consistent with previous partitions, which have %d replica(s).", len(replicas), replication)
	}
	return message.Problem{}
}
