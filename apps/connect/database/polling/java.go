package polling

import (
	"errors"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	confluentClass = "io.confluent.connect.jdbc.JdbcSourceConnector"
	aivenClass     = "io.aiven.connect.jdbc.JdbcSourceConnector"
)

// behavior lists the changes that a Java class makes to the source, besides its settings and
// defaults. The zero value is our own behavior.
type behavior struct {
	// trustsNotNull keeps a NOT NULL column required in the result of a query too.
	trustsNotNull bool
	// omitsPrecision leaves the parameter connect.decimal.precision out.
	omitsPrecision bool
	// writesZeroPrecision writes that parameter as 0 for a column without a precision.
	writesZeroPrecision bool
}

func behaviorOf(c connect.Config) behavior {
	switch c.JavaClass() {
	case "":
		return behavior{}
	case confluentClass:
		return behavior{trustsNotNull: true, writesZeroPrecision: true}
	}
	return behavior{trustsNotNull: true, omitsPrecision: true}
}

func javaClasses(properties []string) []connect.JavaClass {
	return []connect.JavaClass{{
		Name:     confluentClass,
		Defaults: javaDefaults(map[string]string{"numeric.default.scale": "127"}),
		Settings: slices.Concat(jdbc.WithProperties(jdbc.ConfluentSettings(), properties),
			connect.Ignored("max.buffer.size", "poll.linger.ms", "table.monitoring.startup.polling.limit.ms")),
		IsComplete:  true,
		Differences: differences,
		Offsets:     takeOffsets,
	}, {
		Name:     aivenClass,
		Defaults: javaDefaults(map[string]string{"numeric.default.scale": "0"}),
		Settings: append(connect.Ignored("sql.quote.identifiers"),
			connect.Setting{Name: "timestamp.initial.ms", Kind: connect.Integer, Min: NegativeInfinity,
				Doc: "The first poll reads the rows after this Unix time."},
			connect.Setting{Name: "table.names.qualify", Kind: connect.Boolean, Default: "true", Doc: "With false, the search path finds the tables."}),
		IsComplete:  true,
		Differences: differences,
		Offsets:     takeOffsets,
	}}
}

// javaDefaults adds the defaults that both classes have.
func javaDefaults(own map[string]string) map[string]string {
	maps.Copy(own, map[string]string{"incrementing.initial": "-1", "other.columns": "skip", "optional.fields": "false",
		"date.calendar.system": "LEGACY", "timestamp.granularity": "connect_logical"})
	return own
}

// takeOffsets only validates, because our offsets have Java's format. In bulk mode Java lists
// partitions without a position.
func takeOffsets(_ connect.Config, java []connect.Offset) (ours []connect.Offset, err error) {
	for _, offset := range java {
		if len(offset.Position) > 0 {
			ours = append(ours, offset)
			err = errors.Join(err, checkOffset(offset))
		}
	}
	return ours, err
}

func differences(c connect.Config) (all []string) {
	switch mode := c.Text("mode"); {
	case mode == "bulk":
		all = append(all, "bulk mode has no offsets, so all rows are read again at the start")
	case mode == "timestamp" && c.JavaClass() == aivenClass:
		all = append(all, "if Java's task stops among rows of one timestamp, its offset skips the rest of them: take it over while it is idle")
	case mode == "timestamp":
		all = append(all, "if Java's task stops among rows of one timestamp, its offset repeats them: take it over while it is idle")
	}
	if !c.Has("timestamp.granularity") {
		all = append(all, "without timestamp.granularity, the task stops at a time with microseconds")
	}
	if numericMapping(c) != "none" {
		all = append(all, "a numeric column without a precision stays a Decimal, whereas Java cuts it to an int8")
	}
	if c.JavaClass() == aivenClass {
		for _, name := range []string{"table.include.list", "table.exclude.list", "query.suffix", "timestamp.granularity"} {
			if c.Has(name) {
				all = append(all, name+" takes effect, whereas Java's class ignores it")
			}
		}
	}
	return all
}
