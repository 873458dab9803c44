package format

// FieldChange is a difference between the fields of two schemas.
type FieldChange struct {
	Change string `json:"change"` // added, removed or changed
	Field  string `json:"field"`
	Old    string `json:"old,omitempty"`
	New    string `json:"new,omitempty"`
}

// ChangedFields returns the changes in the order of the new schema, and then the removed fields.
func ChangedFields(old, next []Field) []FieldChange {
	oldPaths, oldTypes := indexFields(old)
	newPaths, newTypes := indexFields(next)
	changes := []FieldChange{}
	for _, path := range newPaths {
		if before, existed := oldTypes[path]; !existed {
			changes = append(changes, FieldChange{"added", path, "", newTypes[path]})
		} else if before != newTypes[path] {
			changes = append(changes, FieldChange{"changed", path, before, newTypes[path]})
		}
	}
	for _, path := range oldPaths {
		if _, stays := newTypes[path]; !stays {
			changes = append(changes, FieldChange{"removed", path, oldTypes[path], ""})
		}
	}
	return changes
}

// indexFields joins the types of a field that a JSON Schema describes in several places.
func indexFields(fields []Field) (paths []string, types map[string]string) {
	types = map[string]string{}
	for _, f := range fields {
		if earlier, repeated := types[f.Path]; repeated {
			f.Type = earlier + " and " + f.Type
		} else {
			paths = append(paths, f.Path)
		}
		types[f.Path] = f.Type
	}
	return paths, types
}
