package sink

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestTopicsWithOneTableAreReported(t *testing.T) {
	for format, want := range map[string]int{"${topic}": 1, "copy.${topic}": 0, "foo": 0, "${source.schema}.${source.table}": 1} {
		parsed, err := parseFormat(format)
		if err != nil {
			t.Fatal(err)
		}
		var reports []string
		s := &sink{options: &options{format: parsed}, task: &connect.SinkTask{}}
		s.task.Log = slog.New(slog.DiscardHandler)
		s.task.Report = func(_, value string) { reports = append(reports, value) }
		s.task.Partitions = map[string]int32{"a.public.foo": 1, "b.public.foo": 1, "a.public.bar": 1}
		for topic := range s.task.Partitions {
			name, _ := s.options.tableName(topicOrigin(topic))
			s.reportShared(name, &connect.Record{Topic: topic, From: connect.Partition{Topic: topic}})
		}
		if len(reports) != want || want > 0 && !strings.Contains(reports[0], "b.public.foo") {
			t.Errorf("%s gives %q", format, reports)
		}
	}
}
