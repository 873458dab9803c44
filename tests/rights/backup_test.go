//go:build integration

package rights

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// TestBackupsAndRestoresNeedTheirRights has the queries that Kafka lacks.
func TestBackupsAndRestoresNeedTheirRights(t *testing.T) {
	t.Parallel()
	address := broker.Serve(t, map[string]string{"authorizer.class.name": "acl", "allow.everyone.if.no.acl.found": "true",
		"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1", "log.level": "error"})
	r := &run{t: t, admin: dial(t, address, adminHost), address: address}
	r.prepare()
	topics := func(attach bool) *restoring.Topics {
		return &restoring.Topics{Backup: "b", ValidateOnly: true, Topics: []restoring.Topic{
			{Name: "new", From: "old", Attach: attach, ReplicationFactor: 1, Partitions: []restoring.Partition{{}}}}}
	}
	alters := []right{onCluster(alter)}
	for _, c := range []struct {
		query  any
		rights []right
	}{
		{cut.Query{Metadata: true}, alters},
		{cut.Query{Bounds: cut.Records}, alters},
		{cut.Query{Pause: &cut.Pause{Token: 1}}, alters},
		{cut.Query{Resume: 1}, alters},
		{cut.Query{Hold: &cut.Hold{Token: 1, Step: message.HoldRenew}}, alters},
		{restoring.Query{Status: &restoring.Status{}}, alters},
		{restoring.Query{TakeOver: true}, alters},
		{restoring.Query{Begin: topics(false)}, []right{onCluster(alter), {topic, create, "new"}}},
		{restoring.Query{Begin: topics(true)}, []right{onCluster(alter), onCluster(create), {topic, read, "old"}}},
		{restoring.Query{Append: &restoring.Append{Topic: "new"}}, alters},
		{restoring.Query{State: &restoring.State{Topic: "new"}}, alters},
		{restoring.Query{Users: []restoring.User{{Name: "u"}}}, alters},
		{restoring.Query{Finish: topics(false)}, alters},
	} {
		if r.refusesQuery(c.query, c.rights) {
			t.Errorf("%+v is refused with %v", c.query, c.rights)
		}
		for i, missing := range c.rights {
			if !r.refusesQuery(c.query, slices.Delete(slices.Clone(c.rights), i, i+1)) {
				t.Errorf("%+v is served without %v", c.query, missing)
			}
		}
	}
}

// refusesQuery reports whether a client with some rights gets a refusal and nothing else.
func (r *run) refusesQuery(query any, rights []right) bool {
	var rules []kmsg.CreateACLsRequestCreation
	for _, on := range rights {
		rules = append(rules, on.rule(clientHost))
	}
	r.createACLs(rules)
	defer r.deleteACLs()
	tag := uint32(protocol.RestoreTag)
	if _, ofBackup := query.(cut.Query); ofBackup {
		tag = protocol.BackupTag
	}
	body, err := json.Marshal(query)
	q := kmsg.NewPtrDescribeClusterRequest()
	q.UnknownTags.Set(tag, body)
	var reply map[string]json.RawMessage
	dial(r.t, r.address, clientHost).request(q, 1).(*kmsg.DescribeClusterResponse).UnknownTags.Each(func(_ uint32, value []byte) {
		err = json.Unmarshal(value, &reply)
	})
	if err != nil || reply == nil {
		r.t.Fatalf("%s has no reply: %v", body, err)
	}
	var p message.Problem
	return len(reply) == 1 && json.Unmarshal(reply["problem"], &p) == nil &&
		(p.Code == message.ClusterAuthorizationFailed || p.Code == message.TopicAuthorizationFailed)
}
