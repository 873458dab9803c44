package definition

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Limits of a file with its aliases expanded.
const (
	depthMax = 32
	stepsMax = 1 << 18
	// settingsBytesMax bounds the names and values of all its connectors.
	settingsBytesMax = 4 * fileBytesMax
)

// walker finds the connectors in trees. It keeps its first error, and does nothing after it.
type walker struct {
	steps, bytes int
	err          error
}

func (w *walker) fail(n *yaml.Node, format string, values ...any) {
	if w.err == nil {
		w.err = fmt.Errorf("line %d: %s", n.Line, fmt.Sprintf(format, values...))
	}
}

func connectorsOf(documents []*yaml.Node) (all []Connector, err error) {
	var w walker
	for _, document := range documents {
		if top := document.Content; document.Kind == yaml.MappingNode && len(top) == 2 && top[0].Value == "connectors" {
			document = top[1] // a file for troupe apply
		}
		items := []*yaml.Node{document}
		if document.Kind == yaml.SequenceNode {
			items = document.Content
		}
		for _, item := range items {
			all = append(all, w.connector(item))
		}
	}
	return all, w.err
}

// entry is a name of a mapping with its value.
type entry struct{ name, value *yaml.Node }

func lookUp(entries []entry, name string) *yaml.Node {
	for _, e := range entries {
		if e.name.Value == name {
			return e.value
		}
	}
	return nil
}

// resolve follows an alias, and counts the step.
func (w *walker) resolve(n *yaml.Node, depth int) *yaml.Node {
	w.steps++
	if w.steps > stepsMax || w.bytes > settingsBytesMax || depth > depthMax {
		w.fail(n, "the file is nested too deeply, or has too many settings")
	}
	return cmp.Or(n.Alias, n)
}

// entries returns those of a mapping, followed by those that "<<" adds.
func (w *walker) entries(n *yaml.Node, depth int) (all []entry) {
	n = w.resolve(n, depth)
	if n.Kind != yaml.MappingNode {
		w.fail(n, "names with their values are expected here, such as connector.class")
	}
	var merged []entry
	lines := map[string]int{}
	for i := 0; i+1 < len(n.Content) && w.err == nil; i += 2 {
		e := entry{w.resolve(n.Content[i], depth), w.resolve(n.Content[i+1], depth)}
		switch name := w.scalar(e.name); {
		case e.name.Tag == "!!merge" && e.value.Kind == yaml.SequenceNode:
			for _, source := range e.value.Content {
				merged = append(merged, w.entries(source, depth+1)...)
			}
		case e.name.Tag == "!!merge":
			merged = append(merged, w.entries(e.value, depth+1)...)
		case lines[name] > 0:
			w.err = setTwice(name, e.name.Line, lines[name])
		default:
			lines[name] = e.name.Line
			all = append(all, e)
		}
	}
	return append(all, slices.DeleteFunc(merged, func(e entry) bool {
		isOverridden := lines[e.name.Value] > 0
		lines[e.name.Value] = e.name.Line
		return isOverridden
	})...)
}

// scalar returns a value as it is typed. n can be nil.
func (w *walker) scalar(n *yaml.Node) string {
	switch {
	case n == nil:
		return ""
	case n.Kind != yaml.ScalarNode:
		w.fail(n, "a single value is expected here: put it in quotes if it is one")
	case n.Style&yaml.TaggedStyle != 0 && n.Tag != "!!str", n.Anchor != "" && n.Value == "":
		w.fail(n, "a value that begins with ! or & needs quotes")
	}
	w.bytes += len(n.Value)
	return n.Value
}

// flatten adds the entries of a mapping to settings. It joins nested names by dots, and the items
// of lists by commas.
func (w *walker) flatten(s settings, prefix string, entries []entry, depth int) {
	for _, e := range entries {
		if w.err != nil {
			return
		}
		name := prefix + strings.TrimSpace(e.name.Value)
		w.bytes += len(name)
		switch {
		case w.resolve(e.value, depth).Kind == yaml.MappingNode:
			w.flatten(s, name+".", w.entries(e.value, depth+1), depth+1)
		case e.value.Tag != AbsentTag:
			w.set(s, name, e.value)
		}
	}
}

func (w *walker) set(s settings, name string, n *yaml.Node) {
	items := []*yaml.Node{n}
	if n.Kind == yaml.SequenceNode {
		items = n.Content
	}
	values := make([]string, len(items))
	for i, item := range items {
		values[i] = w.scalar(w.resolve(item, 0))
	}
	if w.err == nil {
		w.err = s.set(name, strings.Join(values, ","), n.Line)
	}
}

func (w *walker) connector(n *yaml.Node) Connector {
	s, top := newSettings(), w.entries(n, 0)
	c := Connector{Settings: s.values, line: n.Line}
	switch config := lookUp(top, "config"); {
	case lookUp(top, "kind") != nil && lookUp(top, "apiVersion") != nil:
		c.Name, c.State = w.resource(s, n, top)
	case config != nil && (config.Kind != yaml.MappingNode || lookUp(top, "connector.class") == nil):
		c.Name, c.State = w.request(s, top)
	default:
		w.flatten(s, "", top, 0)
	}
	if inner := s.values["name"]; c.Name != "" && inner != "" && inner != c.Name {
		w.fail(n, "the connector has two names, %.200s and %.200s: remove one", c.Name, inner)
	}
	c.Name = cmp.Or(c.Name, s.values["name"])
	c.State = strings.ToUpper(c.State)
	return c
}

// request reads what Kafka Connect's REST API takes or returns.
func (w *walker) request(s settings, top []entry) (name, state string) {
	for _, e := range top {
		switch e.name.Value {
		case "name":
			name = w.scalar(e.value)
		case "initial_state":
			state = w.scalar(e.value)
		case "config":
			w.flatten(s, "", w.entries(e.value, 0), 0)
		case "tasks", "type":
		default:
			w.fail(e.name, "%.200s stands beside config: move it inside", e.name.Value)
		}
	}
	return name, state
}

// resource reads a KafkaConnector of Strimzi.
func (w *walker) resource(s settings, n *yaml.Node, top []entry) (name, state string) {
	metadata, spec := lookUp(top, "metadata"), lookUp(top, "spec")
	if kind := w.scalar(lookUp(top, "kind")); kind != "KafkaConnector" || metadata == nil || spec == nil {
		w.fail(n, "this %.100s is no KafkaConnector with metadata and spec", kind)
		return "", ""
	}
	for _, e := range w.entries(spec, 0) {
		switch e.name.Value {
		case "class":
			w.set(s, "connector.class", e.value)
		case "tasksMax":
			w.set(s, "tasks.max", e.value)
		case "config":
			w.flatten(s, "", w.entries(e.value, 0), 0)
		case "state":
			state = w.scalar(e.value)
		case "pause":
			if strings.EqualFold(w.scalar(e.value), "true") {
				state = cmp.Or(state, "paused")
			}
		case "autoRestart": // failed tasks always restart
		default:
			w.fail(e.name, "spec.%.200s is not supported", e.name.Value)
		}
	}
	return w.scalar(lookUp(w.entries(metadata, 0), "name")), state
}
