package consumer

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/persistence/index"
)

// State returns what was delivered and acknowledged, as NATS servers write it into backups.
func (k *Consumer) State(now time.Time) *server.ConsumerState {
	floor := k.AckFloor()
	s := &server.ConsumerState{Delivered: server.SequencePair(k.delivered), AckFloor: server.SequencePair(floor), Pending: map[uint64]*server.Pending{}, Redelivered: map[uint64]uint64{}}
	k.unacked.bySequence.Scan(func(sequence uint64, u *unacked) bool {
		s.Pending[sequence] = &server.Pending{Sequence: u.consumer, Timestamp: now.UnixNano()}
		if u.delayed { // a NATS server moves the time of the delivery
			s.Pending[sequence].Timestamp = u.due.Add(-ackWait(&k.Config, u.times)).UnixNano()
		}
		if u.times > 1 {
			s.Redelivered[sequence] = uint64(u.times) - 1
		}
		return true
	})
	return s
}

// FromState returns the consumer of a backup.
func FromState(stream string, c server.ConsumerConfig, s *server.ConsumerState, now time.Time, x *index.Index) (*Consumer, error) {
	defined, err := json.Marshal(definition{now.UTC(), c})
	if err != nil {
		return nil, err
	}
	var t tracked
	for _, sequence := range slices.Sorted(maps.Keys(s.Pending)) {
		t.unacked = append(t.unacked, &unacked{sequence: sequence, consumer: s.Pending[sequence].Sequence, times: int(s.Redelivered[sequence]) + 1})
	}
	progress := appendNumbers(nil, s.Delivered.Stream+1, s.Delivered.Consumer, s.Delivered.Stream, s.AckFloor.Consumer, s.AckFloor.Stream)
	k, err := Restore(stream, Stored{Definition: string(defined), Progress: string(t.encode(progress))}, now, x)
	if err != nil {
		return nil, err
	}
	for sequence, p := range s.Pending {
		if u, at := k.unacked.get(sequence), time.Unix(0, p.Timestamp); u != nil && at.After(now) {
			k.unacked.delay(u, at.Add(ackWait(&k.Config, u.times)))
		}
	}
	return k, nil
}
