//go:build integration

package connect

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

const rowsOnly = " include.schema.changes=false"

// debeziumsLosses accepts what Debezium loses by default: truncates, migrations, zero dates, nulls.
const debeziumsLosses = "skipped.operations=t snapshot.altered.tables=false exact.value.headers=false " +
	javasNulls + " "

// binlogConfigurations are the [usualConfigurations] of MySQL and MariaDB.
var binlogConfigurations = []struct {
	name     string
	records  int
	settings string
}{
	{"defaults", 66, ""},
	{"mariadb", 66, "connector.class=io.debezium.connector.mariadb.MariaDbConnector"},
	{"plain", 38, "decimal.handling.mode=string binary.handling.mode=hex tombstones.on.delete=false " +
		"snapshot.locking.mode=none database.connectionTimeZone=UTC skipped.operations=none" + rowsOnly + plainJSON},
	{"routed", 37, "decimal.handling.mode=double time.precision.mode=connect" + rowsOnly + unwrap +
		" transforms=row,route transforms.route.type=org.apache.kafka.connect.transforms.RegexRouter " +
		`transforms.route.regex=([^.]+)\.([^.]+)\.([^.]+) transforms.route.replacement=$1.$3`},
	{"rewritten", 25, "table.include.list=shop.customers,shop.orders transforms.row.add.fields=op,table,source.pos " +
		"transforms.row.delete.tombstone.handling.mode=rewrite transforms.row.add.headers=db " +
		"schema.history.internal.store.only.captured.tables.ddl=true" + unwrap + plainJSON},
	{"outbox", 3, "table.include.list=shop.outbox transforms.out.table.expand.json.payload=true " +
		"transforms.out.route.topic.replacement=cdc_outbox.${routedByValue} key.converter=" + stringConverter +
		" transforms.out.table.fields.additional.placement=type:header:eventType" + rowsOnly + outboxRoute},
	{"masked", 16, "table.include.list=shop.customers,shop.notes column.mask.with.5.chars=shop.customers.phone " +
		"column.exclude.list=shop.customers.born column.mask.hash.SHA-256.with.salt.pepper=shop.customers.email " +
		"column.truncate.to.3.chars=shop.customers.name message.key.columns=shop.notes:title" + rowsOnly},
	{"transactions", 75, "provide.transaction.metadata=true heartbeat.interval.ms=1000 include.query=true" + rowsOnly},
	{"changes", 30, "snapshot.mode=no_data table.include.list=shop.orders,shop.types_old " +
		"bigint.unsigned.handling.mode=precise binary.handling.mode=base64 converters=flag " +
		"flag.type=io.debezium.connector.binlog.converters.TinyIntOneToBooleanConverter"},
	{"created", 42, "topic.creation.default.partitions=5 topic.creation.default.replication.factor=1 " +
		"column.propagate.source.type=.* schema.name.adjustment.mode=avro field.name.adjustment.mode=avro " +
		"snapshot.mode=when_needed" + rowsOnly},
}

// TestBinlogEventsEqualDebeziums is [TestEventsEqualDebeziums] for MySQL and MariaDB. Each column
// type is in a table of the snapshot and in one whose DDL is streamed.
func TestBinlogEventsEqualDebeziums(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	shops, javaBroker, ownBroker := startBinlogShops(t), startBroker(t, 3), startBroker(t, 3)
	shops.capture(startSuccessor(t, ownBroker.Addr, t.TempDir()), ownBroker)
	shops.capture(startJavaCluster(t, javaBroker.Addr), javaBroker)
	want := &binlogEvents{follower: follow(t, javaBroker, ".*cdc_.*"), rewrites: append(inBoth(), inDebezium()...)}
	got := &binlogEvents{follower: follow(t, ownBroker, ".*cdc_.*"), rewrites: inBoth()}
	shops.awaitStreams()
	for _, c := range binlogConfigurations {
		wait.For(t, javaPatience, "the snapshot of "+c.name, func() error {
			_, wanted := want.describe(c.name)
			if _, have := got.describe(c.name); wanted == 0 || have < wanted {
				return fmt.Errorf("it has %d records, and Debezium's has %d", have, wanted)
			}
			return nil
		})
	}
	shops.run("new", "mysql_types.sql", "mysql_shop_changes.sql")
	end := time.Now().Add(javaPatience / 4)
	for _, c := range binlogConfigurations {
		t.Run(c.name, func(t *testing.T) {
			wait.Equal(t, time.Until(end), "", func() string {
				wanted, count := want.describe(c.name)
				have, _ := got.describe(c.name)
				differences := compareEvents(have, wanted)
				if count != c.records {
					return fmt.Sprintf("Debezium has written %d records, want %d\n%s", count, c.records, differences)
				}
				return differences
			})
		})
	}
}

// rewrite hides one of the differences that docs/connect/mysql-types.md lists.
type rewrite func(event string) string

func rewriteMatches(pattern string, replace func(groups []string) string) rewrite {
	expression := regexp.MustCompile(pattern)
	return func(event string) string {
		return expression.ReplaceAllStringFunc(event, func(match string) string {
			return replace(expression.FindStringSubmatch(match))
		})
	}
}

