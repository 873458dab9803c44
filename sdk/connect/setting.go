package connect

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/format/when"
)

// Kind is the type of a setting's value.
type Kind uint8

// The kinds of settings.
const (
	Text Kind = iota
	// Password is a text that is never shown.
	Password
	Boolean
	// Integer takes durations such as 5s if the name ends in ".ms", and sizes such as 64MiB if it
	// ends in "bytes".
	Integer
	// List has items between commas.
	List
)

// Setting describes a setting.
type Setting struct {
	// Name can end in "*", for all settings that begin with the rest.
	Name string
	// Aliases are further names of the setting.
	Aliases []string
	Kind    Kind
	Default string
	// IsRequired refuses an empty value.
	IsRequired bool
	// Choices, unless there are none, are the possible values or items, in either case.
	Choices []string
	// Min and Max bound an integer. A Max of 0 is no bound.
	Min, Max int64
	// IsIgnored marks a setting of Java's connector that only tunes it. It is accepted without an
	// effect. A setting that changes results must be obeyed or refused.
	IsIgnored bool
	// Refusal is the reason for which any value but the default is refused.
	Refusal string
	Doc     string
}

// FindSetting returns the setting of a name, or nil. A whole name comes before the patterns, of
// which the first counts.
func FindSetting(settings []Setting, name string) (found *Setting) {
	for i := range settings {
		switch s := &settings[i]; {
		case !s.Matches(name):
		case !strings.HasSuffix(s.Name, "*"):
			return s
		case found == nil:
			found = s
		}
	}
	return found
}

// Matches reports whether a name is one of the setting's names.
func (s *Setting) Matches(name string) bool {
	if prefix, isPattern := strings.CutSuffix(s.Name, "*"); isPattern {
		return strings.HasPrefix(name, prefix)
	}
	return name == s.Name || slices.Contains(s.Aliases, name)
}

// isVerbatim reports whether any text is a value of the setting, also a blank one.
func (s *Setting) isVerbatim() bool {
	return s.IsIgnored || ((s.Kind == Text || s.Kind == Password) && s.Choices == nil)
}

// normal returns a value in the form that Config reads, or its fault.
func (s *Setting) normal(name, value string) (string, error) {
	if s.Refusal != "" {
		if given := strings.TrimSpace(value); given != "" && !strings.EqualFold(given, s.Default) {
			return "", errors.New(s.Refusal)
		}
		return s.Default, nil
	}
	if s.isVerbatim() {
		return value, nil
	}
	value = strings.TrimSpace(value)
	switch {
	case s.Kind == Boolean:
		return choose(value, []string{"true", "false"})
	case s.Kind == Integer:
		return s.normalInteger(name, value)
	case s.Choices == nil:
		return value, nil
	case s.Kind == List:
		items := splitList(value)
		errs := make([]error, len(items))
		for i := range items {
			items[i], errs[i] = choose(items[i], s.Choices)
		}
		return strings.Join(items, ","), errors.Join(errs...)
	}
	return choose(value, s.Choices)
}

func (s *Setting) normalInteger(name, value string) (string, error) {
	n, err := strconv.ParseInt(value, 10, 64)
	ok := err == nil
	switch {
	case ok:
	case strings.HasSuffix(name, ".ms"):
		n, ok = when.ParseMillis(value)
	case strings.HasSuffix(name, "bytes"):
		n, ok = text.ParseBytes(value)
	}
	switch {
	case !ok:
		return "", fmt.Errorf("%q is no whole number", text.Clip(value, 60))
	case n < s.Min:
		return "", fmt.Errorf("%d is below %d", n, s.Min)
	case s.Max != 0 && n > s.Max:
		return "", fmt.Errorf("%d is above %d", n, s.Max)
	}
	return strconv.FormatInt(n, 10), nil
}

func choose(value string, choices []string) (string, error) {
	for _, choice := range choices {
		if strings.EqualFold(value, choice) {
			return choice, nil
		}
	}
	return "", fmt.Errorf("%q is not supported: choose %s", text.Clip(value, 100), strings.Join(choices, " or "))
}

func splitList(value string) (items []string) {
	for item := range strings.SplitSeq(value, ",") {
		if trimmed := strings.TrimSpace(item); trimmed != "" {
			items = append(items, trimmed)
		}
	}
	return items
}
