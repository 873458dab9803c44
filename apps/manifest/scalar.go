package manifest

import (
	"encoding/base64"
	"math"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

var (
	// placeholder matches a variable that Helm, Jinja, a shell or Kustomize should have replaced.
	placeholder = pattern(`\{\{.*\}\}|\$\{.*\}|\$\(\w+\)|^\$[A-Z_]{4,}$|^<[\w -]+>$`)
	// helmNumber matches the form in which Go's templates print a million or more.
	helmNumber = pattern(`^-?[1-9](\.\d+)?e\+(0[6-9]|1[0-8])$`)
	// yamlNumber matches other spellings of whole numbers that Kubernetes accepts.
	yamlNumber = pattern(`^-?[1-9]\d*((_\d+)+|\.0|(\.\d+)?[eE]\+?\d+)$`)

	booleans = map[string]bool{"true": true, "yes": true, "on": true, "false": false, "no": false, "off": false}
)

// isPlain reports whether a value has neither quotes nor a tag.
func (v value) isPlain() bool { return v.is(yaml.ScalarNode) && v.node.Style == 0 }

// isExact reports whether a tag such as !!str asks for the text without any interpretation.
func (v value) isExact() bool { return v.node != nil && v.node.Style&yaml.TaggedStyle != 0 }

// raw returns the text of a scalar, and reports no error.
func (v value) raw() string {
	if v.isEmpty() {
		return ""
	}
	return v.node.Value
}

// text returns a scalar as it is typed.
func (v value) text() string {
	switch {
	case !v.isSet():
	case v.isBlank():
		v.fail("%s has no value: write one, or remove the line", v.label())
	case !v.is(yaml.ScalarNode):
		v.fail("%s must be a single value: put it in quotes if it is one", v.label())
	case v.node.Tag == "!!binary":
		decoded, err := base64.StdEncoding.DecodeString(v.node.Value)
		if err != nil {
			v.fail("%s is not base64", v.label())
		}
		return string(decoded)
	case v.isExact() && !strings.Contains(" !!str !!int !!float !!bool ", " "+v.node.Tag+" "):
		v.fail("%s begins with ! and needs quotes", v.label())
	default:
		return v.node.Value
	}
	return ""
}

// rendered returns a text that has no placeholder.
func (v value) rendered() string {
	typed := v.text()
	if strings.ContainsAny(typed, "{$<") && !v.isExact() && placeholder().MatchString(typed) {
		v.fail(unrendered)
		return ""
	}
	return typed
}

// name returns a rendered text that is not empty.
func (v value) name() string {
	if v.is(yaml.ScalarNode) && !v.isEmpty() && v.node.Value == "" {
		v.fail("%s is empty", v.label())
	}
	return v.rendered()
}

// word returns the choice that a value spells in any case, with or without separators.
func (v value) word(choices ...string) string { return v.choose(v.name(), choices) }

func (v value) choose(typed string, choices []string) string {
	folded := fold(typed)
	for _, choice := range choices {
		if fold(choice) == folded {
			return choice
		}
	}
	if typed != "" {
		v.fail("%s cannot be %.60q: %s", v.label(), typed, suggest(typed, choices))
	}
	return ""
}

// filled returns the items of a list that must have some if it is set.
func (v value) filled() []value {
	items := v.list()
	if v.isSet() && len(items) == 0 {
		v.fail("%s is empty", v.label())
	}
	for _, item := range items {
		if !item.isSet() {
			item.fail("%s has the item null: put it in quotes if it is a name", v.label())
		}
	}
	return items
}

// words returns the choices in a list or between commas, each once and in the order of choices.
func (v value) words(choices ...string) (chosen []string) {
	found := map[string]bool{}
	for _, item := range v.filled() {
		for typed := range strings.SplitSeq(item.name(), ",") {
			found[item.choose(typed, choices)] = true
		}
	}
	for _, choice := range choices {
		if found[choice] {
			chosen = append(chosen, choice)
		}
	}
	return chosen
}

func (v value) boolean() *bool {
	typed := v.name()
	if b, ok := booleans[strings.ToLower(typed)]; ok {
		return &b
	}
	if typed != "" {
		v.fail("%s cannot be %.60q: write true or false", v.label(), typed)
	}
	return nil
}

func (v value) isTrue() bool {
	b := v.boolean()
	return b != nil && *b
}

// count returns a number from 1 to most. Kafka's -1 for a default is returned as 0.
func (v value) count(most int) int {
	typed := v.name()
	n, err := strconv.Atoi(wholeNumber(strings.TrimSpace(typed)))
	switch {
	case typed == "" || n == -1:
	case err != nil || n < 1 || n > most:
		v.fail("%s cannot be %.60q: write a whole number from 1 to %d", v.label(), typed, most)
	case v.isPlain() && typed[0] == '0' && n > 9:
		v.fail("%s begins with 0, which Helm and Kubernetes read as octal: remove the 0", v.label())
	default:
		return n
	}
	return 0
}

// isFromHelm reports whether a text is a whole number that has passed through a float64.
func isFromHelm(typed string) bool {
	return typed == "9223372036854776000" || typed == "9223372036854775808" || helmNumber().MatchString(typed)
}

// wholeNumber returns the digits of a whole number in another spelling, and any other text as it
// is. The largest int64, which Kafka uses for "never", comes back from its rounding.
func wholeNumber(typed string) string {
	if len(typed) < 19 && !strings.ContainsAny(typed, "_.eE") { // spares most values the patterns
		return typed
	}
	if !isFromHelm(typed) && !yamlNumber().MatchString(typed) {
		return typed
	}
	digits := strings.TrimSuffix(strings.ReplaceAll(typed, "_", ""), ".0")
	if _, err := strconv.ParseInt(digits, 10, 64); err == nil {
		return digits
	}
	switch n, _ := strconv.ParseFloat(digits, 64); {
	case n == 1<<63:
		return strconv.FormatInt(math.MaxInt64, 10)
	case n == math.Trunc(n) && math.Abs(n) < 1<<63:
		return strconv.FormatFloat(n, 'f', -1, 64)
	}
	return typed
}
