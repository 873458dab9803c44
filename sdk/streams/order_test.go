//go:build integration

package streams_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

type texts = streams.Stream[string, string]

// slowly reads a topic, and takes long for the keys that end with 1. So its tasks drift apart.
func slowly(t *streams.Topology, topic string) texts {
	return streams.From(t, topic, sdk.String(), sdk.String()).Peek(func(key, _ string) {
		if strings.HasSuffix(key, "1") {
			time.Sleep(50 * time.Millisecond)
		}
	})
}

func byValue(s texts) texts {
	return streams.KeyBy(s, func(_, value string) string { return value }, sdk.String())
}

func swapped(s texts, name string) texts {
	return streams.Map(s, func(key, value string) (string, string) { return value, key }, sdk.String(), sdk.String()).Repartition(name)
}

func asText[K, V any](s streams.Stream[K, V]) texts {
	return streams.Map(s, func(key K, value V) (string, string) { return fmt.Sprint(key), fmt.Sprint(value) }, sdk.String(), sdk.String())
}

func both(_, left string, right streams.Optional[string]) string {
	return left + "+" + right.Or("none")
}

func concatenate(all, next string) string { return all + next }

// withoutDuplicates passes a key on once in five minutes.
func withoutDuplicates(t *streams.Topology, s texts) texts {
	seen := streams.NewStore(t, "seen", sdk.String(), sdk.String()).Expire(5 * time.Minute)
	return streams.ProcessValues(s, streams.Processor[string, string, string, string]{Stores: []streams.AnyStore{seen},
		OnRecord: func(step *streams.Step[string, string], r streams.Record[string, string]) error {
			if _, known := seen.Get(step, r.Key); !known {
				seen.Put(step, r.Key, "")
				step.Emit(r.Key, r.Value)
			}
			return nil
		}}, sdk.String())
}

// silences reports each key that has had no record for four minutes.
func silences(s texts) texts {
	return streams.ProcessValues(s, streams.Processor[string, string, string, string]{Timers: "silences",
		OnRecord: func(step *streams.Step[string, string], _ streams.Record[string, string]) error {
			step.SetTimer(streams.Timer{At: step.Now(streams.EventClock).Add(4 * time.Minute)})
			return nil
		},
		OnTimer: func(step *streams.Step[string, string], key string, _ streams.Timer) error {
			step.Emit(key, "silent")
			return nil
		}}, sdk.String())
}

// orderedTopologies read "a" and "b", and write "out".
var orderedTopologies = map[string]func(t *streams.Topology) texts{
	"store that expires": func(t *streams.Topology) texts { return withoutDuplicates(t, swapped(slowly(t, "a"), "r")) },
	"timers":             func(t *streams.Topology) texts { return silences(swapped(slowly(t, "a"), "r")) },
	"table that expires": func(t *streams.Topology) texts {
		return swapped(slowly(t, "a"), "r").Table("rows").Expire(4 * time.Minute).Stream()
	},
	"aggregate after two repartitions": func(t *streams.Topology) texts {
		return streams.Reduce(streams.GroupByKey(swapped(swapped(slowly(t, "a"), "r"), "s")), "lists", concatenate).Stream()
	},
	"table ahead of its stream": func(t *streams.Topology) texts {
		rows := streams.FromTable(t, "b", "rows", sdk.String(), sdk.String())
		return streams.LeftJoinTable(swapped(slowly(t, "a"), "r"), rows, both, sdk.String())
	},
	"table behind its stream": func(t *streams.Topology) texts {
		rows := swapped(swapped(slowly(t, "b"), "r"), "s").Table("rows")
		return streams.LeftJoinTable(streams.From(t, "a", sdk.String(), sdk.String()), rows, both, sdk.String())
	},
	"count of the stream itself": func(t *streams.Topology) texts {
		a := slowly(t, "a")
		stream := swapped(a, "r")
		counts := streams.Count(streams.GroupByKey(swapped(a, "s")), "counts")
		return streams.JoinTable(stream, counts, func(_, value string, n int64) string { return fmt.Sprint(value, n) }, sdk.String())
	},
	"aggregate of timers": func(t *streams.Topology) texts {
		return streams.Reduce(streams.GroupByKey(swapped(silences(swapped(slowly(t, "a"), "r")), "s")), "lists", concatenate).Stream()
	},
}

// twoTopics returns records for "a" and "b", a minute apart in each. Its values are also keys.
func twoTopics(count int) (records []*kgo.Record) {
	for i := range count {
		records = append(records, &kgo.Record{Topic: []string{"a", "b"}[i%2], Key: fmt.Append(nil, "k", i*i/7%9), Value: fmt.Append(nil, "k", i*i/11%8),
			Timestamp: time.Unix(int64(30*i), 0)})
	}
	return records
}

