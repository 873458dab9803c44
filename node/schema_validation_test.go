package node

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/tests/wait"
)

const amountSchema = `{"type":"object","properties":{"amount":{"type":"integer"}},"required":["amount"]}`

// validatingNode is a node with a registry, and its clients.
type validatingNode struct {
	*Node
	t     *testing.T
	conn  *nats.Conn
	js    jetstream.JetStream
	kafka *kgo.Client
}

func startValidatingNode(t *testing.T) *validatingNode {
	n := &validatingNode{t: t}
	n.Node, n.conn, n.js = startNATS(t, t.TempDir(), "registry.listener=127.0.0.1:0")
	n.kafka = must[*kgo.Client](t)(kgo.NewClient(kgo.SeedBrokers(n.Kafka())))
	t.Cleanup(func() {
		n.kafka.Close()
		stopNATS(t, n.Node, n.conn)
	})
	return n
}

// registerJSON registers a schema, and returns how records name it.
func registerJSON(t *testing.T, n *Node, subject, text string) []byte {
	t.Helper()
	client := must[*sr.Client](t)(sr.NewClient(sr.URLs("http://" + n.Registry())))
	v := must[sr.SubjectSchema](t)(client.CreateSchema(t.Context(), subject, sr.Schema{Schema: text, Type: sr.TypeJSON}))
	return wire.SchemaID{ID: int32(v.ID)}.Append(nil)
}

// setValidation sets schema.value.validation, and waits until the topic's stream has it.
func (n *validatingNode) setValidation(topic, depth string) {
	n.t.Helper()
	change := []kadm.AlterConfig{{Name: "schema.value.validation", Value: &depth}}
	if all, err := kadm.NewClient(n.kafka).AlterTopicConfigs(n.t.Context(), change, topic); err != nil || all[0].Err != nil {
		n.t.Fatal(all, err)
	}
	wait.Until(n.t, 30*time.Second, "the setting is applied", func() bool {
		return imageOf(n.t, n.Node, 1).Config(message.ResourceTopic, topic)["schema.value.validation"] == depth
	})
}

// validatedStream creates a stream whose values must fit amountSchema, and returns the schema's id.
func (n *validatingNode) validatedStream(c jetstream.StreamConfig) (jetstream.Stream, []byte) {
	n.t.Helper()
	s := must[jetstream.Stream](n.t)(n.js.CreateStream(n.t.Context(), c))
	n.setValidation(c.Name, "payload")
	return s, registerJSON(n.t, n.Node, c.Name+"-value", amountSchema)
}

func (n *validatingNode) publish(subject, data string, header nats.Header) error {
	_, err := n.js.PublishMsg(n.t.Context(), &nats.Msg{Subject: subject, Data: []byte(data), Header: header})
	return err
}

