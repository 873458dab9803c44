package dbsink

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestTopicsShareATableOnlyOnPurpose(t *testing.T) {
	dialect := &Dialect{HasSchemas: true, Schemes: []string{"db"}, CheckName: func(string) error { return nil },
		IsSystemSchema: func(string) bool { return false },
		Locate:         func(*connect.Task) (*Server, error) { return &Server{}, nil }}
	const router = "transforms=r transforms.r.type=RegexRouter transforms.r.regex=b.* transforms.r.replacement=bar"
	for _, c := range []struct {
		settings, written string
		op                Operation
		want              string
	}{
		{"", "", OpUpsert, "refused"}, {"", "b.public.foo", OpDelete, "refused"},
		{"table.name.format=${source.schema}.${source.table}", "", OpUpsert, "refused"},
		{"", "a.public.foo b.public.foo", OpUpsert, "refused"},
		{"transforms.k.type=ValueToKey", "", OpUpsert, "refused"},
		{"transforms.k.type=InsertField$Key", "", OpUpsert, ""},
		{"", "a.public.foo", OpUpsert, ""}, {"", "", OpInsert, ""},
		{"pk.mode=kafka", "", OpUpsert, ""}, {router, "", OpUpsert, ""},
		{"tables.merge=true", "", OpUpsert, ""}, {"table.name.format=foo", "", OpUpsert, ""},
		{"table.name.format=copy.${topic}", "", OpUpsert, ""},
	} {
		given := map[string]string{"connection.url": "jdbc:db://host/db"}
		for word := range strings.FieldsSeq(c.settings) {
			name, value, _ := strings.Cut(word, "=")
			given[name] = value
		}
		config, err := connect.NewConfig(append(settings(), connect.Ignored("transforms*")...), given)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		s := &Sink{task: &connect.SinkTask{Task: connect.Task{Config: config, Log: slog.New(slog.DiscardHandler)}},
			offsets: &offsets{hasWritten: map[connect.Partition]bool{}}}
		for topic := range strings.FieldsSeq(c.written) {
			s.offsets.hasWritten[connect.Partition{Topic: topic}] = true
		}
		s.task.Losses, _ = connect.NewLosses(config)
		s.task.Partitions = map[string]int32{"a.public.foo": 1, "b.public.foo": 1, "a.public.bar": 1}
		s.options, err = Dialects{dialect}.NewOptions(&s.task.Task)
		if err != nil {
			t.Fatal(err)
		}
		for _, topic := range []string{"a.public.bar", "a.public.foo", "a.public.foo"} {
			name, _ := s.options.TableName(topicOrigin(topic))
			record := &connect.Record{Topic: topic, From: connect.Partition{Topic: topic}}
			if s.checkShared(name, record, &Row{Op: c.op}) != nil {
				got = "refused"
			}
		}
		if got != c.want {
			t.Errorf("%+v is %q", c, got)
		}
	}
}
