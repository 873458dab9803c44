//go:build integration

package streams_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/streams"
)

// timedByValue reads a topic whose values are event times in seconds.
func timedByValue(t *streams.Topology, topic string) streams.Stream[string, int64] {
	return streams.From(t, topic, sdk.String(), streams.Int64(), streams.EventTime(func(at int64) time.Time { return time.Unix(at, 0) }))
}

func TestTombstonesKeepPaceWithEventTimes(t *testing.T) {
	topology := streams.NewTopology()
	timedByValue(topology, "in").To("out")
	d := streams.NewDriver(t, topology, streams.Config{})
	in, out := streams.TopicOf(d, "in", sdk.String(), streams.Int64()), streams.TopicOf(d, "out", sdk.String(), streams.Int64())
	const tombstone = -1
	for i, step := range []struct{ written, value, want int64 }{
		{9000, tombstone, 0}, // compaction can leave one at the start
		{9000, 100, 100},
		{9003, tombstone, 103},
		{9004, 50, 50},
		{9005, tombstone, 101}, // it is not before any value
		{8000, tombstone, 100},
		{1, 9500, 9500},
		{9600, tombstone, 9600}, // nor after its own timestamp
	} {
		in.WriteRecord(streams.Record[string, int64]{Key: "k", Value: step.value, Tombstone: step.value == tombstone,
			Time: time.Unix(step.written, 0)})
		if got := out.Read(); len(got) != 1 || got[0].Time.Unix() != step.want {
			t.Fatalf("record %d: got %v, want the time %d", i, got, step.want)
		}
		d.Restart()
	}
}

func TestTombstoneInAnOldBacklogMakesNoVersionLate(t *testing.T) {
	inBubble(t, func(t *testing.T, c *chaos.Cluster) {
		for _, topic := range []string{"in", "rows", "out"} {
			c.CreateTopic(topic, 1, "retention.ms=-1")
		}
		f := &fleet{topology: func(*chaos.Copy) *streams.Topology {
			topology := streams.NewTopology()
			table := timedByValue(topology, "rows").VersionedTable("versions", time.Hour)
			streams.LeftJoinVersioned(timedByValue(topology, "in"), table,
				func(_ string, _ int64, row streams.Optional[int64]) string { return fmt.Sprint(row.Or(-1)) }, sdk.String()).To("out")
			return topology
		}}
		f.start(c, 1)
		c.Write("rows", kgo.KeyStringRecord("a", "1000"), kgo.KeyStringRecord("b", "1000"))
		c.AwaitGroup("app")
		f.Stop(1)
		time.Sleep(time.Minute)
		c.Write("rows", &kgo.Record{Key: []byte("b")}, kgo.KeyStringRecord("a", "2000"))
		c.Write("in", kgo.KeyStringRecord("b", "1030"), kgo.KeyStringRecord("b", "1500"), kgo.KeyStringRecord("a", "2000"))
		f.Start(1)
		awaitOutput(t, c, "out", "map[a:[2000] b:[1000 -1]]")
	})
}
