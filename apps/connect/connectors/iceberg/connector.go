package iceberg

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/datafile"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/delta"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/apps/connect/shared/foreground"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const checkTimeout = 30 * time.Second

// Connector returns the sink.
func Connector() *connect.Connector {
	return &connect.Connector{
		Class:    apacheClass,
		Aliases:  []string{"IcebergSink"},
		Java:     javaClasses(),
		Settings: settings(),
		OpenSink: openSink,
		Check:    check,

		IsLossless: true,
	}
}

func openSink(ctx context.Context, t *connect.SinkTask) (connect.Sink, error) {
	if tablesync.IsOn(t.Config) {
		return openSync(ctx, t)
	}
	return open(ctx, t)
}

// check accepts a missing table, which may still come.
func check(ctx context.Context, t *connect.Task) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	o, wrong := newOptions(t.Config)
	wrong = errors.Join(wrong, checkSync(t.Config))
	c, err := catalog.Open(t)
	if err != nil {
		return errors.Join(wrong, err)
	}
	defer c.Close()
	if wrong != nil {
		return wrong
	}
	if err := c.Check(ctx); err != nil {
		return err
	}
	if foreground.IsStarting(ctx) { // its tasks would fence those of the first run
		if err := catalog.LockWriter(c, t.Name, ""); err != nil {
			return err
		}
	}
	names := o.tables
	if o.followsTopics() && t.Config.Text("transforms") == "" && !tablesync.IsOn(t.Config) {
		for _, topic := range t.Config.List("topics") {
			names = append(names, o.topicTable(topic))
		}
	}
	for _, name := range names {
		switch _, err := o.openTable(ctx, c, t.Name, name); {
		case connect.IsUnavailable(err):
			return err
		case err != nil && !errors.Is(err, catalog.ErrNotFound):
			return connect.Invalid(tablesSetting, "%v", inTable(name, err))
		}
	}
	return nil
}

// openTable refuses a table that a connector cannot write with its settings.
func (o *options) openTable(ctx context.Context, c catalog.Catalog, connector, name string) (*table.Table, error) {
	parsed, err := catalog.ParseName(name)
	if err != nil {
		return nil, err
	}
	t, err := table.Open(ctx, c, parsed,
		table.Options{Branch: o.ofTable(name, branchEnding), Writer: connector, Properties: o.writeProperties})
	if err != nil {
		return nil, err
	}
	if err := checkWriter(c, t, connector); err != nil {
		return nil, err
	}
	if o.alwaysUpserts(name) && t.Metadata().FormatVersion == 1 {
		return nil, delta.ErrFormat
	}
	if _, err := datafile.NewLayout(t.Metadata().Schema(), t.Properties()); err != nil {
		return nil, err
	}
	return t, nil
}

func checkWriter(c catalog.Catalog, t *table.Table, connector string) error {
	if other := t.Metadata().Properties[writerProperty]; c.IsDirectory() && other != "" && other != connector {
		return fmt.Errorf("the connector %.200q writes it, and a table in a directory has one writer: "+
			"use that name, another directory, or a REST catalog", other)
	}
	return nil
}

func inTable(name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the table %s: %w", text.Escape(name), err)
}
