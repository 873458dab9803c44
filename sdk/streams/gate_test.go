//go:build integration

package streams_test

import (
	"fmt"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
)

// pacedInput is the topic "in". Each of its partitions is in the order of time.
type pacedInput struct {
	*chaos.Cluster
	t        *testing.T
	producer *kgo.Client
	topic    string
}

func newPacedInput(t *testing.T, c *chaos.Cluster, partitions int) pacedInput {
	c.CreateTopic("in", partitions, "retention.ms=-1")
	c.CreateTopic("out", 1, "retention.ms=-1")
	return pacedInput{c, t, c.NewClient(kgo.RecordPartitioner(kgo.ManualPartitioner())), "in"}
}

// write gives partitions a record for each second from first to last. Its key is the partition.
func (in pacedInput) write(first, last int64, partitions ...int32) {
	var records []*kgo.Record
	for _, p := range partitions {
		for at := first; at <= last; at++ {
			records = append(records, &kgo.Record{Topic: in.topic, Partition: p, Key: fmt.Append(nil, p), Value: fmt.Append(nil, at),
				Timestamp: time.Unix(at, 0)})
		}
	}
	if err := in.producer.ProduceSync(in.t.Context(), records...).FirstErr(); err != nil {
		in.t.Fatal(err)
	}
}

func paced(t *streams.Topology) streams.Stream[string, int64] {
	return streams.From(t, "in", sdk.String(), streams.Int64())
}

func allInOne[K any](s streams.Stream[K, int64], name string) streams.Grouped[string, string, int64] {
	return streams.GroupBy(s, name, func(K, int64) string { return "all" }, sdk.String())
}

func toOut(results streams.Table[streams.Windowed[string], int64]) {
	streams.KeyBy(results.Stream(), func(w streams.Windowed[string], _ int64) string { return w.Key }, sdk.String()).To("out")
}

func countTens(g streams.Grouped[string, string, int64]) streams.Table[streams.Windowed[string], int64] {
	return streams.Count(streams.Tumbling(g, 10*time.Second, 0, streams.OnClose()), "tens")
}

// pacedCases give results for two partitions with the seconds 0 to 30.
var pacedCases = map[string]struct {
	build func(streams.Stream[string, int64])
	want  string
}{
	"tumbling": {func(s streams.Stream[string, int64]) { toOut(countTens(allInOne(s, "all"))) }, "map[all:[20 20 20]]"},
	"chain": {func(s streams.Stream[string, int64]) { toOut(countTens(allInOne(s.Repartition("first"), "all"))) },
		"map[all:[20 20 20]]"},
	"windows of windows": {func(s streams.Stream[string, int64]) {
		fives := streams.Count(streams.Tumbling(streams.GroupByKey(s.Repartition("first")), 5*time.Second, 0, streams.OnClose()), "fives")
		toOut(countTens(allInOne(fives.Stream(), "all")))
	}, "map[all:[4 4]]"},
	"sessions": {func(s streams.Stream[string, int64]) {
		runs := s.Filter(func(_ string, at int64) bool { return at%10 < 5 })
		toOut(streams.Count(streams.Sessions(allInOne(runs, "all"), 2*time.Second, 0, streams.OnClose()), "runs"))
	}, "map[all:[10 10 10]]"},
	"join": {func(s streams.Stream[string, int64]) {
		one := streams.KeyBy(s, func(string, int64) string { return "all" }, sdk.String())
		left := one.Filter(func(_ string, at int64) bool { return at == 3 }).Repartition("left")
		streams.JoinStreams(left, one.Repartition("right"), "pairs", streams.JoinWindow{},
			func(_ string, l, r int64) int64 { return l + r }, streams.Int64()).To("out")
	}, "map[all:[6 6 6 6]]"},
}

func TestBacklogMakesNoRecordLateAfterARepartition(t *testing.T) {
	for name, test := range pacedCases {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, c *chaos.Cluster) {
				in := newPacedInput(t, c, 3) // the last one stays quiet
				in.write(0, 14, 0, 1)
				f := &fleet{topology: func(*chaos.Copy) *streams.Topology {
					topology := streams.NewTopology()
					test.build(paced(topology).Peek(func(partition string, _ int64) {
						if partition == "1" {
							time.Sleep(100 * time.Millisecond)
						}
					}))
					return topology
				}}
				f.start(c, 1)
				c.AwaitGroup("app")
				f.Stop(1)
				in.write(15, 30, 0, 1)
				f.Start(1)
				awaitOutput(t, c, "out", test.want)
			})
		})
	}
}

