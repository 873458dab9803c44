package capture

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pglogrepl"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// position is what the topics hold. It is the connector's offset.
type position struct {
	// LSN is the place in the log before which all commits are complete in the topics.
	LSN pglogrepl.LSN `json:"lsn"`
	// Changes is the number of changes that are complete of the transaction that commits at Commit.
	// It counts those that were filtered out too.
	Commit  pglogrepl.LSN `json:"lsn_commit"`
	Changes int64         `json:"changes"`
	// Message is the place of the last logical message of that transaction, or 0.
	Message pglogrepl.LSN `json:"lsn_message"`
	// Events counts those of an incomplete transaction, for provide.transaction.metadata.
	Events []core.EventCount `json:"events"`
	// Inherited is zero once the transaction in which Debezium has stopped is complete.
	Inherited lastEvent `json:"inherited"`
	// OnlyDeletes is set while the deletes before a first snapshot are streamed.
	OnlyDeletes bool `json:"only_deletes"`
	// Newest is the highest OID of a table that is not new, or 0 if new tables get a snapshot.
	Newest uint32 `json:"newest_table"`
	// Early has the new tables that are being compared. It is replaced, never changed.
	Early map[uint32]earlyTable `json:"early_tables"`
	// Requests has the snapshots of signals, and Rejected names the latest signals that have
	// failed.
	Requests core.Requests[uint32, border] `json:"requests"`
	Rejected []string                      `json:"failed_signals"`
	// Database is the identity of the database.
	Database string `json:"database"`
	// Slot is the one that keeps the changes after LSN.
	Slot string `json:"slot"`
	// History is zero in an offset that has none, until a stream begins.
	History history `json:"history"`
	// HasAllInserts is set if the stream has [publication.allInserts]. History is then stored under
	// another name, since release 0.4.0 would receive other transactions.
	HasAllInserts bool    `json:"all_inserts"`
	StoredHistory history `json:"all_inserts_history"`
	// Published has no revisions in an offset that has none, until a task begins.
	Published published `json:"published"`
	// Settings is zero in an offset that has none, until a task begins.
	Settings usedSettings `json:"settings"`
	// Tables lists those that have been read, as OID:MEMBERSHIP between commas. If it is nil, as in
	// an offset of Debezium, all count as read.
	Tables *string `json:"tables"`
	// Known describes the captured tables. It is replaced, never changed.
	Known map[uint32]known `json:"known"`
	core.Notes
	// Excluded has the tables that an exclude list has matched.
	Excluded excludedTables `json:"excluded_tables"`
	// Former has the tables that have left their topics. It is replaced, never changed.
	Former []formerTable `json:"former_tables"`
	// Layouts describes the columns of the captured tables. It is replaced, never changed.
	Layouts map[uint32]layout `json:"layouts"`
	// IsSnapshot is set while tables are being read.
	IsSnapshot bool `json:"snapshot_running"`
	// ReadUpTo is nil unless a table has been read in part.
	ReadUpTo *border `json:"border"`
	// IsFinal is set when snapshot.mode=initial_only has read everything.
	IsFinal bool `json:"final"`
	// Sync is zero without table.sync.
	Sync syncPosition `json:"sync"`
	// Guards has the protected columns of a sync. It is replaced, never changed.
	Guards []guard `json:"guards"`

	// encoded has the JSON of the fields that grow with the tables.
	encoded struct{ tables, known, layouts, guards, excluded encodedField }
}

// notePlace moves the position to the latest event of a transaction.
func (p *position) notePlace(t *transaction) {
	p.Commit = t.commit
	p.Changes = max(t.changes, t.skip)
	p.Message = t.message
}

// encodedField keeps the JSON of a map or pointer whose content never changes.
type encodedField struct {
	value reflect.Value
	text  json.RawMessage
}

func (e *encodedField) of(value any) json.RawMessage {
	if v := reflect.ValueOf(value); e.text == nil || v.Pointer() != e.value.Pointer() {
		e.value = v
		e.text, _ = json.Marshal(value) // none of a position's types can fail
	}
	return e.text
}

