//go:build integration

package iceberg

import (
	"errors"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func (f *fixture) wantReport(name, want string) {
	f.Helper()
	f.fails(errors.New(f.report(name)), want)
}

func testKeysThatAreNoIDs(f *fixture) {
	d := f.open(byID).write(`"1"|{"id":1}`, `2|{"id":2}`, `" 3"|{"id":3}`, `{"id":4}`, `"1"|null`)
	d.write(`2|{"id":5}`, `2|null`)
	f.open(byID).write(`3|null`, `{"id":4}|null`)
	f.want(`{"id":2}`, `{"id":3}`, `{"id":5}`)
	f.wantRejected("keys differ", "keys differ")
}

// testKeysInTwoPartitions reads a new partition before the backlog of the old one.
func testKeysInTwoPartitions(f *fixture) {
	d := f.open(byID).write(`1|{"id":1,"n":0}`)
	added := connect.Partition{Topic: "t", Number: 1}
	d.task.Partitions["t"] = 2
	d.sink.session.places[added] = newPlace(connect.Checkpoint{Lineage: "first"})
	write := func(from connect.Partition, age time.Duration, records ...string) {
		f.add(records...)
		for i := int(d.next); i < len(f.log); i++ {
			f.log[i].From = from
			f.log[i].Time = time.Now().Add(age)
		}
		d.write()
	}
	write(added, 0, `1|{"id":1,"n":2}`, `2|null`, `3|{"id":3,"n":2}`)
	write(source, -time.Hour, `1|{"id":1,"n":1}`, `1|{"id":1,"n":1}`, `2|{"id":2,"n":1}`, `3|null`,
		`4|{"id":4,"n":1}`, `5|{"id":5,"n":1}`)
	write(source, -2*time.Hour, `4|{"id":4,"n":2}`) // offsets decide within a partition
	write(added, 0, `5|null`)
	f.want(`{"id":1,"n":2}`, `{"id":3,"n":2}`, `{"id":4,"n":2}`)
	f.wantReport("moved keys", "from 1 to 2")
}

func testChangedRoutes(f *fixture) {
	routed := []string{byID, routeSetting + "=to", dynamicSetting + "=true"}
	f.open(routed...).write(`{"id":1,"to":"t"}`, `{"id":1,"to":"u"}`, `{"id":2,"to":"t"}`, `{"id":3,"to":"t"}`)
	f.wantReport("shared keys", moveSetting)
	routed = append(routed, moveSetting+"=true")
	d := f.open(routed...).put(`{"id":2,"to":"u"}`, `3|null`, `{"id":4,"to":"u"}`, `{"id":4,"to":"t"}`)
	f.must(d.sink.targets[f.namespace+".u"].commit(f.Context()))
	f.open(routed...).write()
	f.want(`{"id":1,"to":"t"}`, `{"id":4,"to":"t"}`)
	f.table = f.namespace + ".u"
	f.want(`{"id":1,"to":"u"}`, `{"id":2,"to":"u"}`)
	f.wantRejected()
}

func testUntracedCommit(f *fixture) {
	hideHistory := func() {
		f.ice.Append(f.T, f.table, numbered(100)...)
		f.ice.Append(f.T, f.table, numbered(101)...)
		f.ice.Expire(f.T, f.table)
	}
	f.open().write(numbered(0)...)
	hideHistory()
	d := f.open()
	if got := f.report("unverified"); got != "" {
		f.Errorf("without a rollback it reports %q", got)
	}
	before := f.metadata().Head(spec.MainBranch).ID
	d.write(numbered(1)...).setMain(before)
	hideHistory()
	f.open()
	f.wantReport("unverified", "rollback")
}

// testShortRuns commits only as each task stops.
func testShortRuns(f *fixture) {
	var d *driver
	for n := range 6 {
		d = f.open(writePrefix + "history.expire.max-snapshot-age-ms=1").put(numbered(n)...)
		f.must(d.sink.Finish(f.Context()))
		f.must(d.flush())
	}
	f.want(numbered(0, 1, 2, 3, 4, 5)...)
	files := icetest.Must(d.sink.targets[f.table].table.Files(f.Context()))
	if snapshots := len(f.metadata().Snapshots); len(files) > 4 || snapshots > 4 {
		f.Errorf("the table has %d files and %d snapshots", len(files), snapshots)
	}
}
