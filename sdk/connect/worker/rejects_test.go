//go:build integration

package worker_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/connectors/files"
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

func TestATaskContinuesAtALossOnceItIsAccepted(t *testing.T) {
	t.Parallel()
	c, file := connecttest.Start(t, files.Sink()), "out.txt"
	c.Broker.CreateTopic("in", 1)
	c.Broker.Write("in", records(`{"op":"c","source":{},"after":{"id":1}}`, `{"op":"t","source":{}}`,
		`{"op":"c","source":{},"after":{"id":2}}`)...)
	settings := []string{"connector.class=FileStreamSink", "topics=in", "file=" + filepath.Join(c.Dir, file),
		"value.converter=JsonConverter", "transforms=u", "transforms.u.type=ExtractNewRecordState"}
	for _, tolerance := range []string{"none", "all"} {
		c.Put("out", append(settings, "errors.tolerance="+tolerance)...)
		c.AwaitError("out", "accept.loss=in")
		if task := c.Status("out").Tasks[0]; strings.Contains(task.Error, "errors.tolerance") || task.Skipped > 0 {
			t.Errorf("a loss counts as a bad record: %+v", task)
		}
	}
	c.Put("out", append(settings, "accept.loss=in")...)
	c.Await("both rows once, and the report", func() bool {
		lines, _ := os.ReadFile(filepath.Join(c.Dir, file))
		return string(lines) == "{\"id\":1}\n{\"id\":2}\n" &&
			strings.Contains(c.Status("out").Tasks[0].Details["accepted losses"], "in (a truncate")
	})
}

func TestNoSettingLetsAMaskMissItsField(t *testing.T) {
	t.Parallel()
	c := connecttest.Start(t, new(collector).connector())
	c.Broker.CreateTopic("in", 1)
	c.Broker.Write("in", records(`{"after":{"ssn":"secret"}}`)...)
	c.Put("out", "connector.class=CollectorSink", "topics=in", "accept.loss=.*", "errors.tolerance=all",
		"transforms=m", "transforms.m.type=MaskField$Value", "transforms.m.fields=ssn")
	c.AwaitError("out", `"after.ssn" would pass`)
	if task := c.Status("out").Tasks[0]; task.State != worker.Failed || task.Records+task.Skipped > 0 {
		t.Errorf("the task has gone on: %+v", task)
	}
}
