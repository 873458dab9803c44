package metadata

import (
	"reflect"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// requests has every request about metadata with the method that decides it. The controller accepts
// what stands here, and forwards it to the leader if it does not lead itself.
var requests = table(
	decide((*task).admitBroker),
	decide((*task).allocateProducerIDs),
	decide((*task).alterBlock),
	decide((*task).alterClientQuotas),
	decide((*task).alterConfigs),
	decide((*task).alterDelegationToken),
	decide((*task).alterMirrorTopics),
	decide((*task).alterPartition),
	decide((*task).alterSCRAMCredentials),
	decide((*task).assignNodeID),
	decide((*task).beginRestore),
	decide((*task).commitMirrorCut),
	decide((*task).commitTier),
	decide((*task).createACLs),
	decide((*task).createPartitions),
	decide((*task).createTopics),
	decide((*task).deleteACLs),
	decide((*task).deleteTopics),
	decide((*task).electLeaders),
	decide((*task).finishRestore),
	decide((*task).heartbeat),
	decide((*task).reassignPartitions),
	decide((*task).recordElectionBase),
	decide((*task).setMirror),
	decide((*task).unregisterBroker),
	decide((*task).updateFeatures),
	decide(markUsersDeleted),
	decide(undeleteTopic),
	derive(accountRecords),
	derive(peopleRecords),
	derive(queueRecords),
)

// IsRequest reports whether a message is a request about metadata.
func IsRequest(msg any) bool { return requests[reflect.TypeOf(msg)] != nil }

// row is one type of request.
type row struct {
	request reflect.Type
	decide  func(t *task, request any) (reply any)
}

// decide makes a row of a method. Both the request and its reply must be able to cross between
// nodes, because the leader may be another one.
func decide[Request, Reply message.WireMessage](method func(*task, Request) Reply) row {
	return row{reflect.TypeFor[Request](), func(t *task, r any) any { return method(t, r.(Request)) }}
}

// derive makes a row of a function that needs only the image, and refuses nothing.
func derive[Request message.WireMessage](records func(*image.Image, Request) []message.MetadataRecord) row {
	return decide(func(t *task, r Request) *message.Results {
		for _, record := range records(t.image(), r) {
			t.apply(record)
		}
		return &message.Results{Problems: make([]message.Problem, 1)}
	})
}

func table(rows ...row) map[reflect.Type]func(*task, any) any {
	t := map[reflect.Type]func(*task, any) any{}
	for _, r := range rows {
		t[r.request] = r.decide
	}
	return t
}
