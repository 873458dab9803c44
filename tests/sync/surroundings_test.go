//go:build integration

package sync

import "slices"

// surrounding is what a script has beside its generated tables. Tables whose names begin with
// fixed_ get no random writes or migrations.
type surrounding struct {
	// beforeTables and afterTables enclose the creation of the tables n1 and n2.
	beforeTables, afterTables []string
	// rounds has the first steps of each round, and beforeCompare the last.
	rounds, beforeCompare [rounds][]string
	types                 []columnType
	migrations            [][2]string
}

func (s *surrounding) add(more surrounding) {
	s.beforeTables = slices.Concat(s.beforeTables, more.beforeTables)
	s.afterTables = slices.Concat(s.afterTables, more.afterTables)
	s.types = slices.Concat(s.types, more.types)
	s.migrations = slices.Concat(s.migrations, more.migrations)
	for i := range rounds {
		s.rounds[i] = slices.Concat(s.rounds[i], more.rounds[i])
		s.beforeCompare[i] = slices.Concat(s.beforeCompare[i], more.beforeCompare[i])
	}
}

// The steps of surroundings. Those that end in a blank are followed by a statement, in which $d is
// the database, or by the name of a table.
const (
	// stepAdmin runs as a superuser in the source, and stepTarget in a PostgreSQL target.
	stepAdmin  = "-- admin: "
	stepTarget = "-- target: "
	// stepUpstream runs in the database to which stepSubscribe subscribes the source.
	stepUpstream  = "-- upstream: "
	stepSubscribe = "-- subscribe"
	// Between stepMayStop and stepReread, the sync may stop a table by name.
	stepMayStop    = "-- may stop: "
	stepReread     = "-- reread: "
	stepTargetDown = "-- the target is down"
	stepTargetFull = "-- the target is full"
	stepTargetUp   = "-- the target is up"
)

const (
	fedTable    = "CREATE TABLE fixed_fed (id int PRIMARY KEY, code int NOT NULL, label text)"
	fedIndex    = "CREATE UNIQUE INDEX fed_code ON fixed_fed (code)"
	fedIdentity = "ALTER TABLE fixed_fed REPLICA IDENTITY USING INDEX fed_code"
)

// hardValue has a row that may stop its table, and is deleted in the last round.
func hardValue(table, columnType, value string) surrounding {
	return surrounding{
		afterTables: []string{"CREATE TABLE " + table + " (id int PRIMARY KEY, content " + columnType + ")"},
		rounds: [rounds][]string{
			1: {stepMayStop + table, "INSERT INTO " + table + " VALUES (1, " + value + "), (2, 'small')"},
			2: {"DELETE FROM " + table + " WHERE id = 1", stepReread + table}},
	}
}

// shortTimeouts applies to new sessions. A version refuses the settings that it lacks.
func shortTimeouts(step string) (steps []string) {
	for name, value := range map[string]string{"statement_timeout": "100ms", "lock_timeout": "10ms",
		"idle_in_transaction_session_timeout": "200ms", "idle_session_timeout": "1s", "transaction_timeout": "200ms"} {
		steps = append(steps, step+"DO $$ BEGIN ALTER DATABASE $d SET "+name+" = '"+value+"'; "+
			"EXCEPTION WHEN undefined_object THEN END $$")
	}
	slices.Sort(steps)
	return steps
}

