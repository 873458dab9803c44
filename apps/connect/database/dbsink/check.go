package dbsink

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/worker/transform"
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
	var errs []error
	switch remedy, err := o.findOffsetsRemedy(ctx, db); {
	case err != nil:
		errs = append(errs, connect.Invalid("offsets.table.name", "%v", err))
	case remedy != "" && !o.mayLackOffsets:
		errs = append(errs, connect.Invalid("connection.user", "%s", remedy))
	}
	checked := map[TableName]bool{}
	for _, from := range o.foreseeOrigins(t) {
		switch name, err := o.TableName(from); {
		case err != nil && t.Config.Text("transforms") == "" && !o.format.usesSource():
			errs = append(errs, connect.Invalid("table.name.format", "%v", err))
		case err == nil && !checked[name]:
			checked[name] = true
			errs = append(errs, o.checkTable(ctx, db, name, t.Config.Bool("tables.must.exist")))
		}
	}
	return errors.Join(errs...)
}

// rights returns those that the settings need on each table.
func (o *Options) rights() []string {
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
	return rights
}

// checkTable returns an error for a table at whose first row the task would fail.
func (o *Options) checkTable(ctx context.Context, db Database, name TableName, mustExist bool) error {
	t, err := db.Describe(ctx, name)
	if err != nil {
		return connect.Invalid("table.name.format", "%v", err)
	}
	if t == nil && o.format.usesSource() { // the name is a guess
		return nil
	}
	switch remedy, err := db.FindMissingRights(ctx, name, o.creates, o.rights()...); {
	case err != nil:
		return connect.Invalid("connection.user", "%v", err)
	case remedy != "":
		return connect.Invalid("connection.user", "%s", remedy)
	case t == nil && mustExist && !o.creates:
		return connect.Invalid("table.name.format", "there is no table %s: create it, or set auto.create", name)
	case t == nil:
		return nil
	case t.Refusal != nil && !o.TrustsTables:
		return connect.Invalid("table.name.format", "%v", t.Refusal)
	case o.keyMode == "" || o.keyMode == "none":
		return nil
	}
	var key []string
	for _, field := range o.keyFields {
		switch column := o.fold(field); {
		case t.Columns.Has(column):
			key = append(key, column)
		case o.evolves || o.behavior.usesSourceColumns:
			return nil
		default:
			return connect.Invalid("pk.fields", "the table %s has no column %q", t.SQL, column)
		}
	}
	if o.insertMode != "upsert" || (o.evolves && t.MayLackKey) {
		return nil
	}
	if err := db.CheckKey(ctx, t, key); err != nil {
		return connect.Invalid("insert.mode", "no upsert into %s: %v", t.SQL, err)
	}
	return nil
}

// foreseeOrigins returns those that the settings show before any record does.
func (o *Options) foreseeOrigins(t *connect.Task) (all []Origin) {
	isMapped := o.dotted != nil && len(o.dotted.tables) > 0
	if !isMapped && !strings.Contains(o.format.Schema+o.format.Table, "${") {
		return []Origin{{}}
	}
	for _, topic := range t.Config.List("topics") {
		routed, isKnown := foreseeTopic(t, topic)
		if isKnown && (!o.format.usesSource() || t.Config.Bool("tables.must.exist")) {
			from := topicOrigin(topic)
			from.Topic = routed
			from.DB = from.Schema
			all = append(all, from)
		}
	}
	return all
}

// foreseeTopic returns a topic's name after the transforms, unless that can depend on the records.
func foreseeTopic(t *connect.Task, topic string) (_ string, isKnown bool) {
	const keepTopic = `Cast DropHeaders ExtractField ExtractNewRecordState Flatten GzipDecompress HeaderFrom
		HoistField InsertField InsertHeader MaskField ReplaceField SetSchemaMetadata TimestampConverter
		TombstoneHandler ValueToKey`
	record := connect.Record{Topic: topic}
	for _, alias := range t.Config.List("transforms") {
		given := t.Config.Below("transforms." + alias + ".")
		name, _, _ := strings.Cut(strings.TrimSpace(given["type"]), "$")
		name = name[strings.LastIndexByte(name, '.')+1:]
		if slices.Contains(strings.Fields(keepTopic), name) && given["route.by.field"] == "" {
			continue
		}
		if name != "RegexRouter" || given["predicate"] != "" || route(&record, given) != nil {
			return "", false
		}
	}
	return record.Topic, true
}

// route applies a RegexRouter.
func route(record *connect.Record, given map[string]string) error {
	classes := transform.Classes()
	class := classes[slices.IndexFunc(classes, func(c *connect.Class[connect.Transform]) bool {
		return strings.HasSuffix(c.Name, ".RegexRouter")
	})]
	config, _ := connect.NewConfig(class.Settings, given) // the worker reports wrong settings
	router, err := class.New(connect.Use{Config: config, IsSink: true})
	if err == nil {
		_, err = router(record)
	}
	return err
}
