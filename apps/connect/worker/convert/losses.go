package convert

import (
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// recordLosses collects the losses in one record, which lack their topic.
type recordLosses []connect.Loss

// add notes a loss in a field.
func (all *recordLosses) add(field string, l connect.Loss) {
	l.Column = field
	if len(*all) == 0 || (*all)[len(*all)-1] != l {
		*all = append(*all, l)
	}
}

// check returns the error for the first loss that the user has not accepted.
func (all recordLosses) check(losses *connect.Losses, topic string) error {
	for _, l := range all {
		l.Table = topic
		if err := losses.Check(l); err != nil {
			return err
		}
	}
	return nil
}

// The losses of converters.
var (
	skippedField = connect.Loss{Cause: "the schema lacks this property, so it would be lost", Remedy: "add it there"}
	roundedFloat = connect.Loss{Cause: "the schema's float cannot hold all digits of the number",
		Remedy: "use a decimal there"}
	cutTime    = connect.Loss{Cause: "the converter would drop digits of the time's seconds"}
	zeroedNull = connect.Loss{Cause: "Protobuf would write null as zero or empty",
		Remedy: "set the converter's optional.for.nullables=true"}
	filledKey = connect.Loss{Cause: "the key has a null, for which Java's class writes the column's default",
		Remedy: "set replace.null.with.default=false on that class, which can move such keys to other partitions"}
)

// IsConnectorMetadata reports whether a struct is one in which change capture describes its own
// work, such as an event's source, and has no columns of a table.
func IsConnectorMetadata(s *connect.Schema) bool {
	return s != nil && strings.HasPrefix(s.Name, "io.debezium.connector.")
}

// FillKey is [WithDefaults] for a key whose form Java's class has fixed. The default can make two
// keys equal, and a null would move the key, so the user must accept the default.
func FillKey(losses *connect.Losses, topic string, key connect.Data, levels int) (connect.Data, error) {
	filled, isChanged := withDefaults(key.Schema, key.Value, levels)
	if !isChanged {
		return key, nil
	}
	var found recordLosses
	found.addFilled("", key, levels)
	return connect.Data{Schema: key.Schema, Value: filled}, found.check(losses, topic)
}

// addFilled notes the optional fields that [withDefaults] changes.
func (all *recordLosses) addFilled(name string, d connect.Data, levels int) {
	if d.Value == nil && d.Schema != nil && d.Schema.Optional && d.Schema.Default != nil {
		all.add(name, filledKey)
	}
	if s, isStruct := d.Value.(*connect.Struct); isStruct && levels > 0 && len(s.Values) == len(s.Schema.Fields) {
		for name, field := range Fields(d) {
			all.addFilled(name, field, levels-1)
		}
	}
}
