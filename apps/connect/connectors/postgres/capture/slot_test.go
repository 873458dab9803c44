//go:build integration

package capture

import (
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

// testSharedSlot has a publication without a mark. The second connector is stored before the slot
// exists, and the third after that.
func testSharedSlot(r *rig) {
	const refusal = "the slot shared belongs to the connector first"
	r.exec("CREATE TABLE items (id int PRIMARY KEY); INSERT INTO items VALUES (1); CREATE PUBLICATION dbz_publication FOR ALL TABLES")
	c := connecttest.Start(r.T, Connector())
	others := connecttest.Settings(append(r.workerSettings(), "topic.prefix=other", "database.hostname=localhost")...)
	_, err := c.Worker.Create(r.Context(), "second", others, worker.Stopped)
	r.must(err)
	c.Put("first", r.workerSettings()...)
	c.AwaitValues("shop.public.items", 1)
	r.must(c.Worker.SetState(r.Context(), "first", worker.Paused))
	r.exec("DELETE FROM items")

	r.must(c.Worker.SetState(r.Context(), "second", worker.Running))
	c.AwaitError("second", refusal)
	_, _, err = c.Worker.Put(r.Context(), "third", others)
	r.contains(err, refusal)
	r.must(c.Worker.Purge(r.Context(), "second"))

	r.must(c.Worker.SetState(r.Context(), "first", worker.Running))
	r.contains(c.AwaitValues("shop.public.items", 2)[1], `"op":"d"`)
	r.must(c.Worker.Purge(r.Context(), "first"))
	r.equal(r.value("SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'shared'"), "0")
}
