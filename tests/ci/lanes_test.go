package main

import "testing"

func TestWideJobsDoNotStarve(t *testing.T) {
	narrow, wide := &try{job: &job{lanes: 1}}, &try{job: &job{lanes: 2}}
	unready := &try{job: &job{lanes: 2, setups: []*job{narrow.job}}}
	second := &try{job: narrow.job, first: narrow}
	for name, c := range map[string]struct {
		waiting, running []*try
		want             int
	}{
		"fits":                {[]*try{wide, narrow}, []*try{narrow}, 0},
		"keeps its lane":      {[]*try{wide, narrow}, []*try{narrow, narrow}, -1},
		"follows a wide job":  {[]*try{wide, narrow}, []*try{wide}, 1},
		"waits for its setup": {[]*try{unready, narrow}, nil, 1},
		"second try waits":    {[]*try{second}, []*try{narrow}, -1},
		"second try is alone": {[]*try{narrow}, []*try{second}, -1},
	} {
		if got := nextTry(c.waiting, c.running, nil); got != c.want {
			t.Errorf("%s: try %d starts, want %d", name, got, c.want)
		}
	}
}
