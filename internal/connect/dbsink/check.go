package dbsink

import (
	"context"
	"errors"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const checkTimeout = 30 * time.Second

func (all Dialects) check(ctx context.Context, t *connect.Task) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	o, wrong := all.NewOptions(t)
	if o.server == nil {
		return wrong
	}
	db, err := o.server.Dial(ctx, o)
	if err != nil {
		return errors.Join(wrong, err)
	}
	defer db.Close()
	if wrong != nil {
		return wrong
	}
	if err := db.CheckServer(ctx); err != nil {
		return err
	}
	errs := []error{db.CheckRights(ctx, "offsets.table.name", o.OffsetsTable, true, "SELECT", "INSERT", "UPDATE")}
	if t.Config.Text("transforms") != "" || o.format.usesSource() {
		return errs[0] // only the records show the tables
	}
	rights := []string{"INSERT"}
	switch o.insertMode {
	case "upsert":
		rights = []string{"SELECT", "INSERT", "UPDATE"}
	case "update":
		rights = []string{"SELECT", "UPDATE"}
	}
	if o.deletes == "true" {
		rights = append(rights, "DELETE")
	}
	for _, topic := range t.Config.List("topics") {
		name, err := o.TableName(Origin{Topic: topic})
		if err != nil {
			errs = append(errs, connect.Invalid("table.name.format", "%v", err))
			continue
		}
		errs = append(errs, db.CheckRights(ctx, "table.name.format", name, o.Creates, rights...))
	}
	return errors.Join(errs...)
}
