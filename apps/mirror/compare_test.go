package mirror

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// logOf returns the records of a text. Each letter is a record, a dot is one that compaction has
// removed, and a blank ends a batch.
func logOf(text string) (all []mirroring.Digest, end int64) {
	for batch := range strings.FieldsSeq(text) {
		for i, letter := range []byte(batch) {
			if letter != '.' {
				all = append(all, mirroring.Digest{Offset: end + int64(i), Hash: uint64(letter), BatchEnd: end + int64(len(batch))})
			}
		}
		end += int64(len(batch))
	}
	return all, end
}

func reading(log []mirroring.Digest, from, to int64) digests {
	log = slices.DeleteFunc(slices.Clone(log), func(d mirroring.Digest) bool { return d.Offset < from || d.Offset >= to })
	return func() (d *mirroring.Digest, _ error) {
		if len(log) > 0 {
			d, log = &log[0], log[1:]
		}
		return d, nil
	}
}

func TestTwoLogsAreCompared(t *testing.T) {
	for _, one := range []struct {
		here, source string
		want         comparison
	}{
		{"", "", comparison{firstUnmatched: -1, different: -1, commonEnd: -1, lastHere: -1}},
		{"ab c", "ab c", comparison{equal: 3, firstUnmatched: -1, different: -1, commonEnd: 3, lastHere: 2}},
		{"a. c d", ".b c .", comparison{equal: 1, onlyHere: 2, onlyAtSource: 1, firstUnmatched: 0, different: -1, commonEnd: 3, lastHere: 3}},
		{"ab cd e", "ab cx e", comparison{equal: 3, firstUnmatched: -1, different: 3, commonEnd: 2, lastHere: 3}},
		{"ab c", "a bc", comparison{firstUnmatched: -1, different: 0, commonEnd: -1, lastHere: 0}},
	} {
		here, _ := logOf(one.here)
		source, _ := logOf(one.source)
		if got, err := compare(reading(here, 0, 9), reading(source, 0, 9)); err != nil || got != one.want {
			t.Errorf("%q and %q give %+v, want %+v: %v", one.here, one.source, got, one.want, err)
		}
	}
	failing := func() (*mirroring.Digest, error) { return nil, errors.ErrUnsupported }
	for _, sides := range [][2]digests{{failing, reading(nil, 0, 0)}, {reading(nil, 0, 0), failing}} {
		if _, err := compare(sides[0], sides[1]); err == nil {
			t.Error("an error counts as the end of a log")
		}
	}
}

// M8.
func TestTheCommonEndOfTwoLogs(t *testing.T) {
	long := func(batch string) string { return strings.Repeat(" "+batch, 3*firstWindow) }
	for name, one := range map[string]struct {
		here, source    string
		start           int64
		searched, first int64
	}{
		"a beginning":                     {"ab c", "ab c d", 0, 3, 3},
		"a longer log":                    {"ab c d", "ab c", 0, 3, 3},
		"another tail":                    {"ab c d", "ab x y z", 0, 2, 2},
		"a long other tail":               {"ab" + long("c"), "ab" + long("x"), 0, 2, 0},
		"another log":                     {"a b", "x y", 0, 0, 0},
		"empty batches at the end":        {"a b ..", "a b cd e", 0, 2, 4},
		"a tail that the source compacts": {"a b c", "a . . x", 0, 1, 1},
		"a long compacted range":          {"a" + long("."), "a" + long("b"), 0, 1, 1},
		"no records here":                 {"..", "ab c", 2, 0, 0},
		"no records, and a later end":     {"....", "ab c", 4, 0, 0},
		"a batch that a window divides": {"a bc" + strings.Repeat(" d", firstWindow-1), "a bx" + strings.Repeat(" y", firstWindow-1),
			0, 1, 0},
	} {
		here, end := logOf(one.here)
		source, sourceEnd := logOf(one.source)
		for search, want := range map[bool]int64{true: one.searched, false: one.first} {
			got, err := commonEnd(one.start, end, sourceEnd, search, func(from, to int64) (comparison, error) {
				return compare(reading(here, from, to), reading(source, from, to))
			})
			if err != nil || got != want {
				t.Errorf("%s, search: %t: the end is %d, want %d: %v", name, search, got, want, err)
			}
		}
	}
}
