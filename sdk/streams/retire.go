package streams

import "github.com/troupe-broker/troupe/sdk/streams/internal/graph"

// Retire lets the application go on without stores or repartitions that an earlier topology had.
// Otherwise Run returns an error, since their state would be left unused.
//
// Their topics stay, so that the earlier topology can run again. Delete them when it is not needed
// any more. Retire has no effect on a name that the topology has or never had, and can be removed
// after one start.
func (t *Topology) Retire(names ...string) {
	for _, name := range names {
		t.graph.Mistake(graph.CheckName("a store or a repartition", name))
	}
	t.graph.Retired = append(t.graph.Retired, names...)
}

// StartEmpty lets the application add stores that would lack earlier rows: a new FromTable of a
// topic that it has read before, or a new table, aggregate or join of a table that has rows. These
// get only later changes. Otherwise Run returns an error. The same holds for such a store that
// returns after a topology without it has run: it keeps its old rows.
//
// It has no effect on AggregateRows and CountRows, which would subtract what they never added. It
// can be removed after one start.
//
// A versioned table counts like FromTable. A store that returns, as after a rollback, needs
// StartEmpty if it is derived from a non-empty table that remained in the topology, or is the table
// of a topic that was read in the meantime. Other stores continue with a warning.
//
// With the name of a repartition, StartEmpty lets the application create that topic again after it
// was deleted. Results then lack the records that were waiting in it.
func (t *Topology) StartEmpty(stores ...string) {
	for _, name := range stores {
		t.graph.Mistake(graph.CheckName("a store", name))
	}
	t.graph.StartEmpty = append(t.graph.StartEmpty, stores...)
}
