//go:build integration

package kinds

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/go-mysql-org/go-mysql/client"

	"github.com/troupe-broker/troupe/tests/servers"
)

const capturedTopic = "captured"

func init() {
	var server *servers.MySQL
	var databases atomic.Int32
	register(kind{name: "mysql", title: "MySQL capture", topics: []string{capturedTopic},
		promise: "Each insert is in the topic exactly once with the columns of its time, even one that the cluster " +
			"had lost.",
		setUp: func(t *testing.T) { server = servers.StartMySQL(t, "--performance-schema=OFF") },
		build: func(s *site) workload {
			return &mysqlCapture{server: server, number: databases.Add(1),
				connectorWorker: connectorWorker{site: s, name: capturedTopic, ledger: s.newLedger()}}
		}})
}

// mysqlCapture renames a column every few rows, so that its schema history must match its offset.
type mysqlCapture struct {
	connectorWorker
	server *servers.MySQL
	// number makes the database's name unique on the shared server.
	number   int32
	conn     *client.Conn
	inserted []int
}

func columnAt(id int) string { return fmt.Sprint("c", id/5) }

func (c *mysqlCapture) execute(format string, args ...any) error {
	_, err := c.conn.Execute(fmt.Sprintf(format, args...))
	return err
}

func (c *mysqlCapture) create(ctx context.Context) (err error) {
	c.conn, err = client.Connect(c.server.Address(), "root", "", "")
	if err != nil {
		return err
	}
	c.site.t.Cleanup(func() { c.conn.Close() })
	database := fmt.Sprint("shop", c.number)
	err = cmp.Or(c.execute("CREATE DATABASE %s", database), c.conn.UseDB(database),
		c.execute("CREATE TABLE items (id int PRIMARY KEY, %s int)", columnAt(c.ledger.first)), c.step(ctx),
		c.createWorker(ctx))
	if err != nil {
		return err
	}
	err = c.put(ctx, map[string]string{"connector.class": "MySqlConnector", "database.hostname": "127.0.0.1",
		"database.port": c.server.Port, "database.user": "root", "database.server.id": fmt.Sprint(c.number),
		"database.include.list": database, "topic.prefix": "mysql", "include.schema.changes": "false",
		"value.converter": "JsonConverter", "value.converter.schemas.enable": "false", "transforms": "route",
		"transforms.route.type": "RegexRouter", "transforms.route.regex": ".*items",
		"snapshot.altered.tables":      "false", // or each rename would have all rows read again
		"transforms.route.replacement": c.name})
	if err != nil {
		return err
	}
	return insist(ctx, func() error { return c.check(ctx) }) // the snapshot precedes the first rename
}

func (c *mysqlCapture) step(context.Context) error {
	return c.ledger.record(func(id int) error {
		c.inserted = append(c.inserted, id)
		if err := c.execute("INSERT INTO items VALUES (%d, %[1]d)", id); err != nil || columnAt(id) == columnAt(id+1) {
			return err
		}
		return c.execute("ALTER TABLE items RENAME COLUMN %s TO %s", columnAt(id), columnAt(id+1))
	})
}

func (c *mysqlCapture) check(ctx context.Context) error {
	records, err := c.site.read(ctx, c.name)
	var ids []int
	for _, r := range records {
		var event struct{ After map[string]int }
		err := json.Unmarshal(r.Value, &event)
		id := event.After["id"]
		if err != nil || event.After[columnAt(id)] != id {
			return final{fmt.Errorf("the event %s lacks the column %s", r.Value, columnAt(id))}
		}
		ids = append(ids, id)
	}
	return c.withStatus(ctx, cmp.Or(err, c.ledger.exactlyOnce(ids), notCopied(c.inserted, ids)))
}

func (c *mysqlCapture) plantLoss(ctx context.Context) error { return c.site.dropRecords(ctx, c.name) }
