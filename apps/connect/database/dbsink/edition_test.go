//go:build integration

package dbsink_test

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	mysqlsink "github.com/troupe-broker/troupe/apps/connect/connectors/mysql/sink"
	postgressink "github.com/troupe-broker/troupe/apps/connect/connectors/postgres/sink"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// testEdition05 merges two topics into a user's table, with doubles for a float column. In MySQL it
// also has a captured date for a datetime.
func testEdition05(db database) {
	const change = `{"schema":{"type":"struct","fields":[{"field":"op","type":"string"},` +
		`{"field":"source","type":"struct","fields":[{"field":"db","type":"string"}]},` +
		`{"field":"after","type":"struct","fields":[{"field":"id","type":"int32"},{"field":"v","type":"double"},` +
		`{"field":"w","type":"string"}]}]},` +
		`"payload":{"op":"c","source":{"db":"shop"},"after":{"id":%d,"v":19.99,"w":"2024-01-03"}}}`
	db.create("float4, w " + db.either("date", "datetime"))
	connector := dbsink.Connector(postgressink.Dialect(), mysqlsink.Dialect())
	c := connecttest.StartWith(db.T, worker.Options{Connectors: []*connect.Connector{connector}})
	table := db.either("public.t", "shop.t")
	for id, topic := range []string{"eu." + table, "us." + table} {
		c.Broker.Write(topic, kgo.StringRecord(fmt.Sprintf(change, id)))
	}
	settings := slices.Concat(db.settings, []string{"connector.class=" + db.either("PostgresSink", "MySqlSink"),
		"topics.regex=(eu|us).*", evolves, "pk.mode=record_value", "pk.fields=id",
		"value.converter=JsonConverter", "value.converter.schemas.enable=true"})
	c.Put("old", append(settings, "troupe.edition=0.5")...)
	c.Await("two rounded values", func() bool {
		return slices.ContainsFunc(c.Status("old").Tasks, func(s worker.TaskStatus) bool {
			if s.Error != "" {
				db.Fatal(s.Error)
			}
			return s.Records == 2 && s.Details["rounded"] == "2" && s.Details["shared table"] != ""
		})
	})
	db.want("SELECT count(*) FROM t WHERE v < 19.99 AND w = '2024-01-03'", "2")
	c.Put("new", append(settings, "troupe.edition=0.6")...)
	c.AwaitError("new", "tables.merge=true")
}
