package capture

import (
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Sync keeps the generations of a source with table.sync. It numbers the events of the tables that
// are read or followed, and drops the events of all others. It belongs to the goroutine that has
// its [Events], and [Feed.Send] commits its state with them.
//
// A table goes from waiting by [Sync.Begin] to reading, and by [Sync.End] to following. From any
// phase, [Sync.Outdate] leads back to waiting. A stopped or dropped table stays so until then.
type Sync struct {
	task    *connect.SourceTask
	events  *Events
	product tablesync.Product
	// format is a value of [tablesync.FormatSetting].
	format string
	// tables has the tables by their topics.
	tables map[string]*SyncedTable
	// changed has the tables whose offsets the next batch needs.
	changed map[*SyncedTable]bool
	// numbered counts the records at the start of the batch that need no more work.
	numbered int
	requests requests
}

// SyncedTable is what stands under a name. A source changes it only through its [Sync].
type SyncedTable struct {
	Name tablesync.Name `json:"name"`
	tablesync.Position
	Phase tablestatus.Phase `json:"phase"`
	Cause string            `json:"cause,omitempty"`
	// Shape is nil before the first generation.
	Shape *tablesync.Shape `json:"shape,omitempty"`
	// Total estimates the rows of the reading.
	Total int64 `json:"total,omitempty"`
	// Floor is a generation that a target has, so the next must be later.
	Floor int64 `json:"floor,omitempty"`
	// Facts are the source's own, such as what it knows of the columns. They outlast a generation.
	Facts json.RawMessage `json:"facts,omitempty"`
	// ReadUpTo is the source's own place in the reading. It is nil at the beginning.
	ReadUpTo json.RawMessage `json:"border,omitempty"`

	topic string
	// shapeJSON is Shape as it is stored, or nil.
	shapeJSON json.RawMessage
	pace      pace
	// block is the table's last record, while that is a block without a number.
	block   *tablesync.BlockWriter
	packing *packing
}

// TakesEvents reports whether the table's events reach its topic.
func (t *SyncedTable) TakesEvents() bool {
	return t != nil && (t.Phase == tablestatus.Reading || t.Phase == tablestatus.Following)
}

// NewSync reads the tables from a task's offsets, and adds a notice about each to the events.
func NewSync(task *connect.SourceTask, e *Events, product tablesync.Product) (*Sync, error) {
	s := &Sync{task: task, events: e, product: product, tables: map[string]*SyncedTable{},
		changed: map[*SyncedTable]bool{}, format: chooseFormat(task, product)}
	if err := s.load(); err != nil {
		return nil, err
	}
	e.sync = s
	for _, t := range s.Tables() {
		s.mark(t, tablesync.Marker{Kind: tablesync.Notice})
	}
	return s, nil
}

func (s *Sync) topicOf(schema, table string) string {
	return s.events.options.TopicName(s.events.options.Prefix, schema, table)
}

// Table returns nil for a name that the sync has not seen.
func (s *Sync) Table(schema, table string) *SyncedTable {
	if t := s.tables[s.topicOf(schema, table)]; t != nil && t.Name.Schema == schema && t.Name.Table == table {
		return t
	}
	return nil
}

// Tables returns all tables in the order of their topics.
func (s *Sync) Tables() []*SyncedTable {
	return slices.SortedFunc(maps.Values(s.tables),
		func(a, b *SyncedTable) int { return cmp.Compare(a.topic, b.topic) })
}

// Add returns the table of a name. A new or dropped table then waits for its reading. The source
// must have checked that no other table has the same topic.
func (s *Sync) Add(schema, table string) *SyncedTable {
	t := s.Table(schema, table)
	if t == nil {
		s.number()
		t = &SyncedTable{Name: tablesync.Name{Product: s.product, Schema: schema, Table: table},
			topic: s.topicOf(schema, table)}
		if former := s.tables[t.topic]; former != nil {
			t.Floor = max(former.Floor, former.Generation)
			delete(s.changed, former)
		}
		s.tables[t.topic] = t
	}
	if t.Phase == "" || t.Phase == tablestatus.Dropped {
		s.Outdate(t, "")
	}
	return t
}

// Outdate ends a table's generation, so that [Sync.Due] returns the table after a pause.
func (s *Sync) Outdate(t *SyncedTable, cause string) {
	if t.Phase == tablestatus.Waiting {
		return
	}
	if t.Generation > 0 {
		t.pace.postpone(time.Now(), s.events.options.Duration(pauseSetting))
	}
	s.enter(t, tablestatus.Waiting, cause)
}

// Stop reports why a table cannot be kept equal.
func (s *Sync) Stop(t *SyncedTable, cause string) { s.enter(t, tablestatus.Stopped, cause) }

// Drop reports that no captured table has the name any more.
func (s *Sync) Drop(t *SyncedTable) {
	s.enter(t, tablestatus.Dropped, "it has left the source or the lists, and its copy stays as it is")
}

func (s *Sync) enter(t *SyncedTable, phase tablestatus.Phase, cause string) {
	if t.Phase == phase && t.Cause == cause {
		return
	}
	s.number()
	t.Phase = phase
	t.Cause = cause
	t.ReadUpTo = nil
	s.mark(t, tablesync.Marker{Kind: tablesync.Notice})
}

// Due returns the tables that are being read, and those whose reading should begin.
func (s *Sync) Due() (due []*SyncedTable) {
	now := time.Now()
	for _, t := range s.tables {
		if t.Phase == tablestatus.Reading || (t.Phase == tablestatus.Waiting && !now.Before(t.pace.dueAt)) {
			due = append(due, t)
		}
	}
	slices.SortFunc(due, func(a, b *SyncedTable) int { return cmp.Compare(a.topic, b.topic) })
	return due
}

// Begin begins a generation. The source then adds every row, and every change from here on.
func (s *Sync) Begin(t *SyncedTable, shape *tablesync.Shape, rows int64) {
	s.number()
	t.pace.beganAt = time.Now()
	t.Position = tablesync.Position{Generation: max(time.Now().UnixMilli(), t.Generation+1, t.Floor+1)}
	t.Phase = tablestatus.Reading
	t.Total = max(rows, 0)
	t.ReadUpTo = nil
	t.Shape = shape
	t.shapeJSON = nil
	s.mark(t, tablesync.Marker{Kind: tablesync.Begin, Shape: shape})
}

// End ends a reading. The stream must have passed all changes that the rows already had.
func (s *Sync) End(t *SyncedTable) {
	if t.Phase != tablestatus.Reading {
		return
	}
	s.number()
	t.pace.endedAt = time.Now()
	t.Sequence++
	t.Phase = tablestatus.Following
	t.Cause = ""
	t.ReadUpTo = nil
	t.Total = 0
	s.mark(t, tablesync.Marker{Kind: tablesync.End})
}

// Migrate gives a table another shape from here on, or outdates it unless that is harmless.
func (s *Sync) Migrate(t *SyncedTable, shape *tablesync.Shape, changes []Change) {
	if !t.TakesEvents() {
		return
	}
	m := Migration{Table: t.Name.String(), Changes: slices.Concat(changes, compareShapes(t.Shape, shape))}
	if cause := m.Harm(); cause != "" {
		s.Outdate(t, cause)
		return
	}
	if slices.EqualFunc(t.Shape.Columns, shape.Columns, func(a, b tablesync.Column) bool {
		return a.Name == b.Name && reflect.DeepEqual(a.Declared, b.Declared)
	}) {
		return
	}
	s.number()
	t.Sequence++
	t.Shape = shape
	t.shapeJSON = nil
	s.mark(t, tablesync.Marker{Kind: tablesync.Reshape, Shape: shape})
}

// Remember stores the source's own values with a table.
func (s *Sync) Remember(t *SyncedTable, facts, border json.RawMessage) {
	t.Facts = facts
	t.ReadUpTo = border
	s.changed[t] = true
}

// mark adds a marker at the table's position.
func (s *Sync) mark(t *SyncedTable, m tablesync.Marker) {
	s.number()
	m.Name = t.Name
	m.Phase = t.Phase
	m.Cause = t.Cause
	m.Rows = t.Total
	s.events.Records = append(s.events.Records, m.Record(t.topic, t.Position))
	s.numbered++
	s.changed[t] = true
}

// number gives the latest events their positions. It runs before any table changes its phase.
func (s *Sync) number() {
	var t *SyncedTable
	kept, partition := s.events.Records[:s.numbered], new(int32)
	for _, r := range s.events.Records[s.numbered:] {
		if t == nil || t.topic != r.Topic {
			t = s.tables[r.Topic]
			if t.TakesEvents() {
				s.changed[t] = true
			}
		}
		if t.TakesEvents() {
			t.Sequence++
			if block, isBlock := r.Value.Value.(*tablesync.BlockWriter); isBlock {
				t.Sequence += block.Changes() - 1
				t.block = nil
				block.Seal(&r)
			}
			r.Partition = partition
			r.Headers = slices.Concat([]connect.Header{t.Header()}, r.Headers)
		} else if t != nil {
			continue
		}
		kept = append(kept, r)
	}
	s.events.Records = kept
	s.numbered = len(kept)
}
