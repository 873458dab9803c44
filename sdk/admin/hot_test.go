package admin

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/vitals"
)

func TestDiagnoseHotPartitions(t *testing.T) {
	// written gives the partitions of orders their rates in KiB; the last rate repeats.
	written := func(rates ...int64) func(*clusterFacts, *NodeVitals) {
		return func(f *clusterFacts, _ *NodeVitals) {
			traffic := map[partitionRef]vitals.PartitionTraffic{}
			for i, s := range f.Partitions {
				traffic[s.key()] = vitals.PartitionTraffic{Written: rates[min(i, len(rates)-1)] << 10}
			}
			f.hot = findHotPartitions(f.Partitions, traffic)
		}
	}
	runDiagnosisCases(t, []diagnosisCase{
		{"all are busy", written(90_000, 50_000), "", ""},
		{"a quiet topic", written(1000, 0), "", ""},
		{"one is hot", written(100, 4096, 100), "notice hot-partition", "orders/1 gets 4 MiB/s, and the others 100 KiB/s on average."},
		{"two are hot", written(4096, 5000, 0), "notice hot-partition", "orders/1 and orders/0"},
		{"the only partition", func(f *clusterFacts, v *NodeVitals) {
			f.Partitions = f.Partitions[:1]
			written(90_000)(f, v)
		}, "", ""},
	})
}

func TestHottestKeys(t *testing.T) {
	var varied []*kgo.Record
	for i := range 100 {
		varied = append(varied, &kgo.Record{Key: []byte{byte(i)}, Value: make([]byte, 8)})
	}
	sized := func(key []byte, size int) *kgo.Record {
		return &kgo.Record{Key: key, Value: make([]byte, size-len(key)-1)}
	}
	long := strings.Repeat("k", keyLengthMax)
	for want, records := range map[string][]*kgo.Record{
		"No key stands out in 100 recent records.": varied,
		`Of the bytes in 104 recent records, 40 % have the key "a\n", 30 % have no key and 20 % have the key "".`: append(varied,
			sized([]byte("a\n"), 2000), sized([]byte("a\n"), 2000), sized(nil, 3000), sized([]byte{}, 2000)),
		`Of the bytes in 1 recent record, 100 % have the key "` + long + `"….`: {sized([]byte(long+"k"), 100)},
	} {
		h := HotPartition{Sampled: len(records), Keys: hottestKeys(records)}
		if got := h.KeysInWords(); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
