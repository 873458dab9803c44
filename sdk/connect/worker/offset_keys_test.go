//go:build integration

package worker_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/embed"
)

// For a byte that is not UTF-8, release 0.6.0 wrote an escape, and 0.7.0 the character itself.
func TestOffsetsAreFoundInBothSpellings(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	client, err := sdk.Connect(t.Context(), strings.Join(embed.Start(t).Addrs(), ","))
	must(err)
	defer client.Close()
	cluster, err := state.NewCluster(client, "workers")
	must(err)
	defer cluster.Close()
	offsets, err := state.OpenOffsets(t.Context(), cluster)
	must(err)
	defer offsets.Close()

	partition := connect.Fields{"file": "K\xf6ln"}
	store := func(records ...*kgo.Record) {
		t.Helper()
		must(client.Kafka().ProduceSync(t.Context(), records...).FirstErr())
		must(offsets.Sync(t.Context()))
	}
	storeRaw := func(key, value string) {
		store(&kgo.Record{Topic: "workers-offsets", Key: []byte(key), Value: []byte(value)})
	}
	commit := func(position connect.Fields) {
		t.Helper()
		records, err := offsets.SourceWriter("c").Append(nil, connect.Offset{Partition: partition, Position: position})
		must(err)
		store(records...)
	}
	check := func(step string, wantCount int, wantLine int64) {
		t.Helper()
		all, err := offsets.Source(t.Context(), "c")
		must(err)
		task := connect.SourceTask{Offsets: all}
		if line := task.Position(partition).Int("line"); len(all) != wantCount || line != wantLine {
			t.Errorf("%s: the offsets are %v, want %d with line %d", step, all, wantCount, wantLine)
		}
	}
	storeRaw(`["c",{"file":"K\\ufffdln"}]`, `{"line":9}`) // another partition, with a backslash
	storeRaw(`["c",{"file":"K\ufffdln"}]`, `{"line":1}`)
	check("escaped", 2, 1)
	storeRaw("[\"c\",{\"file\":\"K\ufffdln\"}]", `{"line":2}`)
	check("both", 2, 2)
	commit(connect.Fields{"line": 3})
	check("committed", 2, 3)
	commit(nil)
	check("deleted", 1, 0)
}