func TestSchemaIsAcceptedAsSoonAsAnyNodeHasRegisteredIt(t *testing.T) {
	r := newTrio(t)
	settings := founding(r)
	for i := range settings {
		settings[i] = append([]string{"registry.listener=127.0.0.1:0"}, settings[i]...)
	}
	nodes, failed := r.start(settings)
	defer r.stop(nodes)
	if err := errors.Join(failed[1], failed[2], failed[3]); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes {
		imageOf(t, n, 3)
	}
	createTopic(t, nodes[1].Kafka(), "orders", 3, 1, map[string]string{"schema.value.validation": "payload"})
	client := must[*kgo.Client](t)(kgo.NewClient(kgo.SeedBrokers(nodes[1].Kafka()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.DefaultProduceTopic("orders"), kgo.MetadataMinAge(10*time.Millisecond)))
	defer client.Close()
	for i := range 9 {
		id := registerJSON(t, nodes[1+i/3], "orders-value", fmt.Sprintf(`{"description":"%d",%s`, i, amountSchema[1:]))
		good := &kgo.Record{Partition: int32(i % 3), Value: append(id, `{"amount":1}`...)}
		if err := client.ProduceSync(t.Context(), good).FirstErr(); err != nil || good.Offset != int64(i/3) {
			t.Fatalf("record %d has the offset %d: %v", i, good.Offset, err)
		}
	}
	bad := &kgo.Record{Value: []byte(`{"amount":"1"}`)}
	if err := client.ProduceSync(t.Context(), bad).FirstErr(); !errors.Is(err, kerr.InvalidRecord) {
		t.Errorf("an invalid record: %v", err)
	}
}

func TestValidationHasLessTimeOnANodeThatStops(t *testing.T) {
	n := startValidatingNode(t)
	isOverdue, slow := n.validator.IsOverdue, time.Now().Add(-2*lastValidationTimeMax)
	if isOverdue(time.Now().Add(time.Hour)) || !isOverdue(time.Now().Add(-validationTimeMax-time.Second)) {
		t.Error("the limit does not hold")
	}
	stopping := &Node{}
	stopping.closing.Store(true)
	if !stopping.isValidationOverdue(slow) {
		t.Error("a slow check holds up a node that stops")
	}
}

func TestNATSPublishersAreValidated(t *testing.T) {
	n := startValidatingNode(t)
	s, id := n.validatedStream(jetstream.StreamConfig{Name: "orders", Subjects: []string{"orders.>"}})
	var refusal *jetstream.APIError
	err := n.publish("orders.a", `{"amount":"1"}`, nil)
	if !errors.As(err, &refusal) || !strings.Contains(refusal.Description, "field amount") {
		t.Errorf("an invalid message: %v", err)
	}
	escaped := nats.Header{wire.ValueHeader: {fmt.Sprintf("%%00%%00%%00%%00%%%02X", id[4])}}
	err = errors.Join(n.conn.Publish("orders.a", []byte("no reply")), n.publish("orders.a", `{"amount":1}`, escaped),
		n.publish("orders.a", string(id)+`{"amount":2}`, nil), n.publish("orders.a", `{"amount":3}`, nil),
		n.publish("orders.a", "", nats.Header{"KV-Operation": {"DEL"}}))
	if stored := must[*jetstream.StreamInfo](t)(s.Info(t.Context())).State.Msgs; err != nil || stored != 4 {
		t.Errorf("%d messages are stored: %v", stored, err)
	}
	if refused := n.schemaRefusals.invalid.Load(); refused != 2 {
		t.Errorf("%d refusals are counted", refused)
	}
	for _, header := range []nats.Header{{"KV-Operation": {"PUT"}}, {"Nats-Marker-Reason": {"Other"}}} {
		if err := n.publish("orders.a", "", header); !errors.As(err, &refusal) {
			t.Errorf("an empty message with %v: %v", header, err)
		}
	}
	first := must[*jetstream.RawStreamMsg](t)(s.GetMsg(t.Context(), 1))
	n.kafka.AddConsumeTopics("orders")
	stored := n.kafka.PollRecords(t.Context(), 1).Records()[0].Headers[0].Value
	if !bytes.Equal(stored, id) || first.Header.Get(wire.ValueHeader) != escaped.Get(wire.ValueHeader) {
		t.Errorf("Kafka's clients read the header %q, and those of NATS %q", stored, first.Header)
	}
}

func TestSourceWaitsAtAnInvalidMessage(t *testing.T) {
	n := startValidatingNode(t)
	must[jetstream.Stream](t)(n.js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "origin", Subjects: []string{"origin.>"}}))
	s, id := n.validatedStream(jetstream.StreamConfig{Name: "copy", Sources: []*jetstream.StreamSource{{Name: "origin"}}})
	err := n.kafka.ProduceSync(t.Context(),
		&kgo.Record{Topic: "origin", Value: []byte(`{"amount":1}`), Headers: []kgo.RecordHeader{{Key: wire.ValueHeader, Value: id}}},
		&kgo.Record{Topic: "origin"}, &kgo.Record{Topic: "origin", Value: []byte("text")},
		&kgo.Record{Topic: "origin", Value: []byte(`{"amount":2}`)}).FirstErr()
	if err != nil {
		t.Fatal(err)
	}
	wait.Until(n.t, 30*time.Second, "the source reports the third message", func() bool {
		info := must[*nats.Msg](t)(n.conn.Request("$JS.API.STREAM.INFO.copy", nil, 10*time.Second))
		return bytes.Contains(info.Data, []byte("message 3 of origin")) && bytes.Contains(info.Data, []byte(`"messages":2`))
	})
	n.setValidation("copy", "none")
	wait.Until(n.t, 30*time.Second, "all are copied", func() bool {
		return must[*jetstream.StreamInfo](t)(s.Info(t.Context())).State.Msgs == 4
	})
	if refused := n.schemaRefusals.invalid.Load(); refused != 1 {
		t.Errorf("%d refusals are counted", refused)
	}
}

func TestRepublishedAndScheduledMessagesAreValidated(t *testing.T) {
	n := startValidatingNode(t)
	c := jetstream.StreamConfig{Name: "orders", Subjects: []string{"orders.>"}, AllowMsgSchedules: true}
	must[jetstream.Stream](t)(n.js.CreateStream(t.Context(), c))
	early := n.publish("orders.template", "stored before the topic was validated", nil)
	s, _ := n.validatedStream(c)
	must[jetstream.Stream](t)(n.js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "inbox", Subjects: []string{"inbox"},
		RePublish: &jetstream.RePublish{Source: "inbox", Destination: "orders.new"}}))
	schedule := nats.Header{"Nats-Schedule": {"@at 2020-01-01T00:00:00Z"}, "Nats-Schedule-Target": {"orders.due"},
		"Nats-Schedule-Source": {"orders.template"}}
	if err := errors.Join(early, n.publish("inbox", "text", nil), n.publish("orders.plan", `{"amount":1}`, schedule)); err != nil {
		t.Fatal(err)
	}
	wait.Until(n.t, 30*time.Second, "both are refused", func() bool { return n.schemaRefusals.invalid.Load() >= 2 })
	if stored := must[*jetstream.StreamInfo](t)(s.Info(t.Context())).State.Msgs; stored != 2 {
		t.Errorf("%d messages are stored, want the template and the schedule", stored)
	}
}
