package compare

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
)

// Lines is text in which every line and the order count, such as delivered jobs or a table's rows.
type Lines []string

// Differences returns a sentence for each change from older to newer that is no addition. Both are
// decoded JSON, which may contain Lines. Each sentence begins with path.
func Differences(path string, older, newer any) []string {
	switch older := older.(type) {
	case map[string]any:
		if newer, ok := newer.(map[string]any); ok {
			return fieldDifferences(path, older, newer)
		}
	case []any:
		if newer, ok := newer.([]any); ok {
			return listDifferences(path, older, newer)
		}
	case Lines:
		if newer, ok := newer.(Lines); ok {
			return lineDifferences(path, older, newer)
		}
	default:
		if older == newer {
			return nil
		}
	}
	return []string{fmt.Sprintf("%s: %s became %s", path, brief(older), brief(newer))}
}

func fieldDifferences(path string, older, newer map[string]any) (all []string) {
	for _, name := range slices.Sorted(maps.Keys(older)) {
		if value, ok := newer[name]; ok {
			all = append(all, Differences(path+" > "+name, older[name], value)...)
		} else {
			all = append(all, path+": lost "+name)
		}
	}
	return all
}

func listDifferences(path string, older, newer []any) (all []string) {
	if before, after := byName(older), byName(newer); before != nil && after != nil {
		return fieldDifferences(path, before, after)
	}
	for i := range max(len(older), len(newer)) {
		switch {
		case i >= len(newer):
			all = append(all, path+": lost "+brief(older[i]))
		case i >= len(older):
			all = append(all, path+": gained "+brief(newer[i]))
		default:
			all = append(all, Differences(fmt.Sprint(path, " > ", i), older[i], newer[i])...)
		}
	}
	return all
}

// byName indexes a list by the field "name". It returns nil unless each element has its own name.
func byName(list []any) map[string]any {
	named := map[string]any{}
	for _, element := range list {
		fields, _ := element.(map[string]any)
		name, ok := fields["name"].(string)
		if !ok || named[name] != nil {
			return nil
		}
		named[name] = element
	}
	return named
}

// lineDifferences reports each line by itself, so that a correction excuses no other line.
func lineDifferences(path string, older, newer Lines) (all []string) {
	shared := func(lines, others Lines, verb string) (kept Lines) {
		others = slices.Clone(others)
		for _, line := range lines {
			if at := slices.Index(others, line); at >= 0 {
				others = slices.Delete(others, at, at+1)
				kept = append(kept, line)
			} else {
				all = append(all, fmt.Sprintf("%s: %s %s", path, verb, line))
			}
		}
		return kept
	}
	before := shared(older, newer, "lost")
	after := shared(newer, older, "gained")
	if !slices.Equal(before, after) {
		all = append(all, fmt.Sprintf("%s: the order %q became %q", path, before, after))
	}
	return all
}

func brief(value any) string {
	encoded, _ := json.Marshal(value) // it was JSON before
	return fmt.Sprintf("%.300s", encoded)
}

// Unmatched returns the differences that no pattern matches, and the patterns that match nothing.
func Unmatched(differences []string, patterns []*regexp.Regexp) (unlisted, unused []string) {
	unlisted = slices.Clone(differences)
	for _, pattern := range patterns {
		unlisted = slices.DeleteFunc(unlisted, pattern.MatchString)
		if !slices.ContainsFunc(differences, pattern.MatchString) {
			unused = append(unused, pattern.String())
		}
	}
	return unlisted, unused
}
