package capture

import (
	"fmt"
	"slices"

	"github.com/jackc/pglogrepl"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func (t *transaction) idAt(lsn pglogrepl.LSN) string { return fmt.Sprintf("%d:%d", t.id, uint64(lsn)) }

// numberEvents fills the field "transaction" of the records from an index on. It puts a BEGIN
// before the first event of a transaction.
func (r *stream) numberEvents(from int, lsn pglogrepl.LSN) {
	if r.boundaries == nil || from == len(r.events.Records) {
		return
	}
	isFirst := len(r.at.Events) == 0
	r.at.Events = core.NumberEvents(r.events.Records[from:], r.transaction.idAt(lsn), r.at.Events)
	if isFirst && len(r.at.Events) > 0 {
		r.events.Records = slices.Insert(r.events.Records, from, r.boundary(r.transaction.first, nil))
	}
}

// endTransaction adds the END of a transaction that has had events.
func (r *stream) endTransaction(c *commit) {
	if c.isDelivered {
		return
	}
	if r.boundaries != nil && len(r.at.Events) > 0 {
		r.events.Records = append(r.events.Records, r.boundary(c.end, r.at.Events))
	}
	r.at.Events = nil
	r.at.Inherited = lastEvent{}
}

func (r *stream) boundary(lsn pglogrepl.LSN, counts []core.EventCount) connect.Record {
	return r.boundaries.Record(r.transaction.idAt(lsn), (r.transaction.micros+epochMicros)/1000, counts)
}