func produce(t *testing.T, c *chaos.Cluster, records ...*kgo.Record) {
	var copies []*kgo.Record
	for _, r := range records {
		copies = append(copies, new(*r))
	}
	producer := c.NewClient()
	defer producer.Close()
	if err := producer.ProduceSync(t.Context(), copies...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func createTopics(c *chaos.Cluster, partitions int, topics ...string) {
	for _, topic := range topics {
		c.CreateTopic(topic, partitions, "retention.ms=-1")
	}
}

func fleetOf(name string, build func(*streams.Topology)) *fleet {
	return &fleet{name: name, topology: func(*chaos.Copy) *streams.Topology {
		topology := streams.NewTopology()
		build(topology)
		return topology
	}}
}

// driven returns what awaitOutput is to find in "out": the results of one partition, record by
// record.
func driven(t *testing.T, records []*kgo.Record, parts ...func(*streams.Topology)) string {
	topology := streams.NewTopology()
	for _, build := range parts {
		build(topology)
	}
	d := streams.NewDriver(t, topology, streams.Config{})
	for _, r := range records {
		streams.TopicOf(d, r.Topic, sdk.Bytes(), sdk.Bytes()).WriteAt(r.Key, r.Value, r.Timestamp)
	}
	values := map[string][]string{}
	for _, r := range streams.TopicOf(d, "out", sdk.String(), sdk.String()).Read() {
		values[r.Key] = append(values[r.Key], r.Value)
	}
	if len(values) == 0 {
		t.Fatal("the topology has no results")
	}
	return fmt.Sprint(values)
}

func requireNoDisorder(t *testing.T, f *fleet) {
	t.Helper()
	if s := f.status(); s.OutOfOrder+s.Late > 0 || len(s.Disorders) > 0 {
		t.Fatalf("%d records are out of order and %d late: %q", s.OutOfOrder, s.Late, s.Disorders)
	}
}

// Half of the records are a backlog, during which the copy is killed. The others arrive one by one.
func TestPartitionsAndBacklogsChangeNoResult(t *testing.T) {
	for name, results := range orderedTopologies {
		t.Run(name, func(t *testing.T) {
			build := func(t *streams.Topology) {
				results(t).To("out")
				streams.From(t, "b", sdk.String(), sdk.String())
			}
			records := twoTopics(160)
			want := driven(t, records, build)
			inBubble(t, func(t *testing.T, c *chaos.Cluster) {
				createTopics(c, 4, "a", "b", "out")
				produce(t, c, records[:140]...)
				f := fleetOf("app", build).start(c, 1)
				wait.Equal(t, time.Minute, true, func() bool { return len(c.ReadAll("out")) > 0 })
				f.Kill(1)
				f.Start(1)
				c.AwaitGroup("app")
				for _, r := range records[140:] {
					produce(t, c, r)
					time.Sleep(30 * time.Millisecond)
				}
				awaitOutput(t, c, "out", want)
				requireNoDisorder(t, f)
			})
		})
	}
}

// One task is held up until the others have written much more than the memory for waiting records.
func TestRecordsWaitOnDiskAndOutlastACrash(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		const count = 3000
		in := newPacedInput(t, c, 2)
		var records []*kgo.Record
		for i := range int64(count) {
			records = append(records, &kgo.Record{Topic: "in", Partition: int32(i % 2), Key: fmt.Append(nil, i), Value: make([]byte, 1000),
				Timestamp: time.UnixMilli(i), Headers: []kgo.RecordHeader{{Key: "", Value: []byte{}}, {Key: "none"}}})
		}
		if err := in.producer.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		f := fleetOf("app", func(topology *streams.Topology) {
			s := streams.From(topology, "in", streams.Int64(), sdk.Bytes()).Peek(func(i int64, _ []byte) {
				time.Sleep(time.Duration(i%2) * 4 * time.Millisecond)
			})
			s.RepartitionInto("all", 1).To("out")
		}).start(c, 1)
		wait.Equal(t, time.Minute, true, func() bool { return f.status().Processed > count })
		f.Kill(1)
		f.Start(1)
		c.AwaitGroup("app")
		out := c.ReadAll("out")
		for i, r := range out {
			if string(r.Key) != fmt.Sprint(i) || len(r.Value) != 1000 || fmt.Sprintf("%#v", r.Headers) != fmt.Sprintf("%#v", records[i].Headers) {
				t.Fatalf("the record %d has the key %s and the headers %#v", i, r.Key, r.Headers)
			}
		}
		if len(out) != count {
			t.Fatal(len(out), "records")
		}
	})
}

// Updates of one key stay in the order of their partition, whatever their times are.
func TestRecordsOfOnePartitionKeepTheirOrder(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		createTopics(c, 3, "a", "out")
		for i, at := range []int64{5, 9, 2, 7} {
			produce(t, c, &kgo.Record{Topic: "a", Key: []byte("k"), Value: fmt.Append(nil, i), Timestamp: time.Unix(at, 0)})
		}
		fleetOf("app", func(t *streams.Topology) { slowly(t, "a").Repartition("r").Table("rows").Stream().To("out") }).start(c, 1)
		awaitOutput(t, c, "out", "map[k:[0 1 2 3]]")
	})
}

