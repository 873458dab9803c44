//go:build integration

package connect

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestTakeoverOfMySQL moves Debezium's connectors at different places of one binlog, each with a
// backlog that spans DDL. Their topics must end equal to those of a connector that stays on Java.
func TestTakeoverOfMySQL(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	b := startBroker(t, 1)
	java, own := startJavaCluster(t, b.Addr), startSuccessor(t, b.Addr, t.TempDir())
	for name, start := range map[string]func(*testing.T) *servers.MySQL{
		"positions": func(t *testing.T) *servers.MySQL {
			return servers.StartMySQL(t, "--gtid-mode=OFF", "--enforce-gtid-consistency=OFF")
		},
		"gtids": func(t *testing.T) *servers.MySQL {
			return servers.StartMySQL(t, "--gtid-mode=ON", "--enforce-gtid-consistency=ON")
		},
		"mariadb": func(t *testing.T) *servers.MySQL { return servers.StartMariaDB(t) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := &binlogMove{t: t, prefix: name + "_", server: start(t), broker: b, java: java.rest, own: own.rest,
				topics: follow(t, b, "^"+name+`_.*\.orders$`)}
			m.run()
		})
	}
}

// binlogMove has the connectors of one server. Each has its name as its topic.prefix.
type binlogMove struct {
	t         *testing.T
	prefix    string
	server    *servers.MySQL
	broker    *broker.Broker
	java, own *client.Client
	topics    *follower
}

func (m *binlogMove) run() {
	t, db := m.t, m.server.CreateDatabase(m.t, "shop")
	db.Run("CREATE TABLE orders (id int PRIMARY KEY, item varchar(20) CHARSET latin1, old bool, size enum('s', 'm'))",
		"INSERT INTO orders VALUES (1, 'café', true, 'm')")
	stays, running, afterDDL, within := m.prefix+"stays", m.prefix+"running", m.prefix+"ddl", m.prefix+"within"
	m.create(stays, 1)
	m.create(running, 2, "table.whitelist=shop.ignored")
	m.create(afterDDL, 3, "schema.history.internal.store.only.captured.tables.ddl=true")
	// This one fails at a row in the middle of a transaction, while its history runs ahead.
	m.create(within, 4, "max.batch.size=1", "transforms=row,cast",
		"transforms.row.type=io.debezium.transforms.ExtractNewRecordState",
		"transforms.cast.type=org.apache.kafka.connect.transforms.Cast$Value", "transforms.cast.spec=code:int32")
	afterSnapshot := m.prefix + "snapshot"
	m.create(afterSnapshot, 5)
	m.await(1, stays, running, afterDDL, within, afterSnapshot)
	stopOnJava(t, m.java, afterSnapshot)
	db.Run("CREATE TABLE _orders_new LIKE orders", "ALTER TABLE _orders_new ADD paid boolean DEFAULT true AFTER id",
		"RENAME TABLE orders TO _orders_old, _orders_new TO orders", "DROP TABLE _orders_old",
		"INSERT INTO orders (id, item) VALUES (2, 'thé')", "ALTER TABLE orders ADD code char(1) FIRST")
	m.awaitSchemaChange(afterDDL, "ADD code")
	stopOnJava(t, m.java, afterDDL)
	db.Run("BEGIN", "INSERT INTO orders (id) VALUES (3), (4)",
		"INSERT INTO orders (id, code) VALUES (5, '1'), (6, '2'), (7, 'x'), (8, '3')", "COMMIT")
	m.await(8, running)
	m.await(6, within)
	m.checkRefusals(running)

	backlog := func() {
		db.Run("UPDATE orders SET paid = false, old = true, size = 's' WHERE id = 2",
			"ALTER TABLE orders DROP item, MODIFY size enum('xs', 's', 'm') FIRST, ADD price decimal(6, 2)",
			"INSERT INTO orders (id, size, price) VALUES (9, 's', 1.5)")
	}
	from, to := m.java.URLs()[0], m.own.URLs()[0]
	takeOver(t, from, beforeResume(t, to, backlog), running, 0, "moved", "table.whitelist is left out")
	takeOver(t, from, to, afterSnapshot+" "+afterDDL+" "+within+" --set transforms=", 0, within+": moved")
	must(t, m.own.Resume(t.Context(), afterSnapshot))
	must(t, m.own.Resume(t.Context(), afterDDL))
	db.Run("INSERT INTO orders (id) VALUES (10)")
	m.await(11, stays, running, afterDDL, within, afterSnapshot)
	if got, want := m.awaitSchemaChange(running, "ADD price"), m.awaitSchemaChange(stays, "ADD price"); got != want {
		t.Errorf("the tableChanges are\n%s\nand Debezium's are\n%s", got, want)
	}
	want := m.events(stays)
	for name, first := range map[string]int{running: 0, afterSnapshot: 0, afterDDL: 0, within: 6} {
		for i, got := range m.events(name)[first:] {
			if !reflect.DeepEqual(got, want[first+i]) {
				t.Errorf("event %d of %s is\n%v\nand Debezium's is\n%v", first+i, name, got, want[first+i])
			}
		}
	}
	must(t, m.own.Delete(t.Context(), running))
	db.Run("FLUSH BINARY LOGS")
	wait.Equal(t, javaPatience, 1, func() int {
		newest, _, _ := strings.Cut(slices.Max(db.Rows("SHOW BINARY LOGS")), "|")
		db.Run("PURGE BINARY LOGS TO '" + newest + "'")
		return len(db.Rows("SHOW BINARY LOGS"))
	})
	takeOver(t, from, to, running, 1, "blocked", "commits a newer offset")
}

