package connect

import (
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// Config has valid values of settings. Its methods return the default for a setting that is not
// given.
type Config struct {
	settings []Setting
	// values are those that are given, by the first name of each setting.
	values    map[string]string
	javaClass string
}

// NewConfig checks values. Its error joins a *SettingError for each setting that is wrong, missing
// or unknown. The Config has the other settings in any case.
func NewConfig(settings []Setting, values map[string]string) (Config, error) {
	c := Config{settings: settings, values: map[string]string{}}
	var errs []error
	faulty := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		s := FindSetting(settings, name)
		if s == nil {
			errs = append(errs, unknownSetting(settings, name))
			continue
		}
		if strings.TrimSpace(values[name]) == "" && !s.isVerbatim() && s.Kind != List {
			continue
		}
		first := s.Name
		if strings.HasSuffix(first, "*") {
			first = name
		}
		value, err := s.normal(name, values[name])
		if other, isTwice := c.values[first]; err == nil && isTwice && other != value {
			err = errors.New("it is also given under another name, with another value")
		}
		if err != nil {
			faulty[first] = true
			errs = append(errs, Invalid(name, "%v", err))
			continue
		}
		c.values[first] = value
	}
	for _, s := range settings {
		if s.IsRequired && !faulty[s.Name] && strings.TrimSpace(c.Text(s.Name)) == "" {
			errs = append(errs, Invalid(s.Name, "it is required"))
		}
	}
	return c, errors.Join(errs...)
}

// JavaClass returns the name of the [JavaClass] that a connector must behave as. It is empty under
// the connector's own names, and for a connector that has run on release 0.3.0.
func (c Config) JavaClass() string { return c.javaClass }

// Has reports whether a setting is given. A blank Boolean, Integer or choice is not, since it
// stands for the default.
func (c Config) Has(name string) bool {
	_, has := c.values[name]
	return has
}

// Text returns a value. A choice is spelled as in Choices.
func (c Config) Text(name string) string {
	if value, has := c.values[name]; has {
		return value
	}
	if s := FindSetting(c.settings, name); s != nil {
		return s.Default
	}
	return ""
}

// Bool returns the value of a Boolean.
func (c Config) Bool(name string) bool { return c.Text(name) == "true" }

// Int returns the value of an Integer, 0 if it has none.
func (c Config) Int(name string) int64 {
	n, _ := strconv.ParseInt(c.Text(name), 10, 64)
	return n
}

// Duration returns the value of an Integer with milliseconds.
func (c Config) Duration(name string) time.Duration {
	return time.Duration(min(c.Int(name), int64(math.MaxInt64/time.Millisecond))) * time.Millisecond
}

// List returns the items of a List, without blanks around them.
func (c Config) List(name string) []string { return splitList(c.Text(name)) }

// Below returns the given settings that begin with a prefix, by the rest of their names.
func (c Config) Below(prefix string) map[string]string {
	all := map[string]string{}
	for name, value := range c.values {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			all[rest] = value
		}
	}
	return all
}

// unknownSetting returns the error for a name, with a similar one if there is any.
func unknownSetting(settings []Setting, name string) error {
	if similar := SimilarSetting(settings, name); similar != "" {
		return Invalid(name, "there is no such setting: is %s meant?", similar)
	}
	return Invalid(name, "this setting is not supported: check its name, or %s", AdviceJavaWorker)
}

// SimilarSetting returns the setting that a name may be a misspelling of, or "".
func SimilarSetting(settings []Setting, name string) string {
	const distanceMax, lengthMax = 2, 100
	for _, s := range settings {
		if len(name) <= lengthMax && !s.IsIgnored && text.EditDistance(strings.ToLower(name), strings.ToLower(s.Name)) <= distanceMax {
			return s.Name
		}
	}
	return ""
}
