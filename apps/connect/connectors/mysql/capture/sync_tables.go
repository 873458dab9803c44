package capture

import (
	"context"
	"errors"
	"maps"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
)

// listTables makes the synced tables those of the history. isLogged is set if the log has shown
// where the new tables come from.
func (y *tracker) listTables(isLogged bool) {
	lost := y.lostGuard()
	y.children = nil
	byTopic := map[string]*syncedTable{}
	topicOf := func(n schema.Name) string { return y.options.TopicName(y.options.Prefix, n.Database, n.Table) }
	for name, t := range y.synced {
		t.conflict = nil
		if known := y.tables.history.Table(name); known != nil && known.Name == name && y.tables.isCaptured(name) {
			byTopic[topicOf(name)] = t
			continue
		}
		t.closeCursor()
		y.generations.Drop(t.SyncedTable)
		delete(y.synced, name)
	}
	for _, definition := range y.tables.history.Tables() {
		name := definition.Name
		if y.synced[name] != nil || !y.tables.isCaptured(name) {
			continue
		}
		if t := byTopic[topicOf(name)]; t != nil {
			t.conflict = y.options.CheckTopicNames([][2]string{{t.name.Database, t.name.Table},
				{name.Database, name.Table}})
			y.stop(t, t.conflict)
			continue
		}
		switch original := y.tables.guards.of(rebuiltBy(name)); {
		case y.tables.guards.of(name).Protected != nil:
		case original.Protected != nil:
			y.tables.guards.set(name, original)
		case !isLogged || definition.Unknown != "":
			y.tables.guards.set(name, lost)
		}
		y.synced[name] = &syncedTable{SyncedTable: y.generations.Add(name.Database, name.Table), name: name}
		byTopic[topicOf(name)] = y.synced[name]
	}
}

// rebuiltBy returns the table that a migration would rebuild under a name, or else that name.
func rebuiltBy(name schema.Name) schema.Name {
	name.Table = temporaryAffix().ReplaceAllString(name.Table, "")
	return name
}

var temporaryAffix = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^_*(alembic_|prisma_)?(new|old|te?mp)_+|_+(new|old|te?mp)$`)
})

// lostGuard joins the guards of the tables that are gone or unknown. A new table of unknown origin
// may be any of them under another name.
func (y *tracker) lostGuard() (lost guard) {
	for name := range y.synced {
		if t := y.tables.history.Table(name); (t == nil || t.Unknown != "") && y.options.captures(name) {
			lost.Columns = append(lost.Columns, y.tables.guards.of(name).Columns...)
			lost.Protected = append(lost.Protected, y.tables.guards.of(name).Protected...)
		}
	}
	return lost
}

// auditTables finds the tables that have come or gone without DDL that was understood. A new grant
// can also reveal tables.
func (y *syncer) auditTables(ctx context.Context) error {
	const interval = 30 * time.Second
	if time.Now().Before(y.auditAt) {
		return nil
	}
	if err := y.streamToEnd(ctx); err != nil {
		return err
	}
	y.auditAt = time.Now().Add(interval)
	exists, err := y.findUnlisted(ctx)
	if err != nil || len(exists) == 0 {
		return err
	}
	altered, err := y.tables.findAltered(ctx, y.at.Place, slices.Collect(maps.Keys(exists)))
	if err != nil || altered != nil {
		y.auditAt = time.Now().Add(idleTick)
		return err
	}
	for name, isThere := range exists {
		if isThere {
			y.tables.history.Put(&schema.Table{Name: name, Unknown: "its creation was not seen"})
		} else {
			y.tables.history.Remove(name)
		}
	}
	y.listTables(false)
	return nil
}

// findUnlisted returns whether each table exists on which the history and the server disagree.
func (y *syncer) findUnlisted(ctx context.Context) (exists map[schema.Name]bool, err error) {
	rows, err := y.db.Query(ctx, "SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES "+
		"WHERE TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED') AND TABLE_SCHEMA NOT IN "+
		"('mysql', 'sys', 'performance_schema', 'information_schema')")
	if errors.Is(staleIfBusy(err), errStale) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	exists = map[schema.Name]bool{}
	for name := range y.synced {
		exists[name] = false
	}
	for _, row := range rows {
		name := schema.Name{Database: row.Text(0), Table: row.Text(1)}
		delete(exists, name)
		if y.tables.history.Table(name) == nil && y.options.captures(name) {
			exists[name] = true
		}
	}
	// The catalog hides tables without a grant, and does not wait for DDL that is committing.
	maps.DeleteFunc(exists, func(name schema.Name, isListed bool) bool {
		refusal := checkSyntax(ctx, y.db, touchQuery(name))
		return isMissing(refusal) == isListed || errors.Is(staleIfBusy(refusal), errStale)
	})
	return exists, nil
}

func isMissing(err error) bool {
	return mysql.Code(err) == mysql.CodeUnknownTable || mysql.Code(err) == mysql.CodeUnknownDatabase
}
