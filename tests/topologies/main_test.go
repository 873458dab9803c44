//go:build integration

package main

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/streams"
)

func results(t *testing.T, input string, restart bool) string {
	t.Helper()
	var out strings.Builder
	if err := run(t, strings.NewReader(input), &out, restart); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestResultsHaveTheirInputAndTheirNulls(t *testing.T) {
	got := results(t, `{"topology":"table-filter"}
{"topic":"a","key":"k","value":4,"timestamp":10}
{"topic":"a","key":null,"value":6,"timestamp":11}
{"topic":"a","key":"k","value":5,"timestamp":9}
{"topology":"branch-merge"}
{"topic":"b","key":null,"value":null,"timestamp":0}
`, false)
	want := `{"topology":"table-filter"}
{"input":0,"key":"k","value":40,"timestamp":10}
{"input":2,"key":"k","value":null,"timestamp":9}
{"topology":"branch-merge"}
{"input":0,"key":null,"value":"other:null","timestamp":0}
`
	if got != want {
		t.Fatalf("got\n%swant\n%s", got, want)
	}
}

func TestBadInputIsNamedByItsLine(t *testing.T) {
	for input, want := range map[string]string{
		`{"topology":"none"}`:             `line 1: there is no topology "none"`,
		`{"topic":"a"}`:                   "line 1: a record comes before the first topology",
		"{\"topology\":\"count\"}\nwords": "line 2: invalid character",
	} {
		if err := run(t, strings.NewReader(input), &strings.Builder{}, false); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", input, err, want)
		}
	}
}

// refusal notes that a driver has failed.
type refusal struct{ failed bool }

func (*refusal) Helper()        {}
func (r *refusal) Fatal(...any) { r.failed = true }

// topicsOf returns the topics that a topology reads.
func topicsOf(name string) []string {
	t, r := streams.NewTopology(), &refusal{}
	topologies[name](t)
	d := streams.NewDriver(r, t, streams.Config{})
	streams.TopicOf(d, "b", streams.Int64(), streams.Int64()).WriteRecord(streams.Record[int64, int64]{NoKey: true})
	if r.failed {
		return []string{"a"}
	}
	return []string{"a", "b"}
}

func TestRestartsChangeNoResult(t *testing.T) {
	for _, name := range slices.Sorted(maps.Keys(topologies)) {
		chance, topics := rand.New(rand.NewPCG(1, 2)), topicsOf(name)
		orNull := func(text string) string {
			if chance.IntN(10) == 0 {
				return "null"
			}
			return text
		}
		input := fmt.Sprintf(`{"topology":%q}`, name)
		for i := range 200 {
			input += fmt.Sprintf(`{"topic":%q,"key":%s,"value":%s,"timestamp":%d}`, topics[chance.IntN(len(topics))],
				orNull(fmt.Sprintf(`"k%d"`, chance.IntN(4))), orNull(fmt.Sprint(chance.IntN(100))), 1000+2*i-chance.IntN(20))
		}
		if want := results(t, input, false); strings.Count(want, "\n") < 10 || results(t, input, true) != want {
			t.Errorf("%s has hardly any results, or others after restarts", name)
		}
	}
}
