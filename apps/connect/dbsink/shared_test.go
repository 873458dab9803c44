package dbsink

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestTopicsWithOneTableAreReported(t *testing.T) {
	dialect := &Dialect{HasSchemas: true, CheckName: func(string) error { return nil },
		IsSystemSchema: func(string) bool { return false }}
	for format, want := range map[string]int{"${topic}": 1, "copy.${topic}": 0, "foo": 0, "${source.schema}.${source.table}": 1} {
		parsed, err := dialect.parseFormat(format)
		if err != nil {
			t.Fatal(err)
		}
		var reports []string
		s := &Sink{options: &Options{dialect: dialect, format: parsed}, task: &connect.SinkTask{}}
		s.task.Log = slog.New(slog.DiscardHandler)
		s.task.Report = func(_, value string) { reports = append(reports, value) }
		s.task.Partitions = map[string]int32{"a.public.foo": 1, "b.public.foo": 1, "a.public.bar": 1}
		for topic := range s.task.Partitions {
			name, _ := s.options.TableName(topicOrigin(topic))
			s.reportShared(name, &connect.Record{Topic: topic, From: connect.Partition{Topic: topic}})
		}
		if len(reports) != want || want > 0 && !strings.Contains(reports[0], "b.public.foo") {
			t.Errorf("%s gives %q", format, reports)
		}
	}
}
