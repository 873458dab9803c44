//go:build integration

package fromkafka

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

const repartition = "count-totals-repartition"

// move is a run of TestMoveFromThreeBrokers.
type move struct {
	*services
	kafka *kafka
	nodes *broker.Cluster
	to    *target
	// before and after are the services' addresses.
	before, after addresses
	// orderID is the id of the orders' schema in the old registry.
	orderID int
}

// TestMoveFromThreeBrokers moves running services from three Kafka brokers with SASL and ACLs to
// three nodes. A node of each side is killed meanwhile, and Kafka's stays away. The services change
// only their addresses, and must neither lose nor repeat a record.
func TestMoveFromThreeBrokers(t *testing.T) {
	skipUnlessAll(t)
	m := &move{services: newServices(t), kafka: startKafka(t, 3, "SASL_PLAINTEXT")}
	m.prepareKafka()
	m.prepareSchemas()
	m.startTroupe()
	m.start(m.before, "shop", "billing", "ledger", "count")
	m.awaitAll("in Kafka", m.kafka.cluster)

	t.Log(m.to.mirror("create", "--from", m.kafka.properties(t, "mirror")))
	m.awaitAll("in the copies", m.to.cluster)
	m.killNodes()
	m.verify()
	m.to.expectRefusal("producers still write", "promote", "--yes")

	// A consumer moves first, and reads a copy. Its producer follows.
	m.stop("billing")
	t.Log(m.to.mirror("promote", "--group", "billing", "--yes"))
	m.start(m.after, "billing")
	awaitProgress(t, m.to.cluster, "billing", "orders")
	m.stop("shop")
	t.Log(m.to.mirror("promote", "--topic", "orders", "--yes"))
	m.start(m.after, "shop")

	// The rest moves at once. The application stops first, so it has words left to read.
	m.stop("count")
	awaitProgress(t, m.to.cluster, "billing", "orders")
	m.stop("ledger")
	t.Log(m.to.mirror("promote", "--group", "count", "--yes"))
	t.Log(m.to.mirror("promote", "--yes"))
	m.verify()
	m.to.mirror("delete")
	for _, node := range m.kafka.nodes {
		node.kill()
	}
	m.start(m.after, "ledger", "count")
	m.awaitAll("in Troupe", m.to.cluster)

	m.expectExactResults()
	m.expectSchemasAndRights()
}

func (m *move) prepareKafka() {
	t, k := m.t, m.kafka
	k.addUser(t, "mirror", mirrorRights...)
	for user, acls := range rights {
		k.addUser(t, user, acls...)
	}
	for _, topic := range []string{"orders", "words", "counts"} {
		k.createTopic(t, topic, 3)
	}
	k.createTopic(t, "prices", 2, "cleanup.policy=compact", "segment.ms=2000", "min.cleanable.dirty.ratio=0")
	k.createTopic(t, "_schemas", 1, "cleanup.policy=compact")
	m.before.brokers = k.secured
}

// prepareSchemas has another Troupe stand in for Confluent's registry, which Maven Central lacks.
// Its records, which have Confluent's format, are written to Kafka's _schemas.
func (m *move) prepareSchemas() {
	t := m.t
	addr, url := broker.ServeKafkaAndRegistry(t, nil)
	registry, err := sr.NewClient(sr.URLs(url))
	must(t, err)
	// With these, the id of orders is not the one that an empty registry gives.
	for _, kind := range []string{"string", "long"} {
		_, err := registry.CreateSchema(bounded(t), kind+"-value", sr.Schema{Schema: `"` + kind + `"`})
		must(t, err)
	}
	order, err := registry.CreateSchema(bounded(t), "orders-value",
		sr.Schema{Schema: `{"type":"record","name":"Order","fields":[{"name":"number","type":"long"}]}`})
	must(t, err)
	client := m.kafka.client(t)
	for _, r := range (cluster{addrs: []string{addr}}).read(t, "_schemas") {
		produce(t, client, &kgo.Record{Topic: "_schemas", Key: r.Key, Value: r.Value})
	}
	m.orderID = order.ID
	m.before.registry = url
}

