package capture

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/internal/format/pattern"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// position is the offset, a stored format. Its fields up to Seconds are those of Debezium.
type position struct {
	// Place is between transactions, or at the start of the one that is partly written.
	binlog.Place
	// Event counts that transaction's events from its BEGIN on, and Row the written rows of the next.
	Event    int64 `json:"event,omitempty"`
	Row      int64 `json:"row,omitempty"`
	ServerID int64 `json:"server_id,omitempty"`
	Seconds  int64 `json:"ts_sec,omitempty"`

	// Server is the [serverLog.identity] of the place. It is empty until the log has confirmed it.
	Server string `json:"server_identity,omitempty"`
	// Mark identifies a recent event in the file.
	Mark binlog.Mark `json:"mark,omitzero"`
	// Overlap is the end of the log at a failover. Transactions before it can be among the GTIDs.
	Overlap binlog.Place `json:"overlap,omitzero"`
	// Partial is nil between transactions. It replaces Event and Row, which differ between servers.
	Partial *partial `json:"partial,omitempty"`
	// Events has the counts of provide.transaction.metadata.
	Events []core.EventCount `json:"event_counts,omitempty"`
	// Sync is syncVersion if the generations of table.sync have had every change up to the place.
	Sync string `json:"table_sync,omitempty"`

	Snapshot snapshotState                      `json:"unread,omitzero"`
	Requests core.Requests[schema.Name, border] `json:"requests,omitzero"`
	// Rejected has the latest failed signals, and Unlogged the latest notes of any detail.
	Rejected []string `json:"failed_signals,omitempty"`
	Unlogged []string `json:"stale,omitempty"`
	core.Notes
}

const syncVersion = "1"

// partial is the written part of a transaction.
type partial struct {
	GTID string `json:"gtid,omitempty"`
	// Rows counts the changes by table.
	Rows map[string]int64 `json:"rows"`
}

// placeField repeats file and pos, so that it shows if an operator has edited them.
const placeField = "written_at"

func (p *position) fields() connect.Fields {
	f := toFields(p)
	f[placeField] = p.Place.String()
	return f
}

func parsePosition(f connect.Fields) (p position, err error) {
	if err := fromFields(f, &p); err != nil {
		return p, err
	}
	if p.File == "" || p.Pos < binlog.FirstPos || p.Event < 0 || p.Row < 0 {
		return p, errors.New(`the offset needs a place in the binlog, such as {"file": "binlog.000007", "pos": 4}`)
	}
	if _, err := binlog.ParseGTIDs(p.GTIDs, !strings.Contains(p.GTIDs, ":")); err != nil {
		return p, fmt.Errorf("the offset's gtids are invalid: %w", err)
	}
	if p.Server != "" && f.Text(placeField) != p.Place.String() {
		p = position{Place: binlog.Place{File: p.File, Pos: p.Pos}, Snapshot: p.Snapshot, Requests: p.Requests,
			Rejected: p.Rejected, Unlogged: p.Unlogged, Notes: p.Notes}
	}
	return p, nil
}

// scope is a second offset, which describes the stored definitions. It is written when they change.
type scope struct {
	// Since is the place from which on they hold, in the log of Server.
	Since  binlog.Place `json:"since"`
	Server string       `json:"log_of"`
	// Lists has the settings that choose the tables and columns.
	Lists map[string]string `json:"lists"`
	// HasStrictKeys is set if no nullable index becomes a key. It is chosen at the first start, so
	// that the topics of an older connector keep their keys.
	HasStrictKeys bool `json:"strict_keys,omitempty"`
	// Orphaned has the latest names whose tables are gone or unlisted, while their topics have rows.
	Orphaned []string `json:"orphaned,omitempty"`
}

func (o *options) partition() connect.Fields { return connect.Fields{"server": o.Prefix} }

func (o *options) scopePartition() connect.Fields {
	return connect.Fields{"server": o.Prefix, "definitions": "scope"}
}

func (o *options) lists() map[string]string {
	all := map[string]string{}
	for _, of := range []string{"database", "table", "column"} {
		all[of+".include"] = o.Text(of + ".include.list")
		all[of+".exclude"] = o.Text(of + ".exclude.list")
	}
	return all
}

// filter returns the stored lists for databases, tables or columns. An earlier task accepted them.
func (s scope) filter(of string) (f core.Filter) {
	f.Include, _ = pattern.Compile(s.Lists[of+".include"])
	f.Exclude, _ = pattern.Compile(s.Lists[of+".exclude"])
	return f
}

func checkOffset(o connect.Offset) (err error) {
	switch {
	case core.IsSyncOffset(o):
	case o.Partition.Text("server") == "":
		return errors.New(`the partition must be {"server": TOPIC_PREFIX}`)
	case o.Position == nil:
	case schema.IsOffset(o):
		err = schema.CheckOffset(o)
	case o.Partition[guardField] != nil:
		err = fromFields(o.Position, &guard{})
	case o.Partition["definitions"] != nil:
		err = fromFields(o.Position, &scope{})
	default:
		_, err = parsePosition(o.Position)
	}
	return err
}

// toFields returns a deep copy of a struct, which has only types of JSON.
func toFields(from any) (f connect.Fields) {
	encoded, _ := json.Marshal(from)
	decoder := json.NewDecoder(bytes.NewReader(encoded))
	decoder.UseNumber()
	_ = decoder.Decode(&f)
	return f
}

func fromFields(f connect.Fields, into any) error {
	encoded, err := json.Marshal(f)
	if err == nil {
		err = json.Unmarshal(encoded, into)
	}
	if err != nil {
		return fmt.Errorf("the offset is invalid: %w", err)
	}
	return nil
}
