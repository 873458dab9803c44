//go:build integration

package streams_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
)

// workload is an application for tests with faults, with its input and the results of an
// undisturbed run. Tasks can interleave freely, so each output has the strongest comparison that
// does not depend on it:
//
//   - pages, a windowed count after a repartition: every update of each window, in order;
//   - totals, windows without a grace after a repartition: each window once, in order;
//   - sums, windows that close on the way and drop late records: each window once, in order;
//   - pairs, a stream join: each pair once;
//   - shipments, a foreign-key join: the final table.
type workload struct {
	// name is that of the application, and begins those of the topics.
	name string
	// rounds has the records of each input, in the order of writing.
	rounds []map[string][]*kgo.Record
	want   results
}

// results has the values of each output and key.
type results map[string][]string

const (
	workloadUsers, workloadPages = 8, 5
	// These are milliseconds of event time.
	roundLength, pageWindow, sumWindow, pairWindow = 100, 1000, 500, 150
)

// workloadTopology calls step for each click.
func workloadTopology(name string, step func()) *streams.Topology {
	const ms, never = time.Millisecond, 24 * time.Hour
	t, text, number := streams.NewTopology(), sdk.String(), streams.Int64()
	clicks := streams.From(t, name+".clicks", text, number).Peek(func(string, int64) { step() })
	pair := func(_ string, a, b int64) string { return fmt.Sprint(a, "+", b) }

	byPage := streams.GroupBy(clicks, "by-page", func(_ string, id int64) int64 { return id % workloadPages }, number)
	pages := streams.Count(streams.Tumbling(byPage, pageWindow*ms, never), "pages")
	streams.KeyBy(pages.Stream(), func(w streams.Windowed[int64], _ int64) string { return fmt.Sprint(w.Key, "@", w.Start.UnixMilli()) },
		text).To(name + ".pages")

	// The late clicks are left out: after a repartition it depends on timing whether they count.
	inOrder := clicks.Filter(func(_ string, id int64) bool { return id%2 == 0 })
	byGroup := streams.GroupBy(inOrder, "by-group", func(_ string, id int64) int64 { return id % workloadPages }, number)
	totals := streams.Count(streams.Tumbling(byGroup, sumWindow*ms, 0, streams.OnClose()), "totals")
	streams.KeyBy(totals.Stream(), func(w streams.Windowed[int64], _ int64) string { return fmt.Sprint(w.Key) }, text).To(name + ".totals")

	byUser := streams.Tumbling(streams.GroupByKey(clicks), sumWindow*ms, 0, streams.OnClose())
	sums := streams.Reduce(byUser, "sums", func(sum, id int64) int64 { return sum + id })
	streams.KeyBy(sums.Stream(), func(w streams.Windowed[string], _ int64) string { return w.Key }, text).To(name + ".sums")

	window := streams.JoinWindow{Before: pairWindow * ms, After: pairWindow * ms, Grace: never}
	streams.JoinStreams(clicks, streams.From(t, name+".ads", text, number), "pairs", window, pair, text).To(name + ".pairs")

	orders := streams.FromTable(t, name+".orders", "orders", text, number)
	customers := streams.FromTable(t, name+".customers", "customers", text, number)
	customerOf := func(_ string, id int64) (string, bool) { return workloadUser(id), true }
	streams.JoinForeignKey(orders, customers, "shipments", customerOf, pair, text).Stream().To(name + ".shipments")
	return t
}

func workloadUser(n int64) string { return fmt.Sprint("u", n%workloadUsers) }

// workloadEvent is an input record. The id 0 makes a tombstone.
type workloadEvent struct {
	key    string
	id, at int64
	late   bool
}

func newWorkload(name string, random *rand.Rand, rounds int) *workload {
	w := &workload{name: name}
	events := map[string][]workloadEvent{}
	add := func(topic string, e workloadEvent) {
		r := &kgo.Record{Key: []byte(e.key), Timestamp: time.UnixMilli(e.at)}
		if e.id != 0 {
			r.Value = strconv.AppendInt(nil, e.id, 10)
		}
		round := w.rounds[len(w.rounds)-1]
		round[topic] = append(round[topic], r)
		events[topic] = append(events[topic], e)
	}
	id := func() int64 { return 1 + random.Int64N(1e9) }
	idOrTombstone := func() int64 { return id() * min(random.Int64N(6), 1) }
	at := int64(10 * sumWindow)
	for range rounds {
		w.rounds = append(w.rounds, map[string][]*kgo.Record{})
		for range 4 {
			at += roundLength / 4
			user := workloadUser(id())
			add("clicks", workloadEvent{key: user, id: id(), at: at})
			if random.IntN(10) == 0 {
				add("clicks", workloadEvent{key: user, id: id() | 1, at: at - 2*sumWindow, late: true})
			}
			add("ads", workloadEvent{key: workloadUser(id()), id: id(), at: at})
			add("orders", workloadEvent{key: fmt.Sprint("o", random.IntN(rounds)), id: idOrTombstone(), at: at})
		}
		// Rows that change seldom show an update that was lost.
		if random.IntN(5) == 0 {
			add("customers", workloadEvent{key: workloadUser(id()), id: idOrTombstone(), at: at})
		}
	}
	end := at + 2*sumWindow
	for user := range int64(workloadUsers) { // these close the windows of each partition
		add("clicks", workloadEvent{key: workloadUser(user), id: id(), at: end})
	}
	for page := range int64(workloadPages) { // and these those after the repartition
		add("clicks", workloadEvent{key: workloadUser(page), id: 2 * (1e9 + page), at: end})
	}
	w.want = undisturbed(events, end)
	return w
}

