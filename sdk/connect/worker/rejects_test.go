//go:build integration

package worker_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/connectors/objects"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// The converter refuses offset 1, and the sink offset 3.
func TestSteppingOverABadRecordLosesNoOther(t *testing.T) {
	t.Parallel()
	c := connecttest.Start(t, objects.Sink())
	c.Broker.CreateTopic("in", 1)
	c.Broker.Write("in", records(`{"f":1}`, "{", `{"f":2}`, "{}", `{"f":3}`)...)
	c.Put("out", "connector.class=DirectorySink", "topics=in", "store.url="+c.Dir, "partitioner.class=Field", "partition.field.name=f",
		"rotate.schedule.interval.ms=1s")
	for _, bad := range []int64{1, 3} {
		c.AwaitError("out", fmt.Sprintf("offset %d of in/0", bad))
		var offsets []connect.Offset
		c.Await("the commit", func() bool {
			offsets, _ = c.Worker.Offsets(t.Context(), "out")
			return len(offsets) == 1 && offsets[0].Position.Int("kafka_offset") == bad
		})
		must(t, c.Worker.SetState(t.Context(), "out", worker.Stopped))
		offsets[0].Position["kafka_offset"] = bad + 1
		must(t, c.Worker.AlterOffsets(t.Context(), "out", offsets))
		must(t, c.Worker.SetState(t.Context(), "out", worker.Running))
	}
	c.Await("each good record once", func() bool {
		var all []byte
		names, _ := filepath.Glob(filepath.Join(c.Dir, "topics/in/*/*.json"))
		for _, name := range names {
			lines, _ := os.ReadFile(name)
			all = append(all, lines...)
		}
		return strings.ReplaceAll(string(all), "\n", "") == `{"f":1}{"f":2}{"f":3}`
	})
}

func TestADroppedTruncateIsReported(t *testing.T) {
	t.Parallel()
	c := connecttest.Start(t, new(collector).connector())
	c.Broker.CreateTopic("in", 1)
	c.Broker.Write("in", records(`{"op":"t","source":{}}`)...)
	c.Put("out", "connector.class=CollectorSink", "topics=in", "transforms=u", "transforms.u.type=ExtractNewRecordState")
	c.Await("the report", func() bool {
		return strings.Contains(c.Status("out").Tasks[0].Details["dropped truncate"], "one of in,")
	})
}
