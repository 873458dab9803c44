//go:build integration

package sync

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	gosync "sync"
	"testing"
	"time"
)

const placeholder = "__debezium_unavailable_value"

// hardValues are frequent in hard stories. A database refuses those of the other.
var hardValues = map[string]string{
	"numeric": "'NaN'", "double precision": "'Infinity'|'NaN'", "real": "'-Infinity'",
	"bigint": "18446744073709551615|-9223372036854775808", "tinyint": "2", "array": "'{{1,2},{3,4}}'",
	"date": "'0000-00-00'|'0001-01-01'|'infinity'", "datetime": "'0000-00-00'|'0001-01-01'",
	"time": "'-100:00:00'|'00:00:00.000001'", "time without time zone": "'24:00:00'|'00:00:00.000001'",
	"timestamp with time zone": "'infinity'", "timestamp without time zone": "'0001-01-01'|'-infinity'",
}

var (
	// hardMigration gives a name to a column of another type, takes a key away, adds a cascade, or
	// fills a column with zero dates.
	hardMigration = regexp.MustCompile(`\$a TYPE|MODIFY \$a|ADD \$a|TO \$a|TO \$u|CREATE TABLE \$[tn] |` +
		`_pkey|DROP PRIMARY|ADD \$n \$y NOT NULL$`)
	// polledMigration changes no row without its changeTime.
	polledMigration = regexp.MustCompile(`^~ ADD \$n \$y($|;| FIRST)|^~ DROP COLUMN \$a$|id (TYPE )?bigint|label|` +
		`\(16,4\)$|\$c (SET|\$y) NOT NULL|VACUUM|OPTIMIZE|COMMENT|CONVERT|ADD VALUE`)
	// requiringMigration adds a required field to Java's schemas, which a registry refuses.
	requiringMigration = regexp.MustCompile(`\$y NOT NULL|SET NOT NULL`)
)

// takes reports whether the stories of a route have a migration.
func (r route) takes(migration string) bool {
	switch {
	case r.isPolled && (!polledMigration.MatchString(migration) || strings.Contains(migration, "CHANGE")):
		return false
	case r.target == "file" && strings.Contains(migration, "tag int"): // its rows cannot be folded
		return false
	}
	isRefused := r.isJava() && r.isAvro && requiringMigration.MatchString(migration)
	return r.isHard || (!isRefused && !hardMigration.MatchString(migration))
}

// story writes to a source from several sessions.
type story struct {
	*generator
	route   route
	writers []*generator
	writing gosync.WaitGroup

	mu gosync.Mutex
	// statements has what all sessions have run, and refusal the first write that a publication has
	// prevented.
	statements []string
	refusal    error
}

func newStory(t *testing.T, r route, source *database, seed uint64) *story {
	s := &story{route: r}
	s.generator = s.newSession(t, source, seed)
	s.migrations = slices.DeleteFunc(s.migrations, func(m [2]string) bool {
		return !r.takes(s.either(m[0], m[1]))
	})
	if r.isPolled && r.isJava() && !r.isHard { // Java's source has no arrays and no microseconds
		s.types = slices.DeleteFunc(s.types, func(y columnType) bool {
			return y.postgres == "int[]" || y.postgres == "timestamptz"
		})
	}
	if r.isAvro && !r.isHard && !source.isPostgres() { // MODIFY would make it signed
		s.types = slices.DeleteFunc(s.types, func(y columnType) bool { return y.mysql == "bigint unsigned" })
	}
	if r.isAvro {
		s.names = []string{"order", "Created_At", "size"}
	}
	s.around.afterTables = []string{"ALTER TABLE n1 ADD active boolean DEFAULT true",
		"CREATE TABLE " + clock + " (id int PRIMARY KEY)"}
	if r.isPolled {
		s.around.afterTables = append(s.around.afterTables, s.changeTimes()...)
	}
	s.createTables()
	for i := range uint64(2) {
		w := s.newSession(t, source, seed+(i+1)<<32)
		w.count = 300 * int(i+1)
		w.try(w.either("SELECT 1", "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED"))
		s.writers = append(s.writers, w)
	}
	return s
}