// postgresSurroundings apply to a PostgreSQL source.
var postgresSurroundings = map[string]surrounding{
	"column list": {afterTables: []string{"CREATE PUBLICATION narrow FOR TABLE n1 (id, label)"}},
	"row filter":  {afterTables: []string{"CREATE PUBLICATION filtered FOR TABLE n2 WHERE (id > 5)"}},
	"later publications": {
		migrations: slices.Repeat([][2]string{{"CREATE PUBLICATION $n FOR TABLE $t (id, $a); $w"},
			{"CREATE PUBLICATION $n FOR TABLE $t; $w"}}, 3)},
	"subscription": {
		afterTables: []string{fedTable, fedIndex, fedIdentity, stepUpstream + fedTable, stepUpstream + fedIndex,
			stepUpstream + fedIdentity, stepSubscribe},
		rounds: [rounds][]string{{stepUpstream + "INSERT INTO fixed_fed VALUES (1, 10, 'a'), (2, 20, 'b')"},
			{stepUpstream + "UPDATE fixed_fed SET code = code + 1, label = 'c'"},
			{stepUpstream + "DELETE FROM fixed_fed WHERE id = 1"}}},
	"inheritance": {
		afterTables: []string{"CREATE TABLE fixed_parent (id int PRIMARY KEY, label text)",
			"CREATE TABLE fixed_heir (extra int) INHERITS (fixed_parent)", "INSERT INTO fixed_parent VALUES (1, 'own')",
			"INSERT INTO fixed_heir VALUES (1, 'inherited', 7), (2, 'inherited', 8)"},
		rounds: [rounds][]string{{"UPDATE fixed_parent SET label = 'both' WHERE id = 1"},
			{"ALTER TABLE fixed_parent ADD note text DEFAULT 'new'"}, {"DELETE FROM fixed_parent WHERE id = 2"}}},
	"generated columns": {
		afterTables: []string{"ALTER TABLE n1 ADD twice bigint GENERATED ALWAYS AS (id * 2) STORED"},
		migrations:  slices.Repeat([][2]string{{"~ ADD $n bigint GENERATED ALWAYS AS (id + 1) VIRTUAL; $w"}}, 6)},
	"types": {
		beforeTables: []string{"CREATE EXTENSION citext", "CREATE DOMAIN amount AS int CHECK (VALUE > -9)",
			"CREATE DOMAIN code AS varchar(40)"},
		types: slices.Repeat([]columnType{{postgres: "char(12)", values: "'a'|'a '|''"},
			{postgres: "citext", values: "'Ann'|'ANN'"}, {postgres: "amount", values: "0|7"},
			{postgres: "code", values: "'x'|'007'"}}, 3),
		migrations: [][2]string{{"ALTER DOMAIN amount ADD CONSTRAINT $n CHECK (VALUE <> 7) NOT VALID"}}},
	"not valid": {
		afterTables: []string{"CREATE TABLE fixed_loose (code int UNIQUE, label text)",
			"INSERT INTO fixed_loose VALUES (NULL, 'a'), (NULL, 'b'), (1, 'c')",
			"ALTER TABLE fixed_loose ADD CONSTRAINT has_code NOT NULL code NOT VALID"},
		rounds: [rounds][]string{1: {"DELETE FROM fixed_loose WHERE label = 'a'"}},
		migrations: slices.Repeat([][2]string{{"~ ADD CONSTRAINT $n NOT NULL $a NOT VALID"},
			{"~ ADD CONSTRAINT $n CHECK (id < 0 OR id > 9) NOT VALID"}}, 2)},
	"timeouts":  {afterTables: shortTimeouts(stepAdmin)},
	"huge row":  hardValue("fixed_huge", "bytea", "convert_to(repeat('x', 55000000), 'UTF8')"),
	"SQL_ASCII": hardValue("fixed_latin", "text", `E'caf\xe9'`),
	"owner":     {},
	"large value": {
		afterTables: []string{"CREATE TABLE fixed_large (id int PRIMARY KEY, label text, content text)",
			"INSERT INTO fixed_large SELECT 1, 'a', string_agg(md5(i::text), '') FROM generate_series(1, 40000) i"},
		rounds: [rounds][]string{{"UPDATE fixed_large SET label = 'b'"}, {"UPDATE fixed_large SET id = 2"}}},
}

// mysqlSurroundings apply to a MySQL or MariaDB source. Its server has the others.
var mysqlSurroundings = map[string]surrounding{
	"huge row": hardValue("fixed_huge", "longblob", "repeat('x', 55000000)"),
	"cascades": {
		afterTables: []string{"CREATE TABLE fixed_parent (id int PRIMARY KEY)",
			"CREATE TABLE fixed_child (id int PRIMARY KEY, parent int, " +
				"FOREIGN KEY (parent) REFERENCES fixed_parent (id) ON DELETE CASCADE ON UPDATE CASCADE)",
			"INSERT INTO fixed_parent VALUES (1), (2), (3)", "INSERT INTO fixed_child VALUES (1, 1), (2, 2), (3, 3)"},
		beforeCompare: [rounds][]string{1: {"DELETE FROM fixed_parent WHERE id = 1"},
			2: {"UPDATE fixed_parent SET id = 9 WHERE id = 2"}}},
	"mixed case": {afterTables: []string{"CREATE TABLE MixedCase (id int PRIMARY KEY, Label varchar(40))"}},
	"large value": {
		afterTables: []string{"CREATE TABLE fixed_large (id int PRIMARY KEY, label text, content longtext)",
			"INSERT INTO fixed_large VALUES (1, 'a', repeat('long ', 300000))"},
		rounds: [rounds][]string{{"UPDATE fixed_large SET label = 'b'"}, {"UPDATE fixed_large SET id = 2"}}},
}

// targetSurroundings has no effect on a target that lacks the means.
var targetSurroundings = map[string]surrounding{
	"target down": {rounds: [rounds][]string{1: {stepTargetDown}},
		beforeCompare: [rounds][]string{1: {stepTargetUp}}},
	"target full": {rounds: [rounds][]string{2: {stepTargetFull}},
		beforeCompare: [rounds][]string{2: {stepTargetUp}}},
	"PgBouncer":        {},
	"target timeouts":  {afterTables: shortTimeouts(stepTarget)},
	"target publishes": {afterTables: []string{stepTarget + "CREATE PUBLICATION onward FOR ALL TABLES"}},
}
