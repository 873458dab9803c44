package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// alterPartitionReassignments moves replicas (KIP-455). v1 may forbid to change the replication
// factor (KIP-860). The response is sent when the reassignment has begun;
// ListPartitionReassignments shows its progress.
var alterPartitionReassignments = api{key: 45, min: 0, max: 1, lease: changesMetadata,
	schema: "4 1@1+ (s (4 [4]))", handle: decoded(onAlterPartitionReassignments)}

func onAlterPartitionReassignments(c stage.Context, r *Request, q *kmsg.AlterPartitionAssignmentsRequest) {
	intent, isTagged := protocol.Field(&q.UnknownTags, protocol.PlacementTag)
	ask := &message.ReassignPartitions{KeepReplicationFactor: !q.AllowReplicationFactorChange,
		Placement: placementChange(string(intent))}
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			move := message.Reassignment{TopicPartition: message.TopicPartition{Topic: t.Topic, Index: p.Partition}}
			if p.Replicas != nil { // null cancels a reassignment, while an empty list is refused
				move.Replicas = nodeIDs(p.Replicas)
			}
			ask.Partitions = append(ask.Partitions, move)
		}
	}
	respond := func(c stage.Context, results *message.Results, p message.Problem) {
		resp := kmsg.NewPtrAlterPartitionAssignmentsResponse()
		resp.AllowReplicationFactorChange = q.AllowReplicationFactorChange
		resp.ErrorMessage = stringOrNil(p.Message)
		resp.ErrorCode = int16(p.Code)
		if isTagged {
			resp.UnknownTags.Set(protocol.PlacementTag, nil)
		}
		perPartition := problems(results, p, len(ask.Partitions))
		for _, t := range q.Topics {
			out := kmsg.AlterPartitionAssignmentsResponseTopic{Topic: t.Topic}
			for i, asked := range t.Partitions {
				out.Partitions = append(out.Partitions, kmsg.AlterPartitionAssignmentsResponseTopicPartition{Partition: asked.Partition,
					ErrorCode: int16(perPartition[i].Code), ErrorMessage: stringOrNil(perPartition[i].Message)})
			}
			perPartition = perPartition[len(t.Partitions):]
			resp.Topics = append(resp.Topics, out)
		}
		r.Respond(c, resp)
	}
	if refused := r.checkCluster(c, kmsg.ACLOperationAlter); refused != message.OK {
		respond(c, nil, refusal(refused))
		return
	}
	askController(c, r, ask, requestTimeout(q.TimeoutMillis), respond)
}

// placementChange returns what a request does to placements, given its PlacementTag.
func placementChange(intent string) message.PlacementChange {
	switch intent {
	case protocol.ReleasePartitions:
		return message.ReleasePlacement
	case protocol.PlannedMoves:
		return message.KeepPlacement
	}
	return message.MarkExplicit
}

// listPartitionReassignments lists the reassignments in progress.
var listPartitionReassignments = api{key: 46, min: 0, max: 0, lease: servedWithoutLease,
	schema: "4 (s [4])", handle: decoded(onListPartitionReassignments)}

func onListPartitionReassignments(c stage.Context, r *Request, q *kmsg.ListPartitionReassignmentsRequest) {
	resp := kmsg.NewPtrListPartitionReassignmentsResponse()
	resp.Topics = []kmsg.ListPartitionReassignmentsResponseTopic{}
	if r.respondIfRefused(c, r.checkCluster(c, kmsg.ACLOperationDescribe)) {
		return
	}
	_, wantsPlacements := protocol.Field(&q.UnknownTags, protocol.PlacementTag)
	placements := protocol.Placements{Explicit: map[string][]int32{}, Repairing: map[string][]int32{}}
	list := func(t *image.Topic, only []int32) {
		if wantsPlacements && maySeeStored(r, t) {
			addPlacements(&placements, t, only)
		}
		out := kmsg.ListPartitionReassignmentsResponseTopic{Topic: t.Name}
		for i, p := range t.Partitions {
			if len(p.Adding)+len(p.Removing) > 0 && (only == nil || slices.Contains(only, int32(i))) {
				out.Partitions = append(out.Partitions, kmsg.ListPartitionReassignmentsResponseTopicPartition{Partition: int32(i),
					Replicas: int32IDs(p.Replicas), AddingReplicas: int32IDs(p.Adding), RemovingReplicas: int32IDs(p.Removing)})
			}
		}
		if len(out.Partitions) > 0 {
			resp.Topics = append(resp.Topics, out)
		}
	}
	for _, t := range q.Topics {
		if found := r.Image.Topic(t.Topic); found != nil {
			list(found, append([]int32{}, t.Partitions...))
		}
	}
	if q.Topics == nil {
		for t := range listedTopics(r.Image, &q.UnknownTags) {
			list(t, nil)
		}
	}
	if wantsPlacements {
		resp.UnknownTags.Set(protocol.PlacementTag, placements.Encode())
	}
	r.Respond(c, resp)
}

// addPlacements adds the placements of some partitions of a topic, or of all if only is nil. If a
// request names a topic twice, the last one counts.
func addPlacements(to *protocol.Placements, t *image.Topic, only []int32) {
	delete(to.Explicit, t.Name)
	delete(to.Repairing, t.Name)
	add := func(index int32) {
		switch p := t.Partition(index); {
		case p == nil:
		case p.Placement.IsExplicit():
			to.Explicit[t.Name] = append(to.Explicit[t.Name], index)
		case p.Placement == message.MovingForRepair:
			to.Repairing[t.Name] = append(to.Repairing[t.Name], index)
		}
	}
	for _, index := range only {
		add(index)
	}
	for i := 0; only == nil && i < len(t.Partitions); i++ {
		add(int32(i))
	}
}
