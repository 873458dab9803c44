package sink

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/internal/connect/cdc"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// nameBytesMax is the length beyond which PostgreSQL would cut a name.
const nameBytesMax = 63

// tableName names a table. Without a schema the search path decides.
type tableName struct{ schema, table string }

// String returns the name for SQL.
func (n tableName) String() string {
	if n.schema == "" {
		return quote(n.table)
	}
	return quote(n.schema) + "." + quote(n.table)
}

func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

func checkName(name string) error {
	if name == "" || len(name) > nameBytesMax || !utf8.ValidString(name) || strings.ContainsRune(name, 0) {
		return fmt.Errorf("%q is no name for PostgreSQL, which takes 1 to %d bytes of UTF-8", text.Clip(name, 100), nameBytesMax)
	}
	return nil
}

// fold returns a name in lower case if the settings ask for it. Like PostgreSQL, it changes only
// ASCII.
func (o *options) fold(name string) string {
	if !o.foldsCase {
		return name
	}
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, name)
}

// origin has all of a record that can decide its table.
type origin struct {
	topic string
	cdc.Source
}

// expand replaces placeholders. Their values are never searched for further ones.
func (from origin) expand(format string) string {
	return strings.NewReplacer("${topic}", strings.ReplaceAll(from.topic, ".", "_"), "${source.schema}", from.Schema,
		"${source.table}", from.Table, "${source.db}", from.DB, "${source.name}", from.Name).Replace(format)
}

// topicOrigin reads a topic's name as PREFIX.SCHEMA.TABLE.
func topicOrigin(topic string) origin {
	parts := strings.Split(".."+topic, ".")
	last := len(parts) - 1
	return origin{topic, cdc.Source{Name: parts[last-2], Schema: parts[last-1], Table: parts[last]}}
}

// nameFormat is a tableName with placeholders.
type nameFormat tableName

func (f nameFormat) usesSource() bool {
	return strings.Contains(f.schema, "${source.") || strings.Contains(f.table, "${source.")
}

// splitName divides a name at the dots outside of placeholders and quotes.
func splitName(format string) (parts []string, inQuotes bool) {
	parts = []string{""}
	inPlaceholder := false
	for _, r := range strings.TrimSpace(format) {
		inPlaceholder = r == '{' || inPlaceholder && r != '}'
		switch {
		case r == '"':
			inQuotes = !inQuotes
		case r == '.' && !inPlaceholder && !inQuotes:
			parts = append(parts, "")
		default:
			parts[len(parts)-1] += string(r)
		}
	}
	return parts, inQuotes
}

// parseFormat reads [[DATABASE.]SCHEMA.]TABLE.
func parseFormat(format string) (nameFormat, error) {
	parts, inQuotes := splitName(format)
	if len(parts) > 3 || inQuotes {
		return nameFormat{}, errors.New("write TABLE or SCHEMA.TABLE")
	}
	for _, part := range parts {
		sample := origin{"x", cdc.Source{Name: "x", DB: "x", Schema: "x", Table: "x"}}.expand(part)
		if strings.ContainsAny(sample, "{}") {
			return nameFormat{}, errors.New("the placeholders are ${topic}, ${source.schema}, ${source.table}, ${source.db} and ${source.name}")
		}
		if err := checkName(sample); err != nil {
			return nameFormat{}, err
		}
	}
	parts = append([]string{""}, parts...)
	return nameFormat{parts[len(parts)-2], parts[len(parts)-1]}, nil
}

// tableName returns the table for records of an origin. Our class reads the dots of a bare topic
// as those of SQL. In other formats they become underscores, as always with Debezium's class.
func (o *options) tableName(from origin) (tableName, error) {
	name := tableName{from.expand(o.format.schema), from.expand(o.format.table)}
	if o.format == (nameFormat{table: "${topic}"}) && !o.behavior.flattensTopics {
		from = topicOrigin(from.topic)
		name = tableName{from.Schema, from.Table}
	}
	if o.dotted != nil {
		database, dotted, err := o.dotted.resolve(from.topic)
		if err != nil {
			return name, err
		}
		// Java fails for a name in another database. Ours then keeps the format's schema and prefix.
		if database == "" || o.fold(database) == o.server.Database.Text || len(o.dotted.tables) > 0 {
			name = dotted
		}
	}
	name = tableName{o.fold(name.schema), o.fold(name.table)}
	if name.schema != "" || o.format.schema != "" && o.dotted == nil {
		if err := checkName(name.schema); err != nil {
			return name, err
		}
	}
	if name.table == o.offsetsTable.table {
		return name, fmt.Errorf("the table %q is reserved for offsets: leave it out in the source, or change offsets.table.name", name.table)
	}
	if isSystemSchema(name.schema) {
		return name, fmt.Errorf("the table %q is reserved", text.Clip(name.table, 100))
	}
	return name, checkName(name.table)
}

func isSystemSchema(name string) bool {
	return strings.HasPrefix(name, "pg_") || name == "information_schema"
}
