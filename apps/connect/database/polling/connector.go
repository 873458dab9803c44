// Package polling is the JDBC source: it reads tables, or a query, again and again. It links no
// driver, and has no stable API.
//
// A poll is one statement in one snapshot, whose rows stream into batches. Rows are ordered by
// their timestamp and counter, and rows that tie in those by their primary key or their content.
// The order is total, so an offset can lie between any two rows. An offset never passes a position
// that a row of an open transaction can have.
//
// # Offsets and equal timestamps
//
// A query's partition is {"query": "query"}. Troupe adds "tie" while it is among rows with equal
// timestamps, and timestamp_shift for a local time that daylight saving skips.
//
// Rows with the same timestamp and incrementing value are ordered by primary key, and "tie" holds
// the last key that was sent. A LIMIT in query.suffix is extended to the end of such a group.
//
// Views, queries and tables without a primary key are ordered by a hash of the row instead, and
// "tie" holds a count and a checksum. If the task stops within a group and its sent rows change
// before the restart, the source logs a warning and sends that group again. No row is lost.
package polling

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/database/jdbc"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	checkTimeout = 30 * time.Second
	// tasksMax bounds the connections of one connector.
	tasksMax = 64
)

// Connector returns the source for some databases, among which connection.url chooses.
func Connector(list ...Dialect) *connect.Connector {
	all := dialects(list)
	return &connect.Connector{
		Class:       confluentClass,
		Aliases:     []string{"JdbcSource"},
		Java:        all.withTopics(javaClasses(all.properties())),
		Settings:    settings(),
		TasksMax:    tasksMax,
		OpenSource:  all.open,
		Check:       all.check,
		CheckOffset: checkOffset,
	}
}

type dialects []Dialect

func (all dialects) properties() (names []string) {
	for _, d := range all {
		names = append(names, d.Properties...)
	}
	return names
}

func (all dialects) dial(ctx context.Context, t *connect.Task) (Database, error) {
	url := t.Config.Text("connection.url")
	d, err := jdbc.Choose("source", url, all, func(d Dialect) (string, []string) { return d.Name, d.Schemes })
	if err != nil {
		return nil, err
	}
	for _, name := range all.properties() {
		isForeignTLS := strings.HasPrefix(name, "ssl") && !slices.Contains(d.Properties, name)
		if isForeignTLS && t.Config.Text("connection."+name) != "" {
			return nil, connect.Invalid("connection."+name, "it has no effect on %s: set up TLS in connection.url", d.Name)
		}
	}
	return d.Dial(ctx, t)
}

func (all dialects) check(ctx context.Context, t *connect.Task) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	o, wrong := newOptions(t)
	db, err := all.dial(ctx, t)
	if err != nil {
		return errors.Join(wrong, err)
	}
	defer db.Close()
	if wrong != nil {
		return wrong
	}
	relations, err := o.list(ctx, db)
	for i := 0; err == nil && i < len(relations); i++ {
		err = o.checkRelation(ctx, db, relations[i])
	}
	for i := 0; err == nil && !o.isBulk() && i < len(relations); i++ {
		var isHidden bool
		_, isHidden, err = o.findOpen(ctx, db, relations[i])
		if !isHidden || o.delay != 0 {
			break // all relations have the same result
		}
	}
	for _, name := range o.unlisted(relations) {
		if err == nil {
			err = db.CheckUnlisted(ctx, name)
		}
	}
	if ctx.Err() != nil && err != nil {
		return connect.Unavailable(err)
	}
	return err
}

func (o *options) checkRelation(ctx context.Context, db Database, r Relation) error {
	columns, err := db.Describe(ctx, r)
	switch {
	case errors.Is(err, ErrNoTable): // it may still come
		return nil
	case connect.IsUnavailable(err):
		return err
	case err != nil && r.Query != "":
		return connect.Invalid("query", "%v", err)
	case err != nil:
		return connect.Invalid("connection.user", "cannot read %s: %v", r, err)
	}
	_, err = o.newLayout(r, columns)
	return err
}
