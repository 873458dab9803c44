package capture

import (
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Places in the field "source".
const (
	sourceTable = core.SourceOwn + iota
	sourceServer
	sourceGTID
	sourceFile
	sourcePos
	sourceRow
	sourceThread
	sourceQuery
	sourceFields
)

func sourceSchema(flavor string) *connect.Schema {
	const text, number = connect.TypeString, connect.TypeInt64
	return core.SourceSchema("io.debezium.connector."+flavor+".Source", core.Optional("table", text),
		core.Required("server_id", number), core.Optional("gtid", text), core.Required("file", text),
		core.Required("pos", number), core.Required("row", connect.TypeInt32), core.Optional("thread", number),
		core.Optional("query", text))
}

func (s *source) newSource(fields []any) *connect.Struct {
	source := s.events.NewStruct(s.tables.sourceSchema)
	copy(source.Values, fields)
	return source
}

// sourceAt returns the field "source" for an event of the log. It is valid until the next call.
// As in Debezium, its time is the commit's with MySQL's GTIDs, and otherwise the statement's.
func (s *source) sourceAt(e *binlog.Event, t *table) []any {
	x := &s.transaction
	fields, at := x.source[:], x.group.Time
	if x.gtid == "" || s.log.IsMariaDB {
		at = time.Unix(int64(e.Timestamp), 0)
	} else if e.Kind() == binlog.Statement {
		at = at.Truncate(time.Millisecond)
	}
	if !at.Equal(x.sourceTime) {
		x.sourceTime = at
		s.events.FillSource(fields, nil, at)
		fields[sourceServer] = int64(x.group.ServerID)
		fields[sourceFile] = x.group.Start.File
		if x.gtid != "" {
			fields[sourceGTID] = x.gtid
		}
	}
	fields[core.SourceDatabase] = t.boxedDatabase
	fields[sourceTable] = t.boxedName
	fields[sourcePos] = e.Pos
	if x.group.Outcome == binlog.CommitsPrepared { // positions must grow in the order of the events
		fields[sourcePos] = x.group.Start.Pos
	}
	fields[sourceRow] = s.lastRow
	fields[sourceThread] = x.thread
	fields[sourceQuery] = x.query
	return fields
}

// snapshotSource returns the field "source" for rows that are read at the position.
func (s *snapshots) snapshotSource(t *table, mark string) *connect.Struct {
	fields := make([]any, sourceFields)
	s.events.FillSource(fields, t.boxedDatabase, time.Now().Truncate(time.Second))
	fields[core.SourceSnapshot] = mark
	fields[sourceTable] = t.boxedName
	fields[sourceServer] = int64(0)
	fields[sourceFile] = s.at.File
	fields[sourcePos] = s.at.Pos
	fields[sourceRow] = int32(0)
	return &connect.Struct{Schema: s.tables.sourceSchema, Values: fields}
}
