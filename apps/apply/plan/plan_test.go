package plan

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/apps/security"
	"github.com/troupe-broker/troupe/internal/client/declare"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/internal/registry/transfer"
)

func read(t *testing.T, content string) *manifest.Manifest {
	t.Helper()
	m, err := manifest.Read([]string{"-"}, manifest.Options{Stdin: strings.NewReader(cmp.Or(content, "topics: []"))})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// stateOf returns a cluster that has exactly the values in a manifest.
func stateOf(m *manifest.Manifest) *State {
	s := &State{Topics: map[string]TopicState{}, Groups: map[string]GroupState{}, Users: map[string][]string{},
		Caller: "User:me", Connectors: map[string]ConnectorState{}, Schemas: &transfer.Snapshot{
			Versions: map[transfer.Place]*transfer.Version{}, Configs: map[string]map[string]any{},
			Modes: map[string]string{}}}
	for _, q := range m.Queues {
		own := wanted{named: q.GroupConfig.Values(), implied: protocol.QueueSettings("dlq." + q.Name)}.all()
		s.Groups[q.Name] = GroupState{Settings{Own: own}, true}
		own = wanted{named: q.Config.Values(), implied: jobSettings}.all()
		s.Topics[q.Name] = TopicState{Settings: Settings{Own: own}}
		s.Topics["dlq."+q.Name] = TopicState{Settings: Settings{Own: declare.LetterSettings()}}
	}
	for _, t := range m.Topics {
		s.Topics[t.Name] = TopicState{Settings: Settings{Own: t.Config.Values()}, Partitions: 2, Replicas: 3}
	}
	for _, u := range m.Users {
		s.Users[u.Name] = []string{manifest.SCRAM256, manifest.SCRAM512}
	}
	for _, a := range m.ACLs {
		s.Rules = append(s.Rules, a.Rule)
	}
	for _, q := range m.Quotas {
		s.Quotas = append(s.Quotas, q.Quota)
	}
	for _, c := range m.Connectors {
		s.Connectors[c.Name] = ConnectorState{Stored: c.Config.Values(), State: c.State}
	}
	for _, subject := range m.Schemas {
		s.Schemas.Modes[subject.Name] = subject.Mode
		s.Schemas.Configs[subject.Name] = fieldsOf(subject.SchemaConfig)
		for i, schema := range subject.Versions {
			v := (&schemaPlanner{}).resolve(subject.Name, schema)
			v.Number = cmp.Or(schema.Version, i+1)
			s.Schemas.Versions[transfer.Place{Subject: subject.Name, Version: v.Number}] = v
		}
	}
	return s
}

type planCase struct {
	name, has, files, scope, exclude string
	edit                             func(*State)
	// want has all changes, unless there is a problem. The others are parts of messages.
	want, problem, warning string
}

func checkPlans(t *testing.T, cases []planCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			state, files := stateOf(read(t, c.has)), read(t, c.files)
			for _, one := range files.Connectors {
				has := state.Connectors[one.Name]
				has.Wanted = one.Config.Values()
				state.Connectors[one.Name] = has
			}
			if c.edit != nil {
				c.edit(state)
			}
			scope, err := ParseScope(strings.Fields(c.scope), strings.Fields(c.exclude))
			if err != nil {
				t.Fatal(err)
			}
			p := Make(files, state, Options{Prune: scope})
			if got := summary(p); c.problem == "" && got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
			for _, pair := range [][2]string{{p.Problems.Error(), c.problem}, {p.Warnings.Error(), c.warning}} {
				if got, want := pair[0], pair[1]; !strings.Contains(got, want) || (want == "" && got != "") {
					t.Errorf("got the messages %q, want %q", got, want)
				}
			}
		})
	}
}

func summary(p *Plan) string {
	var all []string
	for _, c := range p.Changes {
		line := fmt.Sprint(c.Action, " ", c)
		for _, d := range c.Details {
			line += " " + d.Name + "=" + *cmp.Or(d.To, new("-"))
		}
		if c.Risk != "" || c.Loss != "" {
			line += " !"
		}
		all = append(all, line)
	}
	return strings.Join(all, "; ")
}

