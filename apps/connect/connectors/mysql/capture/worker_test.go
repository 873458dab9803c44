//go:build integration

package capture

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

func testConformance(r *rig) {
	r.exec("CREATE TABLE a (id serial, item text)")
	connecttest.TestSource(r.T, connecttest.Source{Connector: Connector(), Topic: "shop.conformance.a",
		Settings: func(string) []string { return r.settings },
		Add: func(_ string, items []string) {
			r.exec("INSERT INTO a (item) VALUES ('" + strings.Join(items, "'), ('") + "')")
		}})
}

// The table is created after the connector, and its rows are deleted in their own transaction.
func testOutbox(r *rig) {
	const trace = "0af7651916cd43dd8448eb211c80319c"
	c := connecttest.Start(r.T, Connector())
	c.Put("outbox", append(r.settings, "connector.class="+mySQLClass, "table.include.list=outbox.events",
		"transforms=route", "transforms.route.type=io.debezium.transforms.outbox.EventRouter",
		"transforms.route.tracing.span.context.field=tracingspancontext")...)
	c.AwaitValues("shop", 1)
	r.exec("CREATE TABLE events (id char(36) PRIMARY KEY, aggregatetype text, aggregateid text, payload json, "+
		"tracingspancontext text)", "BEGIN",
		`INSERT INTO events VALUES ('e', 'order', '7', '{"total": 12}', 'traceparent=00-`+trace+`-b7ad6b7169203331-01')`,
		"DELETE FROM events", "COMMIT")
	r.contains(c.AwaitValues("outbox.event.order", 1), "total")
	r.contains(fmt.Sprintf("%s", c.Broker.ReadAll("outbox.event.order")[0].Headers), "traceparent 00-"+trace)
	c.Await("the lag in the status", func() bool {
		return strings.Contains(fmt.Sprint(c.Status("outbox")), "unread binlog")
	})
}

func testTLS(r *rig) {
	r.exec(plainTable, "CREATE USER reader IDENTIFIED BY 'secret' REQUIRE SSL",
		"GRANT SELECT, RELOAD, SHOW DATABASES, LOCK TABLES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO reader")
	r.directories = connect.Directories{r.server.Dir}
	r.contains(r.tryStart("database.user=reader", "database.password=secret", "database.ssl.mode=verify_identity",
		"database.ssl.truststore="+r.server.Dir+"/ca.pem"), "certificate")
	r.streaming("database.ssl.mode=verify_ca")
	r.exec("INSERT INTO a VALUES (1)")
	r.expect(r.drain(), inserts(1)...)
}

// muted drops what it should write while a flag is set, as a broken network does.
type muted struct {
	io.Writer
	isMuted *atomic.Bool
}

func (m muted) Write(data []byte) (int, error) {
	if m.isMuted.Load() {
		return len(data), nil
	}
	return m.Writer.Write(data)
}

func testSilentServer(r *rig) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	r.must(err)
	defer listener.Close()
	var isMuted atomic.Bool
	forward := func(to, from net.Conn) {
		defer to.Close()
		_, _ = io.Copy(muted{to, &isMuted}, from) // until either side closes
	}
	go func() {
		for near, err := listener.Accept(); err == nil; near, err = listener.Accept() {
			if far, err := net.Dial("tcp", r.server.Address()); err == nil {
				go forward(near, far)
				go forward(far, near)
			}
		}
	}()
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	r.streaming("database.port="+port, "connect.keep.alive.interval.ms=4000")
	isMuted.Store(true)
	r.contains(r.failure(), "the server has sent nothing for 4s")
}
