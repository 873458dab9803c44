package manifest

import (
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// brokerSettings reads the settings of a topic or a group.
func brokerSettings(v value) Settings {
	s := Settings{}
	for _, e := range v.object().entries {
		if e.isSet() {
			s[e.key] = setting(e, brokerValue)
		}
	}
	if len(s) == 0 {
		return nil
	}
	return s
}

// setting joins the items of a list by commas.
func setting(v value, read func(value) string) Setting {
	var parts []string
	switch {
	case v.is(yaml.MappingNode):
		v.fail("%s has keys below it: write a setting's whole name in one line, and put JSON in quotes", v.label())
	case v.is(yaml.SequenceNode):
		for _, item := range v.list() {
			parts = append(parts, read(item))
		}
	default:
		parts = []string{read(v)}
	}
	return Setting{Place: v.place(), Value: strings.Join(parts, ",")}
}

// brokerValue returns numbers and booleans as a broker reads them.
func brokerValue(v value) string {
	typed := v.rendered()
	if b, ok := booleans[strings.ToLower(typed)]; ok && v.isPlain() {
		return strconv.FormatBool(b)
	}
	if v.isPlain() || (isFromHelm(typed) && !v.isExact()) {
		return wholeNumber(typed)
	}
	return typed
}

// connectorValue changes only Helm's numbers, since any text can be a name or a password.
func connectorValue(v value) string {
	typed := v.text()
	if isFromHelm(typed) && !v.isExact() {
		return wholeNumber(typed)
	}
	return typed
}
