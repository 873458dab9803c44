package streams

import (
	"fmt"
	"math"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/internal/client/manifest"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
)

func TestWhichAdditionsLackRows(t *testing.T) {
	type table = Table[string, string]
	type parts struct {
		*Topology
		in         Stream[string, string]
		old, fresh table
	}
	text, join := sdk.String(), func(_, a, b string) string { return a + b }
	leftJoin := func(_, a string, _ Optional[string]) string { return a }
	refer := func(_, value string) (string, bool) { return value, true }
	regroup := func(rows table) GroupedRows[string, string] {
		return GroupRows(rows, "groups", func(key, value string) (string, string) { return value, key }, text, text)
	}
	const rows = "would lack the rows that the table old has"
	for name, c := range map[string]struct {
		add  func(parts)
		want string
	}{
		"filter":                {func(p parts) { p.old.Filter(endsWithDot).Stream().Repartition("r").To("out") }, ""},
		"count of a stream":     {func(p parts) { Count(GroupByKey(p.in.Repartition("r")), "new") }, ""},
		"table of a stream":     {func(p parts) { p.in.Table("new") }, ""},
		"count after a lookup":  {func(p parts) { Count(GroupByKey(JoinTable(p.in, p.old, join, text)), "new") }, ""},
		"table of a new count":  {func(p parts) { Count(GroupByKey(p.in), "n").Stream().Table("new") }, ""},
		"groups of a new table": {func(p parts) { CountRows(regroup(p.fresh), "new") }, ""},
		"join with a new table": {func(p parts) { JoinTables(p.old, p.fresh, "new", join, text) }, ""},
		"new left table":        {func(p parts) { LeftJoinTables(p.fresh, p.old, "new", leftJoin, text) }, ""},
		"new referring table":   {func(p parts) { JoinForeignKey(p.fresh, p.old, "new", refer, join, text) }, ""},
		"permitted": {func(p parts) {
			CountRows(regroup(p.old.Stream().Table("new")), "n")
			p.StartEmpty("new")
		}, ""},
		"groups":              {func(p parts) { CountRows(regroup(p.old.Filter(endsWithDot)), "new") }, rows},
		"join of old tables":  {func(p parts) { JoinTables(p.old, p.old, "new", join, text) }, rows},
		"old left table":      {func(p parts) { LeftJoinTables(p.old, p.fresh, "new", leftJoin, text) }, rows},
		"old referring table": {func(p parts) { JoinForeignKey(p.old, p.fresh, "new", refer, join, text) }, rows},
		"stored filter":       {func(p parts) { p.old.Filter(endsWithDot).Stream().Table("new") }, rows},
		"windows of changes": {func(p parts) {
			Count(Tumbling(GroupByKey(p.in.Merge(p.old.Stream()).Repartition("r")), time.Hour, 0), "new")
		}, rows},
		"table of an old topic":  {func(p parts) { FromTable(p.Topology, "in", "new", text, text) }, "would lack the records of in"},
		"old groups of new rows": {func(p parts) { CountRows(regroup(p.fresh), "counted") }, "results of another table than the new fresh"},
	} {
		topology := NewTopology()
		in := From(topology, "in", text, text)
		c.add(parts{topology, in, in.Table("old"), FromTable(topology, "other", "fresh", text, text)})
		plan, err := topology.graph.Plan("app")
		if err != nil {
			t.Fatal(name, err)
		}
		old := map[string]bool{"old": true, "counted": true}
		err = plan.CheckAdditions(graph.Past{Known: old, Filled: old, Read: map[string]bool{"in": true}})
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestWhichChangesOfAStoreAreRefused(t *testing.T) {
	topology := NewTopology()
	in := From(topology, "in", Int64(), sdk.String())
	in.Table("direct")
	Count(GroupByKey(in.Repartition("r")), "computed")
	plan, err := topology.graph.Plan("app")
	if err != nil {
		t.Fatal(err)
	}
	_, own, _ := plan.Origin("direct")
	for _, c := range []struct {
		store     int
		was       manifest.Entry
		key, want string
	}{
		{0, manifest.Entry{}, "12", ""},
		{0, manifest.Entry{}, "twelve", "cannot be decoded"},
		{0, manifest.Entry{}, "012", `would now be "12"`},
		{0, manifest.Entry{Keys: "other"}, "12", ""},
		{1, manifest.Entry{Keys: "other"}, "12", "other bytes"},
		{1, manifest.Entry{Keys: own, Step: graph.StepAggregate}, "not read", ""},
		{1, manifest.Entry{Keys: own, Step: graph.StepTable}, "12", `rows of the step "table"`},
	} {
		refusal, err := plan.CheckStore(plan.Stores[c.store], c.was, func() ([][]byte, error) { return [][]byte{{0}, rowKey(nil, []byte(c.key))}, nil })
		if err != nil || (refusal == nil) != (c.want == "") || refusal != nil && !strings.Contains(refusal.Error(), c.want) {
			t.Errorf("%+v: got %v, %v", c, refusal, err)
		}
	}
}

// outcomeOf aggregates three records, and describes how that has ended.
func outcomeOf[A any](t *testing.T, codec func() sdk.Codec[A], add func(A) A, lossy ...string) (outcome string) {
	defer func() {
		if cause := recover(); cause != nil {
			outcome = fmt.Sprint("stopped: ", cause)
		}
	}()
	d := driveText(t, Config{}, func(topology *Topology, in Stream[string, string]) {
		topology.AllowLossyCodec(lossy...)
		Aggregate(GroupByKey(in), "sums", func(_, _ string, sum A) A { return add(sum) }, codec())
	})
	for at := range int64(3) {
		d.put("k", "v", at)
	}
	return fmt.Sprint(d.Counts().DeadLetters, " dead letters")
}

func TestTypesThatACodecCannotStore(t *testing.T) {
	type (
		tally   struct{ sum, count int }
		average struct{ Sum, count int }
		cached  struct {
			Sum  int
			text string
		}
		rich struct {
			At      time.Time
			Sum     *big.Int
			scratch int `json:"-"`
		}
		abstract struct{ Err error }
		piped    struct{ Done chan int }
	)
	cache := func(a cached) cached { return cached{a.Sum + 1, fmt.Sprint(a.Sum)} }
	for i, c := range [][3]string{
		{outcomeOf(t, sdk.JSON, func(a tally) tally { return tally{a.sum + 5, a.count + 1} }), "stopped", "streams.tally are lost (sum, count)"},
		{outcomeOf(t, sdk.MessagePack, func(a []tally) []tally { return append(a, tally{1, 1}) }), "stopped", "streams.tally are lost"},
		{outcomeOf(t, sdk.JSON, func(a average) average { return average{a.Sum + 5, a.count + 1} }), "stopped", "streams.average are lost (count)"},
		{outcomeOf(t, sdk.JSON, func(abstract) abstract { return abstract{fmt.Errorf("no")} }), "stopped", "cannot decode its own bytes"},
		{outcomeOf(t, sdk.JSON, func(a piped) piped { return a }), "stopped", "unsupported type: chan int"},
		{outcomeOf(t, sdk.JSON, cache), "stopped", "streams.cached are lost (text)"},
		{outcomeOf(t, sdk.JSON, cache, "other"), "stopped", `AllowLossyCodec("sums")`},
		{outcomeOf(t, sdk.JSON, cache, "sums"), "0 dead letters", ""},
		{outcomeOf(t, sdk.JSON, func(any) any { return int64(1<<60 + 1) }), "stopped", "comes back as a float64"},
		{outcomeOf(t, sdk.JSON, func(a rich) rich { return rich{time.Now(), big.NewInt(7), a.scratch + 1} }), "0 dead letters", ""},
		{outcomeOf(t, sdk.JSON, func(float64) float64 { return math.NaN() }), "3 dead letters", ""},
	} {
		if !strings.HasPrefix(c[0], c[1]) || !strings.Contains(c[0], c[2]) {
			t.Errorf("case %d: got %q, want %q with %q", i, c[0], c[1], c[2])
		}
	}
}

func TestAnUpdateDropsNoField(t *testing.T) {
	type total struct{ Sum int }
	// A later version has written the rows.
	later := func(row string) sdk.Codec[total] {
		codec, written := sdk.JSON[total](), false
		return sdk.Codec[total]{Decode: codec.Decode, Encode: func(value total) ([]byte, error) {
			if written {
				return codec.Encode(value)
			}
			written = true
			return []byte(row), nil
		}}
	}
	add := func(_, _ string, a total) total { return total{a.Sum + 1} }
	type stream = Stream[string, string]
	for name, build := range map[string]func(stream, sdk.Codec[total]){
		"by key": func(in stream, c sdk.Codec[total]) { Aggregate(GroupByKey(in), "sums", add, c) },
		"tumbling": func(in stream, c sdk.Codec[total]) {
			Aggregate(Tumbling(GroupByKey(in), time.Hour, 0), "sums", add, c)
		},
		"sliding": func(in stream, c sdk.Codec[total]) {
			Aggregate(Sliding(GroupByKey(in), time.Hour, 0), "sums", add, c)
		},
		"sessions": func(in stream, c sdk.Codec[total]) {
			first := func(_ string, a, _ total) total { return a }
			AggregateSessions(Sessions(GroupByKey(in), time.Hour, 0), "sums", add, first, c)
		},
		"rows": func(in stream, c sdk.Codec[total]) {
			same := func(key, value string) (string, string) { return key, value }
			AggregateRows(GroupRows(in.Table("t"), "r", same, sdk.String(), sdk.String()), "sums", add, add, c)
		},
		"processor": func(in stream, c sdk.Codec[total]) {
			store := NewStore(in.flow.topology, "sums", sdk.String(), c)
			ProcessValues(in, Processor[string, string, string, string]{Stores: []AnyStore{store},
				OnRecord: func(step *Step[string, string], r Record[string, string]) error {
					sum, _ := store.Get(step, r.Key)
					store.Put(step, r.Key, sum)
					return nil
				}}, sdk.String())
		},
	} {
		outcome := func(row string, lossy ...string) (failure string) {
			defer func() { failure = fmt.Sprint(recover()) }()
			d := driveText(t, Config{}, func(topology *Topology, in stream) {
				topology.AllowLossyCodec(lossy...)
				build(in, later(row))
			})
			d.put("k", "v", 1)
			d.put("k", "v", 1)
			return ""
		}
		const filled = `{"Sum":1,"Max":7}`
		if got := outcome(filled); !strings.Contains(got, "the store sums has the field Max") {
			t.Errorf("%s: got %s", name, got)
		}
		if got := outcome(`{"Sum":1,"Max":0}`) + outcome(filled, "sums"); got != "<nil><nil>" {
			t.Errorf("%s: got %s", name, got)
		}
	}
}
