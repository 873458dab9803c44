//go:build integration

package capture

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// replica is the latest generation of a table, replayed from its topic.
type replica struct {
	tablesync.Position
	phase tablestatus.Phase
	cause string
	shape *tablesync.Shape
	// rows has the values by key and column.
	rows map[string]map[string]any
	// begins, ends and reads count the markers and the read rows of all generations.
	begins, ends, reads int
}

// syncRig replays a source with table.sync. No event may have the text "secret-".
type syncRig struct {
	*rig
	replicas map[string]*replica
	ticks    int
}

func synced(test func(*syncRig)) func(*rig) {
	return func(r *rig) {
		implied := map[string]string{tablesync.SettingName: "true", "table.sync.pause.ms": "0"}
		r.must(tablesync.Imply(Connector().Settings, implied, false))
		for name, value := range implied {
			if !strings.HasPrefix(name, "topic.creation.") {
				r.settings = append(r.settings, name+"="+value)
			}
		}
		r.exec("CREATE TABLE ticks (id int PRIMARY KEY)")
		test(&syncRig{rig: r, replicas: map[string]*replica{}})
	}
}

// run executes statements that semicolons separate.
func (r *syncRig) run(script string) {
	r.Helper()
	r.exec(strings.Split(script, ";")...)
}

func (r *syncRig) copyOf(table string) *replica { return cmp.Or(r.replicas[table], &replica{}) }

func (r *syncRig) replayUntil(isDone func() bool) {
	r.Helper()
	for began := time.Now(); !isDone(); {
		if err := r.poll(); err != nil || time.Since(began) > 2*time.Minute {
			for name, c := range r.replicas {
				r.Log(name, c.phase, c.cause)
			}
			r.Fatal("the sync has not got there: ", err)
		}
		for _, record := range r.takeRecords() {
			r.replay(&record)
		}
	}
}

func (r *syncRig) replay(record *connect.Record) {
	table := record.Topic[strings.LastIndexByte(record.Topic, '.')+1:]
	c := r.copyOf(table)
	r.replicas[table] = c
	at, m, err := tablesync.ReadMarks(record)
	r.must(err)
	if m == nil || m.Kind != tablesync.Notice {
		c.Sequence++
	}
	if m != nil {
		r.must(c.applyMarker(at, m))
	}
	if at != c.Position {
		r.Fatalf("%s has the position %v instead of %v", table, at, c.Position)
	}
	if record.Value.Value == nil {
		return
	}
	key := fmt.Sprint(at.Sequence)
	if c.shape.Key != nil {
		key = field(record.Key)
	}
	switch op := field(record.Value, "op"); {
	case op == "r":
		c.reads++
	case op != "c" && c.shape.Key == nil:
		r.Fatalf("%s has no key, but the operation %s", table, op)
	case op == "d":
		delete(c.rows, key)
		return
	}
	after, _ := record.Value.Field("after")
	if len(after.Schema.Fields) != len(c.shape.Columns) || strings.Contains(field(after), "secret-") {
		r.Fatalf("%s has the row %s", table, field(after))
	}
	c.rows[key] = map[string]any{}
	for _, column := range c.shape.Columns {
		value, _ := after.Field(column.Name)
		if value.Schema.Type != column.Schema.Type || value.Schema.Name != column.Schema.Name {
			r.Fatalf("%s.%s does not have the schema of its shape", table, column.Name)
		}
		c.rows[key][column.Name] = value.Value
	}
}

func (c *replica) applyMarker(at tablesync.Position, m *tablesync.Marker) (err error) {
	c.phase = m.Phase
	c.cause = m.Cause
	switch m.Kind {
	case tablesync.Begin:
		c.begins++
		c.Position = at
		c.rows = map[string]map[string]any{}
	case tablesync.End:
		c.ends++
	case tablesync.Reshape:
		for _, column := range m.Shape.Columns {
			for _, row := range c.rows {
				if c.shape.Column(column.Name) == nil && err == nil {
					row[column.Name], err = column.FillValue()
				}
			}
		}
	}
	c.shape = cmp.Or(m.Shape, c.shape)
	return err
}

// passWrites replays until the stream has passed all writes so far.
func (r *syncRig) passWrites() {
	r.Helper()
	r.ticks++
	r.exec(fmt.Sprintf("INSERT INTO ticks VALUES (%d)", r.ticks))
	r.replayUntil(func() bool {
		c := r.copyOf("ticks")
		return c.phase == tablestatus.Following && c.rows[fmt.Sprintf("{id:%d}", r.ticks)] != nil
	})
}

func (r *syncRig) awaitPhase(table string, phase tablestatus.Phase) *replica {
	r.Helper()
	r.replayUntil(func() bool { return r.copyOf(table).phase == phase })
	return r.copyOf(table)
}

// expectEqual compares all columns and rows of tables with their replicas.
func (r *syncRig) expectEqual(tables ...string) {
	r.Helper()
	r.passWrites()
	for _, table := range tables {
		c := r.awaitPhase(table, tablestatus.Following)
		var results, got []string
		for _, column := range c.shape.Columns {
			results = append(results, fmt.Sprintf(cmp.Or(map[string]string{
				"date": "DATEDIFF(%s, '1970-01-01')", "datetime": "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', %s)",
				"decimal": "CHAR(REPLACE(%s, '.', ''))", "float": "CONCAT(%s)", "double": "CONCAT(%s)",
			}[column.Type], "%s"), mysql.Quote(column.Name)))
		}
		for _, row := range c.rows {
			got = append(got, c.format(row))
		}
		want := r.db.Rows("SELECT " + strings.Join(results, ", ") + " FROM " + table)
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) || len(results) != len(r.db.Rows("SHOW COLUMNS FROM "+table)) {
			r.Fatalf("%s %v has %d rows instead of %d:\n%.500s\n%.500s", table, results, len(got), len(want),
				fmt.Sprint(got), fmt.Sprint(want))
		}
	}
}

func (c *replica) format(row map[string]any) string {
	var cells []string
	for _, column := range c.shape.Columns {
		switch value := row[column.Name].(type) {
		case nil:
			cells = append(cells, "NULL")
		case []byte:
			cells = append(cells, string(value))
		default:
			cells = append(cells, fmt.Sprint(value))
		}
	}
	return strings.Join(cells, "|")
}

func (r *syncRig) expectReadings(table string, count int) {
	r.Helper()
	if got := r.copyOf(table).begins; got != count {
		r.Errorf("%s was read %d times instead of %d", table, got, count)
	}
}
