package jsonschema

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// translator rewrites a pattern of ECMAScript, with the usual additions of Java, in Go's syntax.
//
// Go's parser knows no lookaround, no backreference and no count above 1,000. The marked text has
// a named group in place of each, which newTerm reads.
type translator struct {
	rest   string
	pieces []piece
	// atom is the piece at which the last atom starts, and open has those of the open groups.
	atom int
	open []int
	// groups has the names of the capturing groups, or empty strings.
	groups            []string
	needsBacktracking bool
	// folds is set if the pattern has flags, and wideRanges counts the ranges that end beyond ASCII.
	folds      bool
	wideRanges int
}

// piece is a part of the translation.
type piece struct{ plain, marked string }

// The insides of the classes \s and \S of ECMAScript, which has more spaces than Go.
const (
	spaces    = `\t-\r \xa0\x{1680}\x{2000}-\x{200a}\x{2028}\x{2029}\x{202f}\x{205f}\x{3000}\x{feff}`
	nonSpaces = `\x00-\x08\x0e-\x1f!-\x9f\xa1-\x{167f}\x{1681}-\x{1fff}\x{200b}-\x{2027}\x{202a}-\x{202e}\x{2030}-\x{205e}` +
		`\x{2060}-\x{2fff}\x{3001}-\x{fefe}\x{ff00}-\x{10ffff}`
)

func (t *translator) text(marked bool) string {
	var b strings.Builder
	for _, p := range t.pieces {
		if marked {
			b.WriteString(p.marked)
		} else {
			b.WriteString(p.plain)
		}
	}
	return b.String()
}

// foldingCost returns bytes that stand for the time in which Go folds ranges, letter by letter.
func (t *translator) foldingCost() int {
	if !t.folds {
		return 0
	}
	return min(t.wideRanges, 1024) * 32 * classBytes
}

func (t *translator) add(text string) { t.pieces = append(t.pieces, piece{text, text}) }

// skip consumes a prefix, and reports whether it was there.
func (t *translator) skip(prefix string) (found bool) {
	t.rest, found = strings.CutPrefix(t.rest, prefix)
	return found
}

// until consumes a short text and the delimiter after it.
func (t *translator) until(delimiter string) (text string, found bool) {
	text, _, found = strings.Cut(t.rest[:min(len(t.rest), 80)], delimiter)
	if found {
		t.rest = t.rest[len(text)+len(delimiter):]
	}
	return text, found
}

func (t *translator) next() rune {
	r, size := utf8.DecodeRuneInString(t.rest)
	t.rest = t.rest[size:]
	return r
}

func (t *translator) translate() error {
	t.atom = -1
	for t.rest != "" {
		if found, err := t.quantifier(); err != nil {
			return err
		} else if found {
			continue
		}
		t.atom = len(t.pieces)
		switch r := t.next(); r {
		case '(':
			t.open = append(t.open, t.atom)
			t.group()
			t.atom = -1
		case ')':
			if len(t.open) == 0 {
				return errors.New("unexpected )")
			}
			t.atom = t.open[len(t.open)-1]
			t.open = t.open[:len(t.open)-1]
			t.add(")")
		case '|':
			t.add("|")
			t.atom = -1
		case '[':
			t.add(t.class())
		case '\\':
			if t.rest == "" {
				return errors.New("trailing backslash")
			}
			t.escapeOutsideClass()
		case '^', '$', '.':
			t.add(string(r))
		default:
			t.add(literal(r))
		}
	}
	return nil
}

func literal(r rune) string {
	if r < utf8.RuneSelf && (isLetter(byte(r)) || isDigit(byte(r))) {
		return string(r)
	}
	return fmt.Sprintf(`\x{%x}`, r)
}

// quantifier translates a quantifier, if one is next. A possessive one counts as greedy.
func (t *translator) quantifier() (found bool, err error) {
	before := t.rest
	count, found := t.count()
	if !found {
		t.rest = before
		return false, nil
	}
	if t.atom < 0 || count.min > count.max {
		return true, fmt.Errorf("invalid repetition %s", before[:len(before)-len(t.rest)])
	}
	plain, mark := fmt.Sprintf("{%d,%d}", count.min, count.max), markGreedy
	if count.max == unlimited {
		plain = fmt.Sprintf("{%d,}", count.min)
	}
	if t.skip("?") {
		mark = markLazy
	} else {
		t.skip("+")
	}
	first := &t.pieces[t.atom]
	first.marked = fmt.Sprintf("(?P<%s_%d_%d>%s", mark, count.min, count.max, first.marked)
	t.pieces = append(t.pieces, piece{plain, ")"})
	t.atom = -1
	return true, nil
}

func (t *translator) count() (count limits, found bool) {
	switch t.next() {
	case '*':
		return limits{0, unlimited}, true
	case '+':
		return limits{1, unlimited}, true
	case '?':
		return limits{0, 1}, true
	case '{':
		text, closed := t.until("}")
		low, high, isRange := strings.Cut(text, ",")
		if !isRange {
			high = low
		} else if high == "" {
			high = strconv.Itoa(unlimited)
		}
		least, lowErr := strconv.ParseUint(low, 10, 31)
		most, highErr := strconv.ParseUint(high, 10, 31)
		return limits{int(least), int(most)}, closed && lowErr == nil && highErr == nil
	}
	return limits{}, false
}