func (s *story) changeTimes() []string {
	digits := when(s.route.isJava(), 3, 6)
	column := fmt.Sprintf(s.either("timestamptz(%d) NOT NULL DEFAULT now()",
		"timestamp(%d) NOT NULL DEFAULT now(%[1]d) ON UPDATE now(%[1]d)"), digits)
	all := []string{"DROP TABLE IF EXISTS events"}
	if s.db.isPostgres() {
		all = append(all, "CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS "+
			"$$ BEGIN NEW."+changeTime+" = now(); RETURN NEW; END $$")
	}
	for _, name := range []string{"n1", "n2", clock} {
		all = append(all, "ALTER TABLE "+name+" ADD "+changeTime+" "+column)
		if s.db.isPostgres() {
			all = append(all, "CREATE TRIGGER touch BEFORE UPDATE ON "+name+" FOR EACH ROW EXECUTE FUNCTION touch()")
		}
	}
	return all
}

func (s *story) newSession(t *testing.T, source *database, seed uint64) *generator {
	session, query := *source, source.connect()
	session.query = func(sql string) (result, error) {
		if s.isLeftOut(sql) {
			return result{}, errors.New("the story has no such statement")
		}
		if strings.Contains(sql, "_gho LIKE") { // the real gh-ost would copy concurrent writes too
			s.writing.Wait()
		}
		r, err := query(sql)
		s.mu.Lock()
		defer s.mu.Unlock()
		if err == nil && r.columns == nil {
			s.statements = append(s.statements, sql)
		} else if err != nil && s.refusal == nil && strings.Contains(strings.ToLower(err.Error()), "replica identity") {
			s.refusal = fmt.Errorf("%.100s: %w", sql, err)
		}
		return r, err
	}
	g := newGenerator(t, &session, seed, surrounding{})
	g.odd = hardValues
	g.oddShare = when(s.route.isHard, pick(g, []int{0, 0, 4}), 0)
	return g
}

// isLeftOut reports whether a statement has the placeholder in an ordinary story, or makes a
// change that polling cannot see.
func (s *story) isLeftOut(sql string) bool {
	has := func(part string) bool { return strings.Contains(sql, part) }
	if s.route.isPolled && (has("DELETE FROM") || has("SET id =") || has("RENAME") || has(quote(changeTime)+" =")) {
		return true
	}
	return !s.route.isHard && has(placeholder)
}

// act runs beside two writers. One is slow to commit, so that later transactions overtake it.
func (s *story) act(run func()) {
	tables := s.tables()
	defer s.writing.Wait()
	s.writing.Go(func() {
		w := s.writers[0]
		for range 2 {
			w.try("BEGIN")
			w.insert(pick(w, tables))
			time.Sleep(time.Duration(w.random.IntN(700)) * time.Millisecond)
			w.try("COMMIT")
		}
	})
	s.writing.Go(func() {
		w := s.writers[1]
		for range 3 {
			time.Sleep(time.Duration(w.random.IntN(200)) * time.Millisecond)
			w.try("BEGIN")
			w.write(pick(w, tables))
			w.try(pick(w, []string{"COMMIT", "COMMIT", "COMMIT", "ROLLBACK"}))
		}
	})
	run()
}

// change runs some migrations between writes.
func (s *story) change() {
	for range 2 {
		s.write(pick(s.generator, s.tables()))
		for !s.migrate() {
		}
	}
}

// describe returns the statements of the story. A long story has no writes of ordinary values.
func (s *story) describe() string {
	return describe(slices.DeleteFunc(slices.Clone(s.statements), func(sql string) bool {
		return slices.Contains([]string{"BEGIN", "COMMIT", "ROLLBACK", "SAVEPOINT step", "ROLLBACK TO step"}, sql)
	}))
}
