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

// checkShared handles a table that also gets the rows of another topic. It refuses a change that
// could replace such a row by accident, and reports any other merge once.
func (s *Sink) checkShared(name TableName, record *connect.Record, r *Row) error {
	if s.shared == nil {
		s.shared = map[sharedTable][]string{}
		for table, topics := range s.options.sharedTables(slices.Sorted(maps.Keys(s.task.Partitions))) {
			for _, topic := range topics {
				s.shared[sharedTable{table, topic}] = topics
			}
		}
	}
	topics := s.shared[sharedTable{name, record.Topic}]
	if topics == nil || record.Topic != record.From.Topic || s.task.Config.Bool("tables.merge") {
		return nil
	}
	if !s.isMergeMeant(topics, record.Topic, r) {
		return fmt.Errorf("the topics %s have the same table %s, where equal keys would replace each other: "+
			"keep them apart with a table.name.format such as copy.${topic}, or set tables.merge=true",
			text.List(topics), name)
	}
	delete(s.shared, sharedTable{name, record.Topic})
	s.task.Log.Warn("several topics have the same table, where equal keys replace each other", "table", name.String(), "topics", topics)
	s.task.Report("shared table", fmt.Sprintf("%s gets the rows of %s, and equal keys replace each other: see table.name.format",
		name, text.List(topics)))
	return nil
}

// sharedTable is a table with one of its several topics.
type sharedTable struct {
	table TableName
	topic string
}

// isMergeMeant reports whether a topic may write to a table that it shares. A topic that has
// written before goes on, so only the newcomer stops.
func (s *Sink) isMergeMeant(topics []string, topic string, r *Row) bool {
	o := s.options
	mayKeepKeysApart := o.keyMode == "kafka" || o.transformsKeys || r.HasKey(o.fold("__dbz__physicalTableIdentifier"))
	if r.Op == OpInsert || mayKeepKeysApart || s.task.Config.Text("tables.merge") == "warn" {
		return true
	}
	for p, hasWritten := range s.offsets.hasWritten {
		if hasWritten && p.Topic == topic {
			return true
		}
	}
	return !slices.ContainsFunc(topics, func(other string) bool {
		routed, isKnown := foreseeTopic(&s.task.Task, other)
		return other != topic && isKnown && routed == other
	})
}
