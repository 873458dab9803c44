package streams

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
	"github.com/troupe-broker/troupe/sdk/streams/internal/task"
)

// The tests of this file combine operators.

func (d textDriver) remove(key string, at int64) {
	d.in.WriteRecord(textRecord{Key: key, Tombstone: true, Time: time.UnixMilli(at)})
}

func innerKeys[V any](t Table[Windowed[string], V]) Stream[string, V] {
	s := KeyBy(t.Stream(), func(w Windowed[string], _ V) string { return w.Key }, sdk.String())
	s.rekeyed = false // a driver has one partition
	return s
}

// unpaid has each record of a stream, once it has waited 60 ms for a match.
func unpaid(topology *Topology, in Stream[string, string]) Stream[string, string] {
	return LeftJoinStreams(in, From(topology, "other", sdk.String(), sdk.String()), "join", JoinWindow{After: 60 * time.Millisecond},
		func(_, l string, r Optional[string]) string { return l + r.Value }, sdk.String())
}

func TestIdleTimeoutClosesAWindowAfterTheResultsBeforeIt(t *testing.T) {
	for name, before := range map[string]func(*Topology, Stream[string, string]) Stream[string, string]{
		"join": unpaid,
		"windows": func(_ *Topology, in Stream[string, string]) Stream[string, string] {
			short := Tumbling(GroupByKey(in), 20*time.Millisecond, 70*time.Millisecond, OnClose())
			return innerKeys(Reduce(short, "short", func(a, b string) string { return a + b }))
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := driveText(t, Config{IdleTimeout: time.Second}, func(topology *Topology, in Stream[string, string]) {
				innerKeys(Count(Tumbling(GroupByKey(before(topology, in)), 60*time.Millisecond, 0, OnClose()), "long")).To("out")
			})
			d.put("k", "a", 10)
			d.put("k", "b", 50)
			d.Advance(time.Minute)
			d.expect("k=2@50")
		})
	}
}

func TestIdleTimeoutLeavesTheHistoryOfAVersionedTable(t *testing.T) {
	d := driveText(t, Config{IdleTimeout: time.Second}, func(topology *Topology, in Stream[string, string]) {
		rates := FromVersionedTable(topology, "rates", "rates", 100*time.Millisecond, sdk.String(), sdk.String())
		JoinVersioned(in, rates, func(_, l, r string) string { return l + r }, sdk.String()).To("out")
	})
	rates := TopicOf(d.Driver, "rates", sdk.String(), sdk.String())
	rates.WriteAt("k", "1", time.UnixMilli(10))
	rates.WriteAt("k", "3", time.UnixMilli(30))
	d.Advance(time.Minute)
	rates.WriteAt("k", "2", time.UnixMilli(20))
	d.put("k", "a", 15)
	d.put("k", "b", 25)
	d.expect("k=a1@15 k=b2@25")
}

func TestLateResultsAreCountedAndKept(t *testing.T) {
	d := driveText(t, Config{LateRecords: "out"}, func(topology *Topology, in Stream[string, string]) {
		Count(Tumbling(GroupByKey(in.Merge(unpaid(topology, in))), 10*time.Millisecond, 0), "counts")
	})
	d.put("k", "a", 1)
	d.put("l", "b", 2)
	d.put("m", "c", 100)
	var late []string
	for _, r := range d.read("out") {
		late = append(late, r.Key+r.Value)
	}
	if !slices.Equal(late, []string{"ka", "lb"}) || d.Counts().Late != 2 {
		t.Errorf("%d results are late, and the topic has %q", d.Counts().Late, late)
	}
}

func TestExpiredGroupSubtractsOnlyWhatItHas(t *testing.T) {
	d := driveText(t, Config{}, func(_ *Topology, in Stream[string, string]) {
		CountRows(byInitial(in.Table("rows")), "counts").Expire(10 * time.Millisecond).Stream().To("out")
	})
	d.put("k", "a", 1)
	d.put("l", "a", 2)
	d.put("m", "a", 20)
	d.expect("a=1@1 a=2@2 a=-@12 a=1@20")
	d.Restart()
	d.remove("k", 21)
	d.put("l", "a.", 22)
	d.put("late", "a", 2)
	d.remove("late", 23)
	d.remove("l", 24)
	d.remove("m", 25)
	d.expect("a=2@22 a=1@24 a=0@25")
	d.put("n", "b", 100)
	if keys := storedKeys(d.Driver, "counts"); keys != 6 || d.Counts().Late != 1 {
		t.Errorf("one group has %d keys, and %d rows are late", keys, d.Counts().Late)
	}
}

