package sink

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

// effectsLifetime is how long they are reused. MariaDB opens all tables to find foreign keys.
const effectsLifetime = 30 * time.Second

// effects has the foreign keys from and to a table, and its triggers, as far as the user sees them.
type effects struct {
	keys, triggers []mysql.Row
	readAt         time.Time
}

func (db *database) readEffects(ctx context.Context, name dbsink.TableName) (e effects, err error) {
	if known := db.effects[name]; time.Since(known.readAt) < effectsLifetime {
		return known, nil
	}
	schema, table := literal(name.Schema), literal(name.Table)
	if !db.options.IsReplica {
		e.keys, err = db.query(ctx, fmt.Sprintf(`SELECT constraint_schema, table_name, constraint_name,
			(%[1]s) AND delete_rule IN ('CASCADE', 'SET NULL') FROM information_schema.referential_constraints
			WHERE (%[1]s) OR (constraint_schema = %[2]s AND table_name = %[3]s) ORDER BY 4 DESC, 1, 2, 3 LIMIT 10`,
			"unique_constraint_schema = "+schema+" AND referenced_table_name = "+table, schema, table))
		if err != nil {
			return e, err
		}
	}
	e.triggers, err = db.query(ctx, "SELECT trigger_name FROM information_schema.triggers WHERE event_object_schema = "+
		schema+" AND event_object_table = "+table+" ORDER BY 1 LIMIT 10")
	if err == nil {
		e.readAt = time.Now()
		db.effects[name] = e
	}
	return e, err
}

// loadEffects adds to a table what the database does beside the sink's statements.
func (db *database) loadEffects(ctx context.Context, t *table) error {
	e, err := db.readEffects(ctx, t.Name)
	if err != nil {
		return err
	}
	t.addDefinition(slices.Concat(e.keys, e.triggers))
	t.isOrdered = len(e.keys)+len(e.triggers) > 0 || t.isView
	var all []string
	for _, row := range e.keys {
		if row.Int(3) == 1 {
			child, key := mysql.Quote(row.Text(0), row.Text(1)), mysql.Quote(row.Text(2))
			all = append(all, "the foreign key "+key+" of "+child+" changes rows")
			t.CaptureRefusal = fmt.Errorf("the table %s cannot take change events, in which a new key is a delete, since %s: "+
				"set session.replication.role to replica, or run ALTER TABLE %s DROP FOREIGN KEY %s",
				t.SQL, all[len(all)-1], child, key)
		}
	}
	for _, row := range e.triggers {
		all = append(all, "the trigger "+mysql.Quote(row.Text(0))+" can change rows")
	}
	if t.isView {
		all = append(all, "the view can hide rows from updates and deletes")
	}
	if t.lacksRollback {
		all = append(all, "its engine has no transactions, so a crash can repeat or lose rows")
		t.Refusal = t.explainEngine()
	}
	t.Effects = strings.Join(all, "; ")
	return nil
}

func (t *table) explainEngine() error {
	return fmt.Errorf("the engine of the table %[1]s has no transactions: run ALTER TABLE %[1]s ENGINE = InnoDB", t.SQL)
}
