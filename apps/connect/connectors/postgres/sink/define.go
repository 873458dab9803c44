package sink

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

func (db *database) Describe(ctx context.Context, name dbsink.TableName) (*dbsink.Table, error) {
	if db.options.IsSync { // most of the tables that it asks for are missing
		if exists, err := db.hasTable(ctx, name); !exists {
			return nil, err
		}
	}
	t, err := db.describe(ctx, name)
	if err != nil || t == nil {
		return nil, err
	}
	if t.isPlain {
		return &t.Table, nil
	}
	return &t.Table, db.loadEffects(ctx, t)
}

func (db *database) Forget(ctx context.Context, t *dbsink.Table) error {
	if db.lacksTemporary {
		return nil
	}
	_, err := db.exec(ctx, "DROP TABLE IF EXISTS "+t.Columns.(*table).stage)
	return err
}

func (db *database) Extend(ctx context.Context, e dbsink.Extension) (err error) {
	var columns []string
	for _, f := range e.Fields {
		if slices.Contains([]string{"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"}, f.Name) {
			return dbsink.BadRecord{Reason: fmt.Errorf("PostgreSQL reserves the column %q: rename the field", f.Name)}
		}
		columns = append(columns, quote(f.Name)+" "+defineColumn(db.options, f, e.Row, e.Table == nil))
	}
	if _, err := db.exec(ctx, lockDefinitions); err != nil {
		return err
	}
	if e.Table == nil {
		err = db.createTable(ctx, e.Name, strings.Join(append(columns, primaryKey(e.Row)...), ", "))
	} else {
		const add = " ADD IF NOT EXISTS "
		_, err = db.exec(ctx, "ALTER TABLE "+e.Table.SQL+add+strings.Join(columns, ","+add))
	}
	if err != nil || !e.Row.IsPlain {
		return err
	}
	return db.rehearse(ctx, e.Name, e.Row)
}

// primaryKey returns the constraint for a row's key, if it has one.
func primaryKey(r *dbsink.Row) []string {
	if r.Keys == 0 {
		return nil
	}
	names := make([]string, r.Keys)
	for i := range names {
		names[i] = quote(r.Fields[i].Name)
	}
	return []string{"PRIMARY KEY (" + strings.Join(names, ", ") + ")"}
}

func (db *database) AddKey(ctx context.Context, t *dbsink.Table, r *dbsink.Row) (isAdded bool, err error) {
	key := primaryKey(r)[0]
	_, err = db.exec(ctx, lockDefinitions+"; SAVEPOINT probe; EXPLAIN INSERT INTO "+t.SQL+
		" DEFAULT VALUES ON CONFLICT "+strings.TrimPrefix(key, "PRIMARY KEY ")+" DO NOTHING")
	t.MayLackKey = err != nil
	if postgres.SQLState(err) != noUniqueIndex {
		return false, err
	}
	alter := "ALTER TABLE " + t.SQL + " ADD " + key
	if _, err := db.exec(ctx, "ROLLBACK TO probe; "+alter); err != nil {
		return false, dbsink.ExplainNewKey(alter, err)
	}
	return true, nil
}
