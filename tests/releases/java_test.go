//go:build integration

package releases

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// javaRow is the input of the sinks. Up to 0.7.0, its null became the default.
	javaRow = `{"schema":{"type":"struct","fields":[{"field":"n","type":"int32"},{"field":"note","type":"string","optional":true,"default":"none"}]},"payload":{"n":%s,"note":null}}`

	javaJSON = " value.converter=org.apache.kafka.connect.json.JsonConverter"
	// unpackedObjects has a source accept new inodes, and find new objects soon.
	unpackedObjects = " file.replaced=continue file.settle.ms=100 s3.poll.interval.ms=100"
)

// javaConnectors has one for each of Java's classes that needs no database. output is the form in
// which a number arrives. The object sources read the directories of the object sinks.
var javaConnectors = map[string]struct{ class, settings, output string }{
	"file-source": {
		"org.apache.kafka.connect.file.FileStreamSourceConnector",
		"file=app.log topic=from-file file.replaced=continue",
		`{"schema":{"type":"string","optional":false},"payload":"%s"}`,
	},
	"file-sink": {
		"org.apache.kafka.connect.file.FileStreamSinkConnector",
		"topics=rows file=out.txt",
		"Struct{n=%s,note=none}",
	},
	"confluent-http": {
		"io.confluent.connect.http.HttpSinkConnector",
		"topics=rows http.api.url=${env:CONNECT_RECEIVER}",
		"Struct{n=%s,note=none}",
	},
	"aiven-http": {
		"io.aiven.kafka.connect.http.HttpSinkConnector",
		"topics=rows http.url=${env:CONNECT_RECEIVER} http.authorization.type=none",
		`{"n":%s,"note":"none"}`,
	},
	"confluent-sink": {
		"io.confluent.connect.s3.S3SinkConnector",
		"topics=rows store.url=confluent format.class=io.confluent.connect.s3.format.json.JsonFormat flush.size=5",
		`{"n":%s,"note":"none"}`,
	},
	"aiven-sink": {
		"io.aiven.kafka.connect.s3.AivenKafkaConnectS3SinkConnector",
		"topics=rows store.url=aiven format.output.type=jsonl file.compression.type=none file.max.records=5",
		`{"value":{"n":%s,"note":"none"}}`,
	},
	"confluent-source": {
		"io.confluent.connect.s3.source.S3SourceConnector",
		"store.url=confluent format.class=io.confluent.connect.s3.format.json.JsonFormat transforms=rename " +
			"transforms.rename.type=org.apache.kafka.connect.transforms.RegexRouter transforms.rename.regex=rows " +
			"transforms.rename.replacement=from-confluent" + unpackedObjects,
		`{"schema":null,"payload":{"n":%s,"note":"none"}}`,
	},
	"aiven-source": {
		"io.aiven.kafka.connect.s3.source.S3SourceConnector",
		"store.url=aiven topic=from-aiven input.format=jsonl " +
			"file.name.template={{topic}}-{{partition}}-{{start_offset}}" + unpackedObjects,
		`{"schema":null,"payload":{"value":{"n":%s,"note":"none"}}}`,
	},
}

// TestJavaConnectors continues connectors that a release has created under Java's class names. They
// must keep Java's formats, unlike those that 0.3.0 has stored.
func TestJavaConnectors(t *testing.T) {
	write := func(t *testing.T, r release, dir string) {
		for _, store := range []string{"confluent", "aiven"} {
			must(t, os.MkdirAll(filepath.Join(dir, "files", store), 0o755))
		}
		s := startSystems(t, *recordProgram, dir)
		clients(s.broker.NewClient).createTopic(t, "rows", 1)
		for name, c := range javaConnectors {
			s.worker.create(t, name, "connector.class="+c.class+" "+c.settings+javaJSON)
		}
		s.copyAsJava(t, r, 0, 10)
		stop(t, s.broker)
	}
	withFixture(t, "java", 4, write, func(t *testing.T, r release, dir string) {
		startSystems(t, thisProgram, dir).copyAsJava(t, r, 10, 20)
	})
}

// formatted returns the numbers from one up to but without another, each in a format.
func formatted(format string, from, to int) (texts []string) {
	for _, n := range numbers(from, to) {
		texts = append(texts, fmt.Sprintf(format, n))
	}
	return texts
}

// copyAsJava gives numbers to each connector, checks that all so far have arrived once, and stops
// the worker.
func (s *systems) copyAsJava(t *testing.T, r release, from, to int) {
	s.appendLines(t, "app.log", numbers(from, to))
	producer := s.broker.NewClient(t, kgo.DefaultProduceTopic("rows"))
	for _, row := range formatted(javaRow, from, to) {
		produce(t, producer, kgo.StringRecord(row))
	}
	await(t, "the copies", func() string { return s.findJavaDifferences(t, r, from, to) })
	for name := range javaConnectors {
		s.worker.checkRunning(t, name)
	}
	s.worker.stop(t)
	if d := s.findJavaDifferences(t, r, from, to); d != "" {
		t.Errorf("after the stop: %s", d)
	}
}

// javaOutput returns the numbers before an end as a connector writes them. The first ten are the
// release's, and all later ones keep their null.
func javaOutput(connector string, r release, to int) []string {
	withDefault, firstExact := javaConnectors[connector].output, min(to, 10)
	if r.level > 7 {
		firstExact = 0
	}
	exact := strings.NewReplacer(",note=none", "", `"none"`, "null").Replace(withDefault)
	return append(formatted(withDefault, 0, firstExact), formatted(exact, firstExact, to)...)
}

func (s *systems) findJavaDifferences(t *testing.T, r release, from, to int) (differences string) {
	c := clients(s.broker.NewClient)
	// The names of Aiven's objects do not sort by offset.
	sorted := func(lines []string) []string { return slices.Sorted(slices.Values(lines)) }
	got := map[string][]string{
		"file-source":      c.values(t, "from-file"),
		"file-sink":        s.readLines(t, "out.txt"),
		"confluent-http":   javaOutput("confluent-http", r, from),
		"aiven-http":       javaOutput("aiven-http", r, from),
		"confluent-sink":   s.readLines(t, "confluent/topics/rows/partition=0/rows+0+*.json"),
		"aiven-sink":       sorted(s.readLines(t, "aiven/rows-0-*")),
		"confluent-source": c.values(t, "from-confluent"),
		"aiven-source":     sorted(c.values(t, "from-aiven")),
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, body := range s.received {
		sender := "aiven-http"
		if strings.HasPrefix(body, "Struct") {
			sender = "confluent-http"
		}
		got[sender] = append(got[sender], body)
	}
	for name := range javaConnectors {
		if d := difference(got[name], javaOutput(name, r, to)); d != "" {
			differences += "\n" + name + ": " + d
		}
	}
	return differences
}
