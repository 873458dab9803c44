package lag

import (
	"math"
	"testing"
)

func TestLagAtAPosition(t *testing.T) {
	for name, c := range map[string]struct {
		at   Position
		want Lag
	}{
		"behind":                      {Position{Committed: 4, End: 10}, Lag{Records: 6, Next: 4, Waits: true}},
		"caught up":                   {Position{Committed: 10, End: 10}, Lag{Next: 10}},
		"an empty log":                {Position{}, Lag{}},
		"beyond the end":              {Position{Committed: 12, End: 10}, Lag{Next: 12}},
		"some records were deleted":   {Position{Committed: 4, Start: 7, End: 10}, Lag{Records: 3, Next: 7, Waits: true, Deleted: 3}},
		"all records were deleted":    {Position{Committed: 4, Start: 10, End: 10}, Lag{Next: 10, Deleted: 6}},
		"read records were deleted":   {Position{Committed: 8, Start: 7, End: 10}, Lag{Records: 2, Next: 8, Waits: true}},
		"only a marker is left":       {Position{Committed: 3, End: 4, MarkersEnd: 4}, Lag{Records: 1, Next: 4}},
		"a record follows the marker": {Position{Committed: 3, End: 5, MarkersEnd: 4}, Lag{Records: 2, Next: 4, Waits: true}},
		"the marker was deleted":      {Position{Committed: 3, Start: 6, End: 8, MarkersEnd: 4}, Lag{Records: 2, Next: 6, Waits: true, Deleted: 3}},
		"no commit":                   {Position{Committed: -1, Start: 7, End: 10}, Lag{Records: 3, Next: 7, Waits: true}},
		"no commit and no start":      {Position{Committed: -1, Start: -1, End: 10}, Lag{Records: 10, Waits: true}},
		"the start is unknown":        {Position{Committed: 4, Start: -1, End: 10}, Lag{Records: 6, Next: 4, Waits: true}},
		"the end is unknown":          {Position{Committed: 4, End: -1}, Lag{Next: 4}},
		"the highest commit":          {Position{Committed: math.MaxInt64, End: -2}, Lag{Next: math.MaxInt64}},
	} {
		if got := Of(c.at); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
