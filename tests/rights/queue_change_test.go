//go:build integration

package rights

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestChangesOfQueuesNeedTheirRights(t *testing.T) {
	t.Parallel()
	address := broker.Serve(t, map[string]string{"authorizer.class.name": "acl", "log.level": "error",
		"allow.everyone.if.no.acl.found": "true", "offsets.topic.num.partitions": "1",
		"transaction.state.log.num.partitions": "1", "share.coordinator.state.topic.num.partitions": "1"})
	r := &run{t: t, admin: dial(t, address, adminHost), address: address}
	r.prepare()
	r.createTopic("secret")
	wait.Until(t, patience, "the queue exists", func() bool {
		q := &kmsg.AlterShareGroupOffsetsRequest{GroupID: "g", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
			{Topic: "secret", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}}}}}
		got := r.admin.request(q, 0).(*kmsg.AlterShareGroupOffsetsResponse)
		return got.ErrorCode == 0 && got.Topics[0].Partitions[0].ErrorCode == 0
	})
	noGroup, noTopic := kerr.GroupAuthorizationFailed, kerr.TopicAuthorizationFailed
	for _, c := range []struct {
		onGroup, onTopic     kmsg.ACLOperation
		purge, cancel, retry error
	}{
		{see, read, noGroup, noGroup, noGroup},
		{kmsg.ACLOperationAll, create, noTopic, noTopic, noTopic},
		{kmsg.ACLOperationAll, see, noTopic, noTopic, noTopic},
		{read, read, noGroup, noGroup, nil},
		{remove, read, nil, kerr.InvalidRecordState, noGroup},
	} {
		r.createACLs([]kmsg.CreateACLsRequestCreation{
			right{group, c.onGroup, "g"}.rule(clientHost), right{topic, c.onTopic, "secret"}.rule(clientHost)})
		for query, want := range map[string]error{
			`{"group":"g","action":"purge"}`:                           c.purge,
			`{"group":"g","action":"purge","dry_run":true}`:            c.purge,
			`{"group":"g","action":"cancel","job":{"topic":"secret"}}`: c.cancel,
			`{"group":"g","action":"retry"}`:                           c.retry,
		} {
			q := kmsg.NewPtrDescribeClusterRequest()
			q.UnknownTags.Set(protocol.QueueChangeTag, []byte(query))
			response := dial(t, address, clientHost).request(q, 1).(*kmsg.DescribeClusterResponse)
			value, _ := protocol.Field(&response.UnknownTags, protocol.QueueChangeTag)
			var reply protocol.QueueChanged
			leaks := c.onTopic == create && strings.Contains(string(value), "secret")
			if json.Unmarshal(value, &reply) != nil || kerr.ErrorForCode(reply.Code) != want || leaks {
				t.Errorf("with %v and %v, %s gives %s, want %v", c.onGroup, c.onTopic, query, value, want)
			}
		}
		r.deleteACLs()
	}
}
