package node

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/properties"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// Sources are the sources of a configuration, the weakest first.
type Sources struct {
	// Defaults replace those of the setting table.
	Defaults map[string]string
	// File is YAML (.yaml, .yml) or Kafka's properties (any other extension); empty for none.
	File string
	// Env is like os.Environ: "TROUPE_LOG_RETENTION_MS=1000" and others.
	Env []string
	// Set are the values of --set: "name=value".
	Set []string
	// Own are the settings from flags with names of their own.
	Own map[string]string
	// CreatesUsers is set if the caller creates the SCRAM users of KAFKA_CLIENT_USERS.
	CreatesUsers bool
}

// assignment is a setting from one of the sources.
type assignment struct {
	name, value string
	// line is the line in the file; 0 if it is in no file.
	line int
	// source is its place, for messages; empty for the command line.
	source string
	// fromKafka is set if the source is Kafka's, where Java plugins have settings too.
	fromKafka bool
}

// Load combines the sources and checks the result. An error shows where the setting is.
func Load(s Sources) (*Config, error) {
	all, notes, err := s.read()
	if err != nil {
		return nil, err
	}
	given, at := map[string]string{}, map[string]assignment{}
	var plugins []string
	for _, a := range all {
		if a.ofPlugin() {
			plugins = append(plugins, a.shownName())
			continue
		}
		given[a.name] = a.value
		at[a.name] = a
	}
	c, err := newConfig(given, s.Env)
	if err != nil {
		return nil, addSources(asValueErrors(err), at)
	}
	if len(plugins) > 0 {
		notes = append(notes, "neither Troupe nor Kafka knows these settings, and they are not heeded: "+strings.Join(plugins, ", "))
	}
	c.Notes = append(c.Notes, notes...)
	return c, nil
}

// read returns the settings of all sources, the weakest first.
func (s Sources) read() (all []assignment, notes []string, err error) {
	if s.File != "" {
		all, err = readFile(s.File)
		if err != nil {
			return nil, nil, err
		}
	}
	image, err := readBitnami(s.Env)
	if err != nil {
		return nil, nil, err
	}
	fromEnv, notes := readEnv(s.Env)
	all = slices.Concat(assignmentsOf(s.Defaults), all, image.settings, fromEnv)
	for _, pair := range s.Set {
		name, value, ok := strings.Cut(pair, "=")
		name = strings.TrimSpace(name)
		first, _, more := strings.Cut(name, " ") // the rest may be a password
		if !ok || name == "" || more {
			return nil, nil, fmt.Errorf("--set %s: write --set name=value", first)
		}
		all = append(all, assignment{name: name, value: value})
	}
	all = append(all, assignmentsOf(s.Own)...)
	respellListeners(all)
	defaults, more := image.defaults(all, s.CreatesUsers)
	return append(defaults, all...), append(notes, more...), nil
}

func assignmentsOf(settings map[string]string) (all []assignment) {
	for name, value := range settings {
		all = append(all, assignment{name: name, value: value})
	}
	return all
}

// Given returns the value that the strongest source has for each name. It is not checked.
func (s Sources) Given() (map[string]string, error) {
	all, _, err := s.read()
	return givenBy(all), err
}

// givenBy returns the last value of each setting.
func givenBy(all []assignment) map[string]string {
	given := map[string]string{}
	for _, a := range all {
		given[a.name] = a.value
	}
	return given
}

// ofPlugin reports whether a name in Kafka's own file is neither a setting nor a misspelled one.
// Kafka passes such settings to its plugins.
func (a assignment) ofPlugin() bool {
	_, known := setting.Lookup(setting.OfBroker, a.name)
	return a.fromKafka && !known && !setting.KafkaOnly(a.name) && setting.Nearest(setting.OfBroker, a.name) == "" &&
		!refusedName(a.name, a.value) && !setting.ProtectsConfluentRegistry(a.name, a.value)
}

// nameShape matches what looks like the name of a setting.
var nameShape = regexp.MustCompile(`^[a-zA-Z][\w-]*(\.[\w-]+)+$`)

// shownName returns the name of a plugin's setting for messages. A line of a private key or a part
// of a password becomes a name if the line before it lacks its backslash, and so does
// a password without the = before it.
func (a assignment) shownName() string {
	if nameShape.MatchString(a.name) && (a.value != "" || setting.Shown(a.name, "") != setting.Hidden) {
		return a.name
	}
	return fmt.Sprintf("(line %d)", a.line)
}

