package tablecli

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/fnv"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/tables/tableaddress"
)

// session is a connection to a PostgreSQL or MySQL database. The server ends it within half a
// minute after this machine has gone.
type session struct {
	isPostgres bool
	// number runs a query for one integer.
	number func(ctx context.Context, query string) (int64, error)
	close  func()
}

func openSession(ctx context.Context, a *tableaddress.Address) (*session, error) {
	if a.Kind == tableaddress.Postgres {
		return openPostgres(ctx, a)
	}
	server, err := a.MySQL()
	if err != nil {
		return nil, err
	}
	conn, err := server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	_ = conn.ExecAll(ctx, "SET SESSION wait_timeout = 30") // a proxy may refuse it
	return &session{close: conn.Close, number: func(ctx context.Context, query string) (int64, error) {
		row, err := conn.QueryRow(ctx, query)
		if err != nil {
			return 0, err
		}
		return row.Int(0), nil
	}}, nil
}

func openPostgres(ctx context.Context, a *tableaddress.Address) (*session, error) {
	server, err := a.Postgres()
	if err != nil {
		return nil, err
	}
	conn, err := server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	const keepalives = "SET tcp_keepalives_idle = 15; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 3"
	_, _ = conn.Exec(ctx, keepalives) // a proxy may refuse it
	return &session{isPostgres: true, close: func() { postgres.Close(conn.PgConn()) },
		number: func(ctx context.Context, query string) (n int64, err error) {
			err = conn.QueryRow(ctx, query).Scan(&n)
			return n, err
		}}, nil
}

// tryLock takes an advisory lock of the session's database, unless another session has it.
func (s *session) tryLock(ctx context.Context, name string) (bool, error) {
	hash := fnv.New64a()
	hash.Write([]byte(name))
	query := "SELECT GET_LOCK(CONCAT('troupe_sync_%d_', CRC32(DATABASE())), 0)"
	if s.isPostgres {
		query = "SELECT pg_try_advisory_lock(%d)::int"
	}
	taken, err := s.number(ctx, fmt.Sprintf(query, hash.Sum64()>>1))
	return taken == 1, err
}

// findSlot returns the state of a sync's slot, whose name needs no escapes.
func (s *session) findSlot(ctx context.Context, name syncName) (exists, isActive bool, err error) {
	if !s.isPostgres {
		return false, false, nil
	}
	n, err := s.number(ctx, "SELECT pg_catalog.count(*) + pg_catalog.count(active_pid) "+
		"FROM pg_replication_slots WHERE slot_name = '"+name.slot()+"'")
	return n > 0, n > 1, err
}

func hasSlot(ctx context.Context, p *pipeline) (bool, error) {
	s, err := openSession(ctx, p.Source)
	if err != nil {
		return false, err
	}
	defer s.close()
	exists, _, err := s.findSlot(ctx, p.name)
	return exists, err
}

// checkDistinct refuses two addresses of one database, which share their advisory locks.
func checkDistinct(ctx context.Context, pair *tableaddress.Pair) error {
	if pair.Source.Kind != pair.Target.Kind {
		return nil
	}
	name := rand.Text()
	for _, address := range []*tableaddress.Address{pair.Source, pair.Target} {
		s, err := openSession(ctx, address)
		if err != nil {
			return err
		}
		defer s.close()
		// A server without such locks, such as Galera, is left to the check for foreign tables.
		if isFree, err := s.tryLock(ctx, name); err == nil && !isFree {
			return errors.New("SOURCE and TARGET are the same database")
		}
	}
	return nil
}
