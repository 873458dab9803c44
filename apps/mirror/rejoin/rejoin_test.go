package rejoin

import (
	"reflect"
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol"
)

type change func(*Facts)

func here(start, end int64) change   { return func(f *Facts) { f.Here = Log{start, end} } }
func source(start, end int64) change { return func(f *Facts) { f.Source = Log{start, end} } }
func equal(end int64) change         { return func(f *Facts) { f.Equal = end } }
func expired(below int64) change     { return func(f *Facts) { f.Unexpired = below } }
func unrecorded(f *Facts)            { f.Takeover = nil }
func anonymous(f *Facts)             { f.Takeover.IsOfThisLog = false }
func differs(f *Facts)               { f.Differs = true }
func unclean(f *Facts)               { f.Unclean = true }
func bucket(f *Facts)                { f.ReplacesValues = true }
func tiered(f *Facts)                { f.IsTiered = true }
func transactions(f *Facts)          { f.HasTransactions = true }

// failedOver returns the facts after a failover at offset 10.
func failedOver(changes ...change) Facts {
	f := Facts{Here: Log{0, 14}, Source: Log{0, 30}, Takeover: &Takeover{8, 10, true}, IsFailback: true,
		Equal: 10}
	for _, apply := range changes {
		apply(&f)
	}
	return f
}

func TestWhichPartOfALogStays(t *testing.T) {
	for name, one := range map[string]struct {
		facts Facts
		want  Plan
	}{
		"a tail":                       {failedOver(), Plan{10, 10}},
		"emptied here":                 {failedOver(here(14, 14), equal(0)), Plan{10, 0}},
		"emptied, without a record":    {failedOver(here(14, 14), equal(0), unrecorded), Plan{0, 0}},
		"emptied on both sides":        {failedOver(here(10, 10), source(10, 30), equal(0)), Plan{10, 10}},
		"a start in the tail":          {failedOver(here(12, 14), source(12, 30), equal(0)), Plan{10, 0}},
		"a start after the source's":   {failedOver(here(5, 14)), Plan{10, 0}},
		"only expired records lack":    {failedOver(here(5, 14), expired(6)), Plan{10, 10}},
		"no overlap":                   {failedOver(source(20, 30), equal(0)), Plan{10, 10}},
		"no overlap, without a record": {failedOver(source(20, 30), equal(0), unrecorded), Plan{0, 0}},
		"compacted":                    {failedOver(equal(3)), Plan{10, 10}},
		"another record below the end": {failedOver(equal(3), differs), Plan{3, 3}},
		"an unclean election":          {failedOver(equal(3), unclean), Plan{3, 3}},
		"a log that has lost records":  {failedOver(here(0, 9), equal(3)), Plan{3, 3}},
		"the end of any copy":          {failedOver(equal(3), anonymous), Plan{3, 3}},
		"the same end as that copy":    {failedOver(here(0, 10), equal(0), anonymous), Plan{10, 10}},
		"a bucket with a tail":         {failedOver(bucket), Plan{10, 0}},
		"a bucket without one":         {failedOver(bucket, here(0, 10)), Plan{10, 10}},
		"a tier":                       {failedOver(tiered), Plan{10, 10}},
		"a tier with transactions":     {failedOver(tiered, transactions), Plan{10, 8}},
		"the same without a record":    {failedOver(tiered, transactions, unrecorded), Plan{10, 0}},
	} {
		if got := Decide(one.facts); got != one.want {
			t.Errorf("%s: got %+v, want %+v", name, got, one.want)
		}
	}
}

func TestNothingAfterTheLastTakeoverIsCompared(t *testing.T) {
	for want, f := range map[Log]Facts{
		{2, 10}: failedOver(source(2, 30)),
		{0, 12}: failedOver(func(f *Facts) { f.OwnEnd = 12 }),
		{0, 14}: failedOver(anonymous, func(f *Facts) { f.IsFailback = false }),
		{3, 14}: failedOver(unrecorded, here(3, 14)),
	} {
		if got := f.Overlap(); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestAFailbackInheritsWhatItDoesNotSet(t *testing.T) {
	type options = protocol.MirrorDefinition
	a, b, c := []string{"a"}, []string{"b"}, []string{"c"}
	first := options{Topics: a, ExcludeTopics: b, Groups: a, ExcludeGroups: b, SkipACLs: true, CopyUsers: true,
		BytesPerSecond: 5, ReplicationFactor: 1, RenameUsers: map[string]string{"x": "y"}}
	got := options{ExcludeTopics: c, Groups: c}
	want := options{Topics: a, ExcludeTopics: []string{"c", "b"}, Groups: c, SkipACLs: true, CopyUsers: true,
		BytesPerSecond: 5, RenameUsers: map[string]string{"y": "x"}}
	if flags := Inherit(&got, first); !reflect.DeepEqual(got, want) || len(flags) != 6 {
		t.Errorf("got %+v by %q, want %+v", got, flags, want)
	}
	both := []options{{Topics: c}, first}
	if _, err := Choose(both, nil); err != ErrAmbiguous {
		t.Errorf("two mirrors give %v", err)
	}
	if got, err := Choose(both, a); err != nil || !got.SkipACLs {
		t.Errorf("the topics of the second choose %+v: %v", got, err)
	}
}
