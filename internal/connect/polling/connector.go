// Package polling is the JDBC source: it reads tables, or a query, again and again. It links no
// driver, and has no stable API.
//
// A poll is one statement in one snapshot, whose rows stream into batches. Rows are ordered by
// their timestamp and counter, and rows that tie in those by their primary key or their content.
// The order is total, so an offset can lie between any two rows.
package polling

import (
	"context"
	"errors"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	checkTimeout = 30 * time.Second
	// tasksMax bounds the connections of one connector.
	tasksMax = 64
)

// Connector returns the source for the databases that dial reaches.
func Connector(dial Dial) *connect.Connector {
	return &connect.Connector{
		Class:       confluentClass,
		Aliases:     []string{"JdbcSource"},
		Java:        dial.withTopics(javaClasses()),
		Settings:    settings(),
		TasksMax:    tasksMax,
		OpenSource:  dial.open,
		Check:       dial.check,
		CheckOffset: checkOffset,
	}
}

func (dial Dial) check(ctx context.Context, t *connect.Task) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	o, wrong := newOptions(t.Config)
	db, err := dial(ctx, t)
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
	case err != nil && r.Query != "":
		return connect.Invalid("query", "%v", err)
	case err != nil:
		return connect.Invalid("connection.user", "cannot read %s: %v", r, err)
	}
	_, err = o.newLayout(r, columns)
	return err
}