// parsePosition returns a position, and the tables that it lists.
func parsePosition(fields connect.Fields) (p position, read map[uint32]membership, err error) {
	stored, err := json.Marshal(fields)
	if err == nil {
		err = json.Unmarshal(stored, &p)
	}
	if err != nil || p.LSN == 0 || p.Changes < 0 || (p.ReadUpTo != nil && !p.ReadUpTo.isValid()) {
		return p, nil, errors.New(`the offset is malformed: write {"lsn": NUMBER}, or one that the connector has stored`)
	}
	if isDebeziumOffset(fields) {
		p = debeziumPosition(fields)
		p.IsSnapshot = core.UnfinishedSnapshot(fields) == "initial"
	}
	if p.HasAllInserts {
		p.History = p.StoredHistory
	}
	if p.History.LSN != p.LSN {
		p.History = history{}
	}
	read = map[uint32]membership{}
	if p.Tables == nil || *p.Tables == "" {
		return p, read, nil
	}
	for entry := range strings.SplitSeq(*p.Tables, ",") {
		var oid uint32
		var m membership
		if _, err := fmt.Sscanf(entry, "%d:%d", &oid, &m); err != nil {
			return p, nil, errors.New(`the offset's "tables" is malformed: remove it, or leave it as the connector has stored it`)
		}
		read[oid] = m
	}
	return p, read, nil
}

// fields returns the position as it is stored.
func (p *position) fields(read map[uint32]membership) connect.Fields {
	if p.Tables == nil {
		var list []byte
		for _, oid := range slices.Sorted(maps.Keys(read)) {
			list = strconv.AppendInt(append(strconv.AppendInt(append(list, ','), int64(oid), 10), ':'), int64(read[oid]), 10)
		}
		p.Tables = new(strings.TrimPrefix(string(list), ","))
	}
	f := connect.Fields{"lsn": int64(p.LSN), "lsn_commit": int64(p.Commit), "changes": p.Changes, "database": p.Database,
		"slot": p.Slot, "tables": p.encoded.tables.of(p.Tables), "settings": p.Settings}
	if p.History.Commit != 0 {
		p.History.LSN = p.LSN
		name := "history"
		if p.HasAllInserts {
			name = "all_inserts_history"
		}
		f[name] = p.History
	}
	if len(p.Published.Revisions) > 0 {
		f["published"] = p.Published
	}
	if len(p.Known) > 0 {
		f["known"] = p.encoded.known.of(p.Known)
	}
	if len(p.Layouts) > 0 {
		f["layouts"] = p.encoded.layouts.of(p.Layouts)
	}
	if len(p.Excluded) > 0 {
		f["excluded_tables"] = p.encoded.excluded.of(p.Excluded)
	}
	if len(p.Guards) > 0 {
		f["guards"] = p.encoded.guards.of(p.Guards)
	}
	if p.Sync.Revision != "" {
		f["sync"] = p.Sync
	}
	if p.ReadUpTo != nil {
		f["border"] = *p.ReadUpTo
	}
	if p.OnlyDeletes {
		// Release 0.3.0 would take the tables for read. This field of Debezium makes it read them
		// all, and later releases ignore it beside "changes".
		f["snapshot"] = true
	}
	if len(p.Requests.Incremental)+len(p.Requests.Blocking) > 0 {
		f["requests"] = p.Requests
	}
	for name, value := range map[string]any{"missing_deletes": p.Stale, "missing_rows": p.Lacking, "altered_columns": p.Altered,
		"missing_changes": p.Missed, "former_tables": p.Former,
		"all_inserts": p.HasAllInserts, "early_tables": p.Early,
		"failed_signals": p.Rejected, "snapshot_running": p.IsSnapshot, "final": p.IsFinal, "lsn_message": int64(p.Message),
		"events": slices.Clone(p.Events), "inherited": p.Inherited, "only_deletes": p.OnlyDeletes, "newest_table": p.Newest} {
		if !reflect.ValueOf(value).IsZero() {
			f[name] = value
		}
	}
	return f
}

func checkOffset(o connect.Offset) error {
	if core.IsSyncOffset(o) {
		return nil
	}
	if len(o.Partition) != 1 || o.Partition.Text("server") == "" {
		return errors.New(`the partition is {"server": TOPIC_PREFIX}`)
	}
	if o.Position == nil {
		return nil
	}
	_, _, err := parsePosition(o.Position)
	return err
}
