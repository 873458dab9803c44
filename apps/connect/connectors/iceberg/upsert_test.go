//go:build integration

package iceberg

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/tests/servers"
)

const (
	byID     = "iceberg.tables.default-id-columns=id"
	byRegion = "iceberg.tables.default-partition-by=region"
)

func event(op string, id int, after string) string {
	return fmt.Sprintf(`{"id":%d}|{"op":%q,"before":null,"after":%s,"source":{"table":"t"}}|__debezium.context.taskId=0`,
		id, op, after)
}

func document(id int, body, region string) string {
	return fmt.Sprintf(`{"body":%q,"id":%d,"region":%q}`, body, id, region)
}

// See apache/iceberg#17542.
func testUpserts(f *fixture) {
	const upserts = upsertSetting + "=true"
	f.open(upserts).write(`"z"|null`, `"a"|{"n":1}`, `"b"|{"n":1}`, `"a"|{"n":2}`, `"c"|{"n":1}`,
		`"d"|{"n":1}`, `"d"|null`)
	f.open(upserts).write(`"b"|null`).write(`"unknown"|null`).write(`"c"|null`, `"c"|{"n":3}`,
		`"a"|{"n":"bad"}`, `{"n":4}`)
	f.wantAll(`{"_kafka_key":"a","n":2}`, `{"_kafka_key":"c","n":3}`)
	f.wantRejected(`field "n"`, "null or missing")

	f.table = "upserts.codes"
	f.open(upserts, "iceberg.tables=codes").write(`7|{"n":1}`, `1000|{"n":2}`).
		write(`"007"|{"n":3}`, `1e3|{"n":4}`, `"a"|{"n":5}`, `1000|null`)
	f.want(`{"_kafka_key":"7","n":1}`, `{"_kafka_key":"007","n":3}`, `{"_kafka_key":"1e3","n":4}`,
		`{"_kafka_key":"a","n":5}`)

	const field, dynamic = routeSetting + "=to", dynamicSetting + "=true"
	f.rejected = nil
	f.open(field, dynamic).write(`1|null`)
	f.open(field, dynamic, byID).write(`1|{"id":1,"to":"v"}`, `1|null`, `2|null|__debezium.context.taskId=0`)
	f.wantRejected("its row would stay")

	f.table = "upserts.regions"
	f.open(byID, byRegion, "iceberg.tables=regions").write(`{"id":1,"region":null}`, `{"id":2,"region":"eu"}`)
	f.want(`{"id":1,"region":null}`, `{"id":2,"region":"eu"}`)
}

// testDuplicateKeys upserts into a table that was appended to, and that others delete from.
func testDuplicateKeys(f *fixture) {
	f.open().write(`{"id":1,"n":1}`, `{"id":1,"n":2}`, `{"id":2,"n":1}`, `{"id":3,"n":1}`)
	d := f.open(byID, maintainSetting+"=false").write(`{"id":1,"n":3}`)
	f.ice.Delete(f.T, f.table, servers.IcebergFilter{Column: "id", Op: "=", Value: 2})
	d.write(`{"id":2,"n":2}`)
	if deletes := f.metadata().Head(spec.MainBranch).Summary["added-position-deletes"]; deletes != "" {
		f.Errorf("%s rows are deleted twice", deletes)
	}
	f.ice.DeleteByEquality(f.T, f.table, "id", 3)
	d.write(`{"id":3,"n":2}`, `2|null`)
	f.want(`{"id":1,"n":3}`, `{"id":3,"n":2}`)
}

func testChangeEvents(f *fixture) {
	d := f.open(byRegion).write(event("r", 1, document(1, "a", "eu")), event("c", 2, document(2, "b", "eu")))
	d.write(event("u", 1, document(1, "a", "us")), event("d", 2, "null"), `{"id":2}|null`)
	f.wantAll(document(1, "a", "us"))
	f.same(f.ice.ReadAll(f.T, f.table, servers.IcebergFilter{Column: "region", Op: "=", Value: "eu"}))

	d.write(event("c", 3, document(3, "c", "eu")), event("t", 0, "null"), event("c", 1, document(1, "d", "eu")))
	d.write(event("u", 1, document(1, "e", "eu")))
	f.wantAll(document(1, "e", "eu"))
	f.open().write(event("t", 0, "null"), event("c", 4, document(4, "f", "eu")))
	f.want(document(4, "f", "eu"))

	d = f.open()
	d.task.Partitions["t"] = 2
	f.fails(d.tryPut(event("t", 0, "null")), "one partition")
	f.fails(d.tryPut(strings.Replace(event("c", 5, document(5, "g", "eu")), "id", "body", 1)), `its key is ["id"]`)
	f.wantRejected()
}

