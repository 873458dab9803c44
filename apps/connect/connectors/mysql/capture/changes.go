package capture

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

var errPartialJSON = errors.New("it has only parts of JSON values: binlog_row_value_options must be " +
	"empty in every session")

// mappedTable is the table of a table map.
type mappedTable struct {
	// event is a copy of the map. The server repeats it before each statement.
	event      binlog.Event
	name       schema.Name
	isCaptured bool
	// table is nil until it has rows. The other fields are set with it.
	table  *table
	layout binlog.Layout
	// oldRow and newRow are buffers.
	oldRow, newRow []core.Cell
	// definition and logged are set by matchLayout, for rows that may have no events.
	definition *schema.Table
	logged     *replication.TableMapEvent
}

func (s *source) mapTable(e *binlog.Event) (err error) {
	if known := s.mapped[e.TableID()]; known != nil && bytes.Equal(known.event.Body, e.Body) {
		return nil
	}
	m := &mappedTable{event: binlog.Event{Body: bytes.Clone(e.Body)}}
	m.name.Database, m.name.Table, err = e.TableName()
	m.isCaptured = s.tables.isCaptured(m.name)
	delete(s.topics.empty, foldedName(m.name))
	s.mapped[e.TableID()] = m
	return err
}

// describe gives a mapped table its definition and decoders.
func (s *source) describe(ctx context.Context, m *mappedTable) error {
	logged, err := m.event.TableMap(s.log.IsMariaDB)
	if err == nil {
		m.layout, err = binlog.NewLayout(logged)
	}
	if err != nil {
		return &undecodable{m.name, err}
	}
	definition, err := s.definitionFor(ctx, m.name, logged)
	if err != nil {
		return err
	}
	known := s.tables.history.Table(m.name)
	s.tables.history.Put(definition)
	if known != nil && known.Unknown == "" && !slices.EqualFunc(known.Columns, definition.Columns, isSameColumn) {
		err := s.judge(definition, core.NotUnderstood.Because("its columns have changed without DDL in the binlog"))
		if err != nil {
			return err
		}
	}
	m.isCaptured = !definition.IsSequence
	m.oldRow = make([]core.Cell, len(definition.Columns))
	m.newRow = slices.Clone(m.oldRow)
	m.table, err = s.tables.newTable(definition, logged)
	return err
}

func (s *source) applyRows(ctx context.Context, e *binlog.Event, kind binlog.Kind) error {
	const statementEnd = 1<<24 - 1 // the table ID of an event without rows
	m := s.mapped[e.TableID()]
	if m != nil && s.tracker == nil && kind != binlog.Insert && !e.LogsCascades(s.log.IsMariaDB) {
		if err := s.checkCascades(ctx, m, e, kind); err != nil {
			return err
		}
	}
	switch {
	case m == nil && e.TableID()&statementEnd == statementEnd:
		return nil
	case m == nil:
		return &undecodable{cause: errors.New("the binlog has rows without a table map")}
	case s.tracker != nil:
		if isAdmitted, err := s.tracker.admitRows(m, e, kind); !isAdmitted {
			return err
		}
	case !m.isCaptured, m.table == nil && s.snapshots.leavesToSnapshot(m.name):
		return nil
	case m.table == nil:
		if err := s.describe(ctx, m); err != nil || !m.isCaptured {
			return err
		}
	}
	images, err := m.layout.Images(e)
	if kind == binlog.PartialUpdate {
		err = errPartialJSON
	}
	if err != nil {
		return &undecodable{m.name, err}
	}
	before, after := m.oldRow, m.newRow
	switch kind {
	case binlog.Insert:
		before = nil
	case binlog.Delete:
		after = nil
	}
	return s.addRows(ctx, m, s.sourceAt(e, m.table), s.events.Keep(images), before, after)
}

// writtenRows returns how many rows of the current event were written before a restart.
func (s *source) writtenRows(t *table) int64 {
	switch x := &s.transaction; {
	case s.at.Partial != nil:
		return s.at.Partial.Rows[t.fullName] - x.rows[t.fullName]
	case x.event < s.at.Event:
		return math.MaxInt64
	case x.event == s.at.Event:
		return s.at.Row
	}
	return 0
}

