package iceberg

import (
	"context"
	"fmt"
	"log/slog"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// BenchmarkSink decodes JSON and writes it to a directory. Half of the upserts replace a row.
func BenchmarkSink(b *testing.B) {
	for name, keys := range map[string]string{"append": "", "upsert": "id"} {
		b.Run(name, func(b *testing.B) {
			dir, from := b.TempDir(), connect.Partition{Topic: "t"}
			config := icetest.Must(connect.NewConfig(settings(),
				map[string]string{"iceberg.catalog.warehouse": dir, defaultPrefix + keysEnding: keys,
					metadataSetting: ""}))
			accept := func(context.Context, connect.Checkpoints) error { return nil }
			s := icetest.Must(open(b.Context(), &connect.SinkTask{Commit: accept, Rewind: accept,
				Checkpoints: connect.Checkpoints{from: {}}, Partitions: map[string]int32{"t": 1},
				Task: connect.Task{Count: 1, Config: config, Directories: []string{dir}, Log: slog.Default(),
					Report: func(string, string) {}}})).(*sink)
			defer s.Close()
			b.ReportAllocs()
			records := make([]connect.Record, 1)
			for n := range b.N {
				value := fmt.Appendf(nil, `{"id":%d,"user":"user-%d","price":%d.25,"paid":true,"note":"order %x of the day"}`,
					n%(b.N/2+1), n%5000, n%900, n*7919)
				records[0] = connect.Record{Topic: "t", From: from, Offset: int64(n),
					Value: connect.Data{Value: icetest.Must(convert.ParseJSON(value))}}
				if err := s.Put(b.Context(), records); err != nil {
					b.Fatal(err)
				}
			}
			if err := s.commit(b.Context()); err != nil {
				b.Fatal(err)
			}
		})
	}
}
