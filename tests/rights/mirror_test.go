//go:build integration

package rights

import (
	"encoding/json"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// TestMirrorsNeedTheirRights has the queries that Kafka lacks. None names a source.
func TestMirrorsNeedTheirRights(t *testing.T) {
	t.Parallel()
	address := broker.Serve(t, map[string]string{"authorizer.class.name": "acl", "allow.everyone.if.no.acl.found": "true",
		"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1", "log.level": "error"})
	r := &run{t: t, admin: dial(t, address, adminHost), address: address}
	r.prepare()
	reads := []any{protocol.MirrorQuery{Status: &protocol.MirrorStatusQuery{}}, mirroring.Query{Cut: &mirroring.CutQuery{}}}
	changes := []any{mirroring.Query{Set: &message.SetMirror{}}, mirroring.Query{Topics: &message.AlterMirrorTopics{}},
		mirroring.Query{CommitCut: &message.CommitMirrorCut{}}, mirroring.Query{Appends: []mirroring.Append{{From: -1}}}}
	for i, op := range []protocol.MirrorOp{protocol.MirrorCreate, protocol.MirrorUpdate, protocol.MirrorPause, protocol.MirrorResume,
		protocol.MirrorDelete, protocol.MirrorVerify, protocol.MirrorPromote, protocol.MirrorFailover} {
		changes = append(changes, protocol.MirrorQuery{Job: &protocol.MirrorJob{ID: [16]byte{byte(i)}, Op: op, Mirror: "old", DryRun: true}})
	}
	changes = append(changes, mirroring.Query{Progress: &mirroring.ProgressQuery{Mirror: "old"}})
	for _, operation := range []kmsg.ACLOperation{create, kmsg.ACLOperationDescribe, alter} {
		r.createACLs([]kmsg.CreateACLsRequestCreation{onCluster(operation).rule(clientHost)})
		for i, query := range append(reads, changes...) {
			isAllowed := operation == alter || operation == kmsg.ACLOperationDescribe && i < len(reads)
			if r.refusesMirrorQuery(query) == isAllowed {
				t.Errorf("with %v on the cluster, %+v is served: %v", operation, query, !isAllowed)
			}
		}
		r.deleteACLs()
	}
}

// refusesMirrorQuery reports whether the client gets a refusal, and no result.
func (r *run) refusesMirrorQuery(query any) bool {
	tag := uint32(protocol.MirroringTag)
	if _, ofOperator := query.(protocol.MirrorQuery); ofOperator {
		tag = protocol.MirrorTag
	}
	body, _ := json.Marshal(query) // the broker would refuse an empty one
	q := kmsg.NewPtrDescribeClusterRequest()
	q.UnknownTags.Set(tag, body)
	value, _ := protocol.Field(&dial(r.t, r.address, clientHost).request(q, 1).(*kmsg.DescribeClusterResponse).UnknownTags, tag)
	var reply struct {
		Code                                  int16
		Problem                               message.Problem
		Job, Mirrors, Cut, Progress, Appended json.RawMessage
	}
	if err := json.Unmarshal(value, &reply); err != nil {
		r.t.Fatalf("%s has no reply: %v", body, err)
	}
	return max(reply.Code, int16(reply.Problem.Code)) == kerr.ClusterAuthorizationFailed.Code &&
		len(reply.Job)+len(reply.Mirrors)+len(reply.Cut)+len(reply.Progress)+len(reply.Appended) == 0
}
