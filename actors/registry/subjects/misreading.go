package subjects

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/format/schemas/protobuf"
)

// misreadings are the kinds of warnings by which a stored value is read as another one.
var misreadings = []string{"DECIMAL_SCALE_CHANGED", "TIME_UNIT_CHANGED", "LOGICAL_TYPE_CHANGED", "NUMBER_ROUNDED",
	"FIELD_NUMBER_CHANGED", "RESERVED_NUMBER_USED", "ENUM_CONST_CHANGED", "FIELD_VALUES_NARROWED",
	"FIELD_LABEL_CHANGED"}

// findMisreading returns how a candidate fails to read the records of an earlier version; empty if
// it reads all that the current version reads. The budget cuts off a long history.
//
// A soft deletion is how users ask for an incompatible version. So a deleted version counts only if
// the candidate is compatible with it, and would find other values in its records.
func (r Rules) findMisreading(c *candidate, current *catalog.Version) string {
	how := format.Comparison{Lenient: c.config.Policy == "LENIENT", Budget: format.NewBudget(format.CheckSteps)}
	reader, err := r.parseWithin(current, how.Budget)
	if err != nil {
		return ""
	}
	added := addedNumbersOf(c.parsed, reader)
	for v := range r.Catalog.Newest(c.subject) {
		if !c.sharesGroup(v) {
			continue
		}
		earlier, err := r.parseWithin(v, how.Budget)
		if err != nil {
			continue
		}
		name := versionName(v)
		harm, isCompatible := misreading(c.parsed, earlier, name, how)
		if reuse := added.takeReuse(earlier, name); harm == "" {
			harm = reuse
		}
		if harm == "" || (v.Deleted && !isCompatible) {
			continue
		}
		// An earlier change may have given up these records.
		if before, _ := misreading(reader, earlier, name, how); before == "" {
			return harm
		}
	}
	return ""
}

func versionName(v *catalog.Version) string {
	if v.Deleted {
		return fmt.Sprint("the soft-deleted version ", v.Number)
	}
	return fmt.Sprint("version ", v.Number)
}

// misreading returns the first reason why a reader fails on a writer's records, or finds other
// values in them; empty if there is none, or if the budget is spent.
func misreading(reader, writer format.Schema, name string, how format.Comparison) (harm string, isCompatible bool) {
	findings, _ := format.Check(reader, writer, name, "BACKWARD", how)
	for _, f := range findings {
		if !f.Warning || slices.Contains(misreadings, f.Kind) {
			return fmt.Sprintf("%.1000s", strings.TrimPrefix(f.String(), "warning: ")), format.Compatible(findings)
		}
	}
	return "", true
}

// addedNumbers has the Protobuf numbers that a candidate adds to the current version, with their
// names. Between two versions alone, the reuse of a removed number looks like a renamed field.
type addedNumbers map[protobuf.Number]string

func addedNumbersOf(next, current format.Schema) addedNumbers {
	added := protobuf.Names(next)
	for number := range protobuf.Names(current) {
		delete(added, number)
	}
	return added
}

// takeReuse describes a number that had another name in an earlier version; empty if none had. It
// removes that version's numbers, so only the last name of each counts.
func (a addedNumbers) takeReuse(earlier format.Schema, version string) string {
	if len(a) == 0 {
		return ""
	}
	var reuses []string
	names := protobuf.Names(earlier)
	maps.DeleteFunc(a, func(number protobuf.Number, name string) bool {
		was, existed := names[number]
		if existed && was != name {
			reuses = append(reuses, fmt.Sprintf("%.300s.%.300s takes the number %d, so consumers would find the "+
				"removed %.300s in it, in records of %s: use a new number",
				number.Type, name, number.Value, was, version))
		}
		return existed
	})
	if len(reuses) == 0 {
		return ""
	}
	return slices.Min(reuses)
}
