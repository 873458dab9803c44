package files

import (
	"cmp"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// compareAge sorts older files first. Within one tick of the clock, a.log.2 is older than a.log.1.
func compareAge(a, b entry) int {
	number := func(name string) int {
		n, _ := strconv.ParseUint(strings.TrimPrefix(filepath.Ext(withoutWord(unpackedName(name))), "."), 10, 10)
		return int(n)
	}
	if a.modified != b.modified {
		return cmp.Compare(a.modified, b.modified)
	}
	return cmp.Or(number(b.name)-number(a.name), strings.Compare(a.name, b.name))
}

// compareTurns sorts rotated files before the others, and older ones before newer ones.
func compareTurns(a, b turn) int {
	switch {
	case a.isRotated() && b.isRotated():
		return cmp.Or(cmp.Compare(a.rank, b.rank), compareAge(a.entry, b.entry))
	case a.isRotated():
		return -1
	case b.isRotated():
		return 1
	}
	return compareAge(a.entry, b.entry)
}

// stamp has the numbers that a rotation has added to a name.
type stamp []int64

func stampOf(name, origin string) (s stamp) {
	extension := filepath.Ext(origin)
	added := strings.Replace(strings.TrimPrefix(unpackedName(name), strings.TrimSuffix(origin, extension)), extension, "", 1)
	for digits := range strings.FieldsFuncSeq(added, func(c rune) bool { return c < '0' || c > '9' }) {
		n, _ := strconv.ParseInt(digits, 10, 64) // the largest if it is too long
		s = append(s, n)
	}
	return s
}

func (s stamp) isCounter() bool { return len(s) == 1 && s[0] < 1000 }

// beginsWithYear is false for 20122024, which can begin with a day.
func (s stamp) beginsWithYear() bool {
	return len(s) > 0 && s[0] > 2012 && strconv.FormatInt(s[0], 10) >= "2013" && strconv.FormatInt(s[0], 10) < "2100"
}

// sortMissed takes the missed rotations of a family by age. It sorts them by their names if these
// are dates of one form, or count down from the name that the last followed file has got.
func (f family) sortMissed(missed []*track) {
	stamps, counters, areDates := map[*track]stamp{}, map[int64]*track{}, true
	for _, t := range missed {
		s := stampOf(t.name, f.origin)
		stamps[t] = s
		areDates = areDates && s.beginsWithYear() && len(unpackedName(t.name)) == len(unpackedName(missed[0].name))
		if s.isCounter() {
			counters[s[0]] = t
		}
	}
	if areDates {
		// A last number after a date can count in either direction.
		date := func(t *track) stamp {
			if s := stamps[t]; len(s) == 4 || len(s) == 2 && s[0] > 9999 {
				return s[:len(s)-1]
			}
			return stamps[t]
		}
		slices.SortStableFunc(missed, func(a, b *track) int { return slices.Compare(date(a), date(b)) })
	} else if last := stampOf(f.last.name, f.origin); last.isCounter() {
		steps := map[*track]int64{}
		for n := last[0] - 1; counters[n] != nil; n-- {
			steps[counters[n]] = last[0] - n
		}
		slices.SortStableFunc(missed, func(a, b *track) int { return cmp.Compare(steps[a], steps[b]) })
	}
}

// rankAdded ranks the new tracks after the known ones of their families, and the file that has the
// family's name after them.
func (m *matching) rankAdded(rotated families) {
	missed, next := map[string][]*track{}, map[string]int64{}
	for _, t := range m.added {
		if t.isRotated() {
			missed[t.origin] = append(missed[t.origin], t)
		}
	}
	for _, ofStem := range rotated {
		for _, f := range ofStem {
			f.sortMissed(missed[f.origin])
			next[f.origin] = f.rank + 1
			for _, t := range missed[f.origin] {
				t.rank = next[f.origin]
				next[f.origin]++
			}
		}
	}
	for _, t := range m.added {
		if !t.isRotated() {
			t.rank = max(next[t.origin], t.modified)
		}
	}
}
