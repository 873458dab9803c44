package compare

import (
	"fmt"
	"maps"
	"slices"
)

// Types has the types that decoded JSON has at each path. All elements of a list share one path.
type Types map[string][]string

// Add adds a value and all its parts.
func (t Types) Add(path string, value any) {
	name := "number"
	switch value := value.(type) {
	case nil:
		name = "null"
	case bool:
		name = "boolean"
	case string:
		name = "text"
	case []any:
		name = "list"
		for _, element := range value {
			t.Add(path+"[]", element)
		}
	case map[string]any:
		name = "object"
		for field, part := range value {
			t.Add(path+"."+field, part)
		}
	}
	if !slices.Contains(t[path], name) {
		t[path] = append(t[path], name)
		slices.Sort(t[path])
	}
}

// Changes returns a sentence for each path that newer lacks, or at which it has another type.
func (t Types) Changes(newer Types) (all []string) {
	for _, path := range slices.Sorted(maps.Keys(t)) {
		isNew := func(name string) bool { return !slices.Contains(t[path], name) }
		if len(newer[path]) == 0 || slices.ContainsFunc(newer[path], isNew) {
			all = append(all, fmt.Sprintf("%s: %v became %v", path, t[path], newer[path]))
		}
	}
	return all
}
