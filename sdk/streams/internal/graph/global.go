package graph

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
)

// GlobalWrites returns what records of its topic change in the store of a global table. An error
// comes from the database, or asks to wait or to stop. A key that cannot be decoded stops, unless
// isLossy lets its record be skipped.
//
// With Key, the records of one key can be in several partitions, which are read in any order. The
// area Index then has the time and the partition of each key's last record, and an earlier record
// of another partition is left out.
func (s *Store) GlobalWrites(ctx context.Context, rows state.Getter, records []*kgo.Record,
	isLossy bool) ([]state.Write, error) {
	if s.Key == nil {
		return state.GlobalWrites(s.Row, records...), nil
	}
	var writes []state.Write
	places := map[string][]byte{}
	for _, r := range records {
		if r.Key == nil {
			continue
		}
		key, err := s.Key(ctx, r)
		if verdict := fault.VerdictOf(err); verdict.Stop || verdict.Pause > 0 {
			return nil, fmt.Errorf("a key of %s: %w", s.Topic, err)
		}
		if err != nil && isLossy {
			continue
		}
		if err != nil {
			return nil, sdk.Stop(fmt.Errorf("the global table %s cannot decode the key at offset %d of %s/%d (%w): correct its "+
				"codec, or call Topology.AllowLossyCodec(%[1]q) to skip such records", s.Name, r.Offset, s.Topic, r.Partition, err))
		}
		index := append([]byte{state.Index}, key...)
		last := places[string(index)]
		if last == nil {
			if err := state.Catch(func() { last = rows.Get(index) }); err != nil {
				return nil, err
			}
		}
		place := binary.BigEndian.AppendUint32(state.AppendTime(nil, r.Timestamp.UnixMilli()), uint32(r.Partition))
		if last != nil && string(last[state.TimeSize:]) != string(place[state.TimeSize:]) && string(last) > string(place) {
			continue
		}
		places[string(index)] = place
		keyed := *r
		keyed.Key = index[1:]
		writes = append(append(writes, state.GlobalWrites(s.Row, &keyed)...), state.Write{Key: index, Value: place})
	}
	return writes, nil
}

// HasOtherKeys reports whether the rows of a global table were stored with another form of keys. It
// panics as a Reader does.
func (s *Store) HasOtherKeys(rows state.Reader) bool {
	for index := range rows.Scan([]byte{state.Index}, []byte{state.Index + 1}) {
		return s.Key == nil || s.Keys.Check(index[1:]) != nil
	}
	if s.Key != nil {
		for range rows.Scan([]byte{state.Rows}, []byte{state.Rows + 1}) {
			return true
		}
	}
	return false
}
