//go:build integration

package files

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
	"github.com/troupe-broker/troupe/sdk/embed"
)

// putSink runs a sink that writes to a file of its name.
func putSink(c *connecttest.Cluster, name string, settings ...string) {
	c.Put(name, append(settings, "connector.class="+Sink().Class, "file="+filepath.Join(c.Dir, name),
		"value.converter=StringConverter")...)
}

// awaitLines waits for the lines of a sink's file, in any order.
func awaitLines(c *connecttest.Cluster, name, lines string) {
	c.Await("the lines "+lines, func() bool {
		content, _ := os.ReadFile(filepath.Join(c.Dir, name))
		return strings.Join(slices.Sorted(strings.FieldsSeq(string(content))), " ") == lines
	})
}

func TestSinkCommitsTheLinesBeforeALoss(t *testing.T) {
	t.Parallel()
	c := connecttest.Start(t, Sink())
	for _, topic := range []string{"t", "u"} {
		c.Broker.CreateTopic(topic, 1)
		inexact := kgo.StringRecord(topic + "1")
		inexact.Headers = []kgo.RecordHeader{{Key: "__troupe.value.n", Value: []byte("NaN")}}
		c.Broker.Write(topic, kgo.StringRecord(topic+"0"), inexact, kgo.StringRecord(topic+"2"))
	}
	putSink(c, "one", "topics=t")
	c.AwaitError("one", "offset 1 of t/0: t.n: ")
	awaitLines(c, "one", "t0")

	// The records of the other topic can come before or after the loss.
	putSink(c, "both", "topics=t,u")
	c.AwaitError("both", "offset 1 of ")
	putSink(c, "both", "topics=t,u", "accept.loss=t,u")
	awaitLines(c, "both", "t0 t1 t2 u0 u1 u2")
}

func TestSinkStaysBeforeATombstoneWithoutItsDelete(t *testing.T) {
	t.Parallel()
	c := connecttest.StartWith(t, worker.Options{Connectors: []*connect.Connector{Sink()}},
		embed.Set("log.cleaner.backoff.ms", "50"))
	c.Broker.CreateTopic("t", 1, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0")
	c.Broker.Write("t", kgo.KeyStringRecord("kept", "a"), kgo.KeyStringRecord("row", "delete"),
		&kgo.Record{Key: []byte("row"), Headers: []kgo.RecordHeader{{Key: "__debezium.context.taskId"}}})
	c.Await("the compaction", func() bool {
		c.Broker.Write("t", kgo.KeyStringRecord("other", "b"))
		return c.Broker.ReadAll("t")[1].Offset == 2
	})
	putSink(c, "out", "topics=t")
	c.AwaitError("out", "offset 2 of t/0: t: compaction has removed a delete event")
	awaitLines(c, "out", "a")
	c.Await("the offset before the gap", func() bool {
		offsets, err := c.Worker.Offsets(t.Context(), "out")
		return err == nil && len(offsets) == 1 && offsets[0].Position.Int("kafka_offset") == 1
	})
}
