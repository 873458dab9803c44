// Package definition reads the files that define connectors: JSON, YAML and properties. Its errors
// name lines and settings, but no values. It is no stable API.
//
// # Accepted forms
//
//   - JSON: {"name", "config"} with an optional initial_state, a map of settings, or a list of
//     either. Comments and trailing commas are accepted, and "null" sets nothing.
//   - YAML: the same, also as several documents or as a list under "connectors", and Strimzi's
//     KafkaConnector
//   - properties: one connector, as for Java's connect-standalone
//
// These rules apply to all formats:
//
//   - The extension decides on the format. For other extensions and standard input ("-"), it is
//     detected from the content.
//   - Nested names are joined by dots, and lists by commas. A value stays as it is typed: 0123,
//     "no", 1.10. In properties, quotes are part of the value, as in Java.
//   - A file is UTF-8 or UTF-16, with any line ends, and has at most 4 MiB. A setting that is there
//     twice is refused with both lines.
package definition

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/properties"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// Connector is one connector of a file.
type Connector struct {
	Name string
	// Settings has the name too.
	Settings map[string]string
	// State is the one in which it is to begin, in upper case. It is empty if the file names none.
	State string
	// Place is the file's name, with a line if the file has several connectors.
	Place string
	// IsUnnamed is set if the name is only that of the file.
	IsUnnamed bool

	line int
}

// Load reads the connectors of files, of which "-" is stdin. No two have the same name.
func Load(paths []string, stdin io.Reader) (all []Connector, err error) {
	var errs []error
	places := map[string]string{}
	for _, path := range paths {
		found, err := loadFile(path, stdin)
		errs = append(errs, err)
		for _, c := range found {
			if first, isTwice := places[c.Name]; isTwice {
				errs = append(errs, fmt.Errorf("%s: the name %.200s is also that of the connector in %s", c.Place, c.Name, first))
			}
			places[c.Name] = c.Place
		}
		all = append(all, found...)
	}
	return all, errors.Join(errs...)
}

func loadFile(path string, stdin io.Reader) ([]Connector, error) {
	content, err := ReadText(path, stdin)
	if err != nil {
		return nil, err
	}
	all, err := parse(content, strings.ToLower(filepath.Ext(path)))
	if err == nil && len(all) == 0 {
		err = errors.New("it has no connector")
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", shown(path), err)
	}
	for i := range all {
		c := &all[i]
		c.Place = shown(path)
		if len(all) > 1 {
			c.Place += fmt.Sprintf(", line %d", c.line)
		} else {
			c.IsUnnamed = c.Name == ""
			c.Name = cmp.Or(c.Name, baseName(path))
		}
		if c.Name == "" {
			return nil, fmt.Errorf("%s: the connector has no name: add the setting name", c.Place)
		}
		c.Settings["name"] = c.Name
	}
	return all, nil
}

// baseName returns the name of a file without its extension. That of a pipe is empty.
func baseName(path string) string {
	if info, err := os.Stat(path); path == "-" || err != nil || !info.Mode().IsRegular() || strings.HasPrefix(path, "/dev/") {
		return ""
	}
	return strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))
}

func parse(content, extension string) ([]Connector, error) {
	switch formatOf(content, extension) {
	case ".json":
		documents, err := ParseJSON(content)
		if err != nil {
			return nil, err
		}
		return connectorsOf(documents)
	case ".properties":
		settings, err := ParseProperties(content)
		if err != nil || len(settings) == 0 {
			return nil, err
		}
		return []Connector{{Name: settings["name"], Settings: settings}}, nil
	}
	documents, err := parseYAML(content)
	if err != nil {
		return nil, err
	}
	return connectorsOf(documents)
}

// formatOf returns the extension of a file's format. Without a known one, the first line that is
// no comment decides.
func formatOf(content, extension string) string {
	switch extension {
	case ".json", ".properties", ".yaml", ".yml":
		return extension
	}
	for line := range strings.Lines(content) {
		line = strings.TrimSpace(line)
		name, _, isAssignment := strings.Cut(line, "=")
		switch {
		case line == "" || line[0] == '#' || line[0] == '!':
		case strings.ContainsAny(line[:1], "{[/"):
			return ".json"
		case isAssignment && !strings.Contains(name, ":"):
			return ".properties"
		default:
			return ".yaml"
		}
	}
	return ".properties"
}

// ParseProperties returns the settings in a text of Java's properties. None may be there twice.
func ParseProperties(content string) (map[string]string, error) {
	all, err := properties.Parse([]byte(content))
	if err != nil {
		return nil, err
	}
	s := newSettings()
	for _, p := range all {
		if err := s.set(p.Name, p.Value, p.Line); err != nil {
			return nil, err
		}
	}
	return s.values, nil
}

// settings are those of one connector, with their lines.
type settings struct {
	values map[string]string
	lines  map[string]int
}

func newSettings() settings { return settings{map[string]string{}, map[string]int{}} }

func (s settings) set(name, value string, line int) error {
	if first, isTwice := s.lines[name]; isTwice {
		return setTwice(name, line, first)
	}
	s.values[name] = value
	s.lines[name] = line
	return nil
}

func setTwice(name string, line, first int) error {
	return fmt.Errorf("line %d: %s is set in line %d too: remove one", line, text.Clip(name, 200), first)
}