// TestTimesThatAreNotPassedOnMakeNoRecordLate has tasks whose stream time is far ahead of the
// records that they repartition, and then gives a running application a backlog.
func TestTimesThatAreNotPassedOnMakeNoRecordLate(t *testing.T) {
	for _, ahead := range []string{"filtered", "table before", "table after"} {
		t.Run(ahead, func(t *testing.T) {
			inBubble(t, func(t *testing.T, c *chaos.Cluster) {
				in := newPacedInput(t, c, 2)
				c.CreateTopic("rows", 2, "retention.ms=-1")
				in.writeVersions(9000, 9000, 0, 1)
				if ahead == "filtered" {
					in.write(9000, 9000, 0, 1)
				}
				f := &fleet{topology: func(*chaos.Copy) *streams.Topology {
					topology := streams.NewTopology()
					withRows := func(s streams.Stream[string, int64], place string) streams.Stream[string, int64] {
						if ahead != place {
							return s
						}
						rows := streams.FromTable(topology, "rows", "rows", sdk.String(), streams.Int64())
						return streams.LeftJoinTable(s, rows, func(_ string, at int64, _ streams.Optional[int64]) int64 { return at }, streams.Int64())
					}
					s := withRows(paced(topology).Filter(func(partition string, at int64) bool {
						if partition == "1" {
							time.Sleep(100 * time.Millisecond)
						}
						return at < 9000
					}), "table before")
					all := streams.KeyBy(s, func(string, int64) string { return "all" }, sdk.String()).Repartition("all")
					toOut(countTens(streams.GroupByKey(withRows(all, "table after"))))
					return topology
				}}
				f.start(c, 1)
				in.write(0, 0, 0, 1)
				time.Sleep(5 * time.Second)
				in.write(1, 30, 1, 0)
				awaitOutput(t, c, "out", "map[all:[20 20 20]]")
			})
		})
	}
}

func TestBusyTaskThatPassesNothingOnHoldsNoWindowOpen(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		in := newPacedInput(t, c, 2)
		f := &fleet{config: streams.Config{IdleTimeout: time.Second}, topology: func(*chaos.Copy) *streams.Topology {
			topology := streams.NewTopology()
			toOut(countTens(allInOne(paced(topology).Filter(func(partition string, _ int64) bool { return partition == "0" }), "all")))
			return topology
		}}
		f.start(c, 1)
		in.write(0, 18, 0)
		for range 300 {
			in.write(0, 0, 1)
			time.Sleep(20 * time.Millisecond)
		}
		if got := embed.Values(c.ReadAll("out")); fmt.Sprint(got) != "[10 9]" {
			t.Fatal(got)
		}
	})
}

func TestWindowsWaitForADeadCopyAlsoWhenIdle(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		in := newPacedInput(t, c, 2)
		var owner atomic.Int32
		f := &fleet{config: streams.Config{IdleTimeout: time.Second, SessionTimeout: 30 * time.Second}}
		f.topology = func(me *chaos.Copy) *streams.Topology {
			topology := streams.NewTopology()
			s := paced(topology).Peek(func(partition string, _ int64) {
				if partition == "1" {
					owner.Store(int32(me.Number()))
				}
			})
			// Some of these keys are in a task that lives.
			spread := streams.GroupBy(s, "spread", func(_ string, at int64) string { return fmt.Sprint("k", at%5) }, sdk.String())
			toOut(countTens(spread))
			return topology
		}
		f.start(c, 2)
		f.awaitTasks(t, 1, streams.Active, 2)
		f.awaitTasks(t, 2, streams.Active, 2)
		in.write(0, 0, 0, 1)
		c.AwaitGroup("app")
		f.Kill(int(owner.Load()))
		in.write(1, 19, 1, 0)
		awaitOutput(t, c, "out", "map[k0:[4 4] k1:[4 4] k2:[4 4] k3:[4 4] k4:[4 4]]")
	})
}

// writeVersions is write for the topic "rows".
func (in pacedInput) writeVersions(first, last int64, partitions ...int32) {
	in.topic = "rows"
	in.write(first, last, partitions...)
}

func TestVersionedJoinOfABacklogFindsEachVersion(t *testing.T) {
	for _, sides := range []string{"stream", "table", "stream and table"} {
		for _, slowTopic := range []string{"in", "rows"} {
			t.Run(sides+" repartitioned, "+slowTopic+" slow", func(t *testing.T) {
				inBubble(t, func(t *testing.T, c *chaos.Cluster) {
					in := newPacedInput(t, c, 3)
					c.CreateTopic("rows", 3, "retention.ms=-1")
					in.producer = c.NewClient() // it hashes keys as a repartition does
					in.write(0, 40, 0, 1, 2)
					in.writeVersions(0, 40, 0, 1, 2)
					f := &fleet{topology: func(*chaos.Copy) *streams.Topology { return versionedJoin(sides, slowTopic) }}
					f.start(c, 1)
					time.Sleep(2 * time.Second)
					f.Kill(1)
					f.Start(1)
					awaitOutput(t, c, "out", "map[all:[30 30 30 30]]")
				})
			})
		}
	}
}

