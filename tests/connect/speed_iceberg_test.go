//go:build integration

package connect

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

const (
	apacheAppends = "connector.class=org.apache.iceberg.connect.IcebergSinkConnector " +
		"iceberg.tables.auto-create-enabled=true iceberg.control.commit.interval-ms=10000"
	ownUpserts = "connector.class=IcebergSink iceberg.tables.default-id-columns=id"
)

// TestSpeedOfIceberg compares our appends with those of Apache's sink and with our upserts, and
// measures the memory of new workers for 5 and for 50 times -connect.rows keys.
func TestSpeedOfIceberg(t *testing.T) {
	b := startMeasuring(t)
	producer := b.NewClient(t, kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil)))
	m := tableMeasurement{measurement{t: t, admin: kadm.NewClient(producer)}, producer, servers.StartIceberg(t, nil)}
	_, err := m.admin.CreateTopic(t.Context(), 1, 1, nil, "control-iceberg")
	must(t, err)
	orders := m.fill("orders", 1, 5**rows/2, 1)
	appends := func(table string) string { return m.write(table, apacheAppends, orders, orders.appended()) }
	startOwn := func() { m.worker = startWorker(m.t, b.Addr, m.ice.Warehouse) }
	m.part(t, "troupe", func() {
		startOwn()
		m.warmAndMeasure("troupe", appends)
	})
	for _, partitions := range []int32{1, 12} {
		name := fmt.Sprint("upserts", partitions, "_")
		m.part(t, name, func() {
			topic := m.fill(name, partitions, 5**rows/2, 1)
			startOwn()
			m.warmAndMeasure(name, func(table string) string {
				return m.write(table, ownUpserts+" commit.interval.ms=10000", topic, topic.upserted())
			})
		})
	}
	m.part(t, "java", func() {
		// An idle task of Apache's sink reads its control topic only once in this interval.
		m.worker = startJava(m.t, b.Addr, servers.IcebergPlugins(m.t), "offset.flush.interval.ms=1000")
		m.warmAndMeasure("java", appends)
		m.produce(orders, 1000, 1)
		startOwn()
		appends("java")
		m.t.Log("our sink has continued the table of Apache's")
	})
	for _, keys := range []int{5 * *rows, 50 * *rows} {
		name := fmt.Sprint("keys", keys)
		m.part(t, name, func() {
			topic := m.fill(name, 1, keys, 10)
			startOwn()
			m.t.Log(m.write(name, ownUpserts, topic, topic.upserted()))
		})
	}
}

type tableMeasurement struct {
	measurement
	producer *kgo.Client
	ice      *servers.Iceberg
}

// orderTopic describes records that have their number in the field seq.
type orderTopic struct {
	name    string
	records int
	// latest has the last seq of each key.
	latest []int
}

// tableTotals are a table's number of rows and its sum of seq.
type tableTotals struct{ Count, Sum int }

func (o *orderTopic) appended() tableTotals {
	return tableTotals{o.records, o.records * (o.records - 1) / 2}
}

func (o *orderTopic) upserted() tableTotals {
	totals := tableTotals{Count: len(o.latest)}
	for _, seq := range o.latest {
		totals.Sum += seq
	}
	return totals
}

func (m *tableMeasurement) fill(name string, partitions int32, keys, keysPerUpdate int) *orderTopic {
	_, err := m.admin.CreateTopic(m.t.Context(), partitions, 1, nil, name)
	must(m.t, err)
	topic := &orderTopic{name: name}
	m.produce(topic, keys, keysPerUpdate)
	return topic
}

// produce adds new keys, and among them updates of random earlier keys.
func (m *tableMeasurement) produce(o *orderTopic, keys, keysPerUpdate int) {
	random := rand.New(rand.NewPCG(1, 0))
	var batch []*kgo.Record
	add := func(id int) {
		batch = append(batch, &kgo.Record{Topic: o.name, Key: fmt.Append(nil, id), Value: fmt.Appendf(nil,
			`{"id":%d,"seq":%d,"customer":"customer-%d","price":%d.25,"paid":true,"note":"order %x of the day"}`,
			id, o.records, random.IntN(5000), random.IntN(900), random.Uint32())})
		o.latest[id] = o.records
		o.records++
	}
	for n := 1; n <= keys; n++ {
		o.latest = append(o.latest, 0)
		add(len(o.latest) - 1)
		if n%keysPerUpdate == 0 {
			add(random.IntN(len(o.latest)))
		}
		if len(batch) >= 8000 || n == keys {
			must(m.t, m.producer.ProduceSync(m.t.Context(), batch...).FirstErr())
			batch = nil
		}
	}
}

// write runs a sink until its group is at the topic's end and DuckDB reads the expected totals.
func (m *tableMeasurement) write(table, settings string, from *orderTopic, want tableTotals) (figures string) {
	catalog := m.ice.Settings()
	figures = m.cost(from.records, func() {
		put(m.t, m.worker.rest, table, catalog, strings.Fields(settings+" "+plainJSON),
			[]string{"topics=" + from.name, "iceberg.tables=speed." + table})
		wait.Equal(m.t, 20*time.Minute, int64(from.records), func() (sum int64) {
			time.Sleep(200 * time.Millisecond)
			offsets, _ := m.admin.FetchOffsets(m.t.Context(), "connect-"+table) // it is tried again
			for _, offset := range offsets[from.name] {
				sum += offset.At
			}
			return sum
		})
		wait.Equal(m.t, patience, want, func() tableTotals { return m.totals(table) })
	})
	must(m.t, m.worker.rest.Delete(m.t.Context(), table))
	return figures
}

func (m *tableMeasurement) totals(table string) (totals tableTotals) {
	response, err := http.Get(m.ice.URL + "/v1/namespaces/speed/tables/" + table)
	must(m.t, err)
	defer response.Body.Close()
	var loaded struct {
		Location string `json:"metadata-location"`
	}
	must(m.t, json.NewDecoder(response.Body).Decode(&loaded))
	result := m.ice.SQL(m.t, "SELECT count(*) AS count, sum(seq)::bigint AS sum FROM iceberg_scan('"+
		loaded.Location+"')")
	must(m.t, json.Unmarshal([]byte(result[0]), &totals))
	return totals
}