// addRows splits the images of an event into before and after, of which one can be nil.
func (s *source) addRows(ctx context.Context, m *mappedTable, source []any, images string, before, after []core.Cell,
) (err error) {
	t, x := m.table, &s.transaction
	written, earlier := s.writtenRows(t), x.rows[t.fullName]
	var row int64
	for ; images != "" && err == nil; row++ {
		if before != nil {
			images, err = m.layout.Split(images, before)
		}
		if after != nil && err == nil {
			images, err = m.layout.Split(images, after)
		}
		s.lastRow = int32(row)
		source[sourceRow] = s.lastRow
		if err == nil && row == written-1 && s.at.Partial == nil {
			err = s.completeInheritedRow(ctx, t, before, after, source)
		}
		if err != nil || row < written {
			continue
		}
		err = s.addRow(ctx, t, before, after, source)
		if err == nil && s.events.IsFull() {
			x.rows[t.fullName] = earlier + row + 1
			s.notePartial(row + 1)
			s.status.reportLag(time.Since(x.group.Time))
			err = s.flush(ctx)
		}
	}
	x.rows[t.fullName] = earlier + row
	return err
}

// completeInheritedRow adds all records of Debezium's last row but the first. A delete, its
// tombstone and a new key's create share one offset, and Debezium can stop between them.
func (s *source) completeInheritedRow(ctx context.Context, t *table, before, after []core.Cell, source []any) error {
	first := len(s.events.Records)
	err := s.events.AddChange(ctx, s.task, t.Table, before, after, s.newSource(source))
	s.events.Records = slices.Delete(s.events.Records, first, min(first+1, len(s.events.Records)))
	return err
}

func (s *source) addRow(ctx context.Context, t *table, before, after []core.Cell, source []any) (err error) {
	if t.hasSignals && before == nil {
		s.receiveSignal(t, after)
	}
	if len(s.at.Requests.Incremental) > 0 {
		s.snapshots.noteRow(t, before, after)
	}
	isPassing := false
	if s.at.needsSnapshot() {
		before, after, isPassing, err = s.snapshots.keepRead(ctx, t, before, after)
	}
	if err != nil || (before == nil && after == nil) {
		return err
	}
	if query, has := source[sourceQuery].(string); has {
		s.events.Bytes += len(query)
	}
	from := len(s.events.Records)
	if isPassing { // the snapshot will not find the row
		err = s.events.AddChange(ctx, s.task, t.Table, nil, before, s.newSource(source))
	}
	err = cmp.Or(err, s.events.AddChange(ctx, s.task, t.Table, before, after, s.newSource(source)))
	s.numberEvents(from)
	return err
}

// numberEvents fills the field "transaction" of the records from an index on. It puts a BEGIN
// before the first event of a transaction.
func (s *source) numberEvents(from int) {
	if s.boundaries == nil || from == len(s.events.Records) {
		return
	}
	x, isFirst := &s.transaction, len(s.at.Events) == 0
	s.at.Events = core.NumberEvents(s.events.Records[from:], x.id, s.at.Events)
	if isFirst {
		s.events.Records = slices.Insert(s.events.Records, from,
			s.boundaries.Record(x.id, x.group.Time.UnixMilli(), nil))
	}
}

// receiveSignal obeys an insert into the signal table.
func (s *source) receiveSignal(t *table, row []core.Cell) {
	var texts [3]string
	if len(row) < len(texts) {
		s.status.rejectSignal("all signals", "the signal table needs the columns id, type and data, in this order")
		return
	}
	for i := range texts {
		if row[i].Kind == core.TextCell {
			value, _ := t.Columns[i].Codec.Decode(row[i].Text)
			texts[i] = fmt.Sprint(value)
		}
	}
	signal := core.NewSignal(texts[0], texts[1], texts[2])
	dropsChunk, err := s.at.Requests.Obey(signal, s.tables.signalTargets(), s.task.Log)
	if err != nil {
		s.status.rejectSignal(signal.ID, err.Error())
	}
	if dropsChunk {
		s.snapshots.window = window{}
	}
	s.snapshots.reportIncremental("")
}

func (s *definitions) signalTargets() (all core.Captured[schema.Name]) {
	for _, t := range s.capturedTables() {
		all = append(all, core.Named[schema.Name]{ID: t.Name, Name: t.Name.String()})
	}
	return all
}

func (s *reporter) rejectSignal(id, cause string) {
	s.at.Rejected = core.RejectSignal(s.task, s.at.Rejected, id, cause)
}