func testUnchangedValues(f *fixture) {
	unchanged := func(op string, id int, region string) string {
		return event(op, id, document(id, cdc.Unavailable, region))
	}
	d := f.open(byRegion).write(event("c", 1, document(1, "one", "a")), event("c", 2, document(2, "two", "a")),
		unchanged("u", 2, "b"))
	d.put(unchanged("u", 1, "b"), unchanged("u", 1, "c"), unchanged("u", 9, "a"))
	f.ice.Rewrite(f.T, f.table)
	f.ice.Expire(f.T, f.table)
	d.write(event("d", 2, "null") + `|__debezium.newkey={"id":3}`)
	d.write(`{"id":2}|null`, unchanged("c", 3, "d")+`|__debezium.oldkey={"id":2}`)
	f.wantAll(document(1, "one", "c"), document(3, "two", "d"))
	f.wantRejected("its row is missing")
}

func testOperationField(f *fixture) {
	f.class = &javaClasses()[1]
	f.open("iceberg.tables=t", createSetting+"=true", byID, operationSetting+"=_cdc.op").write(
		`{"id":1,"_cdc":{"op":"I"}}`, `{"id":2,"_cdc":{"op":"I"}}`, `{"id":1,"_cdc":{"op":"U"}}`,
		`{"id":2,"_cdc":{"op":"D"}}`, `"Struct{id=2}"|null`)
	f.want(`{"_cdc":{"op":"U"},"id":1}`)
	f.wantRejected()
}

// testForeignRewrites compares random changes with a model, while Java rewrites all files and
// deletes the old ones: between commits, beside waiting changes, and while a commit is on its way.
func testForeignRewrites(f *fixture) {
	random := rand.New(rand.NewPCG(1, 2))
	bodies, model := map[int]string{}, map[int]string{}
	rewrite := func() {
		f.ice.Rewrite(f.T, f.table)
		f.ice.Expire(f.T, f.table)
	}
	d := f.open(byRegion)
	for round := range 22 {
		for range 40 {
			id, region, body := random.IntN(100), fmt.Sprint(random.IntN(2)), fmt.Sprint(random.Int())
			switch choice := random.IntN(4); {
			case choice == 0:
				d.put(event("d", id, "null"))
				delete(model, id)
				continue
			case choice == 1 && model[id] != "":
				body = cdc.Unavailable
			default:
				bodies[id] = body
			}
			d.put(event("u", id, document(id, body, region)))
			model[id] = document(id, bodies[id], region)
		}
		switch round { // the later rounds leave the files to the sink's own maintenance
		case 1, 7:
			rewrite()
		case 2, 5, 8:
			f.ice.BeforeCommit(rewrite)
		case 3, 9:
			d.crash()
			rewrite()
			d = f.open(byRegion)
		case 4, 20:
			f.ice.LoseCommitResponses(1)
		}
		d.write()
		if round < 10 {
			f.want(slices.Collect(maps.Values(model))...)
		}
	}
	f.wantAll(slices.Collect(maps.Values(model))...)
	f.wantRejected()
	hasMerged := slices.ContainsFunc(f.metadata().Snapshots, func(s *spec.Snapshot) bool {
		return s.Summary["operation"] == "replace" && d.sink.targets[f.table].table.IsOwn(s.ManifestList)
	})
	if failure := f.report("maintenance"); failure != "" || !hasMerged {
		f.Errorf("the sink has merged files: %v, and reports %q", hasMerged, failure)
	}
}

// testCapturedAppends keeps all records of an outbox, and all events if upserts are off.
func testCapturedAppends(f *fixture) {
	f.open().write(`"a"|{"n":1}|__debezium.context.taskId=0`, `"a"|{"n":2}|__debezium.context.taskId=0`)
	f.want(numbered(1, 2)...)
	f.table = f.namespace + ".history"
	f.open("iceberg.tables=history", upsertSetting+"=false").write(event("c", 1, `{"id":1}`), event("d", 1, "null"))
	f.want(`{"after":{"id":1},"op":"c","source":{"table":"t"}}`, `{"after":null,"op":"d","source":{"table":"t"}}`)
}
