package binlog

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// Kind is the meaning of an event, whatever its version or compression.
type Kind uint8

// The kinds of events.
const (
	// Unknown events may change data.
	Unknown Kind = iota
	// Bookkeeping changes no data.
	Bookkeeping
	Statement
	// RowsQuery has the statement that caused the next rows.
	RowsQuery
	TableMap
	Insert
	Update
	Delete
	// PartialUpdate has differences instead of JSON values.
	PartialUpdate
	// Incident reports that the server could not log some changes.
	Incident
)

// Kind returns the event's meaning.
func (e *Event) Kind() Kind {
	switch e.EventType {
	case replication.QUERY_EVENT, replication.MARIADB_QUERY_COMPRESSED_EVENT, replication.EXECUTE_LOAD_QUERY_EVENT:
		return Statement
	case replication.ROWS_QUERY_EVENT, replication.MARIADB_ANNOTATE_ROWS_EVENT:
		return RowsQuery
	case replication.TABLE_MAP_EVENT:
		return TableMap
	case replication.WRITE_ROWS_EVENTv1, replication.WRITE_ROWS_EVENTv2,
		replication.MARIADB_WRITE_ROWS_COMPRESSED_EVENT_V1:
		return Insert
	case replication.UPDATE_ROWS_EVENTv1, replication.UPDATE_ROWS_EVENTv2,
		replication.MARIADB_UPDATE_ROWS_COMPRESSED_EVENT_V1:
		return Update
	case replication.DELETE_ROWS_EVENTv1, replication.DELETE_ROWS_EVENTv2,
		replication.MARIADB_DELETE_ROWS_COMPRESSED_EVENT_V1:
		return Delete
	case replication.PARTIAL_UPDATE_ROWS_EVENT:
		return PartialUpdate
	case replication.INCIDENT_EVENT:
		return Incident
	case replication.FORMAT_DESCRIPTION_EVENT, replication.STOP_EVENT, replication.XID_EVENT, replication.GTID_EVENT,
		replication.ANONYMOUS_GTID_EVENT, replication.GTID_TAGGED_LOG_EVENT, replication.PREVIOUS_GTIDS_EVENT,
		replication.INTVAR_EVENT, replication.RAND_EVENT, replication.USER_VAR_EVENT, replication.APPEND_BLOCK_EVENT,
		replication.BEGIN_LOAD_QUERY_EVENT, replication.DELETE_FILE_EVENT, replication.XA_PREPARE_LOG_EVENT,
		replication.TRANSACTION_CONTEXT_EVENT, replication.VIEW_CHANGE_EVENT, replication.MARIADB_GTID_EVENT,
		replication.MARIADB_GTID_LIST_EVENT, replication.MARIADB_BINLOG_CHECKPOINT_EVENT:
		return Bookkeeping
	}
	if e.Flags&replication.LOG_EVENT_IGNORABLE_F != 0 {
		return Bookkeeping
	}
	return Unknown
}

// Statement decodes an event of that kind. The result refers to the body.
func (e *Event) Statement() (q replication.QueryEvent, err error) {
	const commonBytes, loadBytes = 13, 13
	defer recoverMalformed(&err)
	body := slices.Clip(e.Body)
	if e.EventType == replication.EXECUTE_LOAD_QUERY_EVENT {
		body = slices.Concat(body[:commonBytes], body[commonBytes+loadBytes:])
	}
	err = q.Decode(body)
	if err == nil && e.EventType == replication.MARIADB_QUERY_COMPRESSED_EVENT {
		q.Query, err = mysql.DecompressMariadbData(q.Query)
	}
	return q, err
}

// RowsQuery returns the statement in an event of that kind.
func (e *Event) RowsQuery() []byte {
	if e.EventType == replication.ROWS_QUERY_EVENT && len(e.Body) > 0 {
		return e.Body[1:]
	}
	return e.Body
}

const tableIDBytes, flagsBytes = 6, 2

// TableID returns the number by which rows refer to their table map.
func (e *Event) TableID() uint64 { return (&cursor{rest: e.Body}).number(tableIDBytes) }

// LogsCascades reports whether the log also has the rows that foreign keys have changed because of
// an event's rows. That depends on the server that made the change, which can be an older primary.
func (e *Event) LogsCascades(isMariaDB bool) bool {
	const useSQLForeignKey = 1 << 4 // since MySQL 9.6
	c := cursor{rest: e.Body}
	c.bytes(tableIDBytes)
	return !isMariaDB && c.number(flagsBytes)&useSQLForeignKey != 0
}

// SkipsForeignKeys reports whether rows were written with foreign_key_checks=0, so nothing
// cascaded.
func (e *Event) SkipsForeignKeys() bool {
	const noForeignKeyChecks = 1 << 1
	c := cursor{rest: e.Body}
	c.bytes(tableIDBytes)
	return c.number(flagsBytes)&noForeignKeyChecks != 0
}

// TableName returns the names in a table map.
func (e *Event) TableName() (database, table string, err error) {
	c := cursor{rest: e.Body}
	c.bytes(tableIDBytes + flagsBytes)
	database = string(c.bytes(c.number(1)))
	c.bytes(1)
	table = string(c.bytes(c.number(1)))
	if c.isShort {
		err = errMalformed
	}
	return database, table, err
}

// TableMap decodes an event of that kind.
func (e *Event) TableMap(isMariaDB bool) (m *replication.TableMapEvent, err error) {
	// go-mysql decodes a table map only after a format description. This one has no checksums.
	const versionAndTimeBytes = 56
	defer recoverMalformed(&err)
	format := slices.Concat(make([]byte, versionAndTimeBytes), []byte{headerBytes},
		bytes.Repeat([]byte{tableIDBytes + flagsBytes}, int(replication.TABLE_MAP_EVENT)))
	parser := replication.NewBinlogParser()
	parser.SetFlavor(flavor(isMariaDB))
	if _, err := parser.Parse(withHeader(replication.FORMAT_DESCRIPTION_EVENT, format)); err != nil {
		return nil, err
	}
	parsed, err := parser.Parse(withHeader(replication.TABLE_MAP_EVENT, e.Body))
	if err != nil {
		return nil, err
	}
	return parsed.Event.(*replication.TableMapEvent), nil
}

func withHeader(kind replication.EventType, body []byte) []byte {
	const typeAt, sizeAt = 4, 9
	event := append(make([]byte, headerBytes), body...)
	event[typeAt] = byte(kind)
	binary.LittleEndian.PutUint32(event[sizeAt:], uint32(len(event)))
	return event
}
