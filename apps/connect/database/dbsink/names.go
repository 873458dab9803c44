package dbsink

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// TableName names a table. Without a schema the search path decides.
type TableName struct{ Schema, Table string }

// String returns the name in standard SQL.
func (n TableName) String() string {
	if n.Schema == "" {
		return quoteName(n.Table)
	}
	return quoteName(n.Schema) + "." + quoteName(n.Table)
}

func quoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// fold returns a name in lower case if the settings ask for it. Like PostgreSQL, it changes only
// ASCII.
func (o *Options) fold(name string) string {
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

// Origin has all of a record that can decide its table.
type Origin struct {
	Topic string
	cdc.Source
}

// expand replaces placeholders. Their values are never searched for further ones.
func (from Origin) expand(format string) string {
	return strings.NewReplacer("${topic}", strings.ReplaceAll(from.Topic, ".", "_"), "${source.schema}", from.Schema,
		"${source.table}", from.Table, "${source.db}", from.DB, "${source.name}", from.Name).Replace(format)
}

// topicOrigin reads a topic's name as PREFIX.SCHEMA.TABLE.
func topicOrigin(topic string) Origin {
	parts := strings.Split(".."+topic, ".")
	last := len(parts) - 1
	return Origin{topic, cdc.Source{Name: parts[last-2], Schema: parts[last-1], Table: parts[last]}}
}

// nameFormat is a TableName with placeholders.
type nameFormat TableName

func (f nameFormat) usesSource() bool {
	return strings.Contains(f.Schema, "${source.") || strings.Contains(f.Table, "${source.")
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
func (d *Dialect) parseFormat(format string) (nameFormat, error) {
	parts, inQuotes := splitName(format)
	if len(parts) > 3 || inQuotes {
		return nameFormat{}, errors.New("write TABLE or SCHEMA.TABLE")
	}
	for _, part := range parts {
		sample := Origin{"x", cdc.Source{Name: "x", DB: "x", Schema: "x", Table: "x"}}.expand(part)
		if strings.ContainsAny(sample, "{}") {
			return nameFormat{}, errors.New("the placeholders are ${topic}, ${source.schema}, ${source.table}, ${source.db} and ${source.name}")
		}
		if err := d.CheckName(sample); err != nil {
			return nameFormat{}, err
		}
	}
	parts = append([]string{""}, parts...)
	return nameFormat{parts[len(parts)-2], parts[len(parts)-1]}, nil
}

// TableName returns the table for records of an origin. Our class reads the dots of a bare topic
// as those of SQL. In other formats they become underscores, as always with Debezium's class.
func (o *Options) TableName(from Origin) (TableName, error) {
	if o.format.Schema == "${source.schema}" {
		from.Schema = cmp.Or(from.Schema, from.DB) // MySQL has no schemas
	}
	name := TableName{from.expand(o.format.Schema), from.expand(o.format.Table)}
	if o.format == (nameFormat{Table: "${topic}"}) && !o.behavior.flattensTopics {
		from = topicOrigin(from.Topic)
		name = TableName{from.Schema, from.Table}
		if !o.dialect.HasSchemas && o.server.Database != "" { // the topic names the source's database
			name.Schema = ""
		}
	}
	if o.dotted != nil {
		database, dotted, err := o.dotted.resolve(from.Topic)
		if err != nil {
			return name, err
		}
		if limit := o.dialect.CutNameBytes; limit > 0 {
			dotted.Table = dotted.Table[:min(len(dotted.Table), limit)]
		}
		// Java fails for a name in another database. Ours then keeps the format's schema and prefix.
		isHere := o.dialect.HasSchemas && o.fold(database) == o.server.Database
		if database == "" || isHere || len(o.dotted.tables) > 0 {
			name = dotted
		}
	}
	name = TableName{o.fold(name.Schema), o.fold(name.Table)}
	if name.Schema != "" || (o.format.Schema != "" && o.dotted == nil) {
		if err := o.dialect.CheckName(name.Schema); err != nil {
			return name, err
		}
	}
	if name.Table == o.OffsetsTable.Table {
		return name, fmt.Errorf("the table %q is reserved for offsets: leave it out in the source, or change offsets.table.name", name.Table)
	}
	if o.dialect.IsSystemSchema(name.Schema) {
		return name, fmt.Errorf("the table %q is reserved", text.Clip(name.Table, 100))
	}
	return name, o.dialect.CheckName(name.Table)
}
