package objects

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestCapturedTimesWithoutSchemas(t *testing.T) {
	want := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	p := partitioner{extractor: "RecordField", timeField: "after.at", zone: time.UTC}
	for unit, n := range map[string]int64{"Date": 20455, "MicroTimestamp": want.UnixMicro(), "Timestamp": want.UnixMilli()} {
		r := connect.Record{Value: connect.Data{Value: connect.Map{{Key: "after", Value: connect.Map{{Key: "at", Value: n}}}}},
			Headers: []connect.Header{{Key: "__troupe.unit.at", Value: []byte("io.debezium.time." + unit)}}}
		if got, err := p.timeOf(&r, time.Time{}); err != nil || !got.Equal(want) {
			t.Errorf("%s gives %v, %v", unit, got, err)
		}
	}
}
