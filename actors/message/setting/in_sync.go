package setting

import "strconv"

// DefaultReplicas is the default replication factor of Layers that are Replicated.
const DefaultReplicas = 3

// replicatedDefaults let a topic survive the loss of a node.
var replicatedDefaults = map[string]string{"default.replication.factor": strconv.Itoa(DefaultReplicas), "min.insync.replicas": "2"}

// ReplicatedDefault returns the default in Layers that are Replicated, or "" if that is Default.
func (s *Setting) ReplicatedDefault() string { return replicatedDefaults[s.Name] }

// ForReplicas returns the layers for a partition with so many replicas. One with fewer than
// DefaultReplicas keeps the table's min.insync.replicas, or it could not spare any.
func (l Layers) ForReplicas(count int) Layers {
	l.Replicated = l.Replicated && count >= DefaultReplicas
	return l
}

// InSync is what the ISR of a partition must have for writes with acks=all.
type InSync struct {
	// Replicas is min.insync.replicas. It may exceed the number of replicas.
	Replicas int
	// Racks is min.insync.racks, but at most the number of replicas.
	Racks int
}

// MinInSync returns what a partition needs. own are the overrides of its topic. replicas does not
// count those that are being added, so that a move asks for nothing new before it has ended.
func (l Layers) MinInSync(own map[string]string, replicas int) InSync {
	return InSync{
		Replicas: int(number(l.ForReplicas(replicas).value(OfTopic, "min.insync.replicas", own))),
		Racks:    min(int(number(l.value(OfTopic, MinInsyncRacks, own))), replicas),
	}
}

// ImpliesRacks reports whether a topic's min.insync.racks depends on where its replicas are.
func (l Layers) ImpliesRacks(own map[string]string) bool {
	return l.Bool(Safeguards) && !topicValues{own, l}.isChosen(MinInsyncRacks)
}
