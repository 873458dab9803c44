package mask

import (
	"slices"
	"strings"
	"unicode"
)

// segment is one name in the path to a value of a document.
type segment struct{ written, normal string }

func appendSegments(path []segment, name string) []segment {
	for part := range strings.SplitSeq(name, ".") {
		path = append(path, segment{part, normalize(part)})
	}
	return path
}

// matchWords returns how many leading segments of a field the name has as whole words. Flattening
// turns after.address.street into after_address_street, which a rule for address must cover.
func (s segment) matchWords(field []string) (n int) {
	if len(field) == 0 || !strings.Contains(s.normal, field[0]) {
		return 0
	}
	all := words(s.written)
	for i := 0; i < len(all) && n < len(field); i++ {
		rest, end := field[n], i
		for ; end < len(all) && strings.HasPrefix(rest, all[end]); end++ {
			rest = rest[len(all[end]):]
		}
		if rest == "" {
			n++
			i = end - 1
		}
	}
	return n
}

// shortFieldMax is the length up to which a field's name also occurs by chance, as id in paid.
const shortFieldMax = 3

// lookalikes are words that end with the name of a common field, and mean something else.
var lookalikes = []string{"voicemail"}

// matchFolded returns how many leading segments of a field the name has in the plural, or without
// a boundary between words. Databases fold userEmail to useremail or USEREMAIL.
func (s segment) matchFolded(field []string) (n int) {
	for rest := s.normal; n < len(field); n++ {
		before, after, found := cutName(rest, field[n])
		switch {
		case !found:
			return n
		case len(field[n]) <= shortFieldMax:
			if !slices.ContainsFunc(words(s.written), func(word string) bool { return isAtEdge(word, field[n]) }) {
				return n
			}
		case after == "ed", after == "" && slices.Contains(lookalikes, before+field[n]):
			return n
		}
		rest = after
	}
	return n
}

// cutName is strings.Cut that also finds salary in salaries.
func cutName(text, name string) (before, after string, found bool) {
	before, after, found = strings.Cut(text, name)
	if stem, isInflected := strings.CutSuffix(name, "y"); !found && isInflected {
		return strings.Cut(text, stem+"ies")
	}
	return before, after, found
}

// isAtEdge reports whether a word is the plural of a short name, or joins it to what may be
// another word.
func isAtEdge(word, name string) bool {
	const otherWordMin = 3
	singular := strings.TrimSuffix(word, "s")
	isJoined := strings.HasPrefix(word, name) || strings.HasSuffix(word, name) || strings.HasSuffix(singular, name)
	return word == name || singular == name || (isJoined && len(word) >= len(name)+otherWordMin)
}

// words splits a name such as after_customerSSNHash2, and returns its words in lower case.
func words(name string) (all []string) {
	for part := range strings.FieldsFuncSeq(name, func(r rune) bool { return !unicode.In(r, unicode.L, unicode.N) }) {
		letters, start := []rune(part), 0
		for i := 1; i <= len(letters); i++ {
			if i == len(letters) || beginsWord(letters[i-1], letters[i:]) {
				all = append(all, strings.ToLower(string(letters[start:i])))
				start = i
			}
		}
	}
	return all
}

func beginsWord(before rune, rest []rune) bool {
	if unicode.IsUpper(rest[0]) {
		return !unicode.IsUpper(before) || (len(rest) > 1 && unicode.IsLower(rest[1]))
	}
	return unicode.IsDigit(before) != unicode.IsDigit(rest[0])
}

func containsAny(name string, parts []string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(name, part) })
}
