package tablecli

import (
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
	"github.com/troupe-broker/troupe/apps/connect/tables/tableaddress"
)

// setTypes passes the value of --types to the sink.
func (p *pipeline) setTypes(kind string) error {
	switch {
	case kind == "":
		return nil
	case kind != dbsink.SourceTypes && kind != dbsink.WideTypes:
		return fmt.Errorf("--types %s: write source or wide", kind)
	case p.Source.Kind != tableaddress.Postgres || p.Target.Kind != tableaddress.Postgres:
		return errors.New("--types is for a sync between PostgreSQL servers")
	}
	p.sink.Values[dbsink.TypesSetting] = kind
	return nil
}

// allowColumns passes the values of --allow-columns to a source that guards excluded columns.
func (p *pipeline) allowColumns(lists []string) error {
	list, err := tableaddress.ColumnList("--allow-columns", lists)
	if list != "" && p.Source.Kind == tableaddress.Postgres {
		p.capture.Values["table.sync.allowed.columns"] = list
	}
	return err
}
