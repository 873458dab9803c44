//go:build integration

package capture

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/cdc"
	"github.com/troupe-broker/troupe/tests/servers"
)

var (
	firstSeed = flag.Int("capture.seed", 0, "the first seed of TestRandomMigrations")
	seeds     = flag.Int("capture.seeds", 6, "its number of seeds, 30 at most")
)

// TestRandomMigrations mixes writes, migrations and crashes. A copy that is made of the events must
// have each table's rows, and others only if it has no key and another table has had its name.
func TestRandomMigrations(t *testing.T) {
	t.Parallel()
	server := servers.StartPostgres(t, "autovacuum=off", "max_connections=300", "max_replication_slots=80", "max_wal_senders=80")
	var running sync.WaitGroup
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		running.Go(func() {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				m := &migrator{rig: newRig(t, server, fmt.Sprint("seed", seed)), Rand: rand.New(rand.NewPCG(uint64(seed), 0)),
					reused: map[string]bool{}, copies: map[string]map[int64][]copiedRow{}}
				if seed%2 == 0 {
					m.exec("CREATE PUBLICATION dbz_publication FOR ALL TABLES")
				}
				m.run()
			})
		})
	}
	running.Wait()
}

type copiedRow struct {
	ID, N int64
	Long  string
}

// migrator has tables with a key at the even places of its names.
type migrator struct {
	*rig
	*rand.Rand
	names  [4]string
	serial int
	reused map[string]bool
	// copies has the rows by table and ID.
	copies map[string]map[int64][]copiedRow
}

func (m *migrator) run() {
	m.exec("CREATE SEQUENCE ids")
	for i := range m.names {
		m.names[i] = m.newName("t")
		m.exec(createFilled(m.names[i], "", i%2 == 0))
	}
	m.start("accept.loss=.*", "table.exclude.list=public.hidden.*", "tombstones.on.delete=false")
	for range 4 {
		for range 10 {
			statement := m.statement()
			m.Log(statement)
			m.exec(statement)
			if m.IntN(10) == 0 {
				m.Log("crash")
				m.stop()
			}
			for end := time.Now().Add(time.Duration(m.IntN(1200)-700) * time.Millisecond); time.Now().Before(end); {
				m.step()
			}
		}
		for end := time.Now().Add(time.Minute); m.difference() != ""; m.step() {
			if time.Now().After(end) {
				m.Fatalf("%s, at %v", m.difference(), m.offsets)
			}
		}
	}
}

func (m *migrator) newName(prefix string) string {
	m.serial++
	return fmt.Sprint(prefix, m.serial)
}

const insertThree = "INSERT INTO # (id, n, long) SELECT nextval('ids'), 0, currval('ids') || repeat('x', 2500) FROM generate_series(1, 3);"

func createFilled(name, persistence string, hasKey bool) string {
	identity := "REPLICA IDENTITY FULL"
	if hasKey {
		identity = "ADD PRIMARY KEY (id)"
	}
	return strings.ReplaceAll("CREATE "+persistence+" TABLE # (id int8, n int8, long text); ALTER TABLE # ALTER long SET STORAGE EXTERNAL, "+
		identity+";"+insertThree+"ALTER TABLE # SET LOGGED;", "#", name)
}

func (m *migrator) pick(choices ...string) string { return choices[m.IntN(len(choices))] }

func (m *migrator) write(table string) string {
	return strings.ReplaceAll(m.pick(insertThree, "UPDATE # SET n = n + 1;", "DELETE FROM # WHERE id = (SELECT max(id) FROM #);",
		"UPDATE # SET id = nextval('ids') WHERE id = (SELECT max(id) FROM #);"), "#", table)
}

func (m *migrator) rename(from, to string) string {
	return "ALTER TABLE " + from + " RENAME TO " + to + ";" + m.write(to)
}

func (m *migrator) statement() string {
	i := m.IntN(len(m.names))
	name, passing, hasKey := m.names[i], m.newName(m.pick("t", "hidden")), i%2 == 0
	switch kind := m.IntN(10); {
	case kind == 0:
		m.names[i] = m.newName("t")
		return m.rename(name, m.names[i])
	case kind == 1:
		return m.rename(name, passing) + m.rename(passing, name)
	case kind == 2:
		m.names[i] = m.newName("t")
		return createFilled(m.names[i], m.pick("", "UNLOGGED"), hasKey) + m.write(m.names[i]) + "DROP TABLE " + name
	case kind == 3:
		m.reused[name] = !hasKey
		return createFilled(passing, "", hasKey) + m.rename(name, m.newName("hidden")) + m.rename(passing, name)
	case kind == 4 && hasKey:
		other := m.names[i^2]
		return m.rename(name, passing) + m.rename(other, name) + m.rename(passing, other)
	case kind < 8 && hasKey:
		return m.write(name) + strings.ReplaceAll(m.pick("ALTER TABLE # ALTER n TYPE int8 USING n + 7;",
			"ALTER TABLE # DROP n, ADD n int8 DEFAULT 5;",
			"ALTER TABLE # ADD m int8; UPDATE # SET m = n + 3; ALTER TABLE # DROP n; ALTER TABLE # RENAME m TO n;",
			"ALTER TABLE # REPLICA IDENTITY FULL;", "ALTER TABLE # REPLICA IDENTITY DEFAULT;"), "#", name) + m.write(name)
	}
	return m.write(name)
}

// step applies a batch to the copies. Like a worker, it starts a failed task again.
func (m *migrator) step() {
	if m.source == nil {
		m.start()
	}
	if err := m.poll(); err != nil {
		m.Log("failed: ", err)
		m.stop()
	}
	for _, record := range m.take(0) {
		var event struct {
			Op            string
			Before, After *copiedRow
		}
		m.must(json.Unmarshal([]byte(m.json(record.Value)), &event))
		table := strings.TrimPrefix(record.Topic, "shop.public.")
		if strings.HasPrefix(table, "hidden") {
			m.Fatalf("the excluded table %s has an event", table)
		}
		if m.copies[table] == nil || event.Op == "t" {
			m.copies[table] = map[int64][]copiedRow{}
		}
		rows := m.copies[table]
		if event.Op == "d" || event.Before != nil && record.Key.Value == nil {
			delete(rows, event.Before.ID)
		}
		if event.After == nil {
			continue
		}
		id := event.After.ID
		if event.Op == "u" && event.After.Long == cdc.Unavailable {
			if rows[id] == nil {
				m.Fatalf("an update of %d in %s lacks a value, and the copy lacks the row", id, table)
			}
			event.After.Long = rows[id][0].Long
		}
		if record.Key.Value != nil {
			delete(rows, id)
		}
		rows[id] = append(rows[id], *event.After)
	}
}

func (m *migrator) difference() string {
	for _, name := range m.names {
		var want []copiedRow
		m.must(json.Unmarshal([]byte(m.value("SELECT coalesce(json_agg(t), '[]') FROM "+name+" t")), &want))
		rest := maps.Clone(m.copies[name])
		for _, row := range want {
			if got := rest[row.ID]; !slices.Equal(got, []copiedRow{row}) {
				return fmt.Sprintf("the copy of %s has %.6v, want %.6v", name, got, row)
			}
			delete(rest, row.ID)
		}
		if len(rest) > 0 && !(m.reused[name] && strings.Contains(fmt.Sprint(m.detail("missing deletes")), "public."+name+" ")) {
			return fmt.Sprintf("the copy of %s also has %.6v", name, rest)
		}
	}
	return ""
}
