//go:build integration

package streams_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/wait"
)

func textsOf(t *streams.Topology, topic string) texts {
	return streams.From(t, topic, sdk.String(), sdk.String())
}

// readersOfBetween read what another application writes to "between".
var readersOfBetween = map[string]func(t *streams.Topology) texts{
	"store that expires": func(t *streams.Topology) texts { return withoutDuplicates(t, textsOf(t, "between")) },
	"lookup": func(t *streams.Topology) texts {
		return streams.LeftJoinTable(textsOf(t, "between"), textsOf(t, "b").Table("rows"), both, sdk.String())
	},
	"join after repartitions": func(t *streams.Topology) texts {
		pairs := streams.JoinStreams(textsOf(t, "between").Repartition("left"), textsOf(t, "b").Repartition("right"), "pairs",
			streams.JoinWindow{After: 5 * time.Minute}, func(_, _, _ string) string { return "pair" }, sdk.String())
		return pairs
	},
	"windows": func(t *streams.Topology) texts {
		return asText(streams.Count(streams.Tumbling(streams.GroupByKey(textsOf(t, "between")), 10*time.Minute, 0), "tens").Stream())
	},
}

func TestChainedApplicationsHaveTheResultsOfOne(t *testing.T) {
	write := func(t *streams.Topology) { byValue(slowly(t, "a")).To("between") }
	for name, results := range readersOfBetween {
		read := func(t *streams.Topology) {
			results(t).To("out")
			textsOf(t, "b")
		}
		records := twoTopics(160)
		want := driven(t, records, write, read)
		for _, when := range []string{"meanwhile", "afterwards"} {
			t.Run(name+" "+when, func(t *testing.T) {
				inBubble(t, func(t *testing.T, c *chaos.Cluster) {
					createTopics(c, 3, "a", "b", "between", "out")
					produce(t, c, records...)
					first := fleetOf("first", write).start(c, 1)
					first.awaitTasks(t, 1, streams.Active, 3)
					if when == "afterwards" {
						c.AwaitGroup("first")
						first.Stop(1)
					}
					second := fleetOf("second", read).start(c, 1)
					awaitOutput(t, c, "out", want)
					requireNoDisorder(t, second)
				})
			})
		}
	}
}

// The services that validate an order. Its value is a product, until the verdict replaces it.
var validators = map[string]func(t *streams.Topology, orders texts) texts{
	"details": func(_ *streams.Topology, orders texts) texts {
		return streams.MapValues(orders, func(_, _ string) string { return "+" }, sdk.String())
	},
	"inventory": func(t *streams.Topology, orders texts) texts {
		stock := streams.FromTable(t, "stock", "stock", sdk.String(), streams.Int64())
		reserved := streams.NewStore(t, "reserved", sdk.String(), streams.Int64())
		type wish struct {
			Order string
			Stock int64
		}
		wishes := streams.JoinTable(swapped(orders, "by-product"), stock, func(_, order string, n int64) wish { return wish{order, n} }, sdk.JSON[wish]())
		return streams.Process(wishes, streams.Processor[string, wish, string, string]{Stores: []streams.AnyStore{reserved},
			OnRecord: func(step *streams.Step[string, string], r streams.Record[string, wish]) error {
				verdict := "-"
				if n, _ := reserved.Get(step, r.Key); n < r.Value.Stock {
					reserved.Put(step, r.Key, n+1)
					verdict = "+"
				}
				step.Emit(r.Value.Order, verdict)
				return nil
			}}, sdk.String(), sdk.String())
	},
}

func newOrders(t *streams.Topology) texts {
	return slowly(t, "orders").Filter(func(_, value string) bool { return strings.HasPrefix(value, "product") })
}

// gatherValidations writes the verdict of each order back to the orders.
func gatherValidations(t *streams.Topology) {
	sessions := streams.Sessions(streams.GroupByKey(textsOf(t, "validations")), 5*time.Minute, 0)
	all := streams.Reduce(sessions, "gathered", concatenate).Stream().DropTombstones().
		Filter(func(_ streams.Windowed[string], results string) bool { return len(results) == len(validators) })
	byOrder := streams.KeyBy(all, func(w streams.Windowed[string], _ string) string { return w.Key }, sdk.String()).Repartition("by-order")
	streams.JoinStreams(byOrder, newOrders(t), "verdicts", streams.JoinWindow{Before: 5 * time.Minute, After: 5 * time.Minute},
		func(_, results, _ string) string { return fmt.Sprint(!strings.Contains(results, "-")) }, sdk.String()).To("orders")
}

