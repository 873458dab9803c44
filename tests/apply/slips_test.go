//go:build integration

package apply

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/deadletter"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/broker"
)

func (c *cluster) write(path, content string) {
	path = filepath.Join(c.dir, path)
	must(c.t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(c.t, os.WriteFile(path, []byte(content), 0o600))
}

func TestUnreadInputStopsPruning(t *testing.T) {
	t.Parallel()
	c := open(t)
	c.apply(0, "", "topics: {a: , b: }")
	c.write("in/a.yaml", "topics: {a: }")
	c.run(1, "apply -f in -f - --prune --scope * --yes", "", "failed render")
	c.run(1, "apply -f - --exit-code", "", "failed render")
	c.write("in/kustomization.yaml", "resources: [../base, a.yaml]")
	must(t, os.Mkdir(filepath.Join(c.dir, "in/module"), 0o700))
	for flags, code := range map[string]int{"": 0, "--check": 0, "--exit-code": 1, "--prune --scope * --yes": 1,
		"--check --prune --scope *": 1} {
		c.run(code, "apply -f in "+flags, "", "kustomization.yaml: skipped", "the folder is empty")
	}
	c.run(0, "apply -f in --prune --scope * --ignore kustomization.* --ignore module/", "", "- topic b")
}

func TestPruningKeepsDeadLetters(t *testing.T) {
	t.Parallel()
	alone := open(t)
	c := alone.withWorker()
	const sink = "\nconnectors: {c: {config: {connector.class: FileStreamSink, topics: x.a, file: out, " +
		"errors.tolerance: all, errors.deadletterqueue.topic.name: x.rejected}}}"
	c.apply(0, "--wait 2m", "topics: {x.a: , x.rejected: , x.parked: , x.old: }"+sink)
	for _, topic := range []string{"x.parked", "x.old"} { // x.old has a redriven record
		letter := deadletter.New(&kgo.Record{Topic: "x.old"}, topic, "g", os.ErrInvalid)
		must(t, c.connect().Kafka.ProduceSync(t.Context(), letter).FirstErr())
	}
	const prune, file = "--prune --scope x.* --yes", "topics: {x.a: }"
	c.apply(0, prune, file+sink, "x.rejected is not pruned", "x.parked is not pruned", "- topic x.old", "1 deleted")

	t.Log("without a worker, its topics show the connector")
	alone.apply(0, "", "topics: {x.unused: }")
	alone.apply(0, prune, file, "x.rejected is not pruned: it seems to belong to the connector c", "- topic x.unused",
		"1 deleted")
	alone.apply(0, "--exit-code "+prune, file)
}

func TestARemovedRightIsDrift(t *testing.T) {
	t.Parallel()
	const user = "{apiVersion: kafka.strimzi.io/v1, kind: KafkaUser, metadata: {name: u}, spec: " +
		"{authorization: {acls: [{resource: {type: topic, name: a}, operations: [Read, Write]}]}}}"
	c, reduced := secured(t), strings.Replace(user, ", Write", "", 1)
	c.apply(0, "", user)
	c.apply(4, "--exit-code --json", reduced, "keeps 1 ACL", `"drift"`)
	c.apply(0, "--prune --scope user:u", reduced, "1 deleted")
}

func TestTheLastRemovedACLIsDrift(t *testing.T) {
	t.Parallel()
	const prune, topics = "--prune --scope pay*", "topics: {pay.in: }"
	c := secured(t)
	c.apply(0, prune, topics+"\nacls: [{user: pay-api, allow: read, topic: pay.in}]")
	c.apply(4, "--exit-code "+prune, topics, "the files have none", "pay-api")
	c.apply(0, prune+" --exclude acl:*", topics)
	c.apply(0, prune, topics+"\nacls: []", "1 deleted")
}

func TestRemovedMetadataIsDrift(t *testing.T) {
	t.Parallel()
	c := open(t)
	with := func(metadata string) string { return `schemas: {s: {type: avro, schema: '"int"', ` + metadata + "}}" }
	c.apply(0, "", with("metadata: {properties: {a: b, c: d}}"))
	c.apply(0, "", with("metadata: {properties: {a: b}}"), "version: 2")
	c.apply(4, "--exit-code", with(""))
	c.apply(0, "", with("metadata: {}"), "version: 3")
	c.apply(0, "", with(""), unchanged)
	exported := c.run(0, "export", "")
	c.apply(0, "", exported, unchanged)
	open(t).apply(0, "", exported, "version: 3")
}

func TestAPlaceholderIsNoPassword(t *testing.T) {
	t.Parallel()
	const file, placeholder = "users: {u: {password: {env: SECRET}}}", "<path:kv/" + secret + "#a>"
	c := secured(t)
	c.apply(0, "", file)
	unrendered := c.as("", "SECRET="+placeholder)
	unrendered.apply(1, "", file, "placeholder")
	c.run(2, "user password u", placeholder, "--literal")
	c.as("u").run(0, "topic list", "")
	c.run(0, "user password u --literal", placeholder)
	unrendered.apply(0, "--literal-secrets", file, unchanged)
}

func TestCheckNeedsNoClusterAndNoSecrets(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t, dir: t.TempDir(), addr: "absent.properties"}
	c.run(0, "apply -f - --check", everyKind(t), "The files are valid")
	c.run(1, "apply -f - --check --json", "topics:\n  a: {config: {segment.ms: x}}", "<stdin>:2: topic a")
	c.run(2, "apply -f - --check --exit-code", "")
}

