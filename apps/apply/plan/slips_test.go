package plan

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/admin"
)

func TestOwnedTopicsStay(t *testing.T) {
	a, has := topic(""), names("topics", "a b")
	sink := func(config string) string { return "connectors: {c: {config: {connector.class: A, " + config + "}}}" }
	const letters = "errors.deadletterqueue.topic.name: "
	sampled := func(sample Sample) func(*State) {
		return func(s *State) { s.Samples = map[string]Sample{"b": sample} }
	}
	checkPlans(t, []planCase{
		{name: "by name", has: names("topics", "a a.dead-letters a-dlt a.DLT a-retry-0 dlq.x terror"), files: a,
			scope: "*", warning: "dead letters", want: "delete topic terror !"},
		{name: "sink", has: has + sink(letters+"b"), files: a, scope: "topic:*", warning: "connector c"},
		{name: "own reference", has: has + sink(letters+"'${env:A}'"), files: a + sink(letters+"'${env:A}'"),
			scope: "topic:*", warning: "not pruned: only the worker"},
		{name: "foreign reference", has: has + sink(letters+"'${env:A}'"), files: a, scope: "topic:*",
			warning: "only the worker", want: "delete topic b !"},
		{name: "stored", has: has, files: a, scope: "topic:*", warning: "connector c", edit: func(s *State) {
			s.Stored.ByGroup = map[string]map[string]ConnectorState{"g": {"c": {Topics: []string{"b"}}}}
		}},
		{name: "stored and unreadable", has: has, files: a, scope: "topic:*", warning: "add --connect",
			want: "delete topic b !", edit: func(s *State) { s.Stored.Err = errors.New("denied") }},
		{name: "queue", has: a + queue("") + sink(letters+"q"), files: a, scope: "queue:*", warning: "connector c"},
		{name: "group", has: has + queue(letters+"b"), files: a, scope: "b*", warning: "group q"},
		{name: "untracked", has: has, files: a, scope: "topic:*", warning: "does not report", want: "delete topic b !",
			edit: func(s *State) { s.Connectors["c"] = ConnectorState{HidesTopics: true} }},
		{name: "unreadable", has: has, files: a, scope: "*", warning: "down",
			edit: sampled(Sample{Err: errors.New("down")})},
		{name: "forbidden", has: has, files: a, scope: "*", warning: "READ", want: "delete topic b !",
			edit: sampled(Sample{IsForbidden: true})},
	})
}

func TestRemainingDifferencesAreDrift(t *testing.T) {
	const kafkaUser = "{apiVersion: kafka.strimzi.io/v1, kind: KafkaUser, metadata: {name: u}}"
	const acl, external = "acls: [{user: u, deny: read, topic: a}]", "users: {u: {external: true}}"
	const small, large = `{schema: '"int"'}`, `{schema: '"long"'}`
	subject := func(versions string) string { return "schemas: {s: {type: avro, versions: [" + versions + "]}}" }
	numbered := subject(`{schema: '"int"', metadata: {properties: {"confluent:version": "1"}}}`)
	for _, c := range []struct {
		has, files, scope, exclude string
		want                       bool
	}{
		{has: acl, files: kafkaUser, want: true},
		{has: acl, files: kafkaUser, scope: "u", want: true},
		{has: acl, files: kafkaUser, exclude: "acl:a"},
		{has: acl, files: external},
		{has: "quotas: [{user: u, cpu: 5}]", files: kafkaUser, want: true},
		{has: names("users", "u"), files: external, want: true},
		{has: names("users", "u"), files: "users: {u: {mechanisms: SCRAM-SHA-512}}", want: true},
		{has: subject(small + "," + large), files: subject(small), want: true},
		{has: subject(large), files: subject(small + "," + large), want: true},
		{has: subject(small + "," + large), files: subject(large)},
		{has: numbered, files: subject(small)},
	} {
		scope, _ := ParseScope(strings.Fields(c.scope), strings.Fields(c.exclude))
		p := Make(read(t, c.files), stateOf(read(t, c.has)), Options{Prune: scope})
		if p.HasDrift() != c.want || len(p.Changes) > 0 {
			t.Errorf("%+v: got %q and %v", c, summary(p), p.Warnings)
		}
	}
}

func TestMovesOfAReplicationFactor(t *testing.T) {
	nodes := []admin.Node{{ID: 1, Rack: "a", State: admin.Alive}, {ID: 2, Rack: "a", State: admin.Alive},
		{ID: 3, Rack: "b", State: admin.Alive}, {ID: 4, Rack: "c", State: admin.Alive, Cordoned: true}}
	all := []int32{1, 2, 3}
	for _, c := range []struct {
		has   admin.Partition
		count int
		want  string
	}{
		{admin.Partition{Leader: 1, Replicas: all[:1]}, 2, "[1 3]"},
		{admin.Partition{Leader: 1, Replicas: all[:1]}, 4, "too few nodes"},
		{admin.Partition{Leader: 2, Replicas: all, ISR: all}, 2, "[2 3]"},
		{admin.Partition{Leader: 2, Replicas: all, ISR: all[:2]}, 2, "[1 2]"},
		{admin.Partition{Leader: -1, Replicas: all}, 2, "no leader"},
		{admin.Partition{Leader: 1, Replicas: all, Adding: all[1:]}, 3, "[] <nil>"},
		{admin.Partition{Leader: 1, Replicas: all, Adding: all[1:]}, 2, "being moved"},
	} {
		if got := fmt.Sprint(Moves(nodes, []admin.Partition{c.has}, c.count)); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
	checkPlans(t, []planCase{{name: "interrupted", files: "topics: {a: {replicas: 3}}",
		want: "update topic a replicas=3",
		edit: func(s *State) { s.Topics["a"] = TopicState{Replicas: 3, ReplicaCounts: []int16{1, 3}} }}})
}

func TestCheck(t *testing.T) {
	const versions = `type: avro, versions: [{schema: '"int"'}, {schema: '"string"'}]}}`
	for _, c := range [][2]string{
		{topic("retension.ms: 1"), "did you mean retention.ms?"},
		{topic("cleanup.policy: shred"), "Invalid value shred"},
		{topic("min.compaction.lag.ms: 9, max.compaction.lag.ms: 1"), "conflict"},
		{topic("remote.storage.enable: true, local.retention.ms: 9000000000"), ""},
		{queue("share.delivery.count.limit: x"), "queue q"},
		{names("topics", "a.b a_b"), "collides"},
		{"users: {a: {password: {file: absent}}, b: }", ""},
		{"schemas: {s: {" + versions, ""},
		{"schemas: {s: {compatibility: FULL, " + versions, "incompatible"},
		{`schemas: {s: {type: avro, schema: '["F"]'}}`, "schema s"},
		{`schemas: {s: {type: avro, schema: '["F"]', references: [{name: F, subject: f}]}}`, ""},
	} {
		if got := Check(*read(t, c[0])).Problems.Error(); !strings.Contains(got, c[1]) || (got == "") != (c[1] == "") {
			t.Errorf("%s: got %q, want %q", c[0], got, c[1])
		}
	}
}
