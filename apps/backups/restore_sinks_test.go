//go:build integration

package backups

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/connectors/files"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// TestSinksContinueInARestoredTopic also has a sink that has read more than the backup has, and one
// that has read another topic of the name meanwhile.
func TestSinksContinueInARestoredTopic(t *testing.T) {
	t.Parallel()
	c := connecttest.StartWith(t, worker.Options{Connectors: []*connect.Connector{files.Sink()}}, noAutoCreation)
	h := &harness{c.Broker, t, c.Broker.NewClient(), &objstore.Memory{}}
	admin, ends := kadm.NewClient(h.client), map[string]int64{}
	await := func(name, want string) {
		t.Helper()
		c.Await(want+" in "+name, func() bool {
			lines, _ := os.ReadFile(filepath.Join(c.Dir, name))
			offsets, _ := admin.FetchOffsets(kadm.RequireStable(t.Context()), "connect-"+name)
			return strings.Join(strings.Fields(string(lines)), " ") == want && offsets[name][0].At > 0 && offsets[name][0].At == ends[name]
		})
	}
	write := func(topic string, values ...string) {
		producer := h.NewClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
		for _, value := range values {
			r := &kgo.Record{Topic: topic, Value: []byte(value)}
			h.check(producer.ProduceSync(t.Context(), r).FirstErr())
			ends[topic] = r.Offset + 1
		}
	}
	remove := func(topics ...string) {
		_, err := admin.DeleteTopics(t.Context(), topics...)
		h.check(err)
	}
	names := []string{"same", "ahead", "remade"}
	for _, name := range names {
		h.CreateTopic(name, 2) // the second stays empty
		write(name, "a", "b")
		c.Put(name, "connector.class=FileStreamSink", "topics="+name, "file="+filepath.Join(c.Dir, name), "value.converter=StringConverter")
		await(name, "a b")
	}
	h.create(CreateOptions{})
	write("ahead", "c")
	await("ahead", "a b c")
	remove("remade")
	h.CreateTopic("remade", 2)
	write("remade", "c")
	await("remade", "a b c")

	remove(names...)
	h.restore(h.store, RestoreOptions{Topics: map[string]string{"same": "same", "ahead": "ahead", "remade": "remade"}})
	for _, name := range names {
		write(name, "d", "e")
	}
	await("same", "a b d e")
	c.Await("a report", func() bool {
		return strings.Contains(c.Status("same").Tasks[0].Details["lost"], "same/0: records from offset 2 on may be missing, since the topic was deleted")
	})
	c.AwaitError("ahead", "set its offset")
	c.AwaitError("remade", "its group has the offset 2")
	h.check(c.Worker.SetState(t.Context(), "remade", worker.Stopped))
	h.check(c.Worker.AlterOffsets(t.Context(), "remade", []connect.Offset{{Position: connect.Fields{"kafka_offset": 2},
		Partition: connect.Fields{"kafka_topic": "remade", "kafka_partition": 0}}}))
	h.check(c.Worker.SetState(t.Context(), "remade", worker.Running))
	await("remade", "a b c d e")
}

func TestASourceFailsIfItsRestoredTopicLacksRecords(t *testing.T) {
	t.Parallel()
	c := connecttest.StartWith(t, worker.Options{Connectors: []*connect.Connector{files.Source()}}, noAutoCreation)
	h := &harness{c.Broker, t, c.Broker.NewClient(), &objstore.Memory{}}
	write := func(name, line string) {
		file, err := os.OpenFile(filepath.Join(c.Dir, name), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
		h.check(err)
		_, err = file.WriteString(line + "\n")
		h.check(errors.Join(err, file.Close()))
	}
	names := []string{"same", "ahead"}
	for _, name := range names {
		write(name, "a")
		c.Put(name, "connector.class=FileStreamSource", "topic="+name, "file="+filepath.Join(c.Dir, name))
		c.AwaitValues(name, 1)
	}
	h.create(CreateOptions{})
	write("ahead", "b")
	c.AwaitValues("ahead", 2)
	c.Worker.Close()
	_, err := kadm.NewClient(h.client).DeleteTopics(t.Context(), names...)
	h.check(err)
	h.restore(h.store, RestoreOptions{Topics: map[string]string{"same": "same", "ahead": "ahead"}})
	write("same", "b")
	c.Worker = c.AddWorker("later")
	c.AwaitError("ahead", "missing from ahead/0")
	c.AwaitValues("same", 2)
}
