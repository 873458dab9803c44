//go:build integration

package capture

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/tests/servers"
)

const batchRecords = core.BatchRecords

// TestCapture shares one server among all cases. Each has a database and a slot of its name.
func TestCapture(t *testing.T) {
	t.Parallel()
	server := servers.StartPostgres(t, "autovacuum=off", "max_connections=400", "max_replication_slots=140",
		"max_wal_senders=120")
	// The cases wait a lot, so -parallel would allow too few. Each keeps several of the server's
	// processes busy, though, and all at once can starve a new connection until it times out.
	const casesAtOnce = 12
	var running errgroup.Group
	running.SetLimit(casesAtOnce)
	for name, run := range map[string]func(*rig){
		"conformance": testConformance, "status": testStatus, "debezium": testDebezium, "types": testTypes, "changes": testChanges,
		"resume": testResume, "transaction": testLargeTransaction, "tables": testTables, "foreign": testForeignPublication,
		"gaps": testGaps, "modes": testSnapshotModes, "check": testCheck, "deferred": testDeferredKeys, "stale": testMissingDeletes,
		"placeholders": testPlaceholders, "crossing": testCrossing, "takeover": testDebeziumOffset, "renames": testRenames,
		"altered": testAlteredColumns, "reread": testInterruptedReread, "partial": testAlteredFirstSnapshot,
		"republished": testAlteredPublication, "routes": testRoutes, "rekeyed": testReplacedKey, "excluded": testExcludedColumn,
		"null_key": testNullInAKey, "compacted_gap": testGapInACompactedTopic,
		"partition_defaults": testDefaultInPartitions, "vacuumed": testVacuumedPartition,
		"unlogged": testUnloggedPartition, "attached": testAttachedPartition,
		"labels": testRenamedLabel, "spellings": testKeySpellings,
		"inherited": testExcludedInPartitions, "sticky": testExcludedAfterRenames, "doubles": testDoubleKeys, "locks": testSnapshotUnlocks,
		"returned": testPassingTableName, "passing": testPassingColumns, "hashed": testExcludedWhileReplaced,
		"keyschema": testKeySchema, "session": testSessionSettings, "identities": testPartitionIdentities, "names": testNewPrefixAndSlot,
		"keyforms": testKeyForms, "gained": testGainedIdentity, "hidden": testHiddenLongValues,
		"keymodes": testKeyFormsBySettings, "chained": testOffsetsOfASink, "keytypes": testKeyTypesWithSpellings,
		"compacted": testCompactedTopic, "awhile": testExcludedForAWhile, "reconfigured": testChangedSettings, "revoked": testRevokedSelect,
		"shared": testSharedSlot, "locked": testStreamPassesALockedTable, "successor": testKeylessSuccessor, "relisted": testReadingAgainByTheLists,
		"unseen": testUnseenMigrations, "midcopy": testTakeoverWithinACopy, "middelete": testTakeoverAfterADelete,
		"midsnapshot": testTakeoverWithinASnapshot, "leftover": testSlotWithoutOffsets, "reset": testResetOffsets, "later": testLaterTables,
		"signals": testSignals, "paused": testPausedSnapshot, "chunks": testIncrementalUnderWrites, "held": testChangesDuringAChunk,
		"forms": testDebeziumsForms, "masks": testMasks, "boundaries": testTransactionMetadata, "choices": testSnapshotChoices,
		"born": testNewTablesFromTheirFirstRow, "unprivileged": testNewTablesWithoutSuperuser,
		"lateoutbox": testLateOutboxUnderTheShortName,
		"nodata":     testNoDataReadsNoTable, "once": testNoTableIsReadTwice, "swapped": testSwappedOutbox,
		"prepublished": testNewTablesOfAUsersPublication, "refilled": testGapsAreRepaired,
		"corrected": testEarlyChangesAreCorrected, "writer": testEarlyWriterIsAwaited,
		"early": testEarlyChangesUnderCrashes, "added": testTableAddedToTheLists,
		"ahead": testCorrectionAheadOfTheStream, "unsent": testUnsentValues,
		"amid": testTableCreatedDuringASnapshot, "surrogate": testIncrementalWithoutPrimaryKey,
		"autoset": testAutosetKeepsWrites, "domain": testUnvalidatedDomain,
		"keyless": testKeylessTableGetsFull, "unkeyed": testDroppedKeyStaysWritable, "untriggered": testWithoutTrigger,
		"outbox": testOutboxPublishesOnlyInserts, "mixed": testOutboxBesideOtherTables,
		"refused":   testUncapturedTablesAreRefused,
		"generated": testGeneratedColumns, "sought": testGeneratedColumnsAreLookedUp,
		"derived": testGeneratedFromSecrets, "described": testDeferredKeysDescribedAgain,
		"withheld": testExcludedTableIsRenamed, "repeats": testKeylessGapStops, "months": testIntervalWithMonths,
		"operators": testOperatorsOutsideTheSearchPath, "upgraded": testUpgradeReadsNothing, "truncated": testTruncates,
	} {
		running.Go(func() error {
			t.Run(name, func(t *testing.T) { run(newRig(t, server, name)) })
			return nil
		})
	}
	_ = running.Wait() // the cases report their own failures
}

