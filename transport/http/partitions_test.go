package http

import (
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// crowd has published the same view for every partition.
type crowd struct{ image *image.Image }

type shown struct{ logview.InspectableView }

func (shown) Bounds() logview.Bounds {
	return logview.Bounds{LogStart: 10, HighWatermark: 20, LogEnd: 30, Damaged: 2}
}
func (shown) Bytes() int64    { return 4000 }
func (shown) Unreadable() int { return 7 }

func (c crowd) Published(by message.Address) any {
	if by.Kind == message.KindBroker {
		return c.image
	}
	return shown{}
}

func crowded(t testing.TB, partitions int) crowd {
	records := []message.MetadataRecord{&message.TopicRecord{Name: "many", ID: message.TopicID{1}}}
	for i := range partitions {
		records = append(records, &message.PartitionRecord{Partition: message.PartitionID{Topic: message.TopicID{1}, Index: int32(i)}, Leader: 1,
			Replicas: []message.NodeID{1}, ISR: []message.NodeID{1}})
	}
	img, _, err := image.Empty().Apply(1, records...)
	if err != nil {
		t.Fatal(err)
	}
	return crowd{img}
}

func page(t testing.TB, from prometheus.Gatherer) string {
	s, err := Listen("127.0.0.1:0", from, false, Security{}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	r, err := http.Get("http://" + s.Address() + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestEveryPartitionHasItsSeries(t *testing.T) {
	c := crowded(t, 3)
	r := prometheus.NewRegistry()
	r.MustRegister(ClusterCollector{Node: 1, Views: c})
	both := &Gatherers{}
	both.Add(r)
	both.Add(Partitions{Node: 1, Views: c})
	text := page(t, both)
	for _, line := range []string{
		"troupe_partitions 3",
		"# TYPE troupe_partition_high_watermark gauge",
		`troupe_partition_high_watermark{partition="2",topic="many"} 20`,
		`troupe_partition_log_start_offset{partition="0",topic="many"} 10`,
		`troupe_partition_log_end_offset{partition="0",topic="many"} 30`,
		`troupe_partition_log_bytes{partition="0",topic="many"} 4000`,
		`troupe_partition_damaged_ranges{partition="1",topic="many"} 2`,
		`troupe_partition_unreadable_batches{partition="1",topic="many"} 7`,
	} {
		if !strings.Contains(text, line+"\n") {
			t.Errorf("metrics lack %s in\n%s", line, text)
		}
	}
	if text := page(t, r); strings.Contains(text, "troupe_partition_") {
		t.Errorf("without Partitions there are\n%s", text)
	}
}

// Gathering allocates next to nothing for each series.
func TestSeriesOfPartitionsAreCheap(t *testing.T) {
	const partitions = 2000
	p := Partitions{Node: 1, Views: crowded(t, partitions)}
	if allocations := testing.AllocsPerRun(5, func() { p.Gather() }); allocations > 2*partitions {
		t.Errorf("%.0f allocations for %d series", allocations, len(partitionMetrics)*partitions)
	}
}

func BenchmarkPartitions(b *testing.B) {
	from := Partitions{Node: 1, Views: crowded(b, 50_000)}
	b.ReportAllocs()
	for b.Loop() {
		page(b, from)
	}
}
