//go:build integration

package iceberg

import (
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

// after gives the sink the settings of transforms, as a worker does.
func (d *driver) after(transforms ...string) *driver {
	known := []connect.Setting{{Name: "transforms", Kind: connect.List}, {Name: "transforms.*"}}
	config, err := connect.NewConfig(known, connecttest.Settings(transforms...))
	d.f.must(err)
	d.sink.session.options.transformed = readTransforms(config)
	return d
}

// See databricks/iceberg-kafka-connect#309.
func testConvertedTimes(f *fixture) {
	all := []string{"transforms=a,b,c,d,e,cast", "transforms.cast.type=Cast$Value", "transforms.cast.spec=e:int64"}
	for name, target := range map[string]string{"a": "Timestamp", "b": "Date", "c": "Time", "d": "unix", "e": "Date"} {
		prefix := "transforms." + name
		all = append(all, prefix+".type=org.apache.kafka.connect.transforms.TimestampConverter$Value",
			prefix+".field="+name, prefix+".target.type="+target)
	}
	f.open().after(all...).write(`{"a":1731508712229,"b":-86400000,"c":1000,"d":1,"e":0}`)
	f.open().write(`{"a":1731508712229224}`)
	f.want(`{"a":"2024-11-13T14:38:32.229000Z","b":"1969-12-31","c":"00:00:01.000000","d":1,"e":0}`)
	f.wantRejected("millis, micros or nanos")
}

func testFlattenedWithoutHeaders(f *fixture) {
	f.open().write(`{"id":1}|{"id":1,"__op":"c"}`, `{"id":2}|{"id":2,"__op":"c"}`).
		write(`{"id":1}|{"id":1,"__op":"u"}`, `{"id":2}|null`)
	f.want(`{"__op":"u","id":1}`)

	const row = `{"n":1}|{"schema":{"type":"struct","name":"t.Value","fields":[{"field":"n","type":"int32"}]},` +
		`"payload":{"n":1}}`
	f.table = f.namespace + ".u"
	f.open("iceberg.tables=u").after("transforms=a", "transforms.a.type=ExtractNewRecordState").write(row, row)
	f.want(numbered(1)...)
}