func topic(config string) string { return "topics: [{name: a, config: {" + config + "}}]\n" }
func queue(config string) string { return "queues: [{name: q, config: {" + config + "}}]\n" }

func names(section, list string) string {
	return section + ": [{name: " + strings.Join(strings.Fields(list), "}, {name: ") + "}]\n"
}

func mirrored(s *State) { s.Topics["copy"] = TopicState{Mirror: "dr"} }

func TestTopicsAndQueues(t *testing.T) {
	checkPlans(t, []planCase{
		{name: "spellings", has: topic(`cleanup.policy: "compact,delete", min.cleanable.dirty.ratio: "0.5", preallocate: true`),
			files: topic(`cleanup.policy: "delete, compact", min.cleanable.dirty.ratio: "0.50", preallocate: "TRUE"`)},
		{name: "removed", has: topic("segment.ms: 5"), files: topic(""), want: "update topic a segment.ms=-"},
		{name: "features", files: topic(""), has: topic(`leader.replication.throttled.replicas: "*", ` +
			`deletion.protection: true, nats.subjects: a.>, nats.history: b, origin.topics: b`)},
		{name: "stream", files: topic(""), has: topic(`nats.stream: "{}", retention.ms: -1`)},
		{name: "fewer partitions", has: topic(""), files: "topics:\n- name: a\n  partitions: 1",
			problem: ":3: topic a has 2"},
		{name: "replicas", has: topic(""), files: "topics: [{name: a, replicas: 1}]",
			want: "update topic a replicas=1 !"},
		{name: "collision", files: names("topics", "a.b a_b"), problem: "collides"},
		{name: "copy", files: "topics: [{name: copy, partitions: 9}]", edit: mirrored, warning: "mirror dr"},
		{name: "internal", files: names("topics", "_schemas"), warning: "skipped"},
		{name: "tiering", has: topic("remote.storage.enable: true"), files: topic(""),
			want: "update topic a remote.storage.enable=- !"},
		{name: "compaction lag", has: topic("cleanup.policy: compact, min.compaction.lag.ms: 9"),
			files: topic("cleanup.policy: compact"), want: "update topic a min.compaction.lag.ms=- !"},
		{name: "new queue", files: queue(""), want: "create topic q; create queue q"},
		{name: "queue's default", has: queue("share.delivery.count.limit: 3"), files: queue(""),
			want: "update queue q share.delivery.count.limit=10"},
		{name: "paused", has: queue(""), files: queue(""),
			edit: func(s *State) { s.Groups["q"].Own[protocol.QueuePaused] = "true" }},
		{name: "migrated rules", has: queue("share.header.formats: basic, share.delay.too.long: shorten"), files: queue("")},
		{name: "own rule", has: queue("share.header.formats: all"), files: queue(""),
			want: "update queue q share.header.formats=-"},
		{name: "TTL", has: queue(""), files: queue("share.record.ttl.ms: 5"),
			want: "update queue q share.record.ttl.ms=5 !"},
		{name: "hold", has: queue(""), files: queue("share.retention.hold.enable: false"),
			want: "update queue q share.retention.hold.enable=false !"},
		{name: "other letters", has: queue(""), files: queue("errors.deadletterqueue.topic.name: dlq.b"),
			want: "create topic dlq.b partitions=1; update queue q errors.deadletterqueue.topic.name=dlq.b"},
	})
}

