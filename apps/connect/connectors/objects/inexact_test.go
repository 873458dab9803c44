//go:build integration

package objects

import (
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestInexactColumnsAreReported(t *testing.T) {
	b := newBench(t)
	const row = `{"n":null,"a":["a","b"],"real":"` + cdc.Unavailable + `"}`
	records := jsonRecords(row, row)
	for i := range records {
		for _, h := range [][2]string{{"n", "NaN"}, {"a", "{{a},{b}}"}, {"real", cdc.Unavailable}, {"absent", "NaN"}} {
			records[i].Headers = append(records[i].Headers, connect.Header{Key: "__troupe.value." + h[0], Value: []byte(h[1])})
		}
	}
	b.run(records, "format.class=parquet")
	equal(t, b.status["inexact columns"],
		"2 columns: orders n (NaN or an infinity becomes null), orders a (an array loses its dimensions and bounds)")
}

func TestParquetNamesTheRangeOfTimes(t *testing.T) {
	b := newBench(t)
	late := typed(connect.TypeString, "io.debezium.time.ZonedTimestamp", "+294276-01-01T00:00:00.000000Z")
	b.run(recordsOf(structOf("at", late)), "format.class=parquet")
	equal(t, b.rejected, `[0 field "at": its year is outside ±290000, the range of Parquet's timestamps: use JSON or CSV]`)
}

func TestThePlaceholderOfATextIsReported(t *testing.T) {
	b := newBench(t)
	records := jsonRecords(`{"body":"` + cdc.Unavailable + `"}`)
	records[0].Headers = []connect.Header{{Key: "__debezium.context.connectorLogicalName"}}
	b.run(records)
	equal(t, b.status["inexact columns"], "1 column: orders body (an unchanged long value is a placeholder)")
}
