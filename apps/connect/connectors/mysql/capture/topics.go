package capture

import (
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

// checkTopics fails if two captured tables map to one topic.
func (s *definitions) checkTopics() error {
	var names [][2]string
	for _, t := range s.history.Tables() {
		if s.isCaptured(t.Name) {
			names = append(names, [2]string{t.Name.Database, t.Name.Table})
		}
	}
	return s.options.CheckTopicNames(names)
}

// topicRows knows whether the topic of a name has rows, where its table does not show that.
type topicRows struct {
	// empty has the tables that the task has seen created, until their first rows, by [foldedName].
	empty map[schema.Name]schema.Name
	// orphaned is [scope.Orphaned].
	orphaned []string
}

// orphan remembers that a name's topic has rows, while it has no captured table.
func (r *topicRows) orphan(name schema.Name) {
	const orphanedMax = 2000
	if !slices.Contains(r.orphaned, name.String()) {
		r.orphaned = append(r.orphaned[max(len(r.orphaned)+1-orphanedMax, 0):], name.String())
	}
}

// adopt forgets an orphaned name, and reports whether it was one.
func (r *topicRows) adopt(name schema.Name) bool {
	at := slices.Index(r.orphaned, name.String())
	if at >= 0 {
		r.orphaned = slices.Delete(r.orphaned, at, at+1)
	}
	return at >= 0
}

// follow returns what a statement means for the copies of each name, and moves past it.
func (r *topicRows) follow(m *migration) map[schema.Name][]core.Change {
	all, wasEmpty := map[schema.Name][]core.Change{}, map[schema.Name]bool{}
	for _, name := range m.names {
		wasEmpty[name] = r.empty[foldedName(name)] == name
		delete(r.empty, foldedName(name))
	}
	for _, name := range m.names {
		exists := m.tables.history.Table(name) != nil && m.tables.isCaptured(name)
		if !exists && !m.wasCaptured[name] {
			continue
		}
		origin := m.origins[name]
		isNew := origin == schema.Name{}
		hadRows := (m.wasCaptured[name] && !wasEmpty[name]) || slices.Contains(r.orphaned, name.String())
		hasRows := exists && ((!isNew && !wasEmpty[origin]) || slices.Contains(m.statement.Filled, name))
		if exists && !hasRows {
			r.empty[foldedName(name)] = name
		}
		if hadRows || hasRows {
			all[name] = m.changesOf(name)
		}
		switch {
		case !exists && hadRows:
			r.orphan(name)
		case exists && r.adopt(name):
			kind := core.TableEmptied
			if hasRows {
				kind = core.RowsRemoved
			}
			all[name] = append(all[name], kind.Because("another table has taken its name"))
		}
	}
	return all
}
