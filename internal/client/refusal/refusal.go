// Package refusal learns why a broker has answered INVALID_RECORD or POLICY_VIOLATION, for the SDK
// and the commands. It is no stable API.
//
// A broker sends the reason and the index of the record, but franz-go passes on only the code.
// Sending a refused record again to learn more could write it out of order. So the reason is read
// from the connection.
package refusal

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Refusal is why a broker has refused a batch.
type Refusal struct {
	// Reason is empty if the broker gives none.
	Reason string
	// Index is that of the invalid record in its batch; -1 if the broker names none.
	Index int
}

// Error is kerr.InvalidRecord with the broker's reason.
type Error struct{ Reason string }

func (e *Error) Error() string {
	return "the broker has refused this record or one before or in its batch: " + e.Reason + " (" + kerr.InvalidRecord.Message + ")"
}

func (*Error) Unwrap() error { return kerr.InvalidRecord }

// Log has the first and the last refusal of each partition. A refusal is in it before the client
// reports the records as failed. The zero Log is empty.
type Log struct {
	mu     sync.Mutex
	topics map[string]*topic
}

type topic struct {
	id          [16]byte
	first, last map[int32]Refusal
	time        atomic.Int64
	// policy is the reason of the last POLICY_VIOLATION, which the other fields do not count.
	policy string
}

// Options returns those with which a client adds to the log. They follow the options of like.
func (l *Log) Options(like *kgo.Client) []kgo.Opt {
	if like.OptValue(kgo.RequiredAcks) == kgo.NoAck() {
		return nil
	}
	// This function also encrypts, if the options ask for that.
	dial := like.OptValue(kgo.Dialer).(func(context.Context, string, string) (net.Conn, error))
	return []kgo.Opt{kgo.DialTLSConfig(nil), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &observedConn{Conn: conn, log: l, awaited: map[uint32]request{}}, nil
	})}
}

// topic needs the lock.
func (l *Log) topic(name string) *topic {
	if l.topics == nil {
		l.topics = map[string]*topic{}
	}
	if l.topics[name] == nil {
		l.topics[name] = &topic{}
	}
	return l.topics[name]
}

// Time returns the variable with the time of a topic's last refusal, in Unix nanoseconds.
func (l *Log) Time(name string) *atomic.Int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return &l.topic(name).time
}

// First returns the first refusal of a partition.
func (l *Log) First(name string, partition int32) Refusal {
	l.mu.Lock()
	defer l.mu.Unlock()
	if refusal, known := l.topic(name).first[partition]; known {
		return refusal
	}
	return Refusal{Index: -1}
}

// Policy returns the reason of a topic's last POLICY_VIOLATION; empty if none is known.
func (l *Log) Policy(name string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.topic(name).policy
}

// Explain takes the error that franz-go reports for a record. It returns an *Error in its place if
// it knows the reason.
func (l *Log) Explain(r *kgo.Record, err error) error {
	if !errors.Is(err, kerr.InvalidRecord) {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if reason := l.topic(r.Topic).last[r.Partition].Reason; reason != "" {
		return &Error{reason}
	}
	return err
}

// addIDs notes the ids of topics, by which later versions of Produce name them.
func (l *Log) addIDs(response *kmsg.MetadataResponse) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range response.Topics {
		if t.Topic != nil && t.ErrorCode == 0 {
			l.topic(*t.Topic).id = t.TopicID
		}
	}
}

// Add notes the refusals in a response.
func (l *Log) Add(response *kmsg.ProduceResponse) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range response.Topics {
		for name, known := range l.topics {
			if t.Topic == "" && known.id == t.TopicID {
				t.Topic = name
			}
		}
		for i, p := range t.Partitions {
			switch {
			case p.ErrorCode == kerr.InvalidRecord.Code:
				l.topic(t.Topic).add(&t.Partitions[i])
			case p.ErrorCode == kerr.PolicyViolation.Code && p.ErrorMessage != nil:
				l.topic(t.Topic).policy = *p.ErrorMessage
			}
		}
	}
}

func (t *topic) add(p *kmsg.ProduceResponseTopicPartition) {
	refusal := Refusal{Index: -1}
	if p.ErrorMessage != nil {
		refusal.Reason = *p.ErrorMessage
	}
	if len(p.ErrorRecords) > 0 {
		refusal.Index = int(p.ErrorRecords[0].RelativeOffset)
		if reason := p.ErrorRecords[0].ErrorMessage; reason != nil {
			refusal.Reason = *reason
		}
	}
	if t.first == nil {
		t.first = map[int32]Refusal{}
		t.last = map[int32]Refusal{}
	}
	if _, known := t.first[p.Partition]; !known {
		t.first[p.Partition] = refusal
	}
	t.last[p.Partition] = refusal
	t.time.Store(time.Now().UnixNano())
}
