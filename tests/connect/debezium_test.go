//go:build integration

package connect

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

const (
	plainJSON = " key.converter=" + jsonConverter + " value.converter=" + jsonConverter +
		" key.converter.schemas.enable=false value.converter.schemas.enable=false"
	unwrap = " transforms=row transforms.row.type=io.debezium.transforms.ExtractNewRecordState" +
		" transforms.row.replace.null.with.default=true"
	outboxRoute = " transforms=out transforms.out.type=io.debezium.transforms.outbox.EventRouter"
)

// usualConfigurations are settings of Debezium as people combine them. Each writes to topics that
// begin with "cdc_" and its name. records is how many Debezium writes.
var usualConfigurations = []struct {
	name     string
	records  int
	settings string
}{
	// Java ignores this setting without value.converter.
	{"defaults", 36, "value.converter.schemas.enable=false"},
	{"plain", 23, "table.exclude.list=public.outbox decimal.handling.mode=string tombstones.on.delete=false" + plainJSON},
	{"unwrapped", 23, "table.exclude.list=public.outbox decimal.handling.mode=double time.precision.mode=connect" + unwrap},
	{"rewritten", 23, "table.exclude.list=public.outbox transforms.row.delete.tombstone.handling.mode=rewrite " +
		"transforms.row.add.fields=op,table transforms.row.add.headers=db" + unwrap + plainJSON},
	{"routed", 12, "table.include.list=public.customers key.converter=" + stringConverter + unwrap + " transforms=row,key,route " +
		"transforms.key.type=org.apache.kafka.connect.transforms.ExtractField$Key transforms.key.field=id " +
		`transforms.route.type=org.apache.kafka.connect.transforms.RegexRouter transforms.route.regex=([^.]+)\.([^.]+)\.([^.]+) ` +
		"transforms.route.replacement=$1.$3"},
	{"outbox", 3, "table.include.list=public.outbox transforms.out.route.topic.replacement=cdc_outbox.${routedByValue}" + outboxRoute},
	{"expanded", 3, "table.include.list=public.outbox transforms.out.route.topic.replacement=cdc_expanded.${routedByValue} " +
		"transforms.out.table.expand.json.payload=true transforms.out.table.fields.additional.placement=type:header:eventType " +
		"key.converter=" + stringConverter + outboxRoute},
	{"masked", 14, "table.include.list=public.customers column.mask.with.5.chars=public.customers.phone column.exclude.list=public.customers.born " +
		"column.mask.hash.SHA-256.with.salt.pepper=public.customers.email column.truncate.to.3.chars=public.customers.name"},
	{"changes", 7, "table.include.list=public.orders,public.items snapshot.mode=no_data message.key.columns=public.items:title " +
		"key.converter=" + stringConverter + " binary.handling.mode=hex interval.handling.mode=string"},
	{"created", 22, "table.include.list=public.customers,public.orders topic.creation.default.partitions=5 " +
		"topic.creation.default.replication.factor=1 topic.creation.groups=big topic.creation.big.include=.*orders " +
		"topic.creation.big.partitions=7 datatype.propagate.source.type=.*VARCHAR,.*INT.*,.*TIME.* column.propagate.source.type=.*price " +
		"schema.name.adjustment.mode=avro"},
}

