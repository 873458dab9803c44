package schemas

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// Limits of a listing.
const (
	linesMax     = 2000
	lineBytesMax = 2000
	tokensMax    = 30_000
)

// listing is a highlighted text, or the difference between two.
type listing struct {
	Title string
	Links []web.Link
	Lines []line
	// Omitted is the number of lines beyond the limits.
	Omitted int

	tokens int
}

// line is a line of a listing. Change is "added", "removed", "gap" or empty. A removed line has the
// number that it had before.
type line struct {
	Number int
	Change string
	Tokens []token
}

func (l *listing) block() web.Block { return web.Custom{Template: "schema-listing", Data: l} }

func newListing(title string, v version) *listing {
	l := &listing{Title: title}
	for source := range strings.SplitSeq(readable(v), "\n") {
		l.add(len(l.Lines)+1, "", source)
	}
	return l
}

func (l *listing) add(number int, change, source string) {
	if len(l.Lines) >= linesMax || l.tokens >= tokensMax {
		l.Omitted++
		return
	}
	next := line{Number: number, Change: change}
	for t := range tokens(text.Clip(source, lineBytesMax)) {
		if t.Kind == "word" && !isKeyword(t.Text) {
			t.Kind = ""
		}
		if last := len(next.Tokens) - 1; last >= 0 && t.Kind == "" && next.Tokens[last].Kind == "" {
			next.Tokens[last].Text += t.Text
		} else {
			next.Tokens = append(next.Tokens, t)
		}
	}
	l.tokens += len(next.Tokens) + len(source[:min(len(source), lineBytesMax)])/20
	l.Lines = append(l.Lines, next)
}

// isKeyword reports whether a word is a number, or a keyword of JSON or Protobuf.
func isKeyword(word string) bool {
	return strings.IndexByte("-0123456789", word[0]) >= 0 || slices.Contains([]string{"true", "false", "null", "syntax", "edition", "package",
		"import", "option", "message", "enum", "oneof", "map", "repeated", "optional", "required", "reserved", "service", "rpc", "extend"}, word)
}

// newDiff returns the lines that differ, with those around them. Its time is O(n log n).
func newDiff(title string, old, next version) *listing {
	l := &listing{Title: title}
	var oldNumber, newNumber int
	for source := range strings.Lines(string(diff.Diff("", []byte(readable(old)+"\n"), "", []byte(readable(next)+"\n")))) {
		switch rest := strings.TrimSuffix(source[1:], "\n"); {
		case source[0] == '@':
			// This is its format.
			_, _ = fmt.Sscanf(source, "@@ -%d,%d +%d", &oldNumber, new(int), &newNumber)
			if newNumber > 1 {
				l.add(0, "gap", "⋯")
			}
		case newNumber == 0: // the heading
		case source[0] == '-':
			l.add(oldNumber, "removed", rest)
			oldNumber++
		case source[0] == '+':
			l.add(newNumber, "added", rest)
			newNumber++
		default:
			l.add(newNumber, "", rest)
			oldNumber++
			newNumber++
		}
	}
	return l
}
