package iceberg

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// rejectedMax bounds the rejected records in a note. A further one can get a second dead letter.
const rejectedMax = 1000

// note is the State of a partition's checkpoint, and a stored format. It shows what the tables
// should have, since a table that is dropped takes its offsets along.
type note struct {
	// Tables has the records of this lineage that were committed to each table.
	Tables map[string]span `json:"tables,omitempty"`
	// Rejected has the checksums of the records after the checkpoint that have their dead letters.
	Rejected map[int64]uint32 `json:"rejected,omitempty"`
}

// span is a range of offsets. First is where the lineage began to write under a table's name.
type span struct {
	First int64 `json:"first"`
	Next  int64 `json:"next"`
	// Former is what the table had when the offset was set, as far as it is not read again.
	Former formerMark `json:"former,omitzero"`
	// HasUnmarked is set if the table then had rows without marks, which may be from before First.
	HasUnmarked bool `json:"unmarked,omitempty"`
}

type formerMark struct {
	Lineage string `json:"lineage"`
	Next    int64  `json:"next"`
}

// place is the progress of the task in a partition.
type place struct {
	lineage string
	// durable is an offset before which all tables have committed their records.
	durable int64
	// read is the offset after the records that the sink has taken.
	read int64
	note note
	// state is the encoded note, or empty after a change.
	state string
}

// newPlace takes the State of another kind of sink for none.
func newPlace(c connect.Checkpoint) *place {
	at := &place{lineage: c.Lineage, durable: c.Next, read: c.Next}
	var stored note
	if json.Unmarshal([]byte(c.State), &stored) != nil {
		stored = note{}
	}
	at.note = note{Tables: map[string]span{}, Rejected: map[int64]uint32{}}
	maps.Copy(at.note.Rejected, stored.Rejected)
	for name, s := range stored.Tables { // a failover can have lowered the checkpoint
		s.First = min(s.First, c.Next)
		s.Next = min(s.Next, c.Next)
		at.note.Tables[name] = s
	}
	return at
}

func (at *place) checkpoint() connect.Checkpoint {
	if at.state == "" {
		encoded, _ := json.Marshal(at.note)
		at.state = string(encoded)
	}
	return connect.Checkpoint{Next: at.durable, State: at.state, Lineage: at.lineage}
}

// noteCommitted records that a table has the records before an offset.
func (at *place) noteCommitted(table string, next int64) {
	s, isKnown := at.note.Tables[table]
	if !isKnown {
		s.First = min(at.durable, next)
	}
	if !isKnown && len(at.note.Tables) >= tablesMax {
		at.forget(slices.MinFunc(slices.Collect(maps.Keys(at.note.Tables)), func(a, b string) int {
			return cmp.Compare(at.note.Tables[a].Next, at.note.Tables[b].Next)
		}))
	}
	s.Next = next
	at.note.Tables[table] = s
	at.state = ""
}

// noteFormer records the mark that a new lineage finds in a table. It is zero for rows without.
func (at *place) noteFormer(table string, m mark) {
	if _, isKnown := at.note.Tables[table]; isKnown || m.Lineage == at.lineage || at.durable <= 0 {
		return
	}
	at.noteCommitted(table, at.durable)
	s := at.note.Tables[table]
	s.HasUnmarked = m == mark{}
	s.Former = formerMark{Lineage: m.Lineage, Next: min(m.Next, at.durable)}
	at.note.Tables[table] = s
}

func (at *place) forget(table string) {
	delete(at.note.Tables, table)
	at.state = ""
}

// goBack returns to the first record that a table has lost, if it has only those before next.
func (at *place) goBack(table string, next int64) (from int64, hasLost bool) {
	s := at.note.Tables[table]
	from = cmp.Or(next, s.First) // a table that was renamed has marks before First
	if from >= s.Next {
		return 0, false
	}
	at.noteCommitted(table, from)
	at.durable = min(at.durable, from)
	at.read = at.durable
	return from, true
}

func (at *place) noteRejected(r *connect.Record) {
	if len(at.note.Rejected) < rejectedMax {
		at.note.Rejected[r.Offset] = r.Checksum
		at.state = ""
	}
}

func (at *place) wasRejected(r *connect.Record) bool {
	checksum, has := at.note.Rejected[r.Offset]
	return has && checksum == r.Checksum
}

func (at *place) advance() {
	at.durable = at.read
	if len(at.note.Rejected) > 0 {
		maps.DeleteFunc(at.note.Rejected, func(offset int64, _ uint32) bool { return offset < at.read })
		at.state = ""
	}
}

// places has an entry for each partition of a task.
type places map[connect.Partition]*place

func (all places) checkpoints() connect.Checkpoints {
	c := connect.Checkpoints{}
	for p, at := range all {
		c[p] = at.checkpoint()
	}
	return c
}