// TestEventsEqualDebeziums runs each configuration on Debezium and on Troupe, with one database and
// two brokers. It compares topics, partitions, headers and the bytes of keys and values.
func TestEventsEqualDebeziums(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	database := servers.StartPostgres(t, "max_replication_slots=40", "max_wal_senders=40", "max_connections=200")
	sqlFile(t, database, "shop.sql")
	javaBroker, ownBroker := startBroker(t, 3), startBroker(t, 3)
	java, own := startJavaCluster(t, javaBroker.Addr), startSuccessor(t, ownBroker.Addr, t.TempDir())
	for side, w := range []workerProcess{own, java} {
		for _, c := range usualConfigurations {
			// Debezium has a generated column only in its snapshot, and Troupe in changes too.
			common := append(debeziumSettings(database, "cdc_"+c.name), javasNulls,
				"column.exclude.list=public.orders.doubled")
			put(t, w.rest, c.name, common, strings.Fields(fmt.Sprintf("slot.name=%s%d %s", c.name, side, c.settings)))
		}
	}
	awaitSQL(t, database, java.rest, "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'", fmt.Sprint(2*len(usualConfigurations)))
	sqlFile(t, database, "shop_changes.sql")
	want, got := follow(t, javaBroker, "cdc_.*"), follow(t, ownBroker, "cdc_.*")
	end := time.Now().Add(javaPatience / 4)
	for _, c := range usualConfigurations {
		t.Run(c.name, func(t *testing.T) {
			wait.Equal(t, time.Until(end), "", func() string {
				wanted, count := describeEvents(want.read(), c.name)
				have, _ := describeEvents(got.read(), c.name)
				if count != c.records {
					return fmt.Sprintf("Debezium has written %d records, want %d\n%s", count, c.records, compareEvents(have, wanted))
				}
				return compareEvents(have, wanted)
			})
		})
	}
}

func debeziumSettings(p *servers.Postgres, prefix string) []string {
	return []string{"connector.class=io.debezium.connector.postgresql.PostgresConnector", "database.hostname=127.0.0.1",
		"database.port=" + p.Port, "database.user=postgres", "database.dbname=postgres", "plugin.name=pgoutput", "topic.prefix=" + prefix}
}

func sqlFile(t *testing.T, p *servers.Postgres, name string) {
	statements, err := os.ReadFile("testdata/" + name)
	must(t, err)
	sql(t, p, string(statements))
}

// varying matches what differs between two runs of Debezium too, and the connector's version.
var varying = regexp.MustCompile(`("(?:ts_[mun]s|lsn|txId)":)\d+|("(?:version|sequence)":)"(?:[^"\\]|\\.)*"|(runId=)\S+`)

// describeEvents returns the records of a configuration by partition, and their number.
func describeEvents(records []*kgo.Record, name string) (all map[string][]string, count int) {
	all = map[string][]string{}
	for _, r := range records {
		if !strings.HasPrefix(r.Topic, "cdc_"+name+".") {
			continue
		}
		place := fmt.Sprint(r.Topic, "/", r.Partition)
		rest := varying.ReplaceAllString(fmt.Sprintf("value %s headers %s", r.Value, describeHeaders(r)), "$1$2$3")
		all[place] = append(all[place], fmt.Sprintf("key %s %s", r.Key, rest))
		count++
	}
	return all, count
}

func describeHeaders(r *kgo.Record) string {
	var headers []string
	for _, h := range r.Headers {
		if !strings.HasPrefix(h.Key, "__troupe.") {
			headers = append(headers, h.Key+"="+string(h.Value))
		}
	}
	slices.Sort(headers)
	return strings.Join(headers, " ")
}

// compareEvents returns the places at which records begin to differ, or "".
func compareEvents(got, want map[string][]string) string {
	places, found := maps.Clone(want), map[string]bool{}
	maps.Copy(places, got)
	for place := range places {
		if len(got[place]) != len(want[place]) {
			found[fmt.Sprintf("%s has %d records, want %d", place, len(got[place]), len(want[place]))] = true
		}
		for i := range min(len(got[place]), len(want[place])) {
			a, b, at := got[place][i], want[place][i], 0
			for at < min(len(a), len(b)) && a[at] == b[at] {
				at++
			}
			if from := max(at-60, 0); a != b {
				found[fmt.Sprintf("  got %.220s\n want %.220s", a[from:], b[from:])] = true
			}
		}
	}
	return strings.Join(slices.Sorted(maps.Keys(found)), "\n")
}
