//go:build integration

package iceberg

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

var rereadingTests = []func(*fixture){testReplacedTable, testCopyInPlace, testRollbackBeforeTheSink,
	testRenamedConnector, testOldNameKeepsRunning, testRollbackPastARename, testNewNameForAnEmptiedTable,
	testOffsetsOfManyPartitions, testAddedPartitions, testOrigins, testSwappedAndRenamed,
	testAnotherNameAfterUnmarkedRows, testRequestsOfACommit, testPhysicalStrings, testPlainBooleans}

const fromStart = "offsets on: troupe group seek connect-sink t:0=0"

func (d *driver) update(updates ...spec.Update) {
	_, err := d.sink.session.catalog.Commit(d.f.Context(), icetest.Must(catalog.ParseName(d.f.table)), nil, updates)
	d.f.must(err)
}

// replace commits the table's rows in a snapshot without a parent, as CREATE OR REPLACE does.
func (d *driver) replace() {
	m := d.f.metadata()
	s := &spec.Snapshot{ID: table.NewSnapshotID(), SequenceNumber: m.LastSequenceNumber + 1,
		TimestampMS: time.Now().UnixMilli(), ManifestList: m.Head(spec.MainBranch).ManifestList,
		Summary: map[string]string{"operation": "overwrite"}}
	d.update(spec.AddSnapshot(s), m.SetBranch(spec.MainBranch, s.ID))
}

func (f *fixture) createWith(rows ...string) {
	const schema = `{"type":"struct","fields":[{"id":1,"name":"n","type":"long","required":false}]}`
	f.ice.Create(f.T, f.table, schema, "", nil)
	f.ice.Append(f.T, f.table, rows...)
}

// testReplacedTable has a second table, which must not get ahead of the offsets.
func testReplacedTable(f *fixture) {
	const both = "iceberg.tables=a,t"
	d := f.open(both).write(numbered(0, 1)...)
	d.replace()
	f.fails(d.put(numbered(2)...).commit(), "offsets have changed")
	_, err := f.tryOpen(both)
	f.fails(err, "To continue: troupe group seek connect-sink t:0=2 ;")
	f.fails(err, fromStart)
	f.committed = connect.Checkpoint{Next: 2, Lineage: "set"}
	d = f.open(both).put()
	d.crash()
	d.replace()
	_, err = f.tryOpen(both)
	f.fails(err, "t:0=3 ;")
	f.fails(err, fromStart)
	f.want(numbered(0, 1, 2)...)
	f.ice.Drop(f.T, f.table)
	_, err = f.tryOpen(both)
	f.fails(err, fromStart)
	f.table = f.namespace + ".a"
	f.want(numbered(0, 1, 2)...)
}

func testCopyInPlace(f *fixture) {
	f.open().write(numbered(0, 1)...)
	f.ice.Drop(f.T, f.table)
	f.createWith(numbered(0, 1)...)
	_, err := f.tryOpen()
	f.fails(err, "t:0=2 ;")

	// The commit of another task proves nothing about this partition.
	other := &fixture{T: f.T, ice: f.ice, namespace: f.namespace, committed: connect.Checkpoint{Lineage: "b"}}
	other.open().write(numbered(9)...)
	_, err = f.tryOpen()
	f.fails(err, "t:0=2 ;")
	f.ice.Drop(f.T, f.table)
	f.open().write()
	f.want(numbered(0, 1)...)
}

func testRollbackBeforeTheSink(f *fixture) {
	f.createWith(numbered(100)...)
	first := f.metadata().Head(spec.MainBranch).ID
	f.open().write(numbered(0)...).setMain(first)
	f.open().write(numbered(1)...)
	f.want(numbered(0, 1, 100)...)
}

func testRenamedConnector(f *fixture) {
	c := connecttest.Start(f.T, Connector())
	c.Broker.CreateTopic("t", 1)
	produce(c, numbered(0, 1)...)
	f.start(c)
	f.await(c, numbered(0, 1)...)
	f.must(c.Worker.SetState(f.Context(), "sink", worker.Stopped))
	given := f.settings("connector.class=IcebergSink", "topics=t", soon)
	c.Put("renamed", given...)
	c.AwaitError("renamed", "troupe group seek connect-renamed t:0=2")
	f.must(c.Worker.SetState(f.Context(), "renamed", worker.Stopped))
	f.must(c.Worker.AlterOffsets(f.Context(), "renamed", []connect.Offset{{Position: connect.Fields{"kafka_offset": 2},
		Partition: connect.Fields{"kafka_topic": "t", "kafka_partition": 0}}}))
	f.must(c.Worker.SetState(f.Context(), "renamed", worker.Running))
	produce(c, numbered(2)...)
	f.await(c, numbered(0, 1, 2)...)
	c.Put("twice", append(given, renameCheckSetting+"=false")...)
	f.await(c, numbered(0, 0, 1, 1, 2, 2)...)
}

