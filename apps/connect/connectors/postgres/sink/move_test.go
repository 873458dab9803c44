//go:build integration

package sink

import (
	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres/capture"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

func testKeyChangesWithoutTheirCreate(f *fixture) {
	f.exec("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1), (2, 2)")
	d := f.open("t")
	f.must(d.try(event("d", 1, "", `__debezium.newkey={"id":7}`), tombstone(1, `__debezium.newkey={"id":7}`),
		event("c", 7, `"v":1.5`, `__debezium.oldkey={"id":1}`)))
	d.write(event("d", 2, "", `__debezium.newkey={"id":8}`), event("c", 3, `"v":3`))
	f.want("TABLE t", "3|3")
}

// testRoutedKeyChange has the source send the create to another topic than the delete.
func testRoutedKeyChange(f *fixture) {
	f.exec(`CREATE TABLE t (id int PRIMARY KEY, region text); CREATE TABLE eu (LIKE t INCLUDING ALL); CREATE TABLE us (LIKE t INCLUDING ALL);
		ALTER TABLE t REPLICA IDENTITY FULL; INSERT INTO t VALUES (1, 'eu'), (2, 'eu')`)
	c := connecttest.Start(f.T, capture.Connector(), Connector())
	c.Broker.CreateTopic("eu", 1)
	c.Broker.CreateTopic("us", 1)
	c.Put("from", f.source("routed", "transforms=u", "transforms.u.type=ExtractNewRecordState", "transforms.u.route.by.field=region")...)
	c.Put("to", "connector.class=PostgresSink", "connection.url="+f.url, "topics=eu,us", "insert.mode=upsert", "pk.mode=record_key")
	c.Await("the rows", func() bool { return f.rows("TABLE eu ORDER BY id") == "1|eu;2|eu" })
	f.exec("UPDATE t SET id = 100, region = 'us' WHERE id = 1")
	c.Await("the row in one table", func() bool { return f.rows("TABLE eu UNION ALL TABLE us") == "2|eu;100|us" })
}
