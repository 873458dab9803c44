//go:build integration

package iceberg

import (
	"regexp"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/servers"
)

func TestSparkReadsNewTables(t *testing.T) {
	long.Skip(t)
	ice := servers.StartIceberg(t, servers.StartS3(t))
	spark := servers.StartSpark(t, ice.Settings())
	run := func(name string, write func(f *fixture), want ...string) {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, ice, name)
			write(f)
			f.wantRejected()
			f.same(spark.SQL(t, "SELECT * FROM "+f.table), want...)
		})
	}
	run("Types", func(f *fixture) {
		values := map[int]edge{}
		for i, c := range edgeColumns() {
			values[i] = c.first
		}
		f.open().write(edgeRecord(1, values))
	}, `{"c0":true,"c1":-2147483648,"c10":"é😀","c11":`+someUUID+`,"c12":"AP8=","c13":[1],"c14":{"a":1},"c15":{"a":1},`+
		`"c2":9007199254740993,"c3":1.5,"c4":0.1,"c5":-1.25,"c6":"2026-03-04","c7":"15:30:00.000001",`+
		`"c8":"2026-03-04T15:30:00.000","c9":"2026-03-04T13:30:00.000Z","id":1}`)
	run("Names", func(f *fixture) {
		f.open(defaultPrefix+"id-columns=_pos", defaultPrefix+"partition-by=_partition").
			write(`{"_pos":1,"_partition":2}`, `{"_pos":2}`)
		f.open().write(`{"_pos":2}|null`,
			`{"_pos":1,"_partition":3,"_deleted":true,"_file":{"_pos":4},"_spec_id":5,"_row_id":6}`)
	}, `{"_deleted_":true,"_file_":{"_pos":4},"_partition_":3,"_pos_":1,"_row_id_":6,"_spec_id_":5}`)
	run("Compacted", func(f *fixture) {
		d := f.open(maintainSetting + "=false").write(numbered(9)...).write(numbered(10)...)
		spark.SQL(f.T, "CALL system.rewrite_data_files(table => '"+f.table+"', options => map('rewrite-all', 'true'))")
		d.write(numbered(11)...)
		ice.Expire(f.T, f.table)
		d.write(`{"n":10.5}`)
	}, append(numbered(9, 10, 11), `{"n":10.5}`)...)
	decimal := regexp.MustCompile(`"\d+\.\d00000`) // Spark's JSON has those as numbers
	for _, s := range jsonShapes() {
		if !decimal.MatchString(s.rows) {
			run(s.name, func(f *fixture) { f.open(s.settings()...).write(strings.Fields(s.records)...) },
				strings.Fields(s.rows)...)
		}
	}
}
