// Package datepattern writes and reads times by Java's date patterns, such as "yyyy-MM-dd'T'HH".
// Names are English. It is no stable API.
package datepattern

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Pattern is a parsed pattern. It is safe for concurrent use.
type Pattern struct {
	parts  []part
	isJoda bool
	// unreadable is the error of each Read, if there is one.
	unreadable error
}

// part is a run of one letter, or a literal if letter is 0.
type part struct {
	letter  byte
	width   int
	literal string
}

// Parse parses a pattern of SimpleDateFormat, in which Y and w count weeks as the US do.
func Parse(pattern string) (*Pattern, error) { return parse(pattern, "yYMLdDEuwaHkKhmsSzZX", false) }

// ParseJoda parses a pattern of Joda-Time, in which Y is the year of the era, x and w count ISO
// weeks, e is the day of the week, and ZZ is an offset with a colon.
func ParseJoda(pattern string) (*Pattern, error) { return parse(pattern, "yYxMdDEewaHkKhmsSzZ", true) }

func parse(pattern, letters string, isJoda bool) (*Pattern, error) {
	const lengthMax = 1000
	if len(pattern) > lengthMax {
		return nil, fmt.Errorf("the pattern has more than %d bytes", lengthMax)
	}
	p := &Pattern{isJoda: isJoda}
	isQuoted := false
	for pattern != "" {
		c, n := pattern[0], 1
		switch {
		case strings.HasPrefix(pattern, "''"):
			p.addLiteral("'")
			n = 2
		case c == '\'':
			isQuoted = !isQuoted
		case isQuoted || !isLetter(c):
			p.addLiteral(pattern[:1])
		case strings.IndexByte(letters, c) < 0:
			return nil, fmt.Errorf("the pattern letter %c is not supported: use one of %s, and put text in single quotes", c, letters)
		default:
			n = len(pattern) - len(strings.TrimLeft(pattern, pattern[:1]))
			p.parts = append(p.parts, part{letter: c, width: n})
		}
		pattern = pattern[n:]
	}
	if isQuoted {
		return nil, errors.New("a single quote of the pattern is not closed")
	}
	p.unreadable = p.checkReadable()
	return p, nil
}

func isLetter(c byte) bool { return 'a' <= c|0x20 && c|0x20 <= 'z' }

func (p *Pattern) addLiteral(text string) {
	if len(p.parts) == 0 || p.parts[len(p.parts)-1].letter != 0 {
		p.parts = append(p.parts, part{})
	}
	p.parts[len(p.parts)-1].literal += text
}

// Append appends a time, as it is in its own location. S is the fraction of a second, except that
// SimpleDateFormat's S and SS count milliseconds.
func (p *Pattern) Append(dst []byte, t time.Time) []byte {
	for _, f := range p.parts {
		layout := p.layout(f)
		switch {
		case f.letter == 0:
			dst = append(dst, f.literal...)
		case layout != "":
			dst = t.AppendFormat(dst, layout)
		case f.letter == 'Z':
			dst = append(dst, t.Location().String()...)
		case f.letter == 'S' && (p.isJoda || f.width > 3):
			dst = appendNumber(dst, t.Nanosecond(), 9)
			dst = append(dst, strings.Repeat("0", max(0, f.width-9))...)[:len(dst)-9+f.width]
		case f.width == 2 && strings.IndexByte("yYx", f.letter) >= 0:
			dst = appendNumber(dst, p.number(f.letter, t)%100, 2)
		default:
			dst = appendNumber(dst, p.number(f.letter, t), f.width)
		}
	}
	return dst
}

// layout returns Go's layout for a part that is a name or an offset.
func (p *Pattern) layout(f part) string {
	byWidth := func(layouts ...string) string { return layouts[min(f.width, len(layouts))-1] }
	switch f.letter {
	case 'M', 'L':
		return byWidth("", "", "Jan", "January")
	case 'E':
		return byWidth("Mon", "Mon", "Mon", "Monday")
	case 'a':
		return "PM"
	case 'z':
		return "MST"
	case 'X':
		return byWidth("Z07", "Z0700", "Z07:00")
	case 'Z':
		if p.isJoda {
			return byWidth("-0700", "-07:00", "")
		}
		return "-0700"
	}
	return ""
}

func (p *Pattern) number(letter byte, t time.Time) int {
	switch letter {
	case 'M', 'L':
		return int(t.Month())
	case 'd':
		return t.Day()
	case 'D':
		return t.YearDay()
	case 'u', 'e':
		return (int(t.Weekday())+6)%7 + 1
	case 'H':
		return t.Hour()
	case 'k':
		return (t.Hour()+23)%24 + 1
	case 'K':
		return t.Hour() % 12
	case 'h':
		return (t.Hour()+11)%12 + 1
	case 'm':
		return t.Minute()
	case 's':
		return t.Second()
	case 'S':
		return t.Nanosecond() / 1e6
	}
	if letter == 'y' || letter == 'Y' && p.isJoda {
		return t.Year()
	}
	year, week := t.ISOWeek()
	if !p.isJoda {
		saturday := t.AddDate(0, 0, int(time.Saturday-t.Weekday()))
		year, week = saturday.Year(), (saturday.YearDay()+6)/7
	}
	if letter == 'w' {
		return week
	}
	return year
}

func appendNumber(dst []byte, n, width int) []byte {
	if n < 0 {
		return appendNumber(append(dst, '-'), -n, width)
	}
	var buffer [20]byte
	digits := strconv.AppendInt(buffer[:0], int64(n), 10)
	for range width - len(digits) {
		dst = append(dst, '0')
	}
	return append(dst, digits...)
}
