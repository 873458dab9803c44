//go:build integration

package releases

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
)

// syncPort is the same on every machine, because a sync's folder names its source.
const syncPort = "9488"

// TestSyncFolder continues a release's "troupe table sync" from MySQL to Iceberg in its folder.
func TestSyncFolder(t *testing.T) {
	const source = "mysql://root@127.0.0.1:" + syncPort + "/shop"
	sync := func(t *testing.T, program, dir string) {
		command := broker.Command(t, "table", "sync", source, warehouse, "--dir", "sync", "--until-idle", "3s")
		command.Path = cmp.Or(program, command.Path)
		command.Dir = dir
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	write := func(t *testing.T, _ release, dir string) {
		takeWarehouse(t)
		db := startMySQL(t)
		db.moveTo(t, syncPort)
		db.session.Run("CREATE TABLE orders (id int PRIMARY KEY, note text)",
			"INSERT INTO orders VALUES (1, 'a'), (2, 'b'), (3, 'c')")
		sync(t, *recordProgram, dir)
		db.session.Run("UPDATE orders SET note = 'd' WHERE id = 2")
		sync(t, *recordProgram, dir)
		db.save(t, dir)
		must(t, os.CopyFS(filepath.Join(dir, "warehouse"), os.DirFS(warehouse)))
	}
	withFixture(t, "sync", 6, write, func(t *testing.T, _ release, dir string) {
		takeWarehouse(t)
		must(t, os.CopyFS(warehouse, os.DirFS(filepath.Join(dir, "warehouse"))))
		db := startMySQL(t)
		db.load(t, dir)
		db.moveTo(t, syncPort)
		// The binlog lacks the last change, so it would show that the table was read again.
		db.session.Run("INSERT INTO orders VALUES (4, 'e')", "DELETE FROM orders WHERE id = 3", "SET sql_log_bin=0",
			"UPDATE orders SET note = 'unlogged' WHERE id = 1")
		sync(t, thisProgram, dir)
		rows, err := readTable(t, "orders")
		must(t, err)
		equal(t, "the copy", rows, strings.Split("[1 a],[2 d],[4 e]", ","))
	})
}

// moveTo restarts the server on another port.
func (db *mysqlShop) moveTo(t *testing.T, port string) {
	db.session.Run("FLUSH ENGINE LOGS")
	db.server.Kill()
	db.server.Port = port
	db.server.Flags = append(db.server.Flags, "--port="+port)
	db.server.Start()
	db.session = db.server.Connect(t, "shop")
}