// rig runs a source without a worker, so that a test decides which batches become durable.
type rig struct {
	*testing.T
	server   *servers.Postgres
	db       *pgx.Conn
	settings []string
	source   connect.Source
	offsets  []connect.Offset
	records  []connect.Record
	details  sync.Map

	directories connect.Directories
	// java is nil under the connector's own class name.
	java *connect.JavaClass
}

func newRig(t *testing.T, server *servers.Postgres, name string) *rig {
	r := &rig{T: t, server: server, db: server.CreateDatabase(t, name), settings: []string{"database.hostname=127.0.0.1",
		"database.port=" + server.Port, "database.user=postgres", "database.dbname=" + name, "slot.name=" + name, "topic.prefix=shop"}}
	t.Cleanup(r.stop)
	return r
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) equal(got, want string) {
	r.Helper()
	if got != want {
		r.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func (r *rig) contains(got any, want string) {
	r.Helper()
	text, _ := got.(string)
	if err, is := got.(error); is {
		text = err.Error()
	}
	if !strings.Contains(text, want) {
		r.Errorf("%q lacks %q", text, want)
	}
}

// exec runs each text as a transaction.
func (r *rig) exec(statements ...string) {
	r.Helper()
	for _, statement := range statements {
		_, err := r.db.Exec(r.Context(), statement)
		r.must(err)
	}
}

func (r *rig) value(query string) (text string) {
	r.Helper()
	r.must(r.db.QueryRow(r.Context(), "SELECT coalesce(("+query+")::text, '')").Scan(&text))
	return text
}

func (r *rig) task(settings ...string) *connect.Task {
	r.Helper()
	known := append(Connector().Settings, connect.Setting{Name: "transforms.*"}, connect.Setting{Name: "key.converter"},
		connect.Setting{Name: "transforms", Kind: connect.List}, connect.Setting{Name: "predicates.*"},
		connect.Setting{Name: connect.AcceptLossSetting})
	config, err := r.java.NewConfig(known, connecttest.Settings(slices.Concat(r.settings, settings)...))
	r.must(err)
	losses, err := connect.NewLosses(config)
	r.must(err)
	return &connect.Task{Losses: losses, Group: "group", Name: "shop", Count: 1, Config: config,
		Log: slog.New(slog.DiscardHandler), Directories: r.directories,
		Report: func(name, value string) { r.details.Store(name, value) }}
}

func (r *rig) detail(name string) any {
	value, _ := r.details.Load(name)
	return value
}

// open begins a new task at the offsets. Batches that were not polled are lost, as in a crash.
func (r *rig) open(settings ...string) (err error) {
	r.stop()
	r.source, err = open(context.Background(), &connect.SourceTask{Task: *r.task(settings...), Offsets: r.offsets,
		IsCompacted: func(_ context.Context, topic string) (bool, error) { return topic == "shop.public.compacted", nil }})
	return err
}

func (r *rig) start(settings ...string) {
	r.Helper()
	r.settings = append(r.settings, settings...)
	r.must(r.open())
}

func (r *rig) stop() {
	if r.source != nil {
		r.must(r.source.Close())
		r.source = nil
	}
}

// poll makes the next batch durable, if one comes soon.
func (r *rig) poll() error {
	ctx, cancel := context.WithTimeout(r.Context(), 50*time.Millisecond)
	defer cancel()
	batch, err := r.source.Poll(ctx)
	if err != nil {
		if err == ctx.Err() {
			return nil
		}
		return err
	}
	stored, err := json.Marshal(batch.Offsets)
	r.must(err)
	decoder := json.NewDecoder(bytes.NewReader(stored))
	decoder.UseNumber()
	r.offsets = nil
	r.must(decoder.Decode(&r.offsets))
	r.records = append(r.records, batch.Records...)
	batch.Done(0, nil)
	return nil
}

// failure polls until the source fails.
func (r *rig) failure() (err error) {
	for end := time.Now().Add(time.Minute); err == nil && time.Now().Before(end); {
		err = r.poll()
	}
	return err
}

func (r *rig) await(what string, holds func() bool) {
	r.Helper()
	for end := time.Now().Add(time.Minute); !holds(); r.must(r.poll()) {
		if time.Now().After(end) {
			r.Fatalf("waited in vain for %s, with %d records at %v", what, len(r.records), r.offsets)
		}
	}
}

// drain waits for all that is committed, and returns the records since the last call.
func (r *rig) drain() []connect.Record {
	r.Helper()
	lsn, _ := json.Number(r.value("pg_logical_emit_message(true, '', '') - '0/0'")).Int64()
	r.await("the end of the log", func() bool {
		return r.offsets != nil && r.offsets[0].Position.Int("lsn") >= lsn && r.offsets[0].Position["snapshot_running"] == nil
	})
	return r.take(0)
}

// take waits for a number of records, and returns all since the last call.
func (r *rig) take(count int) []connect.Record {
	r.Helper()
	r.await("records", func() bool { return len(r.records) >= count })
	records := r.records
	r.records = nil
	return records
}

func (r *rig) json(d connect.Data, path ...string) string {
	r.Helper()
	for _, name := range path {
		d, _ = d.Field(name)
	}
	text, err := convert.AppendJSON(nil, d)
	r.must(err)
	return string(text)
}

// expect compares records with lines of TABLE OP KEY BEFORE AFTER HEADERS, which have no quotes.
func (r *rig) expect(records []connect.Record, want ...string) {
	r.Helper()
	var lines []string
	for _, record := range records {
		parts := []string{strings.TrimPrefix(record.Topic, "shop.public."), r.json(record.Value, "op"), r.json(record.Key),
			r.json(record.Value, "before"), r.json(record.Value, "after")}
		for _, h := range record.Headers[:len(record.Headers)-4] {
			parts = append(parts, h.Key+"="+string(h.Value))
		}
		lines = append(lines, strings.ReplaceAll(strings.Join(parts, " "), `"`, ""))
	}
	r.equal(strings.Join(lines, "\n"), strings.Join(want, "\n"))
}

func (r *rig) workerSettings() []string {
	return append(slices.Clip(r.settings), "connector.class=PostgresConnector")
}

func testConformance(r *rig) {
	r.exec("CREATE TABLE items (item text PRIMARY KEY)")
	connecttest.TestSource(r.T, connecttest.Source{Connector: Connector(), Topic: "shop.public.items",
		Settings: func(string) []string { return r.settings },
		Add: func(_ string, items []string) {
			_, err := r.db.Exec(r.Context(), "INSERT INTO items SELECT unnest($1::text[])", items)
			r.must(err)
		}})
}

// testStatus follows a slot from its creation to the purge.
func testStatus(r *rig) {
	r.exec("CREATE TABLE items (id int PRIMARY KEY); INSERT INTO items VALUES (1)")
	c := connecttest.Start(r.T, Connector())
	c.Put("shop", append(r.workerSettings(), "heartbeat.interval.ms=60000", "value.converter=JsonConverter")...)
	r.contains(c.AwaitValues("shop.public.items", 1)[0], `"after":{"id":1}`)
	r.contains(c.AwaitValues("__debezium-heartbeat.shop", 1)[0], "io.debezium.connector.common.Heartbeat")

	_, err := r.server.Connect(r.T, "postgres").Exec(r.Context(), "CREATE TABLE elsewhere AS SELECT generate_series(1, 1000)")
	r.must(err)
	end := r.value("pg_current_wal_lsn()")
	c.Await("the slot to pass the writes to another database", func() bool {
		return r.value("SELECT confirmed_flush_lsn >= '"+end+"' FROM pg_replication_slots WHERE slot_name = 'status'") == "true"
	})
	task := r.task()
	task.Group = r.value("SELECT substring(min(description), 'of (.*)/shop') FROM pg_description WHERE objoid >= 16384")
	facts, err := inspect(r.Context(), task)
	r.must(err)
	r.equal(strings.Join(slices.Sorted(maps.Keys(facts)), ","),
		"hint,publications,retained WAL,slot,unconfirmed WAL")
	r.equal(facts["slot"], "status (active)")
	r.contains(facts["hint"], "troupe connect delete shop --purge")

	_, _, err = c.Worker.Put(r.Context(), "other", connecttest.Settings(r.workerSettings()...))
	r.contains(err, "slot.name: the slot status belongs to the connector")
	r.must(c.Worker.Purge(r.Context(), "shop"))
	r.equal(r.value("SELECT count(*) FROM pg_replication_slots WHERE database = 'status'"), "0")
	r.equal(r.value("SELECT count(*) FROM pg_publication"), "0")
	r.equal(r.value("SELECT count(*) FROM pg_event_trigger"), "0")
}

// TestPostgres13 has the oldest version that the manual promises. pgx no longer tests it.
func TestPostgres13(t *testing.T) {
	t.Parallel()
	server := servers.StartPostgres13(t, "autovacuum=off")
	t.Run("generated", func(t *testing.T) { testGeneratedColumns(newRig(t, server, "generated")) })
	t.Run("unkeyed", func(t *testing.T) { testDroppedKeyStaysWritable(newRig(t, server, "unkeyed")) })
	t.Run("extension", func(t *testing.T) { testSyncKeyOfAnExtension(newSyncRig(t, server, "extension")) })
}