// orderBacklog returns orders for products with 20 pieces each and later 30, and their verdicts.
func orderBacklog() (records []*kgo.Record, verdicts string) {
	const orders, products = 300, 5
	want := map[string]string{}
	for i := range orders {
		order, product, at := fmt.Append(nil, "order", i), fmt.Append(nil, "product", i%products), time.Unix(int64(60*i), 0)
		round := i / products
		if round%40 == 0 {
			records = append(records, &kgo.Record{Topic: "stock", Key: product, Value: fmt.Append(nil, 20+round/4), Timestamp: at})
		}
		records = append(records, &kgo.Record{Topic: "orders", Key: order, Value: product, Timestamp: at})
		want[string(order)] = fmt.Sprint(round < 20 || round >= 40 && round < 50)
	}
	return records, fmt.Sprint(want)
}

func awaitVerdicts(t *testing.T, c *chaos.Cluster, want string) {
	t.Helper()
	wait.Equal(t, time.Minute, want, func() string {
		verdicts := map[string]string{}
		for _, r := range c.ReadAll("orders") {
			if !strings.HasPrefix(string(r.Value), "product") {
				verdicts[string(r.Key)] += string(r.Value)
			}
		}
		return fmt.Sprint(verdicts)
	})
}

func TestServicesInALoopGiveEachOrderOfABacklogItsVerdict(t *testing.T) {
	records, want := orderBacklog()
	t.Run("several applications", func(t *testing.T) {
		inBubble(t, func(t *testing.T, c *chaos.Cluster) {
			createTopics(c, 3, "orders", "stock", "validations")
			produce(t, c, records...)
			var services []*fleet
			for name, validate := range validators {
				services = append(services, fleetOf(name, func(t *streams.Topology) { validate(t, newOrders(t)).To("validations") }).start(c, 1))
			}
			services = append(services, fleetOf("verdicts", gatherValidations).start(c, 1))
			awaitVerdicts(t, c, want)
			for _, f := range services {
				requireNoDisorder(t, f)
			}
		})
	})
	t.Run("one application", func(t *testing.T) {
		inBubble(t, func(t *testing.T, c *chaos.Cluster) {
			createTopics(c, 3, "orders", "stock", "validations")
			produce(t, c, records...)
			f := fleetOf("app", func(t *streams.Topology) {
				for _, validate := range validators {
					validate(t, newOrders(t)).To("validations")
				}
				gatherValidations(t)
			}).start(c, 1)
			awaitVerdicts(t, c, want)
			requireNoDisorder(t, f)
		})
	})
}

// awaitDisorder waits until the status and the log of a copy have one reason, with a text.
func awaitDisorder(t *testing.T, f *fleet, log *logLines, text string) {
	t.Helper()
	wait.Equal(t, time.Minute, true, log.has(text))
	if reasons := f.status().Disorders; len(reasons) != 1 || !strings.Contains(reasons[0], text) {
		t.Fatalf("got %q, want one reason with %q", reasons, text)
	}
}

func logged(f *fleet) (*fleet, *logLines) {
	log := &logLines{}
	f.options = func(*chaos.Copy) []kgo.Opt { return []kgo.Opt{kgo.WithLogger(log)} }
	return f, log
}

