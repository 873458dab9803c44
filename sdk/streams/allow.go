package streams

import "github.com/troupe-broker/troupe/sdk/streams/internal/graph"

// AllowMisplacedKeys lets the tables, aggregates and joins with these stores go on although a key
// is in several partitions of their inputs, or the inputs seem to have different partitioners. Each
// task then has results for its own records only. Otherwise Run returns an error, which names the
// store. For a join with a table, that is the table's store.
func (t *Topology) AllowMisplacedKeys(stores ...string) {
	for _, name := range stores {
		t.graph.Mistake(graph.CheckName("a store", name))
	}
	t.graph.MisplacedKeys = append(t.graph.MisplacedKeys, stores...)
}

// AllowLossyCodec lets the codecs of these stores and repartitions lose data. Otherwise Run returns
// an error in these cases:
//
//   - A value comes back without an unexported field, or with another type in an interface.
//   - An aggregate or a processor reads a row with content in a field that its type lacks, and
//     would write the row back without it. A later version of the program has added the field, or
//     this one has removed it.
//   - A global table cannot decode a key of package schema, and would lack its row.
func (t *Topology) AllowLossyCodec(names ...string) {
	for _, name := range names {
		t.graph.Mistake(graph.CheckName("a store or a repartition", name))
	}
	t.graph.LossyCodecs = append(t.graph.LossyCodecs, names...)
}