func TestPruning(t *testing.T) {
	a := topic("")
	checkPlans(t, []planCase{
		{name: "not asked", has: names("topics", "a b"), files: a},
		{name: "scope", has: names("topics", "a a.b a.c axb"), files: a, scope: "a.*", exclude: "topic:a.c",
			want: "delete topic a.b !"},
		{name: "other kinds", has: a + names("users", "b"), files: a, scope: "*", warning: "add 'users: []'"},
		{name: "never", has: "topics: [{name: a}, {name: _schemas}, {name: p, config: {deletion.protection: true}}]",
			edit: mirrored, files: a, scope: "_schemas p copy", warning: "deletion.protection"},
		{name: "of programs", has: names("topics", "a x-changelog x-repartition x-topology _ksql") + queue(""),
			files: a, scope: "*", warning: "--scope queue:q"},
		{name: "of workers", files: a, scope: "*", warning: "workers", has: `topics: [{name: a},
  {name: c_config, config: &c {cleanup.policy: compact}}, {name: c_offset, config: *c}, {name: c_status, config: *c},
  {name: order_status, config: *c}]`, want: "delete topic order_status !"},
		{name: "of a connector", has: names("topics", "a b"), files: a, scope: "*", warning: "connector c",
			edit: func(s *State) { s.Connectors["c"] = ConnectorState{Topics: []string{"b"}} }},
		{name: "by name", has: names("topics", "a x-changelog"), files: a, scope: "x-changelog",
			want: "delete topic x-changelog !"},
		{name: "queue", has: a + queue(""), files: a,
			scope: "queue:*", want: "delete queue q; delete topic q !; delete group q"},
		{name: "protected queue", has: a + "queues: [{name: q, topicConfig: {deletion.protection: true}}]", files: a,
			scope: "queue:*", warning: "deletion.protection"},
	})
	for _, text := range []string{"", "topic:", "topik:a", "*a", "a,b", "^a.*"} {
		if _, err := ParseScope([]string{text}, nil); err == nil {
			t.Errorf("the scope %q is accepted", text)
		}
	}
}

func TestSecurity(t *testing.T) {
	const mine, other = "- {user: me, allow: alter, cluster: true}\n", "- {user: b, allow: read, topic: a}\n"
	const both = " password for SCRAM-SHA-256 and SCRAM-SHA-512=[hidden]"
	stored := func(c Comparison) func(*State) {
		return func(s *State) { s.Passwords = map[string]Password{"me": {"x", "", c}, "b": {"x", "", c}} }
	}
	open := func(s *State) { s.Policy = security.Policy{AllowsByDefault: true} }
	users := names("users", "me b")
	checkPlans(t, []planCase{
		{name: "same", has: users, files: users, edit: stored(Same)},
		{name: "unknown", has: users, files: users, edit: stored(Unknown), warning: "--reset-passwords"},
		{name: "own last", has: users, files: users, edit: stored(Different),
			want: "update user b" + both + "; update user me" + both},
		{name: "all mechanisms", has: users, files: "users: [{name: b, mechanisms: [SCRAM-SHA-512]}]",
			edit: stored(Different), want: "update user b" + both, warning: "keeps its password for SCRAM-SHA-256"},
		{name: "no password", files: users, problem: "--secrets-dir", warning: "me is skipped"},
		{name: "surplus", has: users + "acls:\n" + other, files: users, warning: "keeps 1 ACL"},
		{name: "caller stays", has: users + "acls:\n" + mine + other, scope: "user:*", warning: "ACLs of me",
			want: "delete user b; delete acl allow b read topic a"},
		{name: "unknown caller", has: "acls:\n" + mine, scope: "acl:*", warning: "ACLs of me",
			edit: func(s *State) { s.Caller = "" }},
		{name: "excluded", has: "quotas: [{user: b, cpu: 5}]\nacls:\n" + other,
			scope: "acl:* quota:*", exclude: "user:b"},
		{name: "denied", has: "acls:\n" + mine, files: `acls: [{user: "*", deny: all, cluster: true}]`,
			problem: "lock out"},
		{name: "wildcard pruned", has: `acls: [{user: "*", allow: all, cluster: true}]`,
			scope: "acl:*", problem: "lock out"},
		{name: "closed topic", files: topic("") + "acls:\n" + other, edit: open,
			problem: "lock out", warning: "closes"},
		{name: "order", files: "acls:\n" + other + "- {user: b, deny: all, cluster: true}\n" + mine, edit: open,
			warning: "closes",
			want:    "create acl allow me alter cluster; create acl deny b all cluster; create acl allow b read topic a"},
		{name: "limit removed", has: "quotas: [{user: b, cpu: 5, produce: 1024}]",
			files: "quotas: [{user: b, produce: 1KiB}]", want: "update quota user=b cpu=-"},
	})
}

