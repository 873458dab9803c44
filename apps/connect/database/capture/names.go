package capture

import (
	"cmp"
	"fmt"
	"strings"
	"unicode/utf16"

	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// TopicPrefix returns topic.prefix, under either of its names.
func TopicPrefix(c connect.Config) string {
	return strings.TrimSpace(cmp.Or(c.Text("topic.prefix"), c.Text("database.server.name")))
}

// TopicName joins the parts of a topic's name, and makes it valid.
func (o *Options) TopicName(parts ...string) string {
	name := strings.Join(parts, cmp.Or(strings.TrimSpace(o.Text("topic.delimiter")), "."))
	if tablesync.IsOn(o.Config) {
		return tablesync.TopicName(name)
	}
	return jdbc.TopicName(name)
}

// SchemaName returns the beginning of the names of a topic's schemas.
func (o *Options) SchemaName(topic string) string {
	parts := strings.Split(topic, ".")
	for i, part := range parts {
		parts[i] = adjustName(part, o.Text("schema.name.adjustment.mode"))
	}
	return strings.Join(parts, ".")
}

func (o *Options) fieldName(column string) string {
	if o.Bool("sanitize.field.names") && !o.Has("field.name.adjustment.mode") {
		return adjustName(column, "avro")
	}
	return adjustName(column, o.Text("field.name.adjustment.mode"))
}

// adjustName makes a name valid for Avro, unless the mode is none.
func adjustName(name, mode string) string {
	if mode == "none" {
		return name
	}
	var valid []byte
	for i, unit := range utf16.Encode([]rune(name)) {
		switch isDigit := unit >= '0' && unit <= '9'; {
		case unit >= 'a' && unit <= 'z', unit >= 'A' && unit <= 'Z', isDigit && i > 0:
			valid = append(valid, byte(unit))
		case mode == "avro_unicode" && unit <= 0xff:
			valid = fmt.Appendf(valid, "_u00%x", unit)
		case mode == "avro_unicode":
			valid = fmt.Appendf(valid, "_u%x", unit)
		case isDigit:
			valid = append(valid, '_', byte(unit))
		default:
			valid = append(valid, '_')
		}
	}
	return cmp.Or(string(valid), "_")
}

// checkFieldNames refuses two columns whose adjusted names are equal.
func (t *Table) checkFieldNames() error {
	seen := map[string]string{}
	for _, i := range t.Fields {
		c := t.Columns[i]
		if other, isTaken := seen[c.fieldName]; isTaken {
			return connect.Invalid("field.name.adjustment.mode", "the columns %q and %q of %s get the same name: choose avro_unicode", other, c.Name, t)
		}
		seen[c.fieldName] = c.Name
	}
	return nil
}

// Unquote removes the quotes from a name in a setting or signal.
func Unquote(name string) string {
	if !strings.Contains(name, `"`) && strings.Count(name, "`") > 1 {
		name = strings.ReplaceAll(name, "`", "")
	}
	return strings.ReplaceAll(strings.TrimSpace(name), `"`, "")
}

// CheckTopicNames refuses two tables with one topic, whose rows would replace each other by key,
// unless accept.loss names either. Each table is given as its schema or database, and its name.
func (o *Options) CheckTopicNames(tables [][2]string) error {
	byTopic := map[string]string{}
	for _, t := range tables {
		topic, name := o.TopicName(o.Prefix, t[0], t[1]), t[0]+"."+t[1]
		if other, isTaken := byTopic[topic]; isTaken {
			if err := o.checkSharedTopic(other, name, topic); err != nil {
				return err
			}
		}
		byTopic[topic] = name
	}
	return nil
}

func (o *Options) checkSharedTopic(first, second, topic string) error {
	const cause = "it shares a topic with another table, so rows with equal keys replace each other"
	remedy := "exclude one, and capture it with another topic.prefix"
	if !tablesync.IsOn(o.Config) {
		if o.Losses.Check(connect.Loss{Table: first, Cause: cause}) == nil ||
			o.Losses.Check(connect.Loss{Table: second, Cause: cause}) == nil {
			return nil
		}
		remedy += ", or name one in " + connect.AcceptLossSetting
	}
	return connect.Invalid("table.exclude.list", "%s and %s would share a topic, %s: %s",
		text.Escape(first), text.Escape(second), topic, remedy)
}