func TestGroupKeepsWhatItHadOfARowWhoseChangeFails(t *testing.T) {
	d := driveText(t, Config{}, func(_ *Topology, in Stream[string, string]) {
		add := func(key, v string, sum int64) int64 {
			if v == "fails" {
				panic("no length")
			}
			return addLength(key, v, sum)
		}
		AggregateRows(byInitial(in.Table("rows")), "lengths", add, subtractLength, Int64()).Stream().To("out")
	})
	d.put("k", "a.", 1)
	d.put("l", "afails", 2)
	d.put("k", "afails", 3)
	d.put("k", "afails", 4)
	d.expectLetters("no length", "no length", "no length")
	d.Restart()
	d.put("l", "a..", 5)
	d.remove("k", 6)
	d.expect("a=1@1 a=3@5 a=2@6")
	if keys := storedKeys(d.Driver, "lengths"); keys != 1 {
		t.Errorf("one group has %d keys", keys)
	}
}

func TestLargeRowsChangeWithinTheirGroup(t *testing.T) {
	d := driveText(t, Config{}, func(_ *Topology, in Stream[string, string]) {
		doubled := MapRows(in.Table("rows").Coalesce(), func(_, v string) string { return v + v }, sdk.String())
		AggregateRows(byInitial(doubled), "lengths", addLength, subtractLength, Int64()).Stream().To("out")
	})
	for at, size := range []int{300_000, 400_000, 600_000, 1} {
		d.put("k", strings.Repeat("a", size), int64(at))
	}
	d.expect("a=599999@0 a=0@1 a=799999@1 a=1@3")
	d.expectLetters("too large for the repartition r")
}

func TestRowStaysIfItsExpiryFails(t *testing.T) {
	failures := 1
	d := driveText(t, Config{}, func(_ *Topology, in Stream[string, string]) {
		rows := in.Table("rows").Expire(10 * time.Millisecond)
		CountRows(byInitial(rows), "counts").Stream().To("out")
		WithTombstones(rows.Stream()).Peek(func(_ string, v Optional[string]) {
			if !v.OK && failures > 0 {
				failures--
				panic("no value")
			}
		})
	})
	d.put("k", "a", 1)
	d.put("l", "b", 50)
	d.expectLetters("no value")
	d.put("m", "c", 60)
	d.expect("a=1@1 b=1@50 a=0@60 b=0@60 c=1@60")
}

func TestResponseThatFailsEndsNoSubscription(t *testing.T) {
	d := driveText(t, Config{}, func(topology *Topology, in Stream[string, string]) {
		JoinForeignKey(in.Table("rows"), FromTable(topology, "other", "other", sdk.String(), sdk.String()), "join",
			func(_, v string) (string, bool) { return v, true }, func(_, _, r string) int64 { return int64(len(r)) }, Int64()).Stream().To("out")
	})
	other, long := TopicOf(d.Driver, "other", sdk.String(), sdk.String()), strings.Repeat("l", 1000)
	other.WriteAt("f", strings.Repeat(".", 999_000), time.UnixMilli(1))
	for _, key := range []string{"a", long, "z"} {
		d.put(key, "f", 2)
	}
	other.WriteAt("f", strings.Repeat(".", 999_001), time.UnixMilli(3))
	d.expect("a=999000@2 z=999000@2 a=999001@3 z=999001@3")
	d.expectLetters("the limit is", "the limit is")
	other.WriteAt("f", ".", time.UnixMilli(4))
	d.expect("a=1@4 " + long + "=1@4 z=1@4")
}

func TestTablesKeepTheirRowsIfTheirJoinFails(t *testing.T) {
	d := driveText(t, Config{}, func(topology *Topology, in Stream[string, string]) {
		JoinTables(in.Table("rows"), FromTable(topology, "other", "other", sdk.String(), sdk.String()), "join",
			func(_, l, r string) string { return l[:1] + r }, sdk.String()).Stream().To("out")
	})
	d.put("k", "", 1)
	TopicOf(d.Driver, "other", sdk.String(), sdk.String()).WriteAt("k", "r", time.UnixMilli(2))
	d.expectLetters("a result of join: panic")
	d.put("k", "l", 3)
	d.expect("k=lr@3")
}

func TestMatchThatFailsLeavesTheOtherMatches(t *testing.T) {
	d := driveText(t, Config{}, func(topology *Topology, in Stream[string, string]) {
		LeftJoinStreams(in, From(topology, "other", sdk.String(), sdk.String()), "join", JoinWindow{Before: time.Second, After: time.Second},
			func(_, l string, r Optional[string]) string { return l + r.Value }, sdk.String()).To("out")
	})
	large := strings.Repeat(".", 600_000)
	d.put("k", large, 1)
	d.put("k", "a", 2)
	TopicOf(d.Driver, "other", sdk.String(), sdk.String()).WriteAt("k", large, time.UnixMilli(3))
	d.put("k", "b", 4)
	d.put("later", "c", 10_000)
	d.expectLetters("the limit is")
	if got := d.read("out"); len(got) != 2 || got[0].Value != "a"+large || got[1].Value != "b"+large {
		t.Errorf("got %d results, and want those of a and b", len(got))
	}
}

