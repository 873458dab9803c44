//go:build integration

package worker_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/connectors/files"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// extracting returns the settings of a sink that writes one field of plain JSON to a file.
func extracting(file, class string, more ...string) []string {
	return append([]string{"connector.class=FileStreamSink", "topics=in", "file=" + file, "transforms=x",
		"value.converter=JsonConverter", "value.converter.schemas.enable=false",
		"transforms.x.type=" + class, "transforms.x.field=a"}, more...)
}

func startWithAMissingField(t *testing.T) (c *connecttest.Cluster, dir string) {
	c = connecttest.StartWith(t, worker.Options{Connectors: []*connect.Connector{files.Sink()}})
	c.Broker.CreateTopic("in", 1)
	c.Broker.Write("in", kgo.StringRecord(`{"a":null}`), kgo.StringRecord(`{"b":1}`), kgo.StringRecord(`{"a":"last"}`))
	return c, c.Dir
}

func awaitLastLine(c *connecttest.Cluster, file string) {
	c.Await("the last line of "+file, func() bool {
		content, _ := os.ReadFile(file)
		return strings.Contains(string(content), "last")
	})
}

func TestOnlyOurClassNamesGetSafeDefaults(t *testing.T) {
	t.Parallel()
	c, dir := startWithAMissingField(t)
	c.Put("own", extracting(filepath.Join(dir, "own"), "ExtractField$Value")...)
	c.AwaitError("own", "missing.field=null")
	for name, settings := range map[string][]string{
		"java":    {"org.apache.kafka.connect.transforms.ExtractField$Value"},
		"chosen":  {"ExtractField$Value", "transforms.x.missing.field=null"},
		"edition": {"ExtractField$Value", "troupe.edition=0.6"},
	} {
		file := filepath.Join(dir, name)
		c.Put(name, extracting(file, settings[0], settings[1:]...)...)
		awaitLastLine(c, file)
	}
	must(t, c.Worker.Purge(t.Context(), "own"))
	c.Put("own", extracting(filepath.Join(dir, "again"), "ExtractField$Value")...)
	c.AwaitError("own", "missing.field=null")
}

func TestANameOfAnEarlierReleaseGetsNoSafeDefaults(t *testing.T) {
	t.Parallel()
	c, dir := startWithAMissingField(t)
	c.Broker.Write("troupe-connect-offsets", kgo.KeyStringRecord(`{"edition":"old"}`, `"0.6"`))
	file := filepath.Join(dir, "old")
	c.Put("old", extracting(file, "ExtractField$Value")...)
	awaitLastLine(c, file)
}