// versionedJoin counts the records that have found the version of their own time, after another
// repartition. The history is much shorter than the backlog.
func versionedJoin(repartitioned, slowTopic string) *streams.Topology {
	topology := streams.NewTopology()
	read := func(topic, side string) streams.Stream[string, int64] {
		s := streams.From(topology, topic, sdk.String(), streams.Int64()).Peek(func(key string, _ int64) {
			if topic == slowTopic && key == "1" {
				time.Sleep(100 * time.Millisecond)
			}
		})
		if strings.Contains(repartitioned, side) {
			s = s.Repartition(side)
		}
		return s
	}
	ages := streams.JoinVersioned(read("in", "stream"), read("rows", "table").VersionedTable("versions", 2*time.Second),
		func(_ string, at, version int64) int64 { return at - version }, streams.Int64())
	toOut(countTens(allInOne(ages.Filter(func(_ string, age int64) bool { return age == 0 }), "all")))
	return topology
}

// The record arrives at different moments of a look.
func TestHistoryOutlastsARecordThatWaitsForVersions(t *testing.T) {
	for delay := 3 * time.Second; delay < 3100*time.Millisecond; delay += 20 * time.Millisecond {
		t.Run(delay.String(), func(t *testing.T) {
			inBubble(t, func(t *testing.T, c *chaos.Cluster) {
				in := newPacedInput(t, c, 1)
				c.CreateTopic("rows", 1, "retention.ms=-1")
				in.write(5, 5, 0)
				in.writeVersions(4, 100, 0)
				f := &fleet{config: streams.Config{CommitInterval: time.Millisecond}, topology: func(*chaos.Copy) *streams.Topology {
					topology := streams.NewTopology()
					rows := streams.From(topology, "rows", sdk.String(), streams.Int64()).Repartition("table")
					slow := paced(topology).Peek(func(string, int64) { time.Sleep(delay) }).Repartition("stream")
					streams.JoinVersioned(slow, rows.VersionedTable("versions", 20*time.Second),
						func(_ string, _, version int64) int64 { return version }, streams.Int64()).To("out")
					return topology
				}}
				f.start(c, 1)
				awaitOutput(t, c, "out", "map[0:[5]]")
			})
		})
	}
}

func TestRecordsThatWaitForVersionsKeepTheirHeadersAndOrder(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		in := newPacedInput(t, c, 1)
		c.CreateTopic("rows", 1, "retention.ms=-1")
		in.writeVersions(1, 1, 0)
		headers := []kgo.RecordHeader{{Key: "a", Value: []byte("b")}, {Key: "none"}, {Key: "empty", Value: []byte{}}}
		for _, value := range []string{"3", "1", "2"} {
			c.Write("in", &kgo.Record{Key: []byte("0"), Value: []byte(value), Headers: headers, Timestamp: time.Unix(1, 0)})
		}
		f := &fleet{topology: func(*chaos.Copy) *streams.Topology {
			topology := streams.NewTopology()
			table := streams.From(topology, "rows", sdk.String(), streams.Int64()).Repartition("table").VersionedTable("versions", time.Second)
			streams.JoinVersioned(paced(topology), table, func(_ string, n, version int64) int64 { return 10*n + version }, streams.Int64()).To("out")
			return topology
		}}
		f.start(c, 1)
		awaitOutput(t, c, "out", "map[0:[31 11 21]]")
		if r := c.ReadAll("out")[0]; !reflect.DeepEqual(r.Headers, headers) || r.Timestamp.Unix() != 1 {
			t.Fatal(r.Headers, r.Timestamp)
		}
	})
}

func TestNewPartitionsMakeNoRecordLate(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		in := newPacedInput(t, c, 2)
		f := &fleet{topology: func(*chaos.Copy) *streams.Topology {
			topology := streams.NewTopology()
			toOut(countTens(allInOne(paced(topology), "all")))
			return topology
		}}
		f.start(c, 1)
		in.write(0, 9, 0, 1)
		c.AwaitGroup("app")
		if _, err := kadm.NewClient(in.producer).CreatePartitions(t.Context(), 1, "in"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		in.producer = c.NewClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
		in.write(10, 30, 2, 0, 1)
		awaitOutput(t, c, "out", "map[all:[20 30 30]]")
	})
}
