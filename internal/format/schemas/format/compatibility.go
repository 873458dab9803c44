package format

import (
	"fmt"
	"slices"
	"strings"
)

// Level chooses which earlier versions a new one must be compatible with, and in which directions.
type Level string

// Levels has all levels.
var Levels = []Level{"NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"}

// ParseLevel returns the level with a name in any case.
func ParseLevel(name string) (Level, error) {
	level := Level(strings.ToUpper(name))
	if !slices.Contains(Levels, level) {
		return "", fmt.Errorf("%.40q is no compatibility level: the levels are %v", name, Levels)
	}
	return level, nil
}

// IsTransitive reports whether all earlier versions count, and not only the latest.
func (l Level) IsTransitive() bool { return strings.HasSuffix(string(l), "_TRANSITIVE") }

// Directions returns the directions that the level checks.
func (l Level) Directions() []Direction {
	switch strings.TrimSuffix(string(l), "_TRANSITIVE") {
	case "BACKWARD":
		return []Direction{Backward}
	case "FORWARD":
		return []Direction{Forward}
	case "FULL":
		return []Direction{Backward, Forward}
	}
	return nil
}

// Direction chooses which of two schemas reads the records of the other.
type Direction uint8

const (
	// Backward has the new schema read records of the earlier one.
	Backward Direction = iota
	// Forward has the earlier schema read records of the new one.
	Forward
)

// Comparison has the rules of one comparison.
type Comparison struct {
	Direction Direction
	// Lenient stands for the compatibilityPolicy LENIENT, which concerns JSON Schema.
	Lenient bool
	Budget  *Budget
}

// Problem is a change that breaks readers, or may surprise them.
type Problem struct {
	// Kind is Confluent's name for the change, such as READER_FIELD_MISSING_DEFAULT_VALUE.
	Kind string
	// Path is the field, as in Field.
	Path string
	// Change describes what the new schema does, such as "is new and has no default".
	Change string
	// Remedy describes what would be compatible, such as "give it a default".
	Remedy string
	// Warning is set if the change counts as compatible.
	Warning bool
}

// Finding is a problem between a new schema and an earlier version.
type Finding struct {
	Problem
	Direction Direction
	// Earlier names the earlier version, such as "version 3".
	Earlier string
}

// String explains which field breaks whom, and what would be compatible.
func (f Finding) String() string {
	readers, records := "the new schema", f.Earlier
	if f.Direction == Forward {
		readers, records = records, readers
	}
	start, outcome := "", "cannot read"
	if f.Warning {
		start, outcome = "warning: ", "may misread"
	}
	change := strings.TrimSpace(f.Path + " " + f.Change)
	return fmt.Sprintf("%s%s, so consumers with %s %s records of %s: %s (%s)", start, change, readers, outcome, records, f.Remedy, f.Kind)
}

// Check compares a new schema with an earlier one in the directions of a level. The Direction of
// how is ignored.
func Check(next, earlier Schema, earlierName string, level Level, how Comparison) ([]Finding, error) {
	var findings []Finding
	for _, how.Direction = range level.Directions() {
		if next.Type() != earlier.Type() {
			return []Finding{{Direction: how.Direction, Earlier: earlierName, Problem: Problem{Kind: "SCHEMA_TYPE_CHANGED",
				Change: fmt.Sprintf("the type changes from %s to %s", earlier.Type(), next.Type()),
				Remedy: "use another subject, or the level NONE"}}}, nil
		}
		problems, err := next.Compare(earlier, how)
		if err != nil {
			return nil, err
		}
		for _, p := range problems {
			findings = append(findings, Finding{Problem: p, Direction: how.Direction, Earlier: earlierName})
		}
	}
	return findings, nil
}

// Compatible reports whether all findings are warnings.
func Compatible(findings []Finding) bool {
	return !slices.ContainsFunc(findings, func(f Finding) bool { return !f.Warning })
}