// The records of 0.3.0 have no stamps, and can be far out of order in a repartition.
func TestRecordsWithoutStampsAreNotLateAfterAnUpgrade(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		in := newPacedInput(t, c, 2)
		f := fleetOf("app", func(topology *streams.Topology) {
			tens := streams.Tumbling(allInOne(paced(topology), "all"), 10*time.Second, 0, streams.OnClose())
			toOut(streams.Reduce(tens, "sums", func(sum, n int64) int64 { return sum + n }))
		}).start(c, 1)
		f.awaitTasks(t, 1, streams.Active, 4)
		f.Stop(1)
		for _, at := range []int64{1, 11, 21, 2, 12} {
			produce(t, c, &kgo.Record{Topic: "app-all-repartition", Key: []byte("all"), Value: fmt.Append(nil, at), Timestamp: time.Unix(at, 0)})
		}
		in.write(29, 30, 0, 1)
		f.Start(1)
		awaitOutput(t, c, "out", "map[all:[3 23 79]]")
	})
}

func TestCountsAndSumsInAnyOrderDoNotWaitForATaskThatIsStuck(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		in := newPacedInput(t, c, 2)
		in.write(1, 2, 0, 1)
		released := make(chan struct{})
		defer close(released)
		fleetOf("app", func(topology *streams.Topology) {
			s := paced(topology).Peek(func(partition string, _ int64) {
				if partition == "1" {
					<-released
				}
			})
			streams.Count(allInOne(s, "all"), "counts").Stream().To("out")
			streams.Reduce(allInOne(s, "again").AnyOrder(), "sums", func(sum, n int64) int64 { return sum + n }).Stream().To("sums")
		}).start(c, 1)
		awaitOutput(t, c, "out", "map[all:[1 2]]")
		awaitOutput(t, c, "sums", "map[all:[1 3]]")
	})
}

func TestSessionTakesRecordsThatAreExactlyItsGapApart(t *testing.T) {
	for _, options := range [][]streams.WindowOption{nil, {streams.OnClose()}} {
		topology := streams.NewTopology()
		pings := streams.GroupByKey(streams.From(topology, "a", sdk.String(), sdk.String()))
		sessions := streams.Count(streams.Sessions(pings, time.Minute, 0, options...), "runs").Stream()
		streams.KeyBy(sessions, func(w streams.Windowed[string], _ int64) string { return w.Key }, sdk.String()).To("out")
		d := streams.NewDriver(t, topology, streams.Config{})
		in := streams.TopicOf(d, "a", sdk.String(), sdk.String())
		for minute := range int64(4) {
			in.WriteAt("other", "", time.Unix(60*minute, 0))
			in.WriteAt("meter", "", time.Unix(60*minute, 0))
		}
		in.WriteAt("other", "", time.UnixMilli(240_001))
		out := slices.DeleteFunc(streams.TopicOf(d, "out", sdk.String(), streams.Int64()).Read(),
			func(r streams.Record[string, int64]) bool { return r.Key != "meter" })
		if len(out) == 0 || out[len(out)-1].Value != 4 || options != nil && len(out) > 1 {
			t.Fatalf("with %d options: %v", len(options), out)
		}
	}
}

// offsetFetches counts those requests. Each look at the progress of tasks begins with one.
type offsetFetches struct{ atomic.Int64 }

func (o *offsetFetches) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.OffsetFetch.Int16() {
		o.Add(1)
	}
}

func TestIdleApplicationPollsOnlyWhenAWindowIsDue(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		newPacedInput(t, c, 2).write(1, 2, 0, 1)
		f := fleetOf("app", func(topology *streams.Topology) {
			windows := streams.Tumbling(allInOne(paced(topology), "all"), 30*time.Second, 0, streams.OnClose())
			toOut(streams.Count(windows, "counts"))
		})
		var fetches offsetFetches
		f.options = func(*chaos.Copy) []kgo.Opt { return []kgo.Opt{kgo.WithHooks(&fetches)} }
		f.config.IdleTimeout = time.Second
		f.start(c, 1).awaitTasks(t, 1, streams.Active, 4)
		requireQuiet := func(when string) {
			time.Sleep(5 * time.Second)
			before := fetches.Load()
			time.Sleep(10 * time.Second)
			if got := fetches.Load() - before; before == 0 || got > 5 {
				t.Fatalf("%s, it has fetched offsets %d times, and %d more in 10 s", when, before, got)
			}
		}
		requireQuiet("with an open window")
		awaitOutput(t, c, "out", "map[all:[4]]")
		requireQuiet("without a window")
	})
}
