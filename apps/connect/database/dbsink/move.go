package dbsink

import (
	"context"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/worker/convert"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// needsMove reports whether a delete is that of a key change whose create lacks long values. A row
// that is moved in vain would stay if the create is skipped or routed to another table.
func (s *Sink) needsMove(record *connect.Record, later []connect.Record) bool {
	if s.row.Change.NewKey() == nil {
		return false
	}
	if len(later) > 0 && later[0].From == record.From && later[0].Value.Value == nil {
		later = later[1:] // its tombstone
	}
	if len(later) == 0 || later[0].From != record.From {
		// Troupe's source reads those values again, and commits both records at once.
		return !s.row.Change.IsOwn()
	}
	var create Row
	return later[0].Topic == record.Topic && s.options.readRow(&create, &later[0]) == nil &&
		create.Change.OldKey() != nil && create.lacksValues
}

// canMove reports whether the delete and the create of a changed key arrive in order, and whether
// the key in their headers is that of the table.
func (s *Sink) canMove(record *connect.Record) bool {
	o := s.options
	return s.task.Partitions[record.From.Topic] == 1 && !o.transformsKeys && (o.keyMode == "" || o.keyMode == "record_key") &&
		(o.insertMode == "" || o.insertMode == "upsert")
}

// addMove keeps the values of a row whose key changes, since the create that follows the delete can
// lack the long ones.
func (s *Sink) addMove(ctx context.Context, d *destination, record *connect.Record) error {
	if d.table == nil {
		return nil
	}
	key, _ := convert.ParseJSON(s.row.Change.NewKey())
	from, to := s.row, Row{Change: s.row.Change}
	to.Change.IsEvent = true
	from.Op = OpMove
	from.isPartial = true
	if s.options.pickKey(&to, connect.Data{Value: key}, "key") != nil || len(to.Fields) != from.Keys {
		return nil
	}
	s.options.readUnits(&to)
	for i, f := range from.Fields {
		j := slices.IndexFunc(to.Fields, func(other Field) bool { return other.Name == f.Name })
		if j < i {
			return nil
		}
		to.Fields[i], to.Fields[j] = to.Fields[j], to.Fields[i]
		if _, isInteger := convert.Int64(f.Value); isInteger {
			to.Fields[i].Schema = f.Schema // for the unit of a time
		}
	}
	err := s.addChange(ctx, d, record, &from, &to)
	if _, isBad := err.(BadRecord); isBad {
		return nil
	}
	return err
}
