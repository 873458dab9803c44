//go:build integration

package storage

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/persistence/ids"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/connect/builtin"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestReadersReportAMissingObject takes the second of three objects away, and puts it back.
func TestReadersReportAMissingObject(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	const message = "the next records are damaged"
	store := t.TempDir()
	c := connecttest.StartWith(t, worker.Options{Connectors: builtin.Connectors()}, embed.Set("remote.storage.url", "file://"+store),
		embed.Set("remote.storage.object.bytes", "1"), embed.Set("log.retention.check.interval.ms", "100"))
	kafka := c.Broker.NewClient()
	admin := kadm.NewClient(kafka)
	_, err := admin.CreateTopic(t.Context(), 1, 1, configsOf([]string{"remote.storage.enable=true", "local.retention.ms=1"}), "in")
	must(t, err)
	for _, value := range []string{"a", "b", "c"} {
		must(t, kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "in", Value: []byte(value)}).FirstErr())
	}
	c.Await("an empty disk", func() bool {
		starts, _ := admin.ListLocalLogStartOffsets(t.Context(), "in")
		return starts["in"][0].Offset == 3
	})
	names := objectFiles(store)
	away, out := filepath.Join(t.TempDir(), "object"), filepath.Join(c.Dir, "out")
	must(t, os.Rename(names[1], away))
	awaitCopy := func(want string) {
		c.Await("the lines "+want, func() bool {
			got, _ := os.ReadFile(out)
			return string(got) == want
		})
	}

	client, err := sdk.Connect(t.Context(), strings.Join(c.Broker.Addrs(), ","))
	must(t, err)
	t.Cleanup(func() { client.Close() })
	group, handled := sdk.NewTopic(client, "in", sdk.String()).Group("g"), make(chan string, 3)
	go group.Consume(t.Context(), func(_ context.Context, r sdk.Record[string]) error {
		handled <- r.Value
		return nil
	})
	c.Put("out", "connector.class=FileStreamSink", "topics=in", "file="+out, "value.converter=StringConverter")
	wait.NoError(t, patience, func() error { return lacks(fmt.Sprint(group.Health()), "in/0", message) })
	c.AwaitError("out", message)
	awaitCopy("a\n")

	must(t, os.Rename(away, names[1]))
	awaitCopy("a\nb\nc\n")
	c.Await("the group's records", func() bool { return len(handled) == 3 })
	wait.NoError(t, patience, group.Health)
}

func TestDamageThatAnUploadFindsIsNotServed(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	c := startCluster(t, 1, nil, "remote.storage.url=file://"+t.TempDir(), "remote.storage.upload.interval.ms=100")
	created, err := c.kadm.CreateTopic(t.Context(), 1, 1, nil, "t")
	must(t, err)
	var records []*kgo.Record
	for range 3 {
		records = append(records, c.fill("t", 0, 1)...)
	}
	segments, _ := filepath.Glob(filepath.Join(c.Node(1).Data, "topics", ids.TopicID(created.ID).String(), "0", "*.log"))
	content, err := os.ReadFile(segments[0])
	must(t, err)
	first := record.Batch(content).Size()
	content[first+record.Batch(content[first:]).Size()-2]++
	must(t, os.WriteFile(segments[0], content, 0o600))
	if out, code := c.troupe("topic", "alter", "t", "--config", "remote.storage.enable=true"); code != 0 {
		t.Fatal(out)
	}
	c.awaitFinding("damaged-log")
	for offset, want := range []error{nil, kerr.CorruptMessage, nil} {
		if r, err := c.fetchAt("t", int64(offset)); err != want || err == nil && !bytes.Equal(r.Value, records[offset].Value) {
			t.Errorf("offset %d gives %v, %v", offset, r, err)
		}
	}
}
