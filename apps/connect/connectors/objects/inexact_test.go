//go:build integration

package objects

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// stop returns the error of a sink that gets records.
func (b *bench) stop(records []connect.Record, settings ...string) string {
	return fmt.Sprint(b.openAny(settings...).Put(b.t.Context(), records))
}

func TestAValueThatOnlyAHeaderHasStopsTheTask(t *testing.T) {
	b := newBench(t)
	records := keyed(jsonRecords(`{"n":null,"a":["a","b"],"real":"` + cdc.Unavailable + `"}`))
	for _, h := range [][2]string{{"n", "NaN"}, {"a", "{{a},{b}}"}, {"real", cdc.Unavailable}, {"absent", "NaN"}} {
		records[0].Headers = append(records[0].Headers, connect.Header{Key: cdc.After + h[0], Value: []byte(h[1])})
	}
	for want, got := range map[string]string{
		"orders.n: NaN":      b.stop(records, "errors.tolerance=all"),
		"orders.a: an array": b.stop(records, "accept.loss=orders.n"),
		"orders.n: ":         b.as(aivenSink()).stop(records, "file.name.template={{key}}", "format.output.type=jsonl"),
	} {
		if !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	equal(t, strings.Contains(b.as(confluentSink()).stop(records), "set store.kafka.headers=true"), true)
	equal(t, strings.Contains(b.as(aivenSink()).stop(records, "format.output.type=jsonl"), "store.kafka"), false)
	equal(t, len(b.run(records, "accept.loss=orders.n,orders.a")), 1)
	equal(t, len(b.as(confluentSink()).run(records, "store.kafka.headers=true")), 2)
}

func TestAvroRoundsNoNumberUnasked(t *testing.T) {
	b := newBench(t)
	records := jsonRecords(`{"a":0.1,"b":[{"c":18446744073709551615}]}`)
	equal(t, b.stop(records, "format.class=avro"), "orders.b: Avro rounds a number without a schema to a double; "+
		"write JSON or Parquet, or accept the loss with accept.loss=orders.b")
	equal(t, len(b.run(records, "format.class=avro", "accept.loss=orders.b")), 1)
}

func TestParquetNamesTheRangeOfTimes(t *testing.T) {
	b := newBench(t)
	late := typed(connect.TypeString, "io.debezium.time.ZonedTimestamp", "+294276-01-01T00:00:00.000000Z")
	b.run(recordsOf(structOf("at", late)), "format.class=parquet")
	equal(t, b.rejected, `[0 field "at": its year is outside ±290000, the range of Parquet's timestamps: use JSON or CSV]`)
}

func TestAPlaceholderPassesOnlyInAWholeEvent(t *testing.T) {
	b := newBench(t)
	const row = `{"body":"` + cdc.Unavailable + `"}`
	records := jsonRecords(`{"op":"u","source":{},"after":`+row+"}", row)
	for i := range records {
		records[i].Headers = []connect.Header{{Key: "__debezium.context.connectorLogicalName"}}
	}
	equal(t, b.stop(records[:1]), nil)
	equal(t, strings.HasPrefix(b.stop(records[1:]), "orders.body: an unchanged long value"), true)
}

func TestOnlyAWrittenSettingDropsALoneTombstone(t *testing.T) {
	b := newBench(t)
	records := jsonRecords("0", "null", "2")
	records[1].ReplacesDelete = true
	equal(t, b.stop(records, "behavior.on.null.values=ignore"), nil)
	s := b.open("behavior.on.null.values= ")
	stop, isStop := errors.AsType[*connect.StopError](s.Put(t.Context(), records))
	equal(t, isStop && stop.Offset == 1, true)
	must(t, s.Finish(t.Context()))
	b.flush(s, 1)
	equal(t, filesIn(b.dir), map[string]string{"partition=0/orders+0+0000000000.json": "0\n"})
}
