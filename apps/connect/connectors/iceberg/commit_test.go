//go:build integration

package iceberg

import (
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/wait"
)

// See apache/iceberg#17340.
func testReplacedTask(f *fixture) {
	f.open().put(numbered(0, 1)...).crash()
	old := f.open().put(numbered(2)...)
	successor := f.open().put()
	f.fails(old.commit(), "fenced")
	successor.write(numbered(3)...)
	f.fails(old.commit(), "offsets have changed")
	f.wantAll(numbered(0, 1, 2, 3)...)
}

// testLateCommit holds the request of a task while it is replaced.
func testLateCommit(f *fixture) {
	for n, arrivesFirst := range []bool{true, false} {
		old := f.open().write().put(numbered(n)...)
		held, released, result := make(chan bool), make(chan bool), make(chan error)
		f.ice.BeforeCommit(func() {
			close(held)
			<-released
		})
		go func() { result <- old.commit() }()
		<-held
		successor := f.open().put(numbered(10 + n)...)
		if !arrivesFirst {
			successor.write()
		}
		close(released)
		f.fails(<-result, "")
		if arrivesFirst {
			f.fails(successor.commit(), "offsets have changed")
		}
	}
	f.want(numbered(0, 1, 10, 11)...)
}

// See apache/iceberg#12792.
func testLostResponse(f *fixture) {
	d := f.open(byID, maintainSetting+"=false").write(`{"id":1}`, `{"id":2}`)
	f.ice.LoseCommitResponses(2) // of the new column, and of the rows
	d.write(`{"id":1,"v":"a"}`, `{"id":3,"v":"a"}`).write(`{"id":3,"v":"b"}`)
	f.wantAll(`{"id":1,"v":"a"}`, `{"id":2,"v":null}`, `{"id":3,"v":"b"}`)
	if m := f.metadata(); len(m.Snapshots) != 3 || len(m.Schemas) != 2 {
		f.Errorf("the table has %d snapshots and %d schemas", len(m.Snapshots), len(m.Schemas))
	}
}

// See apache/iceberg-go#976.
func testConflict(f *fixture) {
	d := f.open().write(numbered(0)...)
	f.ice.BeforeCommit(func() { f.ice.Append(f.T, f.table, numbered(100)...) })
	d.write(numbered(1)...)
	f.want(numbered(0, 1, 100)...)
}

// See apache/iceberg#18006.
func testExpiredSnapshots(f *fixture) {
	f.open().put(numbered(0, 1)...).crash()
	f.ice.Append(f.T, f.table, numbered(100)...)
	f.ice.Rewrite(f.T, f.table)
	f.ice.Expire(f.T, f.table)
	f.open().write(numbered(2)...)
	f.want(numbered(0, 1, 2, 100)...)
}

// setMain moves the main branch, as a rollback does.
func (d *driver) setMain(snapshot int64) {
	d.update(d.f.metadata().SetBranch(spec.MainBranch, snapshot))
}

func testRollback(f *fixture) {
	d := f.open().write(numbered(0)...)
	first := f.metadata().Head(spec.MainBranch).ID
	d.write(numbered(1)...).setMain(first)
	f.ice.Append(f.T, f.table, numbered(100)...)
	f.fails(d.idle(), "rollback")
	f.open().write(numbered(2)...)
	f.want(numbered(0, 1, 2, 100)...)

	f.ice.Append(f.T, f.table, numbered(101)...)
	f.ice.Expire(f.T, f.table)
	foreign := f.metadata().Head(spec.MainBranch).ID
	f.open().write(numbered(3)...).setMain(foreign)
	_, err := f.tryOpen()
	f.fails(err, "set the offsets")
	f.committed = connect.Checkpoint{Next: 3, Lineage: "set"}
	f.open().write()
	f.want(numbered(0, 1, 2, 3, 100, 101)...)
}

func testRollbackPastSetOffsets(f *fixture) {
	d := f.open().write(numbered(0)...)
	first := f.metadata().Head(spec.MainBranch).ID
	d.write(numbered(1)...)
	second := f.metadata().Head(spec.MainBranch).ID
	f.committed = connect.Checkpoint{Next: 2, Lineage: "set"}
	f.open().write(numbered(2)...).setMain(second)
	d = f.open().write()
	f.want(numbered(0, 1, 2)...)

	d.setMain(first)
	_, err := f.tryOpen()
	f.fails(err, "offsets on: troupe group seek connect-sink t:0=1")
	f.committed = connect.Checkpoint{Next: 1, Lineage: "set again"}
	f.open().write()
	f.want(numbered(0, 1, 2)...)
}

