package dbsink

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// dottedNames names tables as Confluent's and Aiven's classes do. They put the topic into the
// format first, so the topic's dots separate database, schema and table too.
type dottedNames struct {
	format     string
	normalizes bool
	// tables has the table of every topic, or is empty.
	tables map[string]string
}

func newDottedNames(c connect.Config) (*dottedNames, error) {
	n := &dottedNames{format: cmp.Or(strings.TrimSpace(c.Text("table.name.format")), "${topic}"), normalizes: c.Bool("table.name.normalize"),
		tables: map[string]string{}}
	for _, item := range c.List("topics.to.tables.mapping") {
		topic, table, _ := strings.Cut(item, ":")
		if topic == "" || table == "" {
			return nil, connect.Invalid("topics.to.tables.mapping", "%.100q is not of the form TOPIC:TABLE", item)
		}
		n.tables[strings.TrimSpace(topic)] = strings.TrimSpace(table)
	}
	return n, nil
}

// resolve returns the table of a topic, and the database if the name has one.
func (n *dottedNames) resolve(topic string) (database string, name TableName, err error) {
	full := strings.ReplaceAll(n.format, "${topic}", topic)
	if n.normalizes {
		full = strings.NewReplacer(".", "_", "-", "_").Replace(jdbc.TopicName(full))
	}
	if len(n.tables) > 0 {
		full = n.tables[topic]
	}
	if full == "" {
		return "", name, fmt.Errorf("the topic %.250q is missing from topics.to.tables.mapping", topic)
	}
	switch parts, _ := splitName(full); len(parts) {
	case 1:
		name.Table = parts[0]
	case 3:
		database, name = parts[0], TableName{parts[1], parts[2]}
	default: // Java also takes the first two of more than three parts
		name = TableName{parts[0], parts[1]}
	}
	return database, name, nil
}