func TestCoalescedValueThatCannotBeDecodedIsADeadLetter(t *testing.T) {
	strict := sdk.String()
	strict.Decode = func(b []byte) (string, error) {
		if len(b) == 0 {
			return "", errors.New("it is empty")
		}
		return string(b), nil
	}
	d := driveText(t, Config{}, func(_ *Topology, in Stream[string, string]) {
		MapRows(in.Table("rows"), func(_, v string) string { return v[1:] }, strict).Coalesce().Stream().To("out")
	})
	d.put("k", "a", 1)
	d.put("k", "ab", 2)
	d.expect("k=b@2")
	d.expectLetters("it is empty")
}

func TestNilFunctionsAndCodecsAreMistakes(t *testing.T) {
	type input = Stream[string, string]
	text, none := sdk.String(), sdk.Codec[string]{}
	same := func(_, v string) string { return v }
	for want, builds := range map[string][]func(*Topology, input){
		"is nil: pass one": {
			func(_ *Topology, in input) { in.Filter(nil) },
			func(topology *Topology, _ input) { From(topology, "other", none, text) },
			func(_ *Topology, in input) { MapValues(in, same, none).To("out") },
			func(_ *Topology, in input) { GroupBy(in, "r", nil, text) },
			func(_ *Topology, in input) { Reduce(GroupByKey(in), "s", nil) },
			func(_ *Topology, in input) { AggregateRows(byInitial(in.Table("t")), "s", addLength, nil, Int64()) },
			func(_ *Topology, in input) { JoinStreams(in, in, "j", JoinWindow{}, nil, text) },
			func(_ *Topology, in input) { LeftJoinTable(in, in.Table("t"), nil, text) },
		},
		"lacks Encode or Decode": {
			func(_ *Topology, in input) {
				MapValues(in, same, sdk.Codec[string]{Encode: text.Encode}).Repartition("r")
			},
			func(_ *Topology, in input) { Aggregate(GroupByKey(in), "s", addLength, sdk.Codec[int64]{}) },
			func(_ *Topology, in input) {
				Aggregate(Sliding(GroupByKey(in), time.Hour, 0), "s", addLength, sdk.Codec[int64]{})
			},
		},
	} {
		for _, build := range builds {
			expectFatal(t, want, func() { driveText(t, Config{}, build) })
		}
	}
}

// A driver commits after each step. An App goes on while a batch of many steps is being committed.
func TestResultsDoNotDependOnCommits(t *testing.T) {
	build := func(topology *Topology, in Stream[string, string]) {
		const size, grace = 20 * time.Second, 5 * time.Second
		g := GroupByKey(in)
		Count(Hopping(g, size, size/2, grace, OnClose()), "hopping").Stream().To("out")
		Count(Sliding(g, size, grace, OnClose()), "sliding").Stream().To("out")
		Count(Sessions(g, size, grace, OnClose()), "sessions").Stream().To("out")
		in.Table("rows").Expire(size).Stream().To("out")
		odd, even := in.Branch(func(_, v string) bool { return v[0]%2 == 1 })
		JoinVersioned(odd, even.VersionedTable("versions", size), func(_, l, r string) string { return l + r }, sdk.String()).To("out")
		OuterJoinStreams(odd, even, "join", JoinWindow{size, grace, grace},
			func(_ string, l, r Optional[string]) string { return l.Value + "+" + r.Value }, sdk.String()).To("out")
	}
	for seed := range uint64(5) {
		chance := rand.New(rand.NewPCG(seed, 0))
		plain, batched := driveText(t, Config{}, build), driveText(t, Config{}, build)
		running := batched.tasks[0]
		var got []string
		var inFlight *task.Sealed
		commit := func() {
			if inFlight != nil {
				for i, writes := range inFlight.Writes {
					batched.check(batched.stores[running.part.Stores[i].Name].Apply(writes, 0, state.Checkpoint{}))
				}
				running.Release()
			}
			inFlight = running.Seal()
			for _, r := range inFlight.Outputs {
				if r.Topic == "out" {
					got = append(got, fmt.Sprintf("%q %s %d", r.Key, r.Value, r.Timestamp.UnixMilli()))
				}
			}
		}
		runDue := func() {
			for worked := true; worked; {
				if chance.IntN(30) == 0 {
					commit()
				}
				var err error
				worked, err = running.RunDue(0, false)
				batched.check(err)
			}
		}
		for _, in := range joinInputs(chance, 300, 30) {
			r := &kgo.Record{Key: []byte(in.Key), Value: fmt.Append(nil, in.Value), Timestamp: in.Time}
			plain.put(in.Key, string(r.Value), in.at())
			running.Announce(0, r)
			runDue()
			batched.check(running.Process(0, r, false))
			runDue()
		}
		commit()
		var want []string
		for _, r := range plain.read("out") {
			want = append(want, fmt.Sprintf("%q %s %d", r.Key, r.Value, r.Time.UnixMilli()))
		}
		if len(want) == 0 || !slices.Equal(got, want) {
			t.Fatalf("seed %d: batches give %d results, and single steps %d others", seed, len(got), len(want))
		}
	}
}
