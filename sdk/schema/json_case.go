package schema

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// spellings has the names of a JSON Schema's properties. encoding/json ignores case, so it would
// take a property "Admin" that no rule has checked for the field of "admin".
type spellings struct{ exact, folded map[string]bool }

func spellingsOf(writer format.Schema) spellings {
	s := spellings{map[string]bool{}, map[string]bool{}}
	for _, f := range writer.Fields() {
		name := f.Path[strings.LastIndexByte(f.Path, '.')+1:]
		s.exact[name] = true
		s.folded[foldCase(name)] = true
	}
	return s
}

// foldCase also joins the Kelvin sign with k, and the long s with s, as encoding/json does.
func foldCase(name string) string { return strings.ToLower(strings.ToUpper(name)) }

func (s spellings) isOther(name string) bool { return !s.exact[name] && s.folded[foldCase(name)] }

// check refuses valid JSON in which another spelling of a property would set a field.
func (s spellings) check(payload []byte, d *description) error {
	if !s.mayHaveOther(payload) {
		return nil
	}
	var tree any
	if err := unmarshalExactly(payload, &tree); err != nil {
		return err
	}
	return s.checkValue(tree, d.root, d)
}

// mayHaveOther looks at the strings before colons, which spares most records a second decoding.
func (s spellings) mayHaveOther(payload []byte) bool {
	start, end, inString := 0, 0, false
	for i := 0; i < len(payload); i++ {
		switch c := payload[i]; {
		case inString && c == '\\':
			i++
		case inString && c == '"':
			inString = false
			end = i + 1
		case c == '"':
			inString = true
			start = i
		case !inString && c == ':' && !s.exact[string(payload[start+1:end-1])]:
			var name string
			if json.Unmarshal(payload[start:end], &name) != nil || s.isOther(name) {
				return true
			}
		}
	}
	return false
}

func (s spellings) checkValue(value any, t reflect.Type, d *description) error {
	t = withoutPointers(t)
	items, _ := value.([]any)
	for i := 0; i < len(items) && (t.Kind() == reflect.Slice || t.Kind() == reflect.Array); i++ {
		if err := s.checkValue(items[i], t.Elem(), d); err != nil {
			return err
		}
	}
	properties, _ := value.(object)
	for name, inner := range properties {
		target := d.structs[t].byName[foldCase(name)].Type
		switch {
		case t.Kind() == reflect.Map:
			target = t.Elem()
		case target == nil:
			continue
		case s.isOther(name):
			return fmt.Errorf("the property %.100q differs only in case from one of its schema, and would be read as that", name)
		}
		if err := s.checkValue(inner, target, d); err != nil {
			return err
		}
	}
	return nil
}
