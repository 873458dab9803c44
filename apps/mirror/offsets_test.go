package mirror

import (
	"slices"
	"testing"
)

// M2 and M4.
func TestWhichOffsetsAreReplaced(t *testing.T) {
	const none = -1
	for name, one := range map[string]struct {
		source      position
		previous    int64
		local       int64
		replacement bool
	}{
		"zero, and none here":         {position{offset: 0}, none, none, true},
		"the same":                    {position{offset: 5}, 5, 5, false},
		"other metadata":              {position{5, "m"}, 5, 5, true},
		"forward":                     {position{offset: 9}, none, 5, true},
		"reset at the source":         {position{offset: 2}, 5, 5, true},
		"back after a restart":        {position{offset: 2}, none, 5, false},
		"a group that has moved here": {position{offset: 6}, 5, 8, false},
	} {
		change := offsetChange{position: one.source, previous: one.previous}
		if got := change.replaces(position{offset: max(one.local, 0)}, one.local != none); got != one.replacement {
			t.Errorf("%s: replaced: %t", name, got)
		}
	}
}

func TestTheOffsetsOfACutAreStored(t *testing.T) {
	for _, want := range [][]offsetChange{nil, {{groupPartition{"g", partition{"t", 1}}, position{1 << 60, "\xff\x00"}, -1}, {}}} {
		if got, err := decodeChanges(encodeChanges(want)); err != nil || !slices.Equal(got, want) {
			t.Errorf("%+v became %+v: %v", want, got, err)
		}
	}
}