func (m *binlogMove) create(name string, id int, more ...string) {
	class := "mysql.MySqlConnector"
	if m.server.IsMariaDB {
		class = "mariadb.MariaDbConnector"
	}
	put(m.t, m.java, name, []string{"connector.class=io.debezium.connector." + class, "database.hostname=127.0.0.1",
		"database.port=" + m.server.Port, "database.user=root", fmt.Sprint("database.server.id=", id),
		"topic.prefix=" + name, "database.include.list=shop", "schema.history.internal.kafka.topic=history." + name,
		"schema.history.internal.kafka.bootstrap.servers=" + m.broker.Addr,
		"snapshot.altered.tables=false"}, more) // Debezium reads no table again
}

func (m *binlogMove) checkRefusals(name string) {
	wait.Equal(m.t, javaPatience, true, func() bool {
		offsets, _ := m.java.Offsets(m.t.Context(), name) // it is tried again
		return len(offsets) > 0 && offsets[0].Offset["row"] != nil
	})
	const inFile = "schema.history.internal=io.debezium.storage.file.history.FileSchemaHistory"
	from, to := m.java.URLs()[0], m.own.URLs()[0]
	for setting, reason := range map[string]string{
		"table.exclude.list=shop.orders":              "Java has written to " + name + ".shop.orders",
		"schema.history.internal.kafka.topic=missing": "no such topic",
		inFile: "takeover.definitions=catalog",
	} {
		takeOver(m.t, from, to, name+" --set "+setting, 1, "blocked", reason)
	}
	takeOver(m.t, from, to, name+" --dry-run --set takeover.definitions=catalog --set "+inFile, 0, "offsets  1")
}

// rowEvent is the part of an event that does not depend on its connector or time.
type rowEvent struct {
	Key     string
	Schema  struct{ Fields [1]any }
	Payload struct{ Op, Before, After any }
}

func (m *binlogMove) events(name string) (events []rowEvent) {
	for _, r := range m.topics.read() {
		if r.Topic == name+".shop.orders" {
			e := rowEvent{Key: strings.ReplaceAll(string(r.Key), name, "")}
			must(m.t, json.Unmarshal([]byte(strings.ReplaceAll(string(r.Value), name, "")), &e))
			events = append(events, e)
		}
	}
	return events
}

func (m *binlogMove) await(count int, names ...string) {
	m.t.Helper()
	for _, name := range names {
		wait.For(m.t, javaPatience, "the events of "+name, func() error {
			events := m.events(name)
			status, _ := m.own.Status(m.t.Context(), name) // it may be on Java
			if len(events) > count || (len(status.Tasks) > 0 && status.Tasks[0].Failures > 3) {
				m.t.Fatalf("%s has %d events, want %d, and the status %+v", name, len(events), count, status)
			}
			if len(events) < count {
				return fmt.Errorf("there are %d of %d", len(events), count)
			}
			return nil
		})
	}
}

// awaitSchemaChange returns the tableChanges of the latest event, once its DDL has a text.
func (m *binlogMove) awaitSchemaChange(name, text string) string {
	changes := follow(m.t, m.broker, "^"+name+"$")
	var event struct {
		Payload struct{ DDL, TableChanges json.RawMessage }
	}
	wait.Equal(m.t, javaPatience, true, func() bool {
		if all := changes.read(); len(all) > 0 {
			must(m.t, json.Unmarshal(all[len(all)-1].Value, &event))
		}
		return strings.Contains(string(event.Payload.DDL), text)
	})
	return string(event.Payload.TableChanges)
}
