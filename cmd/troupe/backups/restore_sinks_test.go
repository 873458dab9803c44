package backups

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/files"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// TestSinksContinueInARestoredTopic has one sink that has read more than the backup has.
func TestSinksContinueInARestoredTopic(t *testing.T) {
	t.Parallel()
	c := connecttest.StartWith(t, worker.Options{Connectors: []*connect.Connector{files.Sink()}}, noAutoCreation)
	h := &harness{c.Broker, t, c.Broker.NewClient(), &objstore.Memory{}}
	await := func(name, want string) {
		t.Helper()
		c.Await(want+" in "+name, func() bool {
			lines, _ := os.ReadFile(filepath.Join(c.Dir, name))
			lag := c.Status(name).Lag
			return strings.Join(strings.Fields(string(lines)), " ") == want && lag != nil && *lag == 0
		})
	}
	producer := h.NewClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	write := func(topic string, values ...string) {
		for _, value := range values {
			h.check(producer.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
		}
	}
	names := []string{"same", "ahead"}
	for _, name := range names {
		h.CreateTopic(name, 2) // the second stays empty
		write(name, "a", "b")
		c.Put(name, "connector.class=FileStreamSink", "topics="+name, "file="+filepath.Join(c.Dir, name), "value.converter=StringConverter")
		await(name, "a b")
	}
	h.create(CreateOptions{})
	write("ahead", "c")
	await("ahead", "a b c")

	_, err := kadm.NewClient(h.client).DeleteTopics(t.Context(), names...)
	h.check(err)
	h.restore(h.store, RestoreOptions{Topics: map[string]string{"same": "same", "ahead": "ahead"}})
	producer = h.NewClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for _, name := range names {
		write(name, "d", "e")
	}
	await("same", "a b d e")
	if lost := c.Status("same").Tasks[0].Details["lost"]; lost != "" {
		t.Errorf("the sink reports %q", lost)
	}
	c.AwaitError("ahead", "set its offset")
}
