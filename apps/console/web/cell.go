package web

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// Cell is a value in a table or among facts. Functions of this package make it, and its methods add
// to it.
type Cell struct {
	Text, URL string
	// Note stands below the text, and Hint appears on hovering.
	Note, Hint string
	Tone       Tone
	// Kind is "name", "badge", "muted", "time", "buttons" or "list"; empty: plain text.
	Kind string
	// Parts are the cells of a list, and Buttons those of the kind "buttons".
	Parts   []Cell
	Buttons []Link
	// Share is the length of a bar from 0 to 100, if HasBar is set.
	Share  int
	HasBar bool

	// order sorts before Text does. exact is the value of a number in an export.
	order    int64
	exact    string
	isNumber bool
}

// Text returns a cell with plain text.
func Text(s string) Cell { return Cell{Text: s} }

// Muted returns a cell with text of little importance.
func Muted(s string) Cell { return Cell{Text: s, Kind: "muted"} }

// Name returns a cell with an identifier, which leads to an address unless that is empty.
func Name(name, url string) Cell { return Cell{Text: name, URL: url, Kind: "name"} }

// Badge returns a cell with a state.
func Badge(s string, tone Tone) Cell { return Cell{Text: s, Tone: tone, Kind: "badge"} }

// None returns the cell for a value that is unknown or absent. It sorts below all numbers.
func None() Cell { return Cell{Text: "–", Kind: "muted", order: math.MinInt64, isNumber: true} }

func number(shown string, n int64) Cell {
	return Cell{Text: shown, order: n, exact: strconv.FormatInt(n, 10), isNumber: true}
}

// Count returns a cell with an exact amount or offset.
func Count[N text.Integer](n N) Cell { return number(text.Count(n), int64(n)) }

// Sum returns the text of a number from which parts may be missing.
func Sum[N text.Integer](n N, isPartial bool) string {
	switch {
	case !isPartial:
		return text.Count(n)
	case n == 0:
		return None().Text
	}
	return Count(n).Bound("≥").Text
}

// ID returns a cell with the number of a node, a partition or a producer.
func ID[N text.Integer](n N) Cell { return number(strconv.FormatInt(int64(n), 10), int64(n)) }

// Bytes returns a cell with a size. An export has the exact one.
func Bytes[N text.Integer](n N) Cell {
	c := number(text.Bytes(n), int64(n))
	c.Hint = text.Plural(n, "byte")
	return c
}

// Measure returns a cell with a measured value and the text for it, such as "1.5 KiB/s".
func Measure(value float64, shown string) Cell {
	order := int64(max(min(value*1000, 1<<62), -1<<62))
	return Cell{Text: shown, order: order, exact: strconv.FormatFloat(value, 'f', -1, 64), isNumber: true}
}

// Duration returns a cell with a duration. An export has its seconds.
func Duration(d time.Duration) Cell { return Measure(d.Seconds(), text.Duration(d)) }

// Time returns a cell with a time, which the browser shows in its own zone.
func Time(t time.Time) Cell {
	return Cell{Text: t.UTC().Format("2006-01-02T15:04:05.000Z"), Kind: "time", order: t.UnixMilli()}
}

// Buttons returns a cell with the actions of a row. An export leaves it empty.
func Buttons(links ...Link) Cell { return Cell{Kind: "buttons", Buttons: links} }

// Cells returns a cell with several names or badges.
func Cells(parts ...Cell) Cell {
	if len(parts) == 0 {
		return None()
	}
	texts := make([]string, len(parts))
	for i, p := range parts {
		texts[i] = p.Text
	}
	return Cell{Text: strings.Join(texts, ", "), Kind: "list", Parts: parts}
}

// To returns the cell as a link.
func (c Cell) To(url string) Cell {
	c.URL = url
	return c
}

// In returns the cell in a tone.
func (c Cell) In(tone Tone) Cell {
	c.Tone = tone
	return c
}

// WithNote returns the cell with a second line.
func (c Cell) WithNote(note string) Cell {
	c.Note = note
	return c
}

// WithBar returns the cell with a bar for a part of a whole.
func (c Cell) WithBar(part, whole float64) Cell {
	c.HasBar = true
	if whole > 0 {
		c.Share = int(math.Round(100 * min(max(part/whole, 0), 1)))
	}
	return c
}

// Bound returns the cell with a sign such as "≥" before its number, also in an export.
func (c Cell) Bound(sign string) Cell {
	c.Text = sign + " " + c.Text
	c.exact = sign + " " + c.exact
	return c
}

// SortedAs returns the cell with a rank, which sorts before its text does.
func (c Cell) SortedAs(rank int64) Cell {
	c.order = rank
	return c
}

// sortKey is the part of a cell by which it is sorted.
type sortKey struct {
	order int64
	text  string
}

func (a sortKey) compare(b sortKey) int {
	return cmp.Or(cmp.Compare(a.order, b.order), strings.Compare(a.text, b.text))
}
