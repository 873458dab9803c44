//go:build integration

package connect

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/servers"
)

// sourceTable is the table items in a database, which is copied to Iceberg.
type sourceTable struct {
	name, topic   string
	capture, sink []string
	// run executes a statement, and rows returns the table's rows in the JSON of Iceberg's readers.
	run  func(statement string) error
	rows func() []string
	// values is a row, and longText a new text, in which # stands for a number.
	values, longText string
	lastID           int
}

func postgresItems(t *testing.T) *sourceTable {
	p := servers.StartPostgres(t)
	sql(t, p, `CREATE TYPE mood AS ENUM ('sad', 'glad');
		CREATE TABLE items (id int PRIMARY KEY, rev int NOT NULL, region text, price numeric(12,2), made timestamptz,
			body text, big bigint, ratio float8, flag bool, born date, clock time, seen timestamp, raw bytea, doc jsonb,
			mood mood, code uuid, tags text[], free numeric, small smallint DEFAULT 7);
		ALTER TABLE items ALTER body SET STORAGE EXTERNAL, ALTER raw SET STORAGE EXTERNAL,
			ALTER doc SET STORAGE EXTERNAL, ALTER tags SET STORAGE EXTERNAL`)
	conn := p.Connect(t, "postgres")
	return &sourceTable{name: "postgres", topic: "pg.public.items",
		capture: append(captureSettings(p, "pg", "items"), "connector.class=PostgresConnector",
			"snapshot.added.defaults=true"),
		sink:     []string{"iceberg.tables.default-partition-by=region"},
		longText: "repeat(md5('#'), 100)",
		values: `#, 0, 'north', # * 1.25 - 50, timestamptz '2024-02-28 23:00:00.123456+02' + # * interval '1 hour',
			repeat(md5('#'), 100), 9223372036854775807 - #, # + 0.5, # % 2 = 0, date '1969-12-01' + #, '23:59:59.5',
			'1960-01-02 03:04:05.000006', decode(repeat(md5('#'), # % 3 * 100), 'hex'),
			jsonb_build_object('é', repeat('#', # % 4 * 500)), 'glad', md5('#')::uuid,
			ARRAY['a', NULL, repeat('#', # % 5 * 400)], # / 7.0, nullif(# % 3, 0)`,
		run: func(statement string) error {
			_, err := conn.Exec(t.Context(), statement)
			return err
		},
		rows: func() []string {
			return strings.Split(sql(t, p, `SELECT to_jsonb(i) || jsonb_build_object('price', price::text,
				'made', to_char(made AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'), 'doc', doc::text,
				'clock', to_char(clock, 'HH24:MI:SS.US'), 'raw', encode(raw, 'hex'), 'free', trim_scale(free)::text)
				FROM items i`), "\n")
		}}
}

func mysqlItems(t *testing.T) *sourceTable {
	m := servers.StartMySQL(t)
	conn := m.CreateDatabase(t, "shop")
	conn.Run(`CREATE TABLE items (id int PRIMARY KEY, rev int NOT NULL, region varchar(20), price decimal(12,2),
		made timestamp(6), body mediumtext, big bigint unsigned, ratio double, flag bool, born date, clock time(6),
		seen datetime, raw blob, doc json, mood enum('sad', 'glad'), tags set('a', 'b'), built year,
		latin char(5) CHARSET latin1, small smallint DEFAULT 7)`)
	return &sourceTable{name: "mysql", topic: "my.shop.items",
		capture: []string{"connector.class=MySqlConnector", "database.hostname=127.0.0.1", "database.port=" + m.Port,
			"database.user=root", "topic.prefix=my", "table.include.list=shop.items",
			"snapshot.added.defaults=true", "bigint.unsigned.handling.mode=precise"},
		longText: "repeat('😀#', 100)",
		values: `#, 0, 'north', # * 1.25 - 50, '2024-02-28 21:00:00.123456' + INTERVAL # HOUR, repeat('é#', 100),
			18446744073709551615 - #, # + 0.5, # % 2, '1969-12-01' + INTERVAL # DAY, '23:59:59.5',
			'1960-01-02 03:04:05', X'00ff', '[#]', 'glad', 'a,b', 2006, 'é€', nullif(# % 3, 0)`,
		run: func(statement string) error {
			_, err := conn.Execute(statement)
			return err
		},
		rows: func() []string {
			return conn.Rows(`SELECT json_object('id', id, 'rev', rev, 'region', region, 'price', concat(price),
				'made', date_format(made, '%Y-%m-%dT%T.%fZ'), 'body', body, 'big', concat(big), 'ratio', ratio,
				'flag', flag, 'born', born, 'clock', clock, 'seen', date_format(seen, '%Y-%m-%dT%T.%f'),
				'raw', lower(hex(raw)), 'doc', concat(doc), 'mood', mood, 'tags', tags, 'built', built + 0,
				'latin', latin, 'small', small, 'remark', remark, 'stock', stock) FROM items`)
		}}
}

func (s *sourceTable) table() string { return "lake." + s.name }

// withNewID replaces each # by an ID that no row has had.
func (s *sourceTable) withNewID(text string) string {
	s.lastID++
	return strings.ReplaceAll(text, "#", fmt.Sprint(s.lastID))
}

// change returns a statement. Most of them leave a row's long values unchanged.
func (s *sourceTable) change(random *rand.Rand, addedColumns int) string {
	where := fmt.Sprint(" WHERE id = ", 1+random.IntN(s.lastID))
	const update = "UPDATE items SET rev = rev + 1, "
	switch random.IntN(9) {
	case 0, 1:
		return s.insert(addedColumns)
	case 2:
		return "DELETE FROM items" + where
	case 3, 4:
		return s.withNewID(update+"id = #") + where
	case 5:
		return update + "region = " + []string{"'north'", "'süd/ost'", "NULL"}[random.IntN(3)] + where
	case 6:
		return s.withNewID(update+"body = "+s.longText) + where
	}
	return update + "price = price + 0.01" + where + fmt.Sprint(" OR id > ", s.lastID-3)
}

func (s *sourceTable) insert(addedColumns int) string {
	added := strings.Repeat(", nullif(# % 4, 0)", addedColumns)
	return s.withNewID("INSERT INTO items VALUES (" + s.values + added + ")")
}

// rowsWhere returns the rows that match, sorted and with sorted keys.
func (s *sourceTable) rowsWhere(t *testing.T, matches func(row map[string]any) bool) (all []string) {
	for _, line := range s.rows() {
		decoder := json.NewDecoder(strings.NewReader(line))
		decoder.UseNumber()
		var row map[string]any
		must(t, decoder.Decode(&row))
		if encoded, _ := json.Marshal(row); matches(row) {
			all = append(all, string(encoded))
		}
	}
	slices.Sort(all)
	return all
}
