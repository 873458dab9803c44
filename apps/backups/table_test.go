package backups

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/coordinator/streamstate"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
)

func TestStreamStateIsReadAsItsCoordinatorWritesIt(t *testing.T) {
	id := message.PartitionID{Topic: message.TopicID{7}, Index: 3}
	out, _ := streamstate.New(brain.Env{}).Decide(time.Time{}, 1, &message.SaveStreamState{Partition: id,
		Entries: []message.StateEntry{{Name: "kept", Value: "\xff"}, {Name: "gone", Value: "1"}, {Name: "gone", Deleted: true}}})
	b := record.NewBuilder(0)
	for _, r := range out.Records {
		b.Add(1, r.Key, r.Value)
	}
	batch, err := b.Build(nil)
	if err != nil {
		t.Fatal(err)
	}
	rows, values := table{rows: map[string]row{}}, storedValues{}
	err = rows.apply(batch)
	rows.addValues(values)
	if err != nil || len(values[id]) != 1 || string(values[id]["kept"]) != "\xff" {
		t.Errorf("the state is %q: %v", values[id], err)
	}
}
