// Package provider resolves references to Kafka's config providers, such as ${file:PATH:KEY}, in
// the settings of brokers, mirrors and clients. It opens no file: its caller decides which files
// and variables can be read.
package provider

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/properties"
)

// Property lists the config providers of some settings.
const Property = "config.providers"

// Reference matches ${PROVIDER:PATH:KEY} and ${PROVIDER:KEY}.
var Reference = regexp.MustCompile(`\$\{([^}:]*):([^}]*)\}`)

// ErrUnknown names no provider, since the text can be part of a password.
var ErrUnknown = errors.New("comes from a config provider that is missing in config.providers, " +
	"or is not Kafka's FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider")

// Source has the files and variables that references can name.
type Source struct {
	ReadFile func(path string) ([]byte, error)
	Variable func(name string) (string, error)
}

// reader returns the value for the text after a provider's name.
type reader func(s Source, target string) (string, error)

// readers are by Java's class, and by the usual name for settings that leave the class out.
var readers = map[string]reader{
	"FileConfigProvider": fromFile, "file": fromFile,
	"DirectoryConfigProvider": fromDirectory, "directory": fromDirectory, "dir": fromDirectory,
	"EnvVarConfigProvider": fromVariable, "env": fromVariable,
}

// Declares reports whether a setting lists providers, or has the class or the limits of one.
func Declares(name string) bool {
	rest, ok := strings.CutPrefix(name, Property)
	isLimit := strings.HasSuffix(rest, allowedPaths) || strings.HasSuffix(rest, allowedVariables)
	return ok && (rest == "" || strings.HasSuffix(rest, ".class") || isLimit)
}

// Has reports whether settings declare a provider that this package has.
func Has(settings map[string]string, name string) bool { return readerOf(settings, name) != nil }

func readerOf(settings map[string]string, name string) reader {
	if !slices.Contains(strings.Fields(strings.ReplaceAll(settings[Property], ",", " ")), name) {
		return nil
	}
	class := cmp.Or(settings[Property+"."+name+".class"], name)
	return readers[class[strings.LastIndex(class, ".")+1:]]
}

// Expand replaces the references in a text, by the providers that settings declare. It returns the
// values that it has read, also with an error, and never searches them for more references.
func Expand(text string, settings map[string]string, s Source) (expanded string, values []string, err error) {
	expanded = Reference.ReplaceAllStringFunc(text, func(whole string) string {
		parts := Reference.FindStringSubmatch(whole)
		read := readerOf(settings, parts[1])
		if read == nil {
			err = fmt.Errorf("it %w", ErrUnknown)
		}
		if err != nil {
			return ""
		}
		value, failure := read(s.limitedBy(settings, parts[1]), parts[2])
		if failure != nil {
			err = fmt.Errorf("%s: %w", whole, failure)
		}
		values = append(values, value)
		return value
	})
	return expanded, values, err
}

// Text returns a file without the marks that editors add at its ends.
func (s Source) Text(path string) (string, error) {
	content, err := s.ReadFile(path)
	if properties.IsUTF16(content) {
		return "", fmt.Errorf("%s is UTF-16: save it as UTF-8", path)
	}
	return strings.TrimRight(strings.TrimPrefix(string(content), "\ufeff"), "\r\n"), err
}

// cutKey splits PATH:KEY. A path can begin with a drive of Windows.
func cutKey(target string) (path, key string, hasKey bool) {
	drive := filepath.VolumeName(target)
	path, key, hasKey = strings.Cut(target[len(drive):], ":")
	return drive + path, key, hasKey
}

// fromFile returns a property of a file. Without a key it returns the whole file, as connectors do.
func fromFile(s Source, target string) (string, error) {
	path, key, hasKey := cutKey(target)
	content, err := s.Text(path)
	if err != nil || !hasKey {
		return content, err
	}
	all, err := properties.Parse([]byte(content))
	if err != nil {
		return "", err
	}
	for _, p := range slices.Backward(all) {
		if p.Name == key {
			return p.Value, nil
		}
	}
	return "", errors.New("the file has no such property")
}

func fromDirectory(s Source, target string) (string, error) {
	path, file, _ := cutKey(target)
	return s.Text(filepath.Join(path, file))
}

func fromVariable(s Source, name string) (string, error) {
	value, err := s.Variable(name)
	return strings.TrimRight(value, "\r\n"), err
}
