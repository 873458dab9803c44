//go:build integration

package console

import (
	"bytes"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/transport/freeport"
)

func TestSyncedTablesShowTheirPhases(t *testing.T) {
	t.Parallel()
	ports, err := freeport.Find(1)
	must(t, err)
	server := servers.StartPostgres(t)
	const taken = "CREATE TABLE invoices (id integer PRIMARY KEY);"
	const orders = "CREATE TABLE orders (LIKE invoices)"
	for name, tables := range map[string]string{"reports": taken, "shop": taken + orders} {
		_, err := server.CreateDatabase(t, name).Exec(t.Context(), tables)
		must(t, err)
	}
	n := startSecured(t, "console.connect.url="+ports[0], "offsets.topic.num.partitions=1",
		"transaction.state.log.num.partitions=1")
	address, _, _ := connectWorker(t, n, "--listen", ports[0], "--rest-allow-anonymous")
	file, err := broker.Command(t, "table", "sync", server.URL("shop"), server.URL("reports"), "--name=shop",
		"--print").Output()
	must(t, err)
	create := broker.Command(t, "connect", "create", "-", "--url", address)
	create.Stdin = bytes.NewReader(file)
	if out, err := create.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	tab := n.openAs(t, administrator)
	tab.Visit("connector?name=sync-shop-sink")
	tab.Expect("Not all tables are synced", "Stopped", "Following")
	tab.Audit("connector-sync")
	tab.Visit("connectors")
	tab.Expect("public.invoices is stopped")
}
