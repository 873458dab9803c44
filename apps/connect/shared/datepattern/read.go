package datepattern

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// reading has the unread text, and the fields that are read.
type reading struct {
	rest                 string
	year, month, day     int
	yearDay              int
	hour, minute, second int
	nanos                int
	hasHour, hasHalfDay  bool
	isAfternoon          bool
	// zone is nil unless the text has one.
	zone *time.Location
}

// Read reads a time, which is in a location unless the text has an offset. Missing fields are those
// of 1970-01-01, and Y is the year. Like Java, it ignores smaller units after the pattern's end.
// Unlike Java, it refuses days that do not exist, and further text that could change the hour.
func (p *Pattern) Read(text string, location *time.Location) (time.Time, error) {
	if p.unreadable != nil {
		return time.Time{}, p.unreadable
	}
	r := reading{rest: strings.TrimSpace(text), year: 1970, month: 1, day: 1}
	length := len(r.rest)
	for i, f := range p.parts {
		at := length - len(r.rest) + 1
		isAdjacent := i+1 < len(p.parts) && p.parts[i+1].letter != 0 && p.layout(p.parts[i+1]) == ""
		if !r.part(p, f, isAdjacent) {
			return time.Time{}, fmt.Errorf("it does not fit %q at byte %d", f.literal+strings.Repeat(string(f.letter), f.width), at)
		}
	}
	sign := strings.IndexAny(r.rest, "+-")
	if r.hasHour && r.zone == nil && sign >= 0 && strings.Trim(r.rest[sign+1:], "0:") != "" {
		return time.Time{}, errors.New("it has an offset that the pattern lacks: add XXX")
	}
	if r.hasHour && r.zone == nil {
		r.rest = strings.TrimLeft(r.rest, "0123456789:., ")
		if r.rest != "" && (!r.offset() || r.rest != "") {
			return time.Time{}, errors.New("it has text after the time that the pattern lacks: add a for AM and PM, or z for a zone")
		}
	}
	return r.time(location)
}

// checkReadable refuses a pattern that has a letter in the wrong case, and would read wrong times.
func (p *Pattern) checkReadable() error {
	var n [256]int
	for _, f := range p.parts {
		n[f.letter]++
	}
	months, hours := n['M']+n['L'], n['H']+n['k']+n['h']+n['K']
	switch {
	case n['D'] > 0 && months > 0:
		return errors.New("the pattern's D is the day of the year: write dd")
	case n['m'] > 1 || n['m'] > 0 && hours == 0 && n['y']+n['Y']+n['d'] > 0:
		return errors.New("the pattern's m is the minute: write MM for the month")
	case hours > 0 && n['m'] == 0 && (months > 1 || months == 1 && n['d'] == 0):
		return errors.New("the pattern's M is the month: write mm for the minute")
	case n['S'] > 0 && n['s'] == 0:
		return errors.New("the pattern's S is the fraction: write ss for the second")
	}
	return nil
}

func (r *reading) time(location *time.Location) (time.Time, error) {
	if r.zone != nil {
		location = r.zone
	}
	switch {
	case r.isAfternoon && r.hour < 12:
		r.hour += 12
	case r.hasHalfDay && !r.isAfternoon && r.hour == 12:
		r.hour = 0
	}
	date := time.Date(r.year, time.Month(r.month), r.day, 0, 0, 0, 0, time.UTC)
	if r.yearDay != 0 {
		date = time.Date(r.year, 1, r.yearDay, 0, 0, 0, 0, time.UTC)
	}
	if date.Year() != r.year || r.yearDay == 0 && date.Day() != r.day {
		return time.Time{}, errors.New("there is no such day")
	}
	return time.Date(r.year, date.Month(), date.Day(), r.hour, r.minute, r.second, r.nanos, location), nil
}

// part reads one part. A number that another follows directly has exactly its width.
func (r *reading) part(p *Pattern, f part, isAdjacent bool) bool {
	switch {
	case f.letter == 0:
		return r.skip(f.literal)
	case f.letter == 'z' || f.letter == 'Z' || f.letter == 'X':
		return r.offset()
	case f.letter == 'a':
		r.hasHalfDay = true
		r.isAfternoon = r.skip("PM")
		return r.isAfternoon || r.skip("AM")
	case f.letter == 'E':
		return r.name(7, func(i int) string { return time.Weekday(i - 1).String() }) > 0
	case p.layout(f) != "":
		r.month = r.name(12, func(i int) string { return time.Month(i).String() })
		return r.month > 0
	}
	limit := 9
	if isAdjacent {
		limit = min(f.width, limit)
	}
	r.rest = strings.TrimLeft(r.rest, " ")
	n, digits := r.number(limit)
	if f.letter == 'S' {
		if !p.isJoda && f.width < 3 {
			digits = max(digits, 3*min(digits, 1))
		}
		for range 9 - digits {
			n *= 10
		}
	}
	return digits > 0 && (!isAdjacent || digits >= limit) && r.set(f, n, digits)
}

func (r *reading) set(f part, n, digits int) bool {
	store := func(field *int, low, high int) bool {
		*field = n
		return low <= n && n <= high
	}
	switch f.letter {
	case 'y', 'Y':
		if f.width <= 2 && digits == 2 { // Java takes the year from 80 years ago to 20 years ahead
			first := time.Now().Year() - 80
			n = first + (n-first%100+100)%100
		}
		return store(&r.year, 0, 999999) && (f.width <= 2 || digits > 2)
	case 'M', 'L':
		return store(&r.month, 1, 12)
	case 'd':
		return store(&r.day, 1, 31)
	case 'D':
		return store(&r.yearDay, 1, 366)
	case 'H', 'k', 'h', 'K':
		r.hasHour = true
		if f.letter == 'k' && n == 24 {
			n = 0
		}
		return store(&r.hour, 0, 23)
	case 'm':
		return store(&r.minute, 0, 59)
	case 's':
		return store(&r.second, 0, 60)
	case 'S':
		return store(&r.nanos, 0, 1e9)
	}
	return f.letter == 'u' || f.letter == 'e' // weeks cannot be read
}

func (r *reading) skip(literal string) bool {
	has := len(r.rest) >= len(literal) && strings.EqualFold(r.rest[:len(literal)], literal)
	if has {
		r.rest = r.rest[len(literal):]
	}
	return has
}

// name reads a name or its first three letters, and returns its number from 1, or 0.
func (r *reading) name(count int, name func(int) string) int {
	for i := 1; i <= count; i++ {
		if r.skip(name(i)) || r.skip(name(i)[:3]) {
			return i
		}
	}
	return 0
}

func (r *reading) number(limit int) (n, digits int) {
	digits = min(limit, len(r.rest)-len(strings.TrimLeft(r.rest, "0123456789")))
	n, _ = strconv.Atoi(r.rest[:digits])
	r.rest = r.rest[digits:]
	return n, digits
}

// offset reads Z, UTC, GMT or an offset. Other abbreviations are ambiguous.
func (r *reading) offset() bool {
	isNamed := r.skip("UTC") || r.skip("GMT") || r.skip("Z")
	r.zone = time.UTC
	sign := 1
	if r.skip("-") {
		sign = -1
	} else if !r.skip("+") {
		return isNamed
	}
	hours, digits := r.number(2)
	r.skip(":")
	minutes, _ := r.number(2)
	r.zone = time.FixedZone("", sign*(hours*3600+minutes*60))
	return digits > 0 && hours < 24 && minutes < 60
}