func inBoth() []rewrite {
	keepGroups := func(groups []string) string { return strings.Join(groups[1:], "") }
	return []rewrite{
		// A change has its time from the binlog. Under this name it is compared.
		rewriteMatches(`"ts_ms"(:\d+,"snapshot":"false")`, func(g []string) string { return `"logged"` + g[1] }),
		rewriteMatches(`("ts_[mun]s":)\d+`, keepGroups),
		rewriteMatches(`("version":)"[^"]*"`, keepGroups),
		rewriteMatches(`(runId=)\S+`, keepGroups),
		rewriteMatches(`("data_collections":)\[\{(.*?)\}\]`, func(g []string) string {
			return fmt.Sprint(g[1], slices.Sorted(strings.SplitSeq(g[2], "},{")))
		}),
	}
}

func inDebezium() []rewrite {
	compact := rewriteMatches(`":"\{\\".*?\}"`, func(g []string) string { return strings.ReplaceAll(g[0], " ", "") })
	dropComment := strings.NewReplacer(`"doc":"in any language",`, "", `"in any language"`, "null").Replace
	markOnUpdate := rewriteMatches(`("name":"updated",[^}]*)"autoIncremented":false,"generated":false`,
		func(g []string) string { return g[1] + `"autoIncremented":true,"generated":true` })
	return []rewrite{
		func(event string) string {
			if strings.Contains(event, `"connector":"mariadb"`) {
				return markOnUpdate(dropComment(event))
			}
			return compact(event)
		},
		rewriteMatches(`("stamp(\d)":"[^".]+)\.?(\d*)Z`, func(g []string) string {
			return g[1] + "." + (g[3] + "000000")[:g[2][0]-'0'] + "Z"
		}),
	}
}

// binlogEvents has the records of one side as text.
type binlogEvents struct {
	*follower
	rewrites []rewrite
	texts    []string
}

// describe returns the records of a configuration by partition, and their number. Those without a
// key have random partitions, so they are sorted. Only one heartbeat counts.
func (e *binlogEvents) describe(name string) (all map[string][]string, count int) {
	for _, r := range e.read()[len(e.texts):] {
		e.texts = append(e.texts, e.text(r))
	}
	all = map[string][]string{}
	for i, r := range e.records {
		topic, isHeartbeat := strings.CutPrefix(r.Topic, "__debezium-heartbeat.")
		place := fmt.Sprint(r.Topic, "/", r.Partition)
		switch {
		case !strings.HasPrefix(topic+".", "cdc_"+name+"."), isHeartbeat && all[place] != nil,
			strings.Contains(e.texts[i], `"ddl":"CREATE INDEX`):
			continue
		case r.Key == nil:
			all[topic] = append(all[topic], e.texts[i])
			slices.Sort(all[topic])
		default:
			all[place] = append(all[place], e.texts[i])
		}
		count++
	}
	return all, count
}

func (e *binlogEvents) text(r *kgo.Record) string {
	text := fmt.Sprintf("key %s value %s headers %s", r.Key, r.Value, describeHeaders(r))
	for _, apply := range e.rewrites {
		text = apply(text)
	}
	return text
}

// binlogShops has the same tables on both kinds of server.
type binlogShops struct {
	t              *testing.T
	mySQL, mariaDB *servers.MySQL
	connectors     int
}

func startBinlogShops(t *testing.T) *binlogShops {
	s := &binlogShops{t: t, mySQL: servers.StartMySQL(t, "--server-id=1000", "--binlog-rows-query-log-events=ON"),
		mariaDB: servers.StartMariaDB(t, "--server-id=1000")}
	s.mySQL.CreateDatabase(t, "shop")
	s.mariaDB.CreateDatabase(t, "shop")
	s.run("old", "mysql_shop.sql", "mysql_types.sql")
	return s
}

// run executes files, in which suffix ends the names of some tables.
func (s *binlogShops) run(suffix string, files ...string) {
	script := "SET sql_mode = 'STRICT_ALL_TABLES', timestamp = 1700000000;\n"
	for _, name := range files {
		statements, err := os.ReadFile("testdata/" + name)
		must(s.t, err)
		script += strings.ReplaceAll(string(statements), "SUFFIX", suffix)
	}
	for _, server := range []*servers.MySQL{s.mySQL, s.mariaDB} {
		client := server.Client(s.t.Context(), "shop")
		client.Stdin = strings.NewReader(script)
		if out, err := client.CombinedOutput(); err != nil {
			s.t.Fatalf("%s: %v\n%s", files, err, out)
		}
	}
}

func (s *binlogShops) capture(w workerProcess, b *broker.Broker) {
	for _, c := range binlogConfigurations {
		server := s.mySQL
		if strings.Contains(c.settings, "MariaDbConnector") {
			server = s.mariaDB
		}
		s.connectors++
		put(s.t, w.rest, c.name, []string{"connector.class=io.debezium.connector.mysql.MySqlConnector",
			"database.hostname=127.0.0.1", "database.port=" + server.Port, "database.user=root",
			fmt.Sprint("database.server.id=", s.connectors), "database.include.list=shop", "topic.prefix=cdc_" + c.name,
			"schema.history.internal.kafka.topic=history." + c.name,
			"schema.history.internal.kafka.bootstrap.servers=" + b.Addr}, strings.Fields(debeziumsLosses+c.settings))
	}
}

// awaitStreams waits until every connector reads the binlog, which it does after its snapshot.
func (s *binlogShops) awaitStreams() {
	const readers = "SELECT id FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'"
	mySQL, mariaDB := s.mySQL.Connect(s.t, ""), s.mariaDB.Connect(s.t, "")
	wait.Equal(s.t, javaPatience, s.connectors, func() int {
		time.Sleep(200 * time.Millisecond)
		return len(mySQL.Rows(readers)) + len(mariaDB.Rows(readers))
	})
}
