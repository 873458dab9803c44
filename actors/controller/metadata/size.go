package metadata

import (
	"github.com/troupe-broker/troupe/actors/message"
)

// changeBytesMax is how many bytes of names and values one request may change. It bounds the size
// of one log entry and of the messages that replicate it. Kafka's batches of metadata records have
// the same limit.
const changeBytesMax = 8 << 20

// RefuseTooLarge returns the refusal of a request that changes more at once than a log entry may
// hold; nil for any other.
func RefuseTooLarge(request any) any {
	size := 0
	switch m := request.(type) {
	case *message.AlterConfigs:
		size = sum(m.Resources, sizeOfAltered)
	case *message.ReassignPartitions:
		size = sum(m.Partitions, sizeOfReassigned)
	case *message.CreatePartitions:
		size = sum(m.Topics, sizeOfNewPartitions)
	case *message.CreateTopics:
		size = sum(m.Topics, sizeOfNewTopic)
	}
	if size <= changeBytesMax {
		return nil
	}
	const text = "The request changes more than %d MiB of metadata at once: send it in parts."
	return refusalOf(request, refuse(message.PolicyViolation, text, changeBytesMax>>20))
}

func sum[T any](all []T, size func(*T) int) (n int) {
	for i := range all {
		n += size(&all[i])
	}
	return n
}

func sizeOfAltered(r *message.AlterResource) int {
	return len(r.Name) + sum(r.Ops, func(o *message.ConfigOp) int { return len(o.Name) + sizeOfText(o.Value) })
}

// sizeOfReplicas returns the size of node ids in a record.
func sizeOfReplicas(nodes []message.NodeID) int { return 4 * len(nodes) }

func sizeOfReassigned(a *message.Reassignment) int {
	return len(a.Topic) + sizeOfReplicas(a.Replicas)
}

func sizeOfNewPartitions(m *message.NewPartitions) int {
	return len(m.Name) + sum(m.Assignment, func(r *[]message.NodeID) int { return sizeOfReplicas(*r) })
}

func sizeOfNewTopic(n *message.NewTopic) int {
	return len(n.Name) + sum(n.Configs, func(s *message.ConfigEntry) int { return len(s.Name) + sizeOfText(s.Value) }) +
		sum(n.Assignment, func(a *message.Assignment) int { return sizeOfReplicas(a.Replicas) })
}

func sizeOfText(s *string) int {
	if s == nil {
		return 0
	}
	return len(*s)
}