// renamed returns the same connector under another name, with its offset set.
func (f *fixture) renamed(next int64) *fixture {
	return &fixture{T: f.T, ice: f.ice, namespace: f.namespace, table: f.table, cluster: f.cluster, name: "renamed",
		log: slices.Clone(f.log), committed: connect.Checkpoint{Next: next, Lineage: "b"}}
}

func testOldNameKeepsRunning(f *fixture) {
	old := f.open().write(numbered(0)...).put(numbered(1)...)
	f.renamed(1).open().write()
	f.fails(old.commit(), "offsets have changed")
	f.fails(f.open().tryPut(), `the connector "renamed"`)
	f.committed = connect.Checkpoint{Next: 2, Lineage: "set"}
	f.open().write(numbered(2)...)
	f.want(numbered(0, 1, 2)...)
}

func testRollbackPastARename(f *fixture) {
	d := f.open().write(numbered(0)...)
	first := f.metadata().Head(spec.MainBranch).ID
	d.write(numbered(1)...)
	f = f.renamed(2)
	f.open().write(numbered(2)...).setMain(first)
	_, err := f.tryOpen()
	f.fails(err, "offsets on: troupe group seek connect-sink t:0=1")
	f.committed = connect.Checkpoint{Next: 1, Lineage: "set"}
	f.open().write()
	f.want(numbered(0, 1, 2)...)
}

func testNewNameForAnEmptiedTable(f *fixture) {
	d := f.open().write(numbered(0, 1)...)
	emptied := d.sink.targets[f.table].table
	f.must(emptied.Commit(f.Context(), table.Change{Operation: "delete",
		Removed: []string{icetest.Must(emptied.Files(f.Context()))[0].File.Path}}))
	f = f.renamed(0)
	f.log = nil
	f.open().write(numbered(0)...)
	f.open().write(numbered(1)...)
	f.want(numbered(0, 1)...)
}

// testOffsetsOfManyPartitions rolls back to a snapshot whose offsets are in its manifest list.
func testOffsetsOfManyPartitions(f *fixture) {
	d := f.open(maintainSetting + "=false")
	var want []string
	for n := range 100 {
		want = append(want, numbered(n)...)
		f.add(want[n])
		f.log[n].From.Number = int32(n)
		d.sink.session.places[f.log[n].From] = newPlace(connect.Checkpoint{Lineage: "first"})
	}
	d.write()
	first, before := f.metadata().Head(spec.MainBranch).ID, len(f.ice.Metadata(f.T, f.table))
	d.write(numbered(100)...)
	grown := len(f.ice.Metadata(f.T, f.table)) - before
	f.Logf("a commit adds %d bytes", grown)
	if grown > 2000 {
		f.Fail()
	}
	d.setMain(first)
	f.wantAll(want...)
	if next := f.open().next; next != 1 {
		f.Errorf("the sink continues at %d", next)
	}
}

func testAddedPartitions(f *fixture) {
	c := connecttest.Start(f.T, Connector())
	c.Broker.CreateTopic("t", 1)
	var old, later []*kgo.Record
	var want []string
	for n := range 20_000 {
		old = append(old, kgo.KeyStringRecord(fmt.Sprint(n%100), fmt.Sprintf(`{"id":%d,"v":"old"}`, n%100)))
	}
	for id := range 100 {
		later = append(later, &kgo.Record{Topic: "t", Key: fmt.Append(nil, id)})
		if id < 80 {
			want = append(want, fmt.Sprintf(`{"id":%d,"v":"new"}`, id))
			later[id].Value = []byte(want[id])
		}
	}
	c.Broker.Write("t", old...)
	icetest.Must(kadm.NewClient(c.Broker.NewClient()).UpdatePartitions(f.Context(), 3, "t"))
	f.must(c.Broker.NewClient().ProduceSync(f.Context(), later...).FirstErr())
	f.start(c, byID, "tasks.max=3")
	c.Await("no lag", func() bool {
		lag := c.Status("sink").Lag
		return lag != nil && *lag == 0
	})
	f.want(want...)
}

func testOrigins(f *fixture) {
	var got []string
	for _, prepare := range []func(){func() {}, func() { f.createWith(numbered(100)...) }} {
		prepare()
		f.committed = connect.Checkpoint{Lineage: "first"}
		d := f.open().write(numbered(0)...)
		got = append(got, f.metadata().Properties[originProperty])
		d.update(spec.RemoveProperties([]string{originProperty})) // as in a table of 0.5.0
		d.write(numbered(1)...)
		got = append(got, f.metadata().Properties[originProperty])
		f.ice.Drop(f.T, f.table)
	}
	if !slices.Equal(got, []string{originSink, originSink, originOther, originOther}) {
		f.Errorf("the origins are %q", got)
	}
}