func TestRemovedSettingsGetANote(t *testing.T) {
	t.Parallel()
	const file = "topics: {a: {config: {message.format.version: 2.8, message.downconversion.enable: true, " +
		"message.timestamp.difference.max.ms: 5}}}"
	c := open(t)
	c.run(0, "apply -f - --check", file, "Kafka 4 removed it")
	c.apply(0, "", file, "message.format.version is ignored", "message.timestamp.before.max.ms", "1 created")
}

func TestChangingTheReplicationFactor(t *testing.T) {
	t.Parallel()
	nodes := broker.NewCluster(t, []broker.Place{{Data: t.TempDir()}, {Data: t.TempDir()}, {Data: t.TempDir()}},
		"journal.file.bytes=4194304", "journal.files=2")
	c, operator := &cluster{t: t, dir: t.TempDir(), addr: nodes.Addrs()[0]}, admin.NewClient(nodes.NewClient(t))
	with := func(size, inSync string) string {
		return "topics: {a: {" + size + ", config: {min.insync.replicas: " + inSync + "}}}"
	}
	expect := func(replicas int) {
		t.Helper()
		list, err := operator.ListPartitions(t.Context(), "a")
		must(t, err)
		for _, s := range list.Partitions {
			if len(s.Replicas) != replicas || len(s.ISR) != replicas || s.Explicit {
				t.Fatalf("got %+v, want %d replicas that are not explicit", s, replicas)
			}
		}
		c.run(0, "consume a --from start --until-end", "", "apples")
	}
	c.apply(0, "", with("partitions: 3", "2"))
	c.run(0, "produce a", "apples\n")
	c.apply(1, "", with("replicas: 4", "2"), "too few nodes")
	c.apply(1, "--yes", with("replicas: 1", "2"), "min.insync.replicas of 2")
	c.run(0, "config set broker default topic.limit.min.replication.factor=2", "")
	c.apply(1, "--dry-run", with("replicas: 1", "1"), "topic.limit.min.replication.factor is 2")
	c.run(0, "config unset broker default topic.limit.min.replication.factor", "")
	c.apply(1, "", with("replicas: 1", "1"), "replicas would be deleted")
	c.apply(0, "--yes", with("replicas: 1", "1"), "replicas: 3 -> 1")
	expect(1)
	c.apply(0, "", with("replicas: 3, partitions: 4", "2"), "3 of 3 partitions have 3 replicas")
	expect(3)
}
