package capture

import (
	"errors"
	"reflect"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

// admitRows handles the effects of an event on generations, and reports whether its rows become
// events. The mapped table then has its decoders.
func (y *tracker) admitRows(m *mappedTable, e *binlog.Event, kind binlog.Kind) (bool, error) {
	if kind != binlog.Insert && !e.LogsCascades(y.tables.dialect.IsMariaDB) {
		y.followCascades(m, e, kind)
	}
	t := y.find(m.name)
	if t == nil {
		return false, nil
	}
	y.noteChange(t.name)
	switch {
	case !t.TakesEvents(), t.cursor != nil && t.cursor.missed != "":
		return false, nil
	case kind != binlog.Insert && len(t.Shape.Key) == 0:
		y.missChange(t, "it has no key, and a row was updated or deleted")
		return false, nil
	}
	err := m.matchLayout(y.tables.dialect, y.tables.history.Table(m.name))
	if err == nil && m.table == nil {
		m.table, err = y.tables.newTable(withCatalogTypes(m.definition), m.logged)
	}
	if err == nil && t.cursor != nil && len(t.Shape.Key) > 0 {
		err = t.cursor.supersede(m, e, kind)
	}
	if err != nil {
		return false, &undecodable{t.name, err}
	}
	return true, nil
}

// matchLayout gives a mapped table its layout, if its rows have a definition, which can be nil.
func (m *mappedTable) matchLayout(dialect *schema.Server, known *schema.Table) (err error) {
	if m.definition != nil {
		return nil
	}
	m.logged, err = m.event.TableMap(dialect.IsMariaDB)
	if err == nil {
		m.layout, err = binlog.NewLayout(m.logged)
	}
	if err != nil {
		return err
	}
	matched, err := dialect.Match(known, m.logged)
	if err != nil {
		return err
	}
	if known != nil && !slices.EqualFunc(known.Columns, matched.Columns, func(a, b schema.Column) bool {
		a.IsNullable = b.IsNullable
		return reflect.DeepEqual(a, b)
	}) {
		return errors.New("its columns have changed without DDL in the binlog")
	}
	m.definition = matched
	m.oldRow = make([]core.Cell, len(matched.Columns))
	m.newRow = slices.Clone(m.oldRow)
	return nil
}

// visitRows passes the rows of an event to a function. Only an update has two different images.
func (m *mappedTable) visitRows(e *binlog.Event, kind binlog.Kind, visit func(before, after []core.Cell)) error {
	if kind == binlog.PartialUpdate {
		return errPartialJSON
	}
	raw, err := m.layout.Images(e)
	for images := string(raw); images != "" && err == nil; {
		after := m.oldRow
		images, err = m.layout.Split(images, m.oldRow)
		if err == nil && kind == binlog.Update {
			after = m.newRow
			images, err = m.layout.Split(images, after)
		}
		if err == nil {
			visit(m.oldRow, after)
		}
	}
	return err
}

// contain turns a change that cannot be decoded into new generations. It returns other errors.
func (y *tracker) contain(err error) error {
	fault, isUndecodable := errors.AsType[*undecodable](err)
	if !isUndecodable {
		return err
	}
	if t := y.find(fault.table); t != nil {
		y.missChange(t, fault.cause.Error())
		return nil
	}
	for _, t := range y.synced {
		y.missChange(t, fault.cause.Error())
	}
	return nil
}
