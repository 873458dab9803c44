// Package streamstate is the state machine of the coordinators that store what the leaders of
// streams must not lose: named values for each stream. The leaders of partitions with share groups
// use it in the same way, in a topic of their own.
//
// It does not look into the values. It only takes care that an earlier leader of a stream cannot
// overwrite those of a later one.
package streamstate

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// States has the state of the streams of one coordinator.
type States struct {
	image   *image.Image
	streams map[message.PartitionID]*stream
}

// stream is what one stream has stored.
type stream struct {
	// leaderEpoch is the highest one that was seen. Requests with a lower one are refused.
	leaderEpoch int32
	values      map[string]string
}

// New returns an empty state machine.
func New(brain.Env) *States { return &States{streams: map[message.PartitionID]*stream{}} }

var _ brain.StateMachine = (*States)(nil)

// SetMetadata implements brain.StateMachine.
func (s *States) SetMetadata(img *image.Image, _ setting.Layers) { s.image = img }

// Decide implements brain.StateMachine.
func (s *States) Decide(_ time.Time, from brain.Caller, ask any) (out brain.Effects, known bool) {
	switch m := ask.(type) {
	case *message.LoadStreamState:
		out, ok := s.admit(m.Partition, m.LeaderEpoch)
		answer := &message.StreamStateLoaded{Code: message.FencedLeaderEpoch}
		if ok {
			answer = s.streams[m.Partition].page(m.After)
		}
		out.Replies = []brain.Reply{{To: from, Message: answer}}
		return out, true
	case *message.SaveStreamState:
		out, ok := s.admit(m.Partition, m.LeaderEpoch)
		answer := &message.StreamStateSaved{Code: message.FencedLeaderEpoch}
		if ok {
			answer.Code = message.OK
			out.Records = append(out.Records, s.streams[m.Partition].save(m)...)
		}
		out.Replies = []brain.Reply{{To: from, Message: answer}}
		return out, true
	}
	return out, false
}

// admit refuses an earlier leader of a stream. The record of a new leader epoch keeps the earlier
// ones out for good.
func (s *States) admit(id message.PartitionID, epoch int32) (out brain.Effects, ok bool) {
	one := s.streams[id]
	if one == nil {
		one = &stream{leaderEpoch: -1, values: map[string]string{}}
		s.streams[id] = one
	}
	if _, p := s.image.Partition(id); epoch < one.leaderEpoch || p != nil && epoch < p.LeaderEpoch {
		return out, false
	}
	if epoch > one.leaderEpoch {
		one.leaderEpoch = epoch
		out.Records = []brain.Record{{Key: key(id, ""), Value: binary.BigEndian.AppendUint32(nil, uint32(epoch))}}
	}
	return out, true
}

func (s *stream) save(m *message.SaveStreamState) (records []brain.Record) {
	for _, e := range m.Entries {
		r := brain.Record{Key: key(m.Partition, e.Name)}
		if e.Deleted {
			delete(s.values, e.Name)
		} else {
			s.values[e.Name] = e.Value
			r.Value = []byte(e.Value)
		}
		records = append(records, r)
	}
	return records
}

// pageBytes is the size from which on an answer takes no further entry.
const pageBytes = 256 << 10

func (s *stream) page(after string) *message.StreamStateLoaded {
	answer, bytes := &message.StreamStateLoaded{}, 0
	for _, name := range slices.Sorted(maps.Keys(s.values)) {
		if name <= after {
			continue
		}
		if bytes >= pageBytes {
			answer.More = true
			break
		}
		answer.Entries = append(answer.Entries, message.StateEntry{Name: name, Value: s.values[name]})
		bytes += len(name) + len(s.values[name])
	}
	return answer
}

// key is the record key of a value: the topic's id, the partition and the name. The empty name has
// the leader epoch.
func key(id message.PartitionID, name string) []byte {
	b := append(make([]byte, 0, 20+len(name)), id.Topic[:]...)
	return append(binary.BigEndian.AppendUint32(b, uint32(id.Index)), name...)
}

var errKey = errors.New("a stream's state needs a key of at least 20 bytes")

// Replay implements brain.StateMachine.
func (s *States) Replay(_ time.Time, r brain.Record) error {
	if len(r.Key) < 20 {
		return errKey
	}
	id := message.PartitionID{Topic: message.TopicID(r.Key[:16]), Index: int32(binary.BigEndian.Uint32(r.Key[16:]))}
	one := s.streams[id]
	if one == nil {
		one = &stream{leaderEpoch: -1, values: map[string]string{}}
		s.streams[id] = one
	}
	switch name := string(r.Key[20:]); {
	case name == "" && len(r.Value) == 4:
		one.leaderEpoch = int32(binary.BigEndian.Uint32(r.Value))
	case name == "":
		delete(s.streams, id)
	case r.Value == nil:
		delete(one.values, name)
	default:
		one.values[name] = string(r.Value)
	}
	return nil
}

// TopicsChanged implements brain.StateMachine. The state of deleted topics is deleted.
func (s *States) TopicsChanged(_ time.Time, gone, grown []string) (out brain.Effects) {
	if s.image == nil || (len(gone) == 0 && len(grown) > 0) {
		return out
	}
	for id, one := range s.streams {
		if s.image.StoredTopic(id.Topic) != nil {
			continue
		}
		for name := range one.values {
			out.Records = append(out.Records, brain.Record{Key: key(id, name)})
		}
		out.Records = append(out.Records, brain.Record{Key: key(id, "")})
		delete(s.streams, id)
	}
	// The leader epoch has the shortest key, and is deleted last.
	slices.SortFunc(out.Records, func(a, b brain.Record) int { return slices.Compare(b.Key, a.Key) })
	return out
}

// Loaded implements brain.StateMachine.
func (s *States) Loaded(now time.Time) brain.Effects { return s.TopicsChanged(now, nil, nil) }

// Count implements brain.StateMachine.
func (s *States) Count() int { return len(s.streams) }

// HandleAnswer implements brain.StateMachine. There are no requests of its own.
func (s *States) HandleAnswer(time.Time, any, any) (out brain.Effects) { return out }

// Due implements brain.StateMachine.
func (s *States) Due() (never time.Time) { return never }

// Expire implements brain.StateMachine.
func (s *States) Expire(time.Time) (out brain.Effects) { return out }

// ReplayMarker implements brain.StateMachine. There are no transactions.
func (s *States) ReplayMarker(time.Time, brain.Marker) {}