// undisturbed computes the results. The windows of the time end stay open.
func undisturbed(events map[string][]workloadEvent, end int64) results {
	want, sums := results{}, map[string]map[int64]int64{}
	totals := map[int64]map[int64]int{}
	for _, click := range events["clicks"] {
		page := fmt.Sprint("pages/", click.id%workloadPages, "@", click.at-click.at%pageWindow)
		want[page] = append(want[page], strconv.Itoa(len(want[page])+1))
		if sums[click.key] == nil {
			sums[click.key] = map[int64]int64{}
		}
		if !click.late && click.at < end {
			sums[click.key][click.at/sumWindow] += click.id
		}
		if group := click.id % workloadPages; click.id%2 == 0 && click.at < end {
			if totals[group] == nil {
				totals[group] = map[int64]int{}
			}
			totals[group][click.at/sumWindow]++
		}
		for _, ad := range events["ads"] {
			if ad.key == click.key && max(ad.at-click.at, click.at-ad.at) <= pairWindow {
				pair := fmt.Sprint(click.id, "+", ad.id)
				want["pairs/"+click.key+"/"+pair] = []string{pair}
			}
		}
	}
	for user, windows := range sums {
		for _, window := range slices.Sorted(maps.Keys(windows)) {
			want["sums/"+user] = append(want["sums/"+user], fmt.Sprint(windows[window]))
		}
	}
	for group, windows := range totals {
		key := fmt.Sprint("totals/", group)
		for _, window := range slices.Sorted(maps.Keys(windows)) {
			want[key] = append(want[key], fmt.Sprint(windows[window]))
		}
	}
	rows := map[string]int64{}
	for _, e := range slices.Concat(events["orders"], events["customers"]) {
		rows[e.key] = e.id
	}
	for _, order := range events["orders"] {
		if id := rows[order.key]; id != 0 && rows[workloadUser(id)] != 0 {
			want["shipments/"+order.key] = []string{fmt.Sprint(id, "+", rows[workloadUser(id)])}
		}
	}
	return want
}

var workloadOutputs = []string{"pages", "totals", "sums", "pairs", "shipments"}

func (w *workload) createTopics(c *embed.Client) {
	for topic, partitions := range map[string]int{"clicks": 3, "ads": 3, "orders": 2, "customers": 3} {
		c.CreateTopic(w.name+"."+topic, partitions, "retention.ms=-1")
	}
	for _, topic := range workloadOutputs {
		c.CreateTopic(w.name+"."+topic, 1, "retention.ms=-1")
	}
}

// write writes the input, with a pause after each round.
func (w *workload) write(c *embed.Client, pause time.Duration) {
	for _, round := range w.rounds {
		for _, topic := range slices.Sorted(maps.Keys(round)) {
			c.Write(w.name+"."+topic, round[topic]...)
		}
		time.Sleep(pause)
	}
}

// differences compares the committed output with that of an undisturbed run.
func (w *workload) differences(c *embed.Client) (lines []string) {
	got := results{}
	for _, topic := range workloadOutputs {
		for _, r := range c.ReadAll(w.name + "." + topic) {
			key := topic + "/" + string(r.Key)
			if topic == "pairs" {
				key += "/" + string(r.Value)
			}
			if topic == "shipments" {
				delete(got, key)
			}
			if topic != "shipments" || r.Value != nil {
				got[key] = append(got[key], string(r.Value))
			}
		}
	}
	all := maps.Clone(got)
	maps.Copy(all, w.want)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if !slices.Equal(got[key], w.want[key]) {
			lines = append(lines, fmt.Sprintf("%s has %v, want %v", key, got[key], w.want[key]))
		}
	}
	return lines
}

// check waits until the output is right and all input is committed. Then it calls stop, and
// compares again.
func (w *workload) check(t *testing.T, c *embed.Client, stop func()) {
	t.Helper()
	for end := time.Now().Add(90 * time.Second); len(w.differences(c)) > 0 && time.Now().Before(end); {
		time.Sleep(time.Second)
	}
	wrong := w.differences(c)
	if len(wrong) == 0 {
		c.AwaitGroup(w.name)
		stop()
		wrong = w.differences(c)
	}
	if len(wrong) > 0 {
		t.Fatalf("%d of %d results differ from an undisturbed run: %q", len(wrong), len(w.want), wrong[:min(len(wrong), 5)])
	}
}
