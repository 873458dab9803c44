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

func TestTimesOfDeletes(t *testing.T) {
	p := partitioner{extractor: "RecordField", timeField: "after.at", zone: time.UTC}
	event := func(op string, at any) connect.Map {
		return connect.Map{{Key: "op", Value: op}, {Key: "after"}, {Key: "before", Value: connect.Map{{Key: "at", Value: at}}}}
	}
	for _, c := range []struct {
		value connect.Map
		want  int64
	}{{event("d", int64(5)), 5}, {event("d", nil), 9}, {connect.Map{{Key: "__deleted", Value: "true"}}, 9}, {event("u", int64(5)), 0}} {
		got, err := p.timeOf(&connect.Record{Value: connect.Data{Value: c.value}, Time: time.UnixMilli(9)}, time.UnixMilli(0))
		if got.UnixMilli() != c.want || (err != nil) != (c.want == 0) {
			t.Errorf("%v gives %v, %v", c.value, got, err)
		}
	}
}
