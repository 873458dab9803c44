package transform

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// pattern is a regular expression of Java.
type pattern struct {
	// whole matches a whole text, and first a part.
	whole, first *regexp.Regexp
}

func compilePattern(c connect.Config, setting string) (p pattern, err error) {
	expression, err := translatePattern(trimmed(c, setting))
	if err == nil {
		p.first, err = regexp.Compile(expression)
	}
	if err == nil {
		p.whole, err = regexp.Compile(`^(?:` + expression + `)$`)
	}
	if err != nil {
		return p, connect.Invalid(setting, "%v", err)
	}
	return p, nil
}

// Replacement compiles a regular expression and a replacement of Java, for regexp's ReplaceAll.
func Replacement(pattern, replacement string) (re *regexp.Regexp, template string, err error) {
	expression, err := translatePattern(pattern)
	if err == nil {
		re, err = regexp.Compile(expression)
	}
	if err == nil {
		template, err = translateReplacement(replacement, re)
	}
	return re, template, err
}

// translatePattern returns Go's form of an expression. It refuses what RE2 lacks or reads in
// another way.
func translatePattern(java string) (string, error) {
	var out strings.Builder
	isInClass := false
	for rest := java; rest != ""; {
		if feature := missingFeature(rest, isInClass); feature != "" {
			return "", fmt.Errorf("regular expressions here (RE2) have no %s", feature)
		}
		translated, length := rest[:1], 1
		switch {
		case rest[0] == '\\' && len(rest) > 1:
			translated, length = translateEscape(rest, isInClass)
		case rest[0] == '[' || rest[0] == ']':
			isInClass = rest[0] == '['
		}
		out.WriteString(translated)
		rest = rest[length:]
	}
	return out.String(), nil
}

// missingFeature names the feature with which the rest of an expression begins, if RE2 lacks it.
func missingFeature(rest string, isInClass bool) string {
	begins := func(prefixes string) bool {
		for prefix := range strings.FieldsSeq(prefixes) {
			if strings.HasPrefix(rest, prefix) {
				return true
			}
		}
		return false
	}
	switch {
	case begins(`\1 \2 \3 \4 \5 \6 \7 \8 \9 \k`):
		return "backreferences"
	case isInClass && begins("[ &&"):
		return "nested or intersected character classes"
	case isInClass:
	case begins("(?= (?!"):
		return "lookahead"
	case begins("(?<= (?<!"):
		return "lookbehind"
	case begins("(?>"):
		return "atomic groups"
	case begins("*+ ++ ?+ }+"):
		return "possessive quantifiers"
	case begins("(?U"):
		return "flag U"
	}
	return ""
}

// translateEscape returns Go's form of the escape at the beginning, and its length in Java's.
func translateEscape(rest string, isInClass bool) (translated string, length int) {
	switch rest[1] {
	case 'Q':
		quoted, _, _ := strings.Cut(rest[2:], `\E`)
		return regexp.QuoteMeta(quoted), min(len(rest), len(quoted)+4)
	case 'u':
		length = min(len(rest), 6)
		return `\x{` + rest[2:length] + `}`, length
	case 'p', 'P':
		name, _, isClosed := strings.Cut(rest, "}")
		if !isClosed || !strings.HasPrefix(name[2:], "{") {
			break
		}
		translated = name + "}"
		if strings.Contains(" Lower Upper Alpha Digit Alnum Punct Graph Print Blank Cntrl XDigit Space ASCII ", " "+name[3:]+" ") {
			translated = "[:" + strings.NewReplacer(`\p{`, "", `\P{`, "^").Replace(name[:3]) + strings.ToLower(name[3:]) + ":]"
			if !isInClass {
				translated = "[" + translated + "]"
			}
		}
		return translated, len(name) + 1
	}
	return rest[:2], 2
}

// rewriter replaces the texts that a pattern matches as a whole.
type rewriter struct {
	pattern
	// template is the replacement as regexp.Expand takes it.
	template string
}

func newRewriter(c connect.Config, patternSetting, replacementSetting string) (w rewriter, err error) {
	w.pattern, err = compilePattern(c, patternSetting)
	if err != nil {
		return w, err
	}
	w.template, err = translateReplacement(trimmed(c, replacementSetting), w.first)
	if err != nil {
		return w, connect.Invalid(replacementSetting, "%v", err)
	}
	return w, nil
}

// rewrite is Java's matches, followed by replaceFirst.
func (w rewriter) rewrite(text string) (result string, matches bool) {
	if !w.whole.MatchString(text) {
		return text, false
	}
	match := w.first.FindStringSubmatchIndex(text)
	return string(w.first.ExpandString([]byte(text[:match[0]]), w.template, text, match)) + text[match[1]:], true
}

// cached returns rewrite for texts that repeat, such as topics.
func (w rewriter) cached() *memo[string, string] {
	return newMemo(func(text string) (string, error) {
		text, _ = w.rewrite(text)
		return text, nil
	})
}

func translateReplacement(java string, re *regexp.Regexp) (string, error) {
	var out strings.Builder
	for java != "" {
		switch {
		case java == `\`:
			return "", errors.New("it ends in a backslash")
		case java[0] == '\\':
			out.WriteString(strings.ReplaceAll(java[1:2], "$", "$$"))
			java = java[2:]
		case java[0] == '$':
			group, length := groupReference(java[1:], re)
			if group < 0 || group > re.NumSubexp() {
				return "", fmt.Errorf("%s is no group of the regular expression, which has %d", java[:1+length], re.NumSubexp())
			}
			out.WriteString("${" + strconv.Itoa(group) + "}")
			java = java[1+length:]
		default:
			out.WriteByte(java[0])
			java = java[1:]
		}
	}
	return out.String(), nil
}

// groupReference reads what follows a $. A number has as many digits as make it that of a group.
func groupReference(rest string, re *regexp.Regexp) (group, length int) {
	if name, _, isClosed := strings.Cut(rest, "}"); isClosed && strings.HasPrefix(name, "{") {
		return re.SubexpIndex(name[1:]), len(name) + 1
	}
	for group = -1; length < len(rest) && '0' <= rest[length] && rest[length] <= '9'; length++ {
		longer := max(group, 0)*10 + int(rest[length]-'0')
		if length > 0 && longer > re.NumSubexp() {
			break
		}
		group = longer
	}
	return group, length
}