func testDroppedAfterSetOffsets(f *fixture) {
	f.open().write(numbered(0)...)
	f.committed = connect.Checkpoint{Next: 1, Lineage: "set"}
	f.open().write(numbered(1)...)
	f.ice.Drop(f.T, f.table)
	_, err := f.tryOpen()
	f.fails(err, "offsets on: troupe group seek connect-sink t:0=0")
	for _, lineage := range []string{"reset", "reset again"} { // these read all records
		f.committed = connect.Checkpoint{Lineage: lineage}
		f.open().write()
	}
	f.ice.Drop(f.T, f.table)
	f.open().write()
	f.want(numbered(0, 1)...)
}

func testRollbackWithoutHistory(f *fixture) {
	d := f.open(maintainSetting + "=false").write(numbered(0)...)
	first := f.metadata().Head(spec.MainBranch).ID
	d.write(numbered(1)...).setMain(first)
	f.ice.Append(f.T, f.table, numbered(100)...)
	f.ice.Expire(f.T, f.table)
	_, err := f.tryOpen()
	f.fails(err, "set the offsets")
}

// testRenamedTable rolls a table back to when the sink knew it by another name.
func testRenamedTable(f *fixture) {
	d := f.open().write(numbered(0)...)
	first := f.metadata().Head(spec.MainBranch).ID
	d.write(numbered(1)...)
	f.committed.State = strings.ReplaceAll(f.committed.State, f.table, f.namespace+".former")
	f.open("iceberg.tables=t").write(numbered(2)...).setMain(first)
	f.open("iceberg.tables=t").write()
	f.want(numbered(0, 1, 2)...)
}

func testDroppedTable(f *fixture) {
	f.add(numbered(0)...)
	f.committed.Next = 1
	d := f.open().write(numbered(1)...).write(numbered(2)...)
	f.ice.Drop(f.T, f.table)
	f.fails(d.idle(), "dropped")
	f.open().write(numbered(3)...)
	f.want(numbered(1, 2, 3)...)
}

func testTablesWithDifferentProgress(f *fixture) {
	const both = "iceberg.tables=t,u"
	d := f.open(both).write(numbered(0)...).put(`{"n":1}`, `{"n":"bad"}`)
	f.must(d.flush())
	f.must(d.sink.targets[f.table].commit(f.Context()))
	f.open(both).write(numbered(2)...)
	f.want(numbered(0, 1, 2)...)
	f.table = f.namespace + ".u"
	f.want(numbered(0, 1, 2)...)
	f.wantRejected(`field "n"`)
}

func testFailover(f *fixture) {
	f.open().write(numbered(0, 1, 2)...)
	f.cluster = "copy"
	f.log = f.log[:1]
	f.committed.Next = 1
	f.failoverEnd = 1
	f.open() // stores the lowered offset
	f.failoverEnd = 0
	f.open().write(numbered(11, 12, 13)...)
	f.want(numbered(0, 1, 2, 11, 12, 13)...)
}

// testTwoClusters has connectors of one name, as when a cluster is created again.
// See apache/iceberg#12357.
func testTwoClusters(f *fixture) {
	other := &fixture{T: f.T, ice: f.ice, namespace: f.namespace, cluster: "two",
		committed: connect.Checkpoint{Lineage: "b"}}
	for n := range 2 {
		f.open().put(numbered(n)...).crash()
		other.open().put(numbered(10 + n)...).crash()
	}
	f.want(numbered(0, 1, 10, 11)...)
}

func testOutage(f *fixture) {
	d := f.open().write(numbered(0)...)
	for n, outage := range []struct{ begin, end func() }{
		{func() { f.ice.SetDown(true) }, func() { f.ice.SetDown(false) }},
		{f.s3.Kill, f.s3.Start},
	} {
		d.put(numbered(n + 1)...)
		outage.begin()
		result := make(chan error)
		go func() { result <- d.commit() }()
		wait.Until(f.T, time.Minute, "the outage in the status", func() bool { return f.report("outage") != "" })
		if state := f.report("table " + f.table); !strings.Contains(state, "1 record waiting") {
			f.Errorf("the status has %q", state)
		}
		outage.end()
		f.must(<-result)
	}
	f.want(numbered(0, 1, 2)...)
	if left := f.report("outage"); left != "" {
		f.Errorf("the status still has %q", left)
	}
}

func testBranch(f *fixture) {
	const branch = "iceberg.tables.default-commit-branch=audit"
	f.open().write(numbered(0)...)
	f.open(branch).put(numbered(1)...).crash()
	d := f.open(branch).write(numbered(2)...)
	f.want(numbered(0)...)
	d.setMain(f.metadata().Head("audit").ID)
	f.want(numbered(0, 1, 2)...)
}
