//go:build integration

package releases

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/rogpeppe/go-internal/lockedfile"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/tests/broker"
)

// warehouse is the same on every machine, because Iceberg's files contain absolute paths.
const warehouse = "/tmp/troupe-released-warehouse"

// TestIcebergTables continues a release's sinks. Each has a topic and a table of its own name.
func TestIcebergTables(t *testing.T) {
	write := func(t *testing.T, _ release, dir string) {
		takeWarehouse(t)
		b := startBroker(t, *recordProgram, filepath.Join(dir, "data"))
		w := startWorker(t, b, warehouse)
		for _, name := range []string{"appends", "upserts"} {
			clients(b.NewClient).createTopic(t, name, 1)
			w.create(t, name, fmt.Sprint("connector.class=IcebergSink topics=", name, " commit.interval.ms=1000 ",
				"key.converter=StringConverter iceberg.catalog.warehouse=", warehouse,
				" iceberg.tables.upsert-mode-enabled=", name == "upserts"))
		}
		produceForTables(t, b, 0, 5)
		awaitTables(t, 5)
		w.stop(t)
		produceForTables(t, b, 5, 10)
		continueOnCopy(t, b)
		w = startWorker(t, b, warehouse)
		awaitTables(t, 10)
		w.stop(t)
		must(t, os.CopyFS(filepath.Join(dir, "warehouse"), os.DirFS(warehouse)))
	}
	withFixture(t, "iceberg", 5, write, func(t *testing.T, _ release, dir string) {
		takeWarehouse(t)
		must(t, os.CopyFS(warehouse, os.DirFS(filepath.Join(dir, "warehouse"))))
		b := startBroker(t, thisProgram, filepath.Join(dir, "data"))
		w := startWorker(t, b, warehouse)
		produceForTables(t, b, 10, 15)
		awaitTables(t, 15)
		w.checkRunning(t, "appends", "upserts")
		w.stop(t)
		awaitTables(t, 15)
	})
}

// takeWarehouse provides the empty directory until the test ends. It waits for other tests.
func takeWarehouse(t *testing.T) {
	unlock, err := lockedfile.MutexAt(warehouse + ".lock").Lock()
	must(t, err)
	t.Cleanup(unlock)
	must(t, os.RemoveAll(warehouse))
	must(t, os.Mkdir(warehouse, 0o700))
	t.Cleanup(func() { os.RemoveAll(warehouse) })
}

// produceForTables gives numbers to both sinks. It also replaces the row "latest" of the upserts,
// and deletes a row of the previous call.
func produceForTables(t *testing.T, b *broker.Broker, from, to int) {
	producer := b.NewClient(t)
	row := func(topic, key, n string) *kgo.Record {
		return &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(`{"n":` + n + `}`)}
	}
	for _, n := range numbers(from, to) {
		produce(t, producer, row("appends", n, n), row("upserts", n, n), row("upserts", "latest", n))
	}
	produce(t, producer, &kgo.Record{Topic: "upserts", Key: fmt.Append(nil, "until-", from)},
		row("upserts", fmt.Sprint("until-", to), "999"))
}

func awaitTables(t *testing.T, to int) {
	t.Helper()
	for name, want := range map[string][]string{
		"appends": formatted("[%s 0]", 0, to),
		"upserts": slices.Concat(formatted("[%s %[1]s]", 0, to), formatted("[%s latest]", to-1, to),
			[]string{fmt.Sprintf("[999 until-%d]", to)}),
	} {
		await(t, "the table "+name, func() string {
			rows, err := readTable(t, name)
			if err != nil {
				return err.Error()
			}
			return difference(rows, want)
		})
	}
}

// readTable returns sorted rows, each as its number and its key or partition. It needs no JVM.
func readTable(t *testing.T, name string) (rows []string, err error) {
	config, err := connect.NewConfig(catalog.Settings(), map[string]string{"iceberg.catalog.warehouse": warehouse})
	must(t, err)
	c, err := catalog.Open(&connect.Task{Config: config, Directories: connect.Directories{warehouse}})
	must(t, err)
	defer c.Close()
	parsed, _ := catalog.ParseName(name)
	opened, err := table.Open(t.Context(), c, parsed, table.Options{})
	if err != nil {
		return nil, err
	}
	files, err := opened.Files(t.Context())
	if err != nil {
		return nil, err
	}
	files = slices.DeleteFunc(files, func(e spec.Entry) bool { return e.File.Content != spec.Data })
	visit := func(_ *spec.Entry, _ int64, row []any) error {
		rows = append(rows, fmt.Sprint(row[:2]))
		return nil
	}
	err = opened.ReadLive(t.Context(), files, opened.Metadata().Schema(), visit)
	slices.Sort(rows)
	return rows, err
}
