package capture

import (
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
)

// checkTopics fails if two captured tables map to one topic.
func (s *definitions) checkTopics() error {
	err := s.findSharedTopic(scope{})
	if err != nil && (s.sharesTopics || s.options.Text("topic.collisions") == "warn") {
		s.status.noteOnce(tablestatus.MissingRows, "copies by key", err.Error())
		return nil
	}
	return err
}

// keepSharedTopics lets a connector continue whose tables shared a topic under Debezium or an
// earlier release. Its consumers may separate them by source.table.
func (s *definitions) keepSharedTopics(earlier scope) {
	s.sharesTopics = s.findSharedTopic(earlier) != nil
}

// findSharedTopic checks the captured tables that the lists of a scope allow.
func (s *definitions) findSharedTopic(within scope) error {
	databases, tables := within.filter("database"), within.filter("table")
	var names [][2]string
	for _, t := range s.history.Tables() {
		if s.isCaptured(t.Name) && databases.Allows(t.Name.Database) && tables.Allows(t.Name.String()) {
			names = append(names, [2]string{t.Name.Database, t.Name.Table})
		}
	}
	return s.options.CheckTopicNames(names)
}
