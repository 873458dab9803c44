//go:build integration

package registry_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/actors/registry/catalogview"
	"github.com/troupe-broker/troupe/actors/registry/subjects"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/sim/world"
)

// cluster is a simulated one, in which waiting costs nothing. Requests go to node 1 unless at names
// another.
type cluster struct {
	*world.World
	t   *testing.T
	at  *world.Node
	log bytes.Buffer
}

// startCluster starts nodes with settings as "name=value".
func startCluster(t *testing.T, nodes int, settings ...string) *cluster {
	c := &cluster{t: t}
	c.World = world.New(world.Options{Seed: 1, Cluster: nodes, Schemas: true, Log: slog.New(slog.NewTextHandler(&c.log, nil))})
	t.Cleanup(c.Close)
	given := map[string]string{}
	for _, e := range entries(settings) {
		given[e.Name] = *e.Value
	}
	for id := message.NodeID(1); int(id) <= nodes; id++ {
		n, err := c.Add(id, given, vfs.MemoryOptions{Rand: c.Rand(fmt.Sprint("disk-", id))})
		if err != nil {
			t.Fatal(err)
		}
		c.start(n)
	}
	c.at = c.Nodes()[0]
	for _, n := range c.Nodes() {
		c.await("a node serves", func() bool { return n.Serving() && n.Image().BrokerCount() == nodes })
	}
	return c
}

func entries(settings []string) (all []message.ConfigEntry) {
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		all = append(all, message.ConfigEntry{Name: name, Value: &value})
	}
	return all
}

func (c *cluster) start(n *world.Node) {
	if err := n.Start(); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) await(what string, done func() bool) {
	c.t.Helper()
	if !c.RunUntil(done, time.Minute, 5_000_000) {
		c.t.Fatalf("not within a minute: %s\n%s", what, &c.log)
	}
}

func ask[Answer any](c *cluster, to message.Address, request any) Answer {
	c.t.Helper()
	var answer any
	c.Nodes()[to.Node-1].Stage.Ask(to, request, time.Minute, func(a any) { answer = a })
	c.await("an answer", func() bool { return answer != nil })
	typed, ok := answer.(Answer)
	if !ok {
		c.t.Fatalf("a %T is answered with %#v", request, answer)
	}
	return typed
}

func (c *cluster) topic() *image.Topic { return c.at.Image().Topic(message.SchemasTopic) }

func (c *cluster) leader() message.Address {
	return message.PartitionAt(c.topic().Partitions[0].Leader, c.topic().PartitionID(0))
}

func (c *cluster) createTopic(partitions int32, replicas int16, settings ...string) {
	c.t.Helper()
	topic := message.NewTopic{Name: message.SchemasTopic, Partitions: partitions, ReplicationFactor: replicas, Configs: entries(settings)}
	a := ask[*message.TopicsCreated](c, message.ControllerAt(c.at.ID), &message.CreateTopics{Topics: []message.NewTopic{topic}})
	if a.Results[0].Code != message.OK {
		c.t.Fatal(a.Results[0].Message)
	}
}

// sync returns the current catalog.
func (c *cluster) sync(use bool) *catalog.Catalog {
	c.t.Helper()
	a := ask[*message.SchemasSynced](c, message.RegistryAt(c.at.ID), &message.SyncSchemas{Use: use, Patience: 40 * time.Second})
	if a.Code != message.OK {
		c.t.Fatal(a.Message)
	}
	return catalogview.Of(c.at.Stage, c.at.ID).Catalog
}

func submission(change subjects.Change) *message.SubmitSchemaChange {
	encoded, _ := json.Marshal(change) // it has no raw JSON
	return &message.SubmitSchemaChange{Change: encoded, Repeatable: change.IsRepeatable()}
}

func registration(subject, doc string) subjects.Change {
	return subjects.Change{Action: subjects.Register, Subject: subject, Schema: &subjects.Proposal{Text: check.SchemaText(doc)}}
}

// change requires a code, and a part of the message or of the response.
func (c *cluster) change(change subjects.Change, code subjects.Code, part string) {
	c.t.Helper()
	a := ask[*message.SchemasChanged](c, message.RegistryAt(c.at.ID), submission(change))
	if subjects.Code(a.Code) != code || !strings.Contains(a.Message+string(a.Response), part) {
		c.t.Fatalf("%s %s: %d %s%.200s, want %d with %q", change.Action, change.Subject, a.Code, a.Message, a.Response, code, part)
	}
}

func (c *cluster) register(subject, doc string, id int) {
	c.t.Helper()
	c.change(registration(subject, doc), 0, fmt.Sprintf(`"id":%d,`, id))
}

func version(subject string, number, id int32) *catalog.Version {
	schema := catalog.NewSchema(format.Avro, check.SchemaText(fmt.Sprint("copied ", id)), nil, nil, nil)
	return &catalog.Version{Schema: schema, Subject: subject, Number: number, ID: id}
}

// produce appends a batch past the registry, in a transaction unless producer is -1.
func (c *cluster) produce(producer int64, records ...catalog.Record) {
	c.t.Helper()
	b := record.NewBuilder(0)
	if producer >= 0 {
		b.Flags = record.Transactional
		b.ProducerID = producer
		b.ProducerEpoch = 0
		b.BaseSequence = 0
	}
	for _, r := range records {
		b.Add(c.Millis(), r.Key, r.Value)
	}
	batch, err := b.Build(nil)
	if err != nil {
		c.t.Fatal(err)
	}
	if a := ask[*message.Appended](c, c.leader(), &message.Append{Batch: batch, Acks: -1, MaxTimestamp: c.Millis()}); a.Code != message.OK {
		c.t.Fatal(a.Message)
	}
}

func (c *cluster) logEnd() int64 {
	return c.Nodes()[c.leader().Node-1].View(c.leader().Partition).Bounds().LogEnd
}
