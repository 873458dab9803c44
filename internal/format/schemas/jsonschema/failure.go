package jsonschema

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// cause is the rule that a value breaks.
type cause uint8

const (
	none cause = iota
	wrongType
	notConst
	notInEnum
	noAlternative
	severalAlternatives
	excluded
	belowMinimum
	aboveMaximum
	belowExclusiveMinimum
	aboveExclusiveMaximum
	noMultiple
	wrongLength
	wrongFormat
	noMatch
	wrongItemCount
	wrongMatchCount
	repeatedItem
	wrongPropertyCount
	missingProperty
	missingDependency
	wrongName
	repeatedName
	tooCostly
)

// failure is a value that does not fit a schema. Failed alternatives are common in valid records,
// so the message is written only at the end.
type failure struct {
	cause  cause
	at     int32
	schema *node
	// missing and because are the properties of a missingDependency.
	missing, because string
}

// rank rates how likely a value was meant for the alternative that has failed. It is 0 if the
// alternative is for other values. A wrong const in a property usually identifies the alternative.
func (f failure) rank(at int32) int {
	switch {
	case f.at == at && (f.cause == wrongType || f.cause == notConst):
		return 0
	case f.cause == notConst || f.cause == notInEnum && len(f.schema.enum.list) == 1:
		return 1
	}
	return 2 + int(f.at-at)
}

// explain returns the error for a failure in the document.
func (d *document) explain(f failure) error {
	field := d.field(f.at)
	switch f.cause {
	case missingDependency:
		field = joinField(field, f.missing)
	case missingProperty:
		rules := f.schema.object
		present := make([]bool, len(rules.properties))
		for _, value := range d.children(f.at) {
			if position, known := rules.positions[string(d.bytes(value-1))]; known {
				present[position] = true
			}
		}
		for position, p := range rules.properties {
			if p.required && !present[position] {
				field = joinField(field, p.name)
				break
			}
		}
	}
	return &format.InvalidRecord{Field: field, Reason: f.reason(d.kind(f.at))}
}

func (f failure) reason(found kind) string {
	switch n := f.schema; f.cause {
	case wrongType:
		if n.kinds == 0 {
			return "the schema does not allow it"
		}
		return fmt.Sprintf("expected %s, found %s", n.kinds, found)
	case notConst:
		return "expected " + n.constant.String()
	case notInEnum:
		return "expected one of " + n.enum.String()
	case noAlternative:
		return fmt.Sprintf("found %s, which fits none of the schema's alternatives", found)
	case severalAlternatives:
		return "the value fits more than one alternative of oneOf"
	case excluded:
		return `the value fits the schema of "not"`
	case belowMinimum:
		return expectedNumber("at least", "more than", n.number.excludesMinimum, n.number.minimum)
	case aboveMaximum:
		return expectedNumber("at most", "less than", n.number.excludesMaximum, n.number.maximum)
	case belowExclusiveMinimum:
		return "expected more than " + n.number.exclusiveMinimum.String()
	case aboveExclusiveMaximum:
		return "expected less than " + n.number.exclusiveMaximum.String()
	case noMultiple:
		return "expected a multiple of " + n.number.multipleOf.String()
	case wrongLength:
		return fmt.Sprintf("expected %s characters", n.text.length)
	case wrongFormat:
		return "expected the format " + n.text.format
	case noMatch:
		return "expected a match of the pattern " + n.text.pattern.String()
	case wrongItemCount:
		return fmt.Sprintf("expected %s items", n.array.length)
	case wrongMatchCount:
		return fmt.Sprintf(`expected %s items that fit "contains"`, n.array.neededMatches())
	case repeatedItem:
		return "the item equals an earlier one, and the schema has uniqueItems"
	case wrongPropertyCount:
		return fmt.Sprintf("expected %s properties", n.object.length)
	case missingProperty:
		return "the property is required and missing"
	case missingDependency:
		return fmt.Sprintf("the property is missing, and %s requires it", joinField("", f.because))
	case wrongName:
		return "the name does not fit propertyNames"
	case repeatedName:
		return "the property occurs twice, and consumers differ in which one they read"
	}
	return "the check takes too many steps for this record: " +
		"send smaller records, or look for a cycle of $ref, nested alternatives or a pattern that backtracks in the schema"
}

func expectedNumber(inclusive, exclusive string, excludes bool, limit *decimal) string {
	if excludes {
		return "expected " + exclusive + " " + limit.String()
	}
	return "expected " + inclusive + " " + limit.String()
}

func (l limits) String() string {
	switch {
	case l.min == l.max:
		return fmt.Sprint(l.min)
	case l.max == noLimits.max:
		return fmt.Sprint("at least ", l.min)
	case l.min == noLimits.min:
		return fmt.Sprint("at most ", l.max)
	}
	return fmt.Sprint(l.min, " to ", l.max)
}

func (s *valueSet) String() string { return listValues(s.list) }

// listValues returns the first of some JSON texts, for a message.
func listValues(texts []string) string {
	const shown = 8
	var list []string
	for _, text := range texts[:min(len(texts), shown)] {
		list = append(list, shorten(text, nameBytesMax))
	}
	if len(texts) > shown {
		list = append(list, fmt.Sprintf("and %d more", len(texts)-shown))
	}
	return strings.Join(list, ", ")
}

func (p *pattern) String() string { return fmt.Sprintf("%#q", shorten(p.source, nameBytesMax)) }