func TestApplicationSaysWhenResultsDependOnTiming(t *testing.T) {
	record := func(topic string, second int64) []*kgo.Record {
		return []*kgo.Record{{Topic: topic, Key: []byte("k"), Value: []byte("k"), Timestamp: time.Unix(second, 0)}}
	}
	lookup := func(t *streams.Topology) texts {
		return streams.LeftJoinTable(textsOf(t, "a"), textsOf(t, "b").Table("rows"), both, sdk.String())
	}
	for text, test := range map[string]struct {
		build         func(*streams.Topology) texts
		before, after []*kgo.Record
	}{
		"records of b have arrived after later ones": {lookup, record("a", 10), record("b", 9)},
		"a partition of a has records more than a minute out of order": {
			func(t *streams.Topology) texts { return withoutDuplicates(t, textsOf(t, "a")) }, slices.Concat(record("a", 100), record("a", 39)), nil},
		"app-r-repartition depends on an input of the task": {func(t *streams.Topology) texts {
			a := textsOf(t, "a")
			return streams.LeftJoinTable(a, swapped(a, "r").Table("rows"), both, sdk.String())
		}, slices.Concat(record("a", 1), record("a", 2)), nil},
		"have reached hops later than its grace": {func(t *streams.Topology) texts {
			hops := streams.Hopping(streams.GroupByKey(swapped(textsOf(t, "a"), "r")), 10*time.Second, 5*time.Second, 0)
			return asText(streams.KeyBy(streams.Count(hops, "hops").Stream(), func(w streams.Windowed[string], _ int64) string { return w.Key }, sdk.String()))
		}, record("a", 11), slices.Concat(record("a", 10), record("a", 9))},
		"have reached pairs later than its grace": {func(t *streams.Topology) texts {
			return streams.LeftJoinStreams(textsOf(t, "a"), swapped(textsOf(t, "b"), "r"), "pairs", streams.JoinWindow{After: 5 * time.Second}, both, sdk.String())
		}, slices.Concat(record("a", 1), record("a", 7)), record("b", 5)},
		"have reached versions after records of their time were joined": {func(t *streams.Topology) texts {
			return streams.LeftJoinVersioned(textsOf(t, "a"), swapped(textsOf(t, "b"), "r").VersionedTable("versions", time.Minute), both, sdk.String())
		}, record("a", 10), record("b", 9)},
		"have reached history later than its grace or history": {func(t *streams.Topology) texts {
			return streams.LeftJoinVersioned(swapped(textsOf(t, "a"), "r"), textsOf(t, "b").VersionedTable("history", time.Second), both, sdk.String())
		}, slices.Concat(record("b", 1), record("b", 10), record("a", 10)), record("a", 2)},
		"global table rows that were written after": {func(t *streams.Topology) texts {
			return streams.LeftJoinGlobal(textsOf(t, "a"), streams.FromGlobalTable(t, "b", "rows", sdk.String(), sdk.String()), refersTo, both, sdk.String())
		}, slices.Concat(record("a", 1), record("b", 2)), nil},
		"reads the wall clock for records of a": {func(t *streams.Topology) texts {
			return streams.ProcessValues(textsOf(t, "a"), streams.Processor[string, string, string, string]{
				OnRecord: func(step *streams.Step[string, string], r streams.Record[string, string]) error {
					step.Emit(r.Key, step.Now(streams.WallClock).String())
					return nil
				}}, sdk.String())
		}, record("a", 1), nil},
	} {
		t.Run(text, func(t *testing.T) {
			inBubble(t, func(t *testing.T, c *chaos.Cluster) {
				createTopics(c, 1, "a", "b", "out")
				produce(t, c, test.before...)
				f, log := logged(fleetOf("app", func(t *streams.Topology) { test.build(t).To("out") }))
				f.start(c, 1)
				wait.Equal(t, time.Minute, true, func() bool { return len(c.ReadAll("out")) > 0 })
				produce(t, c, test.after...)
				awaitDisorder(t, f, log, text)
				if got := f.status().OutOfOrder; got != 1 {
					t.Fatal(got, "records are out of order")
				}
			})
		})
	}
}

func TestReaderGoesOnWithoutAnApplicationThatIsGone(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		createTopics(c, 2, "a", "b", "between", "out")
		first := fleetOf("first", func(t *streams.Topology) { textsOf(t, "a").To("between") }).start(c, 1)
		first.awaitTasks(t, 1, streams.Active, 2)
		first.Stop(1)
		produce(t, c, twoTopics(2)...)
		second, log := logged(fleetOf("second", func(t *streams.Topology) {
			streams.LeftJoinTable(textsOf(t, "b"), textsOf(t, "between").Table("rows"), both, sdk.String()).To("out")
		}))
		if waited := took(func() {
			second.start(c, 1)
			awaitOutput(t, c, "out", "map[k0:[k0+none]]")
		}); waited < 30*time.Second {
			t.Fatal("it has waited for", waited)
		}
		awaitDisorder(t, second, log, "between is written by a stream application that has input left and does not run")
	})
}

func TestUpdatesOfACountAreInOrderOnRequest(t *testing.T) {
	write := func(t *streams.Topology) {
		asText(streams.Count(streams.GroupByKey(swapped(slowly(t, "a"), "r")), "counts").Stream()).To("between")
	}
	read := func(t *streams.Topology) {
		streams.LeftJoinTable(textsOf(t, "b"), textsOf(t, "between").Table("rows"), both, sdk.String()).To("out")
	}
	records := twoTopics(80)
	want := driven(t, records, write, read)
	for _, ordered := range []bool{false, true} {
		inBubble(t, func(t *testing.T, c *chaos.Cluster) {
			createTopics(c, 3, "a", "b", "between", "out")
			produce(t, c, records...)
			first := fleetOf("first", write)
			first.config.Ordered = ordered
			first.start(c, 1).awaitTasks(t, 1, streams.Active, 6)
			second, log := logged(fleetOf("second", read))
			second.start(c, 1)
			if !ordered {
				awaitDisorder(t, second, log, "set Config.Ordered there")
				return
			}
			awaitOutput(t, c, "out", want)
			requireNoDisorder(t, second)
		})
	}
}
