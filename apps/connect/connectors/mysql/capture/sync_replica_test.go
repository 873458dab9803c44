//go:build integration

package capture

import "testing"

// TestSyncCascadesOnAReplica has a primary that leaves its cascades to InnoDB, as before MySQL 9.6.
func TestSyncCascadesOnAReplica(t *testing.T) {
	t.Parallel()
	server := startWithGTIDs(t, "--innodb-native-foreign-keys=ON")
	primary, replica := server.CreateDatabase(t, "shop"), newRig(t, startWithGTIDs(t), "shop")
	replica.exec("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_USER = 'root', SOURCE_PORT = "+server.Port,
		"SET GLOBAL gtid_purged = '+"+primary.Rows("SELECT @@gtid_executed")[0]+"'",
		"CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION = 1", "START REPLICA")
	replicate := func(statements ...string) {
		primary.Run(statements...)
		replica.exec("DO WAIT_FOR_EXECUTED_GTID_SET('" + primary.Rows("SELECT @@gtid_executed")[0] + "', 60)")
	}
	replicate("CREATE TABLE p (id int PRIMARY KEY)", "INSERT INTO p VALUES (1), (2), (3), (4), (5)",
		"CREATE TABLE c (id int PRIMARY KEY, FOREIGN KEY (id) REFERENCES p (id) ON DELETE CASCADE)",
		"INSERT INTO c TABLE p")

	replica.streaming("snapshot.mode=no_data")
	replica.exec("DELETE FROM p WHERE id = 1")
	replica.drain()
	replicate("DELETE FROM p WHERE id = 2")
	replica.contains(replica.failure(), "shop.c: a foreign key cascades")
	replica.stop()
	clear(replica.offsets)

	synced(func(r *syncRig) {
		r.start("snapshot.mode=initial")
		r.expectEqual("c")
		r.run("DELETE FROM p WHERE id = 3")
		r.expectEqual("c")
		r.expectReadings("c", 1)
		replicate("DELETE FROM p WHERE id = 4")
		r.expectEqual("c", "p")
		r.expectReadings("p", 1)
	})(replica)
}
