//go:build integration

package iceberg

import (
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/servers"
)

func testWidenedNumbers(f *fixture) {
	d := f.open(byID, "iceberg.tables.default-partition-by=bucket(id,2)", maintainSetting+"=false")
	d.write(`{"id":1,"price":10,"big":9007199254740993,"ratio":0.1,"parts":[{"sizes":[1]}]}`, `{"id":2,"price":1}`)
	d.put(`{"id":2,"price":2,"parts":[]}`, `{"id":3,"price":3}`)
	d.write(`{"id":3,"price":10.5,"big":0.5,"ratio":18446744073709551615,"parts":[{"sizes":[2,2.5]}]}`)
	d.write(`{"id":1.5}`, `{"id":4,"big":1e-30}`)
	last := `{"big":"0.500000000000000000","id":3,"parts":[{"sizes":[2,2.5]}],"price":10.5,` +
		`"ratio":"18446744073709551615.000000000000000000"}`
	f.wantAll(last, `{"big":null,"id":2,"parts":[],"price":2,"ratio":null}`,
		`{"big":"9007199254740993.000000000000000000","id":1,"parts":[{"sizes":[1]}],"price":10,`+
			`"ratio":"0.100000000000000000"}`)
	f.same(f.ice.ReadAll(f.T, f.table, servers.IcebergFilter{Column: "price", Op: ">", Value: 10.25}), last)
	f.wantRejected("the key or the partitioning", "decimal places")
}

// testWideningBesideOthers has another task with uncommitted rows, and then another program.
func testWideningBesideOthers(f *fixture) {
	other := &fixture{T: f.T, ice: f.ice, namespace: f.namespace, cluster: "two",
		committed: connect.Checkpoint{Lineage: "other"}}
	d := f.open().write(numbered(1)...)
	late := other.open().put(numbered(2)...)
	f.ice.LoseCommitResponses(1)
	d.write(`{"n":2.5}`)
	f.fails(late.commit(), "has widened a column")
	other.open().write()
	f.ice.Append(f.T, f.table, numbered(3)...)
	d.write(`{"n":9007199254740993}`)
	f.want(append(numbered(1, 2, 3), `{"n":2.5}`)...)
	f.wantRejected("another writer")
}

func testRolledBackWidening(f *fixture) {
	d := f.open().write(numbered(1)...)
	t := d.sink.targets[f.table].table
	before := t.Snapshot().ID
	d.write(`{"n":2.5}`)
	f.must(t.Commit(f.Context(), table.Change{Updates: []spec.Update{t.Metadata().SetBranch(spec.MainBranch, before)}}))
	f.open().write()
	f.want(`{"n":1}`, `{"n":2.5}`)
}
