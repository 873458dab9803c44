//go:build integration

package connect

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/servers"
)

// TestSyncCommandAfterRelease continues a sync of release 0.6.0, which has set REPLICA IDENTITY
// FULL on all tables. The row 0 stays in the copy only as long as its table is not read again.
func TestSyncCommandAfterRelease(t *testing.T) {
	t.Parallel()
	const release = "bf398504"
	const identities = `SELECT string_agg(relreplident::text, '' ORDER BY relname) FROM pg_class
		WHERE relname IN ('log', 'orders', 'tags')`
	built, err := exec.Command("../releases/build", release).Output()
	must(t, err)
	u := newSyncUser(t, servers.StartPostgres(t), "released")
	u.inSource(`ALTER TABLE orders ADD n int, ALTER item SET STORAGE EXTERNAL;
		INSERT INTO orders SELECT generate_series(2, 9), repeat('rice', 9000); CREATE TABLE log AS SELECT 1 AS n;
		CREATE TABLE tags (id int PRIMARY KEY, name text NOT NULL UNIQUE); INSERT INTO tags VALUES (1, 'a'), (2, 'b');
		ALTER TABLE tags REPLICA IDENTITY USING INDEX tags_name_key`)
	sync := u.sync("--until-idle", "2s")
	old := u.command(sync...)
	old.Path = filepath.Join(strings.TrimSpace(string(built)), release)
	if out, err := old.CombinedOutput(); err != nil || u.inSource(identities) != "fff" {
		t.Fatalf("the release has ended with %v, and the identities %s:\n%s", err, u.inSource(identities), out)
	}
	u.inTarget("INSERT INTO orders VALUES (0, 'planted')")
	u.inSource(`UPDATE orders SET id = 20 WHERE id = 2; UPDATE tags SET id = id + 10;
		CREATE PUBLICATION theirs FOR TABLE orders (id, n)`)

	u.expect(0, allFollowing, sync...)
	if got := u.inSource(identities); got != "fdi" {
		t.Fatalf("the identities are %s", got)
	}
	u.inSource(`UPDATE orders SET n = 1; UPDATE orders SET id = 30 WHERE id = 3; DELETE FROM orders WHERE id = 4;
		UPDATE tags SET id = 7 WHERE name = 'a'; DELETE FROM tags WHERE name = 'b'; UPDATE log SET n = 2`)
	u.expect(0, allFollowing, sync...)
	if got := u.inTarget("DELETE FROM orders WHERE id = 0 RETURNING item"); !strings.Contains(got, "planted") {
		t.Error("orders was read again")
	}
	u.expect(0, "", "table", "diff", u.source, u.target, "--wait", "0")
	u.inSource("DROP PUBLICATION theirs")
	u.expect(0, "Removed the slot", u.sync("--remove")...)
	u.expectNoTraces()
}
