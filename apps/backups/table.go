package backups

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/record"
)

// tableBatchBytesMax limits the records of a coordinator's batch.
const tableBatchBytesMax = 256 << 20

// table has the last committed value of each key in a coordinator's log.
type table struct {
	next int64 // the offset from which on it has read nothing
	// leaderEpoch and purgeLimit are as in a backup.Chain.
	leaderEpoch int32
	purgeLimit  int64
	// rows include tombstones, which supersede the earlier values of open transactions.
	rows map[string]row
	// pending are the rows of open transactions, by producer id.
	pending map[int64]map[string]row
}

type row struct {
	offset int64
	value  []byte
}

// readTo brings the table up to a cut. It returns the first offset without a record, or noGap.
func (t *table) readTo(ctx context.Context, s *source) (gap int64, err error) {
	b := s.bounds
	if t.rows == nil || s.UncleanEpoch > t.leaderEpoch || b.Purged > t.purgeLimit || t.next < b.Start || t.next > b.End {
		*t = table{next: b.Start, rows: map[string]row{}, pending: map[int64]map[string]row{}}
	}
	t.leaderEpoch = s.LeaderEpoch
	t.purgeLimit = max(t.purgeLimit, t.next, b.Purged)
	gap, err = s.read(ctx, t.next, b.End, readUncommitted, fetchBytes, func(f fetched) error {
		for _, batch := range f.batches {
			if err := t.apply(batch); err != nil {
				return fmt.Errorf("offset %d: %w", batch.BaseOffset(), err)
			}
			t.next = batch.NextOffset()
		}
		return nil
	})
	if err == nil {
		t.next = b.End
	}
	return gap, err
}

func (t *table) apply(b record.Batch) error {
	producer := b.ProducerID()
	if b.Attributes().Has(record.Control) {
		if marker, err := record.ParseControl(b); err == nil && marker.Type == record.Commit {
			for key, r := range t.pending[producer] {
				if r.offset >= t.rows[key].offset {
					t.rows[key] = r
				}
			}
		}
		delete(t.pending, producer)
		return nil
	}
	rows := t.rows
	if b.Attributes().Has(record.Transactional) {
		if t.pending[producer] == nil {
			t.pending[producer] = map[string]row{}
		}
		rows = t.pending[producer]
	}
	for r, err := range record.All(b, tableBatchBytesMax) {
		if err != nil {
			return err
		}
		rows[string(r.Key)] = row{b.BaseOffset() + int64(r.OffsetDelta), slices.Clone(r.Value)}
	}
	return nil
}

// addOffsets adds the offsets in a table of `__consumer_offsets` to their groups. find returns a
// partition of the backup, or nil.
func (t *table) addOffsets(groups map[string][]backup.Offset, find func(topic string, index int32) *backup.Partition) error {
	for key, r := range t.rows {
		const lastOffsetKeyVersion = 1
		if r.value == nil || len(key) < 2 || binary.BigEndian.Uint16([]byte(key)) > lastOffsetKeyVersion {
			continue
		}
		var k kmsg.OffsetCommitKey
		var v kmsg.OffsetCommitValue
		if err := cmp.Or(k.ReadFrom([]byte(key)), v.ReadFrom(r.value)); err != nil {
			return fmt.Errorf("offset %d has no committed offset: %w", r.offset, err)
		}
		if p := find(k.Topic, k.Partition); p != nil && !isStart(&v) {
			groups[k.Group] = append(groups[k.Group],
				backup.Offset{Topic: k.Topic, Partition: k.Partition, Offset: min(v.Offset, p.Tier.End), Metadata: []byte(v.Metadata)})
		}
	}
	return nil
}

// isStart reports whether an offset record is a group's start, and no commit.
func isStart(v *kmsg.OffsetCommitValue) (has bool) {
	v.UnknownTags.Each(func(tag uint32, _ []byte) { has = has || tag == protocol.StartTag })
	return has
}

func sortedGroups(groups map[string][]backup.Offset) (all []backup.Group) {
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		slices.SortFunc(groups[name], func(a, b backup.Offset) int {
			return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
		})
		all = append(all, backup.Group{Name: name, Offsets: groups[name]})
	}
	return all
}

// storedValues has the named values of partitions.
type storedValues map[message.PartitionID]map[string][]byte

// addValues adds those in a table of `__stream_state` or `__share_group_state`. A key has the
// topic's id, the partition and the value's name. Without a name, it only fences leaders.
func (t *table) addValues(to storedValues) {
	const idBytes, nameAt = 16, 20
	for key, r := range t.rows {
		if r.value == nil || len(key) <= nameAt {
			continue
		}
		k := []byte(key)
		id := message.PartitionID{Topic: message.TopicID(k[:idBytes]), Index: int32(binary.BigEndian.Uint32(k[idBytes:]))}
		if to[id] == nil {
			to[id] = map[string][]byte{}
		}
		to[id][key[nameAt:]] = r.value
	}
}

// storedProgress is what the coordinators have at a cut.
type storedProgress struct {
	groups          map[string][]backup.Offset
	streams, shares storedValues
}

// readProgress reads the tables of a snapshot. find is as for addOffsets.
func readProgress(s *snapshot, tables map[message.PartitionID]*table, find func(topic string, index int32) *backup.Partition) (storedProgress, error) {
	p := storedProgress{map[string][]backup.Offset{}, storedValues{}, storedValues{}}
	for _, one := range s.sources {
		switch one.topic.Name {
		case message.StreamStateTopic:
			tables[one.id].addValues(p.streams)
		case message.ShareStateTopic:
			tables[one.id].addValues(p.shares)
		case message.OffsetsTopic:
			if err := tables[one.id].addOffsets(p.groups, find); err != nil {
				return p, fmt.Errorf("%s: %w", one, err)
			}
		}
	}
	return p, nil
}
