package capture

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
)

// historyReplay follows Debezium's schema history up to an offset. Debezium writes DDL there
// before it commits an offset, so the history can be ahead, and repeats DDL after a restart.
type historyReplay struct {
	history *schema.History
	prefix  string
	until   position
	// seen has the hashes of the statements since the last snapshot, with their places.
	seen map[[sha256.Size]byte]bool
}

func (r *historyReplay) add(value []byte) error {
	var record struct {
		schema.DebeziumRecord
		Source   struct{ Server string }
		Position struct {
			position
			// Phase is true, or the kind of a snapshot.
			Phase any `json:"snapshot"`
		}
	}
	if json.Unmarshal(value, &record) != nil { // its error could quote the record
		return errors.New("it is no record of Debezium's schema history")
	}
	at := record.Position
	if record.Source.Server != r.prefix || !isAtOrBefore(at.position, r.until) {
		return nil
	}
	if r.seen == nil || (at.Phase != nil && at.Phase != false && at.Phase != "INCREMENTAL") {
		r.seen = map[[sha256.Size]byte]bool{}
	}
	key := sha256.Sum256(fmt.Appendf(nil, "%s %d %s", at.Place, at.ServerID, record.DDL))
	if !r.seen[key] {
		r.seen[key] = true
		r.history.Import(record.DebeziumRecord)
	}
	return nil
}

// isAtOrBefore compares two of Debezium's offsets. That of DDL lacks its own GTID. Its place is
// the end of the statement on MySQL, and the start with a count of events on MariaDB.
func isAtOrBefore(a, b position) bool {
	if a.GTIDs != "" && b.GTIDs != "" {
		isMariaDB := !strings.Contains(b.GTIDs, ":")
		first, firstErr := binlog.ParseGTIDs(a.GTIDs, isMariaDB)
		second, err := binlog.ParseGTIDs(b.GTIDs, isMariaDB)
		if firstErr == nil && err == nil && first.Contains(second) != second.Contains(first) {
			return second.Contains(first)
		}
	}
	const digits = "0123456789"
	isOtherLog := strings.TrimRight(a.File, digits) != strings.TrimRight(b.File, digits)
	isOtherServer := a.ServerID != 0 && b.ServerID != 0 && a.ServerID != b.ServerID
	switch {
	case a.GTIDs == "" && b.GTIDs != "":
		return true
	case isOtherLog, isOtherServer && a.Seconds != b.Seconds:
		return a.Seconds <= b.Seconds
	case a.File == b.File && a.Pos == b.Pos:
		return a.Event <= b.Event
	}
	return a.Before(b.Place)
}
