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

// checkShared asks about a change that could replace the row of another topic in the same table.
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
	if topics == nil || record.Topic != record.From.Topic || r.Op == OpInsert {
		return nil
	}
	if s.mayMeet(topics, record.Topic, r) {
		err := s.checkLoss(record, "", connect.Loss{
			Cause: fmt.Sprintf("the topics %s have the same table %s, where equal keys would replace each other",
				text.List(topics), name),
			Remedy:  "keep them apart with a table.name.format such as copy.${topic}",
			Consent: "tables.merge=true"})
		if err != nil {
			return err
		}
	}
	delete(s.shared, sharedTable{name, record.Topic})
	return nil
}

// sharedTable is a table with one of its several topics.
type sharedTable struct {
	table TableName
	topic string
}

// mayMeet reports whether a topic's keys can meet another topic's in their table. The only topic
// that has written so far goes on, so that just the newcomer stops.
func (s *Sink) mayMeet(topics []string, topic string, r *Row) bool {
	o := s.options
	if o.keyMode == "kafka" || o.marksKeys || r.HasKey(o.fold("__dbz__physicalTableIdentifier")) {
		return false
	}
	writers := map[string]bool{}
	for p, hasWritten := range s.offsets.hasWritten {
		writers[p.Topic] = writers[p.Topic] || hasWritten
	}
	return slices.ContainsFunc(topics, func(other string) bool {
		routed, isKnown := foreseeTopic(&s.task.Task, other)
		return other != topic && isKnown && routed == other && (writers[other] || !writers[topic])
	})
}
