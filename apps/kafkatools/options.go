package kafkatools

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// syntax has the options of a tool. Each string is a list of names with spaces between them.
type syntax struct {
	// switches take no value.
	switches string
	// values take the next argument, even if it looks like an option.
	values string
	// optional ones take the next argument unless it looks like an option.
	optional string
	// refused are Kafka's other options. They can make an abbreviation ambiguous.
	refused string
	// recent repeats the options that Kafka has added since 3.0. An abbreviation that was unique
	// without them still works, such as --partition for --partitions.
	recent string
	// aliases maps short and removed spellings to the names above.
	aliases map[string]string
}

// option is one occurrence of an option on the command line.
type option struct {
	name     string
	value    string
	hasValue bool
}

// options is a parsed command line.
type options struct {
	// given is in the order of the command line.
	given []option
	// words are the arguments that belong to no option. Most of Kafka's tools ignore them.
	words []string
	// err is the first mistake that a getter has found. A tool checks it before it acts. Kafka also
	// finds such mistakes only when it reads an option, which decides where it prints them.
	err error
}

func among(list, name string) bool {
	return slices.Contains(strings.Fields(list), name)
}

func looksLikeOption(arg string) bool {
	return strings.HasPrefix(arg, "-") && arg != "-" && arg != "--"
}

// parse reads a command line as the library jopt-simple does: an option has one dash or two, its
// name can be abbreviated, and its value follows "=" or is the next argument. Kafka 4.3 turns the
// library's abbreviations off, so they only make more command lines work.
func (s *syntax) parse(args []string) (*options, error) {
	o := &options{}
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		if arg == "--" {
			o.words = append(o.words, args...)
			break
		}
		if !looksLikeOption(arg) {
			o.words = append(o.words, arg)
			continue
		}
		typed, value, hasValue := strings.Cut(strings.TrimPrefix(arg[1:], "-"), "=")
		name, err := s.resolve(typed)
		if err != nil {
			return nil, err
		}
		needsValue := among(s.values, name)
		switch {
		case hasValue:
		case needsValue && len(args) == 0:
			return nil, usagef("Option %s requires an argument", name)
		case needsValue, among(s.optional, name) && len(args) > 0 && !looksLikeOption(args[0]):
			value, hasValue, args = args[0], true, args[1:]
		}
		o.given = append(o.given, option{name, value, hasValue})
	}
	return o, nil
}

// resolve returns the option that a name or an abbreviation stands for.
func (s *syntax) resolve(typed string) (string, error) {
	if name, ok := s.aliases[typed]; ok {
		typed = name
	}
	all := strings.Fields(strings.Join([]string{"help version", s.switches, s.values, s.optional, s.refused}, " "))
	matches := slices.DeleteFunc(all, func(name string) bool { return !strings.HasPrefix(name, typed) })
	switch {
	case slices.Contains(matches, typed):
		matches = []string{typed}
	case len(matches) > 1:
		matches = slices.DeleteFunc(matches, func(name string) bool { return among(s.recent, name) })
	case len(matches) == 0:
		for alias, name := range s.aliases {
			if strings.HasPrefix(alias, typed) {
				matches = append(matches, name)
			}
		}
	}
	switch {
	case len(matches) == 0 && typed != "" && strings.HasPrefix("zookeeper_connect", typed):
		return "", usagef("--zookeeper is not supported, since there is no ZooKeeper: use --bootstrap-server HOST:PORT with the broker's address")
	case len(matches) != 1:
		return "", usagef("%s is not a recognized option", typed)
	case among(s.refused, matches[0]):
		return "", usagef("--%s is not supported by this version of the tool, which is part of Troupe", matches[0])
	}
	return matches[0], nil
}

func (o *options) has(name string) bool {
	return slices.ContainsFunc(o.given, func(g option) bool { return g.name == name })
}

// present returns the named options that the command line has.
func (o *options) present(names string) []string {
	return slices.DeleteFunc(strings.Fields(names), func(name string) bool { return !o.has(name) })
}

// all returns the values of an option that can be repeated.
func (o *options) all(name string) (values []string) {
	for _, g := range o.given {
		if g.name == name && g.hasValue {
			values = append(values, g.value)
		}
	}
	return values
}

// value returns the value of an option that cannot be repeated. It is empty if there is none.
func (o *options) value(name string) string {
	values := o.all(name)
	if len(values) == 0 {
		return ""
	}
	if len(values) > 1 {
		o.fail(usagef("Found multiple arguments for option %s, but you asked for only one", name))
	}
	return values[0]
}

// integer returns the value of an option as a number of so many bits, or else absent.
func (o *options) integer(name string, bits int, absent int64) int64 {
	if !o.has(name) {
		return absent
	}
	value := o.value(name)
	n, err := strconv.ParseInt(value, 10, bits)
	if err != nil {
		o.fail(usagef("Cannot parse argument '%s' of option %s", value, name))
	}
	return n
}

// pairs returns the values of a repeated option with the form NAME=VALUE. The last one wins.
func (o *options) pairs(name string) map[string]string {
	pairs := map[string]string{}
	for _, pair := range o.all(name) {
		key, value, _ := strings.Cut(pair, "=")
		pairs[key] = value
	}
	return pairs
}

func (o *options) fail(err error) {
	o.err = cmp.Or(o.err, err)
}

// check notes a mistake unless ok is set.
func (o *options) check(ok bool, format string, args ...any) {
	if !ok {
		o.fail(usagef(format, args...))
	}
}

func (o *options) require(name string) {
	o.check(o.has(name), `Missing required argument "[%s]"`, name)
}

// exclude notes a mistake if one of names stands beside another option that is among others.
func (o *options) exclude(names, others string) {
	for _, name := range o.present(names) {
		for _, other := range o.present(others) {
			o.check(name == other, `Option "[%s]" can't be used with option "[%s]"`, name, other)
		}
	}
}

// action returns the one of some options that the command line must have.
func (o *options) action(names string) string {
	found := o.present(names)
	o.check(len(found) == 1, "Command must include exactly one action: --%s", strings.ReplaceAll(names, " ", ", --"))
	return strings.Join(found, " ")
}

// renamed returns the name under which the command line has an option that Kafka has renamed. It
// prints Kafka's notice, whose format takes both names, if that is the deprecated one.
func (v *invocation) renamed(deprecated, current, notice string) string {
	v.check(!v.has(deprecated) || !v.has(current), "Options --%s and --%s cannot be specified together.", deprecated, current)
	if !v.has(deprecated) {
		return current
	}
	if v.err == nil {
		v.printf(notice, deprecated, current)
	}
	return deprecated
}