func TestSchemas(t *testing.T) {
	const small, large = `type: avro, schema: '"int"'`, `type: avro, schema: '"long"'`
	const text = `type: avro, schema: '"string"'`
	const named = `type: avro, schema: '{"type":"fixed","name":"F","size":1}'`
	const user = `- {subject: b, type: avro, schema: '["F"]', references: [{name: F, subject: a-value, version: %d}]}` + "\n"
	subject := func(config string, versions ...string) string {
		return "schemas:\n- {subject: a-value, " + config + "versions: [{" + strings.Join(versions, "}, {") + "}]}\n"
	}
	gaps := subject("", "version: 4, "+named) + fmt.Sprintf(user, 4)
	checkPlans(t, []planCase{
		{name: "spelling", has: subject("", small), files: subject("", `type: avro, schema: '{"type": "int"}'`)},
		{name: "next", has: subject("", small), files: subject("", large), want: "update schema a-value version=2"},
		{name: "incompatible", has: subject("", small), files: subject("", "version: 2, "+text),
			problem: "incompatible"},
		{name: "among new ones", files: subject("", small, text), problem: "incompatible"},
		{name: "level first", has: subject("", small), files: subject("compatibility: NONE, ", text),
			want: "update schema a-value compatibility=NONE; update schema a-value version=2"},
		{name: "reverted", has: subject("", small, large), files: subject("", small), warning: "stays the latest"},
		{name: "deleted old one", has: subject("", large), files: subject("", small, large), warning: "skipped"},
		{name: "read-only", has: subject("mode: READONLY, ", small), files: subject("", large), problem: "READONLY"},
		{name: "gaps", has: gaps, files: subject("", "version: 1, "+named) + fmt.Sprintf(user, 1)},
		{name: "missing reference", files: "schemas:\n" + fmt.Sprintf(user, 1), problem: "missing"},
		{name: "pruned", has: gaps, scope: "schema:*", want: "delete schema b; delete schema a-value"},
		{name: "referenced", has: gaps, scope: "schema:a*", warning: "references"},
		{name: "of a topic", has: topic("") + subject("", small), scope: "schema:*", warning: "its topic stays"},
	})
}

func TestConnectors(t *testing.T) {
	one := func(state, url string) string {
		return "connectors: [{name: c, " + state + "config: {connector.class: A, url: '" + url + "'}}]"
	}
	hidden := one("", "x://u:[hidden]@h")
	checkPlans(t, []planCase{
		{name: "stays paused", has: one("state: paused, ", "a"), files: one("", "a")},
		{name: "resumed", has: one("state: paused, ", "a"), files: one("state: running, ", "a"),
			want: "update connector c state=RUNNING"},
		{name: "old worker", has: hidden, files: one("", "x://u:p@h"), warning: "not compared"},
		{name: "other host", has: hidden, files: one("", "x://u:p@i"), want: "update connector c url=[hidden]"},
		{name: "Java's worker", has: one("", "x://u:o@h"), files: one("", "x://u:p@h"),
			want: "update connector c url=[hidden]"},
	})
	all, _ := ParseScope([]string{"*"}, nil)
	for _, url := range []string{"x://u:hunter2@h", "https://hunter2@h", "https://hooks.chat.test/services/hunter2",
		"jdbc:x://h;password=hunter2", "https://h/?code=hunter2", "jdbc:oracle:thin:u/hunter2@h"} {
		got := Export(stateOf(read(t, one("", url))), all).Connectors[0].Config["url"]
		if got.Value != "" || got.Secret.Env != "CONNECTOR_C_URL" {
			t.Errorf("%s is exported as %+v", url, got)
		}
	}
}

func TestOnlyTimesAreSpelledOut(t *testing.T) {
	got := fmt.Sprint([]Detail{{"partitions", nil, new("7")}, {"retention.ms", new("7"), nil}})
	if want := "[partitions: 7 retention.ms: 7 (7 milliseconds) -> (default)]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
