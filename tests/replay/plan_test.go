//go:build integration

package replay

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams"
)

type (
	liveStream = streams.Stream[Key, Value]
	liveTable  = streams.Table[Key, Value]
)

// epoch is the event time at which inputs begin. All times of the model count from it.
var epoch = time.Date(2024, time.March, 1, 0, 0, 0, 0, time.UTC)

// event is a record of the batch computation.
type event struct {
	key       string
	n         int64
	at        time.Duration
	tombstone bool
}

func (e event) String() string {
	if e.tombstone {
		return fmt.Sprintf("%s deleted at %v", e.key, e.at)
	}
	return fmt.Sprintf("%s=%d at %v", e.key, e.n, e.at)
}

func byTime(events []event) []event {
	return slices.SortedStableFunc(slices.Values(events), func(a, b event) int { return cmp.Compare(a.at, b.at) })
}

// withValues returns the events that are no tombstones.
func withValues(events []event) []event {
	return slices.DeleteFunc(slices.Clone(events), func(e event) bool { return e.tombstone })
}

// rows is the content of a table.
type rows map[string]int64

func (r rows) apply(e event) {
	if e.tombstone {
		delete(r, e.key)
	} else {
		r[e.key] = e.n
	}
}

func (r rows) lines() (all []string) {
	for _, key := range slices.Sorted(maps.Keys(r)) {
		all = append(all, fmt.Sprintf("%s=%d", key, r[key]))
	}
	return all
}

// plan is all that a seed determines.
type plan struct {
	seed uint64
	// steps come after their parents. kinds has the kinds that were drawn for them.
	steps []*step
	kinds []string
	// inputs are in the order in which they are written.
	inputs []input
	// topics are the inputs, and those between applications.
	topics       []string
	applications int
	// needsOrdered is true if the first of two applications needs Config.Ordered.
	needsOrdered bool
	// afterHeld is true if steps that depend on time can follow timers, Expire and OnClose.
	afterHeld bool
	// closings is the number of steps that have results only when time moves on.
	closings int
	// partitions is the number for the runs on several, and copies that of each application then.
	partitions, copies     int32
	keyFormat, valueFormat string
	onDisk                 bool
}

// input is a record of an input topic.
type input struct {
	event
	topic string
	// arrival is the time of the input's newest record when this one is written.
	arrival     time.Duration
	timeInValue bool
}

// step is a step of a topology, with its batch result.
type step struct {
	name, text  string
	application int
	parents     []*step
	// build adds the step to a topology, and has its results written to the output topic.
	build func(*builder)
	// want has the records of a stream in any order, or the final rows if isTable is true.
	want    []string
	isTable bool
}

// follows reports whether a step gets records from another, or is that one.
func (s *step) follows(other *step) bool {
	return s == other || slices.ContainsFunc(s.parents, func(parent *step) bool { return parent.follows(other) })
}

// describe returns the steps, one a line. It marks last, and those that it depends on.
func (p *plan) describe(last *step) string {
	needed := map[*step]bool{last: true}
	var lines []string
	for _, s := range slices.Backward(p.steps) {
		var parents []string
		for _, parent := range s.parents {
			needed[parent] = needed[parent] || needed[s]
			parents = append(parents, parent.name)
		}
		mark := map[bool]string{true: "*", false: " "}[needed[s]]
		lines = append(lines, fmt.Sprintf("%s application %d: %s(%s) = %s", mark, s.application, s.name, strings.Join(parents, ", "), s.text))
	}
	slices.Reverse(lines)
	return fmt.Sprintf("seed %d, keys in %s, values in %s, on disk: %v, copies: %d\n%s",
		p.seed, p.keyFormat, p.valueFormat, p.onDisk, p.copies, strings.Join(lines, "\n"))
}

// builder makes the topologies of a plan for one run.
type builder struct {
	// topologies has one for each application, and topology is that of the present step.
	topologies []*streams.Topology
	topology   *streams.Topology
	// name is that of the present step, for its store or repartition.
	name string
	// prefix begins the names of the run's topics.
	prefix  string
	keys    sdk.Codec[Key]
	values  sdk.Codec[Value]
	streams map[*stream]liveStream
	tables  map[*table]liveTable
}

func (b *builder) build(p *plan) []*streams.Topology {
	b.streams = map[*stream]liveStream{}
	b.tables = map[*table]liveTable{}
	b.topologies = nil
	for range p.applications {
		b.topologies = append(b.topologies, streams.NewTopology())
	}
	for _, s := range p.steps {
		b.topology = b.topologies[s.application]
		b.name = s.name
		s.build(b)
	}
	return b.topologies
}

// report writes the results of the present step to the output topic, with the key "STEP KEY". The
// value of a tombstone is empty.
func report[K any](b *builder, s streams.Stream[K, Value], format func(K) string) {
	name := b.name
	streams.Map(streams.WithTombstones(s), func(key K, v streams.Optional[Value]) (string, string) {
		if !v.OK {
			return name + " " + format(key), ""
		}
		return name + " " + format(key), fmt.Sprint(v.Value.N)
	}, sdk.String(), sdk.String()).To(b.prefix + "out")
}

func keyText(k Key) string { return k.ID }