// startTroupe starts three nodes with registries. They get the passwords, and no ACL.
func (m *move) startTroupe() {
	t, registries := m.t, freeAddrs(m.t, 3)
	var places []broker.Place
	for _, addr := range registries {
		places = append(places, broker.Place{Data: t.TempDir(), Env: []string{"TROUPE_REGISTRY_LISTENER=" + addr}})
	}
	m.nodes = broker.NewCluster(t, places, "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-512",
		loginOf("admin")[1], "authorizer.class.name=acl", "super.users=User:admin")
	expectNoPasswords(t, m.nodes.Nodes...)
	m.to = &target{t: t, cluster: cluster{addrs: m.nodes.Addrs(), user: "admin"}}
	m.to.connection = writeLines(t, "troupe.properties", append(loginOf("admin"), "security.protocol=SASL_PLAINTEXT", "bootstrap.servers="+m.to.bootstrap())...)
	for user := range rights {
		m.to.setPassword(t, user)
	}
	m.after = addresses{brokers: m.to.addrs, registry: "http://" + registries[0]}
}

// awaitAll waits until a cluster shows progress of all services.
func (m *move) awaitAll(where string, c cluster) {
	m.t.Helper()
	awaitProgress(m.t, c, "billing", "orders")
	awaitProgress(m.t, c, "count", "words", repartition)
	m.t.Logf("the services make progress %s: %d orders so far", where, len(m.handled("shop")))
}

// killNodes kills a leader of Kafka's orders, and then the node that runs the mirror's conductor.
func (m *move) killNodes() {
	t := m.t
	conductor, _, err := m.nodes.Quorum(bounded(t), m.to.client(t))
	must(t, err)
	leaders, _, err := broker.Topic(bounded(t), m.kafka.client(t), "orders")
	must(t, err)
	m.kafka.nodes[leaders[0]-1].kill()
	m.awaitAll("in Kafka, without a broker", m.kafka.cluster)
	m.awaitAll("in the copies, without that broker", m.to.cluster)
	m.nodes.Node(conductor).Kill()
	m.awaitAll("in the copies, without a node", m.to.cluster)
	m.nodes.StartAll()
}

func (m *move) verify() {
	v := ask[protocol.MirrorVerification](m.to, "verify")
	m.t.Logf("the verification is %+v", v)
	if v.Topics != 7 || v.Records == 0 {
		m.t.Error("it must compare the records of five topics, and of the application's two")
	}
}

func (m *move) expectExactResults() {
	t := m.t
	m.stop("shop", "ledger")
	orders, counts := m.handled("shop"), m.wantedCounts()
	wait.For(t, patience, "the last results", func() error {
		if billed, counted := len(m.handled("billing")), len(m.to.read(t, "counts")); billed < len(orders) || counted < len(counts) {
			return fmt.Errorf("%d of %d orders are billed, and %d of %d words are counted", billed, len(orders), counted, len(counts))
		}
		return nil
	})
	wait.For(t, patience, "the last commits", func() error {
		_, lag, err := broker.Progress(bounded(t), m.to.admin(t), map[string][]string{"billing": {"orders"}})
		if lag > 0 {
			return errors.New("billing has a lag")
		}
		return err
	})
	m.stop("billing", "count")
	expectSame(t, "billing", m.handled("billing"), orders)
	expectSame(t, "the topic words", valuesOf(m.to.read(t, "words")), valuesOf(m.posted("words")))
	expectSame(t, "the topic counts", valuesOf(m.to.read(t, "counts")), counts)
	expectSame(t, "the topic prices", tableOf(m.to.read(t, "prices")), tableOf(m.posted("prices")))
	t.Logf("%d orders and %d counts are compared", len(orders), len(counts))
}

func (m *move) expectSchemasAndRights() {
	t := m.t
	if slices.ContainsFunc(m.to.read(t, "orders"), func(r *kgo.Record) bool { return int(binary.BigEndian.Uint32(r.Value[1:])) != m.orderID }) {
		t.Errorf("some order has another schema id than %d", m.orderID)
	}
	registry, err := sr.NewClient(sr.URLs(m.after.registry), sr.BasicAuth("shop", passwordOf("shop")))
	must(t, err)
	next, err := registry.CreateSchema(bounded(t), "orders-value",
		sr.Schema{Schema: `{"type":"record","name":"Order","fields":[{"name":"number","type":"long"},{"name":"note","type":"string","default":""}]}`})
	if err != nil || next.ID <= m.orderID || next.Version != 2 {
		t.Errorf("the next schema after the id %d is %+v: %v", m.orderID, next, err)
	}
	billing := cluster{addrs: m.to.addrs, user: "billing"}.client(t, kgo.DisableIdempotentWrite())
	if err := billing.ProduceSync(bounded(t), numbered("orders", "forbidden", 1)...).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("billing may only read orders, and a write gives %v", err)
	}
}
