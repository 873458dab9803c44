//go:build integration

package kinds

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/tests/servers"
)

const syncedTopic, syncSource = "synced.public.items", "synced-source"

func init() {
	var server *servers.Postgres
	var databases atomic.Int32
	register(kind{name: "sync", title: "Table sync", topics: []string{syncedTopic},
		promise: "The copy has the rows and columns of its table, even those that the cluster had lost.",
		setUp:   func(t *testing.T) { server = servers.StartPostgres(t, "max_replication_slots=200") },
		build: func(s *site) workload {
			return &tableSync{server: server, database: fmt.Sprint("shop", databases.Add(1)),
				connectorWorker: connectorWorker{site: s, name: syncedTopic, ledger: s.newLedger()}}
		}})
}

// tableSync copies a table into another schema, and renames a column every few rows.
type tableSync struct {
	connectorWorker
	server   *servers.Postgres
	database string
	conn     *pgx.Conn
}

func (s *tableSync) execute(ctx context.Context, format string, args ...any) error {
	_, err := s.conn.Exec(context.WithoutCancel(ctx), fmt.Sprintf(format, args...))
	return err
}

func (s *tableSync) create(ctx context.Context) error {
	s.conn = s.server.CreateDatabase(s.site.t, s.database)
	err := cmp.Or(s.execute(ctx, "CREATE TABLE items (id int PRIMARY KEY, %s int)", columnAt(s.ledger.first)),
		s.createWorker(ctx))
	if err != nil {
		return err
	}
	err = insist(ctx, func() error {
		_, err := s.rest.Put(ctx, syncSource, map[string]string{"connector.class": "PostgresConnector",
			"database.hostname": "127.0.0.1", "database.port": s.server.Port, "database.user": "postgres",
			"database.dbname": s.database, "slot.name": s.database, "schema.include.list": "public",
			"topic.prefix": "synced", "table.sync": "true", "table.sync.pause.ms": "500"})
		return err
	})
	return cmp.Or(err, s.put(ctx, map[string]string{"connector.class": "PostgresSink", "topics": s.name,
		"connection.url": s.server.URL(s.database), "table.name.format": "copy.items", "table.sync": "true"}))
}

func (s *tableSync) step(ctx context.Context) error {
	return s.ledger.record(func(id int) error {
		err := s.execute(ctx, "INSERT INTO items VALUES (%d, %[1]d)", id)
		if err != nil || columnAt(id) == columnAt(id+1) {
			return err
		}
		return s.execute(ctx, "ALTER TABLE items RENAME %s TO %s", columnAt(id), columnAt(id+1))
	})
}

func (s *tableSync) check(ctx context.Context) error {
	source, err := s.rest.Status(ctx, syncSource)
	const rows = "(SELECT coalesce(jsonb_agg(t ORDER BY id), '[]')::text FROM %s t)"
	var want, got string
	query := fmt.Sprintf("SELECT "+rows+", "+rows, "items", "copy.items")
	err = cmp.Or(err, s.conn.QueryRow(context.WithoutCancel(ctx), query).Scan(&want, &got))
	if err != nil || got != want {
		err = fmt.Errorf("the copy has %s instead of %s (%v), and the source's tasks are %+v", got, want, err, source.Tasks)
	}
	return s.withStatus(ctx, err)
}

func (s *tableSync) remove(ctx context.Context) error {
	if err := s.start(ctx); err != nil {
		return err
	}
	return cmp.Or(s.rest.Purge(ctx, syncSource), s.connectorWorker.remove(ctx))
}

// plantLoss takes the copy from the sync, which would repair any loss in the cluster.
func (s *tableSync) plantLoss(ctx context.Context) error {
	return s.execute(ctx, "COMMENT ON TABLE copy.items IS NULL; DELETE FROM copy.items WHERE id %% 2 = 0")
}
