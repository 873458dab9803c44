package dbsink

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// sharedTables returns the tables whose name is made from several topics' names, with those topics.
func (o *Options) sharedTables(topics []string) map[TableName][]string {
	shared := map[TableName][]string{}
	if format := o.format.Schema + o.format.Table; !strings.Contains(format, "${") ||
		strings.Contains(format, "${source.db}") {
		return shared // one table is meant, or the topics' names do not tell
	}
	for _, topic := range topics {
		if name, err := o.TableName(topicOrigin(topic)); err == nil {
			shared[name] = append(shared[name], topic)
		}
	}
	maps.DeleteFunc(shared, func(_ TableName, topics []string) bool { return len(topics) < 2 })
	return shared
}

// reportShared reports, once, a table that also gets the rows of another topic.
func (s *Sink) reportShared(name TableName, record *connect.Record) {
	if s.shared == nil {
		s.shared = s.options.sharedTables(slices.Sorted(maps.Keys(s.task.Partitions)))
	}
	topics := s.shared[name]
	if topics == nil || record.Topic != record.From.Topic {
		return
	}
	delete(s.shared, name)
	s.task.Log.Warn("several topics have the same table, where equal keys replace each other", "table", name.String(), "topics", topics)
	s.task.Report("shared table", fmt.Sprintf("%s gets the rows of %s, and equal keys replace each other: see table.name.format",
		name, text.List(topics)))
}
