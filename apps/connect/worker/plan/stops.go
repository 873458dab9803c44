package plan

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Stops lists the records at which the converters and transforms would stop a task that Java lets
// go on, each with the setting that decides.
func (p *Pipeline) Stops(isSink bool) (all []string) {
	note := func(cause, setting string) {
		if line := "the task stops at " + cause + ": see " + setting; !slices.Contains(all, line) {
			all = append(all, line)
		}
	}
	if p.key.leavesNullOpen {
		note("a key with a null in a column that has a default", "key.converter.replace.null.with.default")
	}
	for _, c := range []converter{p.key, p.value} {
		switch name := shortName(c.class); {
		case name == "ProtobufConverter" && isSink:
			note("a Protobuf time that would lose digits", connect.AcceptLossSetting)
		case name == "ProtobufConverter":
			note("a null that Protobuf would write as zero", "the converter's optional.for.nullables")
		case isSink && (name == "JsonSchemaConverter" || (name == "JsonConverter" && !c.dropsSchemas)):
			note("a JSON property or number that its schema cannot hold", connect.AcceptLossSetting)
		}
	}
	for _, t := range p.transforms {
		switch name, _, _ := strings.Cut(shortName(t.class), "$"); name {
		case "ExtractNewRecordState", "DebeziumTransform", "DmsTransform":
			note("a truncate, for which "+name+" has no row", connect.AcceptLossSetting)
		case "MaskField", "ReplaceField":
			note("a record that has a field of "+name+" only nested or in another case", "transforms")
		case "ExtractField":
			note("a record that lacks the field of ExtractField", "its missing.field")
		}
	}
	if p.value.leavesNullOpen {
		all = append(all, "a null stays null in a column that has a default, where Java writes the default: "+
			"see value.converter.replace.null.with.default")
	}
	return all
}