// group translates what follows an opening parenthesis. An atomic group counts as a plain one.
func (t *translator) group() {
	for _, look := range [][2]string{{"?=", markAhead}, {"?!", markNotAhead}, {"?<=", markBehind}, {"?<!", markNotBehind}} {
		if t.skip(look[0]) {
			t.needsBacktracking = true
			t.add("(?P<" + look[1] + ">")
			return
		}
	}
	name := ""
	switch {
	case t.skip("?:") || t.skip("?>"):
		t.add("(?:")
		return
	case t.skip("?<") || t.skip("?P<"):
		name, _ = t.until(">")
	case t.skip("?"):
		flags := t.rest[:len(t.rest)-len(strings.TrimLeft(t.rest, "imsu-"))]
		t.skip(flags)
		t.folds = true
		t.add("(?" + strings.ReplaceAll(flags, "u", ""))
		if !strings.HasPrefix(t.rest, ")") {
			t.add(string(t.next()))
		}
		return
	}
	t.groups = append(t.groups, name)
	t.pieces = append(t.pieces, piece{"(?:", fmt.Sprintf("(?P<%s_%d>", markGroup, len(t.groups))})
}

func (t *translator) escapeOutsideClass() {
	group := 0
	switch b := t.rest[0]; {
	case b >= '1' && b <= '9':
		group = int(t.next() - '0')
	case t.skip("k<"):
		name, _ := t.until(">")
		group = slices.Index(t.groups[:min(len(t.groups), groupsMax)], name) + 1
	case strings.IndexByte("bBAzZ", b) >= 0:
		t.add(`\` + strings.ReplaceAll(string(t.next()), "Z", "z"))
		return
	case t.skip("Q"):
		var quoted string
		quoted, t.rest, _ = strings.Cut(t.rest, `\E`)
		t.atom = -1
		for _, r := range quoted {
			t.atom = len(t.pieces)
			t.add(literal(r))
		}
		return
	default:
		if r, set := t.escape(); set != "" {
			t.add("[" + set + "]")
		} else {
			t.add(literal(r))
		}
		return
	}
	t.needsBacktracking = true
	t.add(fmt.Sprintf("(?P<%s_%d>)", markReference, group))
}

// escape returns the character after a backslash, or the inside of a class.
func (t *translator) escape() (r rune, set string) {
	r = t.next()
	switch r {
	case 'd', 'D', 'w', 'W':
		return 0, `\` + string(r)
	case 's':
		return 0, spaces
	case 'S':
		t.wideRanges++
		return 0, nonSpaces
	case 'h':
		return 0, `\t\p{Zs}`
	case 'p', 'P':
		return 0, t.property(r == 'P')
	case 'c':
		return t.next() % 32, ""
	case 'x':
		return t.hexadecimal(r, 2), ""
	case 'u':
		r = t.hexadecimal(r, 4)
		if pair := utf16.DecodeRune(r, codeUnit([]byte(t.rest[:min(len(t.rest), 6)]))); pair != utf8.RuneError {
			t.rest = t.rest[6:]
			return pair, ""
		}
	default:
		if i := strings.IndexRune("0abtnvfre", r); i >= 0 {
			return rune("\x00\a\b\t\n\v\f\r\x1b"[i]), ""
		}
	}
	return r, ""
}

// hexadecimal consumes a number in braces or of some digits. Without one, the escape is its letter.
func (t *translator) hexadecimal(letter rune, digits int) rune {
	before := t.rest
	text := t.rest[:min(len(t.rest), digits)]
	if t.skip("{") {
		text, _ = t.until("}")
	} else {
		t.skip(text)
	}
	n, err := strconv.ParseUint(text, 16, 31)
	if err != nil {
		t.rest = before
		return letter
	}
	return rune(n)
}

// property translates the name after \p or \P.
func (t *translator) property(negated bool) string {
	name := ""
	if t.skip("{") {
		name, _ = t.until("}")
	} else {
		name = string(t.next())
	}
	name = strings.TrimPrefix(name[strings.IndexByte(name, '=')+1:], "Is")
	switch name {
	case "Alphabetic":
		name = "L"
	case "digit":
		name = "Nd"
	}
	if negated {
		name = "^" + name
	}
	switch posix := strings.ToLower(name); strings.TrimPrefix(posix, "^") {
	case "alnum", "alpha", "ascii", "blank", "cntrl", "digit", "graph", "lower", "print", "punct", "space", "upper", "xdigit":
		return "[:" + posix + ":]"
	}
	return `\p{` + name + "}"
}

// class translates what follows an opening bracket.
func (t *translator) class() string {
	switch {
	case t.skip("]"):
		return `[^\x00-` + literal(unicode.MaxRune) + "]"
	case t.skip("^]"):
		return `(?s:.)`
	}
	class := []byte("[")
	if t.skip("^") {
		class = append(class, '^')
	}
	for t.rest != "" {
		if t.skip("]") {
			return string(class) + "]"
		}
		member, isSet := t.member()
		class = append(class, member...)
		if !isSet && len(t.rest) > 1 && !strings.HasPrefix(t.rest, "-]") && t.skip("-") {
			member, isSet = t.member()
			if isSet {
				class = append(class, '\\')
			}
			class = append(append(class, '-'), member...)
			if len(member) > len(`\x{ff}`) {
				t.wideRanges++
			}
		}
	}
	return string(class)
}

// member translates a character or a set in a class.
func (t *translator) member() (text string, isSet bool) {
	r := t.next()
	if r == '\\' {
		r, text = t.escape()
	}
	if text != "" {
		return text, true
	}
	return literal(r), false
}