// addSources puts the refusals into the order of their lines, and prefixes each with its setting's
// place. Every refusal names its setting first.
func addSources(all valueErrors, at map[string]assignment) error {
	settingOf := func(err error) assignment { return at[firstNamed(err.Error(), at)] }
	slices.SortStableFunc(all, func(a, b error) int { return settingOf(a).line - settingOf(b).line })
	for i, err := range all {
		if place := settingOf(err).source; place != "" {
			all[i] = fmt.Errorf("%s: %w", place, err)
		}
	}
	return all
}

// firstNamed returns the first of these settings that a text names; empty if it names none.
func firstNamed[V any](text string, settings map[string]V) string {
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune(" =:,;()", r) }) {
		if _, ok := settings[word]; ok {
			return word
		}
	}
	return ""
}

func readFile(path string) ([]assignment, error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no configuration file %s", path)
	}
	if err != nil {
		return nil, fmt.Errorf("the configuration file: %w", err)
	}
	var all []assignment
	switch strings.ToLower(filepath.Ext(path)) {
	case ".yaml", ".yml":
		all, err = readYAML(content)
	default:
		all, err = readProperties(content)
	}
	if _, hasLine := errors.AsType[*properties.LineError](err); hasLine {
		return nil, fmt.Errorf("%s, %w", path, err)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for i := range all {
		all[i].source = fmt.Sprintf("%s, line %d", path, all[i].line)
	}
	return all, nil
}

func lineErrorf(line int, format string, values ...any) error {
	return &properties.LineError{Line: line, Err: fmt.Errorf(format, values...)}
}

// readYAML reads names with dots, nested maps with the same meaning, or both. A list is a value
// with commas.
func readYAML(content []byte) ([]assignment, error) {
	if !utf8.Valid(content) && !properties.IsUTF16(content) {
		return nil, errors.New("it is not UTF-8: save the file as UTF-8")
	}
	var root yaml.Node
	if err := yaml.NewDecoder(bytes.NewReader(content)).Decode(&root); err != nil {
		if len(bytes.TrimSpace(content)) == 0 {
			return nil, nil
		}
		return nil, explainYAML(content, err)
	}
	if len(root.Content) == 0 {
		return nil, nil
	}
	all, err := flatten(nil, "", root.Content[0])
	if err != nil {
		return nil, explainYAML(content, err)
	}
	return all, nil
}

// explainYAML names a no-break space in place of the error that it has probably caused.
func explainYAML(content []byte, err error) error {
	if line := text.NoBreakLine(string(content)); line > 0 {
		return lineErrorf(line, text.NoBreakAdvice)
	}
	return err
}

func flatten(all []assignment, prefix string, n *yaml.Node) ([]assignment, error) {
	if prefix == "" && (n.Kind == yaml.SequenceNode || n.Kind == yaml.ScalarNode) {
		return nil, lineErrorf(n.Line, "names with values are expected, as in \"num.partitions: 3\"")
	}
	switch n.Kind {
	case yaml.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			name := strings.TrimSpace(n.Content[i].Value)
			if prefix == "" && name == "services" {
				return nil, lineErrorf(n.Content[i].Line, "it is a compose file: its KAFKA_ variables hold in the environment of troupe server")
			}
			if prefix != "" {
				name = prefix + "." + name
			}
			var err error
			all, err = flatten(all, name, n.Content[i+1])
			if err != nil {
				return nil, err
			}
		}
		return all, nil
	case yaml.SequenceNode:
		elements := make([]string, len(n.Content))
		for i, e := range n.Content {
			if e.Kind != yaml.ScalarNode {
				return nil, lineErrorf(e.Line, "an element of %s is a value, as in [a, b]", prefix)
			}
			elements[i] = e.Value
		}
		return append(all, assignment{name: prefix, value: strings.Join(elements, ","), line: n.Line}), nil
	case yaml.ScalarNode:
		if n.Tag != "!!null" {
			all = append(all, assignment{name: prefix, value: n.Value, line: n.Line})
		}
		return all, nil
	}
	return nil, lineErrorf(n.Line, "anchors and aliases are not understood")
}
