package txn

import (
	"math"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// harness is a coordinator's state machine with the time and all of its effects. The test acts as
// the partitions and the broker.
type harness struct {
	t       *testing.T
	now     time.Time
	txns    *Transactions
	callers brain.Caller
	log     []brain.Record
	answers map[brain.Caller]any
	asked   []brain.Ask // markers without an answer
	fresh   int64       // the next producer id
	noIDs   bool
	feature int16 // transaction.version
}

var (
	bounds = Settings{TimeoutMax: 15 * time.Minute, AbortCheckInterval: 10 * time.Second, Retention: 7 * 24 * time.Hour, RetentionCheckInterval: time.Hour}
	topicA = message.TopicID{1}
	topicO = message.TopicID{2}
	place  = brain.Env{Node: 1, LeaderEpoch: 5}
	a0     = message.TopicPartition{Topic: "a", Index: 0}
	a1     = message.TopicPartition{Topic: "a", Index: 1}
	o0     = message.TopicPartition{Topic: message.OffsetsTopic, Index: 0}
)

func newHarness(t *testing.T) *harness {
	s := &harness{t: t, now: time.UnixMilli(1_700_000_000_000), answers: map[brain.Caller]any{}, fresh: 100, feature: 2}
	s.begin()
	return s
}

// begin builds a state machine from the log.
func (s *harness) begin() {
	s.txns = New(bounds, place)
	s.txns.holds.longest = 0 // so that each decision is seen
	s.asked = nil
	s.know(2)
	for i, r := range s.log {
		if err := s.txns.Replay(s.now, r); err != nil {
			s.t.Fatalf("record %d: %v", i, err)
		}
	}
	s.took(s.txns.Loaded(s.now))
}

// know installs metadata in which topic "a" has the given number of partitions, led by node 2.
func (s *harness) know(partitions int) {
	records := []message.MetadataRecord{&message.FeatureRecord{Name: message.TransactionVersionFeature, Level: s.feature},
		&message.TopicRecord{Name: message.OffsetsTopic, ID: topicO}, led(topicO, 0)}
	if partitions > 0 {
		records = append(records, &message.TopicRecord{Name: "a", ID: topicA})
	}
	for i := range partitions {
		records = append(records, led(topicA, int32(i)))
	}
	img, _, err := image.Empty().Apply(1, records...)
	if err != nil {
		s.t.Fatal(err)
	}
	s.txns.SetMetadata(img, setting.Layers{})
}

func led(topic message.TopicID, index int32) *message.PartitionRecord {
	nodes := []message.NodeID{2}
	return &message.PartitionRecord{Partition: message.PartitionID{Topic: topic, Index: index}, Leader: 2, Replicas: nodes, ISR: nodes}
}

func (s *harness) took(out brain.Effects) {
	s.log = append(s.log, out.Records...)
	for _, r := range out.Replies {
		if s.answers[r.To] != nil {
			s.t.Fatalf("caller %d gets two replies: %+v, then %+v", r.To, s.answers[r.To], r.Message)
		}
		s.answers[r.To] = r.Message
	}
	for _, a := range out.Asks {
		if _, ok := a.Message.(*message.AssignProducerID); !ok {
			s.asked = append(s.asked, a)
			continue
		}
		if s.noIDs {
			s.took(s.txns.HandleAnswer(s.now, a.Ref, nil))
			continue
		}
		s.fresh++
		s.took(s.txns.HandleAnswer(s.now, a.Ref, &message.ProducerIDAssigned{ID: s.fresh - 1}))
	}
}

// answer sends a request and returns the reply.
func answer[A any](s *harness, request any) A {
	s.t.Helper()
	s.callers++
	out, known := s.txns.Decide(s.now, s.callers, request)
	if !known {
		s.t.Fatalf("unknown request %T", request)
	}
	s.took(out)
	a, ok := s.answers[s.callers].(A)
	if !ok {
		s.t.Fatalf("reply to %+v: %+v", request, s.answers[s.callers])
	}
	return a
}

// init sends the request of a new instance.
func (s *harness) init() *message.ProducerIDInitialized {
	s.t.Helper()
	return s.bump(noProducerID, -1)
}

// bump sends the request of a producer that has an id.
func (s *harness) bump(producer int64, epoch int16) *message.ProducerIDInitialized {
	s.t.Helper()
	return answer[*message.ProducerIDInitialized](s, &message.InitProducerID{TransactionalID: "x", Timeout: time.Minute, ProducerID: producer, ProducerEpoch: epoch})
}

func (s *harness) add(producer int64, epoch int16, parts ...message.TopicPartition) *message.TxnVerified {
	s.t.Helper()
	return answer[*message.TxnVerified](s, &message.VerifyTxn{TransactionalID: "x", ProducerID: producer, ProducerEpoch: epoch, Partitions: parts})
}

func (s *harness) end(producer int64, epoch int16, commit bool, version int16) *message.TxnEnded {
	s.t.Helper()
	return answer[*message.TxnEnded](s, &message.EndTxn{TransactionalID: "x", ProducerID: producer, ProducerEpoch: epoch, Commit: commit, TxnVersion: version})
}

// mark answers all markers that were sent.
func (s *harness) mark(code message.Code) (markers []*message.WriteTxnMarker) {
	asked := s.asked
	s.asked = nil
	for _, a := range asked {
		markers = append(markers, a.Message.(*message.WriteTxnMarker))
		s.took(s.txns.HandleAnswer(s.now, a.Ref, &message.TxnMarkerWritten{Code: code}))
	}
	return markers
}

// pass lets time pass, from one deadline to the next.
func (s *harness) pass(d time.Duration) {
	end := s.now.Add(d)
	for due := s.txns.Due(); !due.IsZero() && !due.After(end); due = s.txns.Due() {
		if due.After(s.now) {
			s.now = due
		}
		s.took(s.txns.Expire(s.now))
	}
	s.now = end
}

func (s *harness) described() message.DescribedTransaction {
	return answer[*message.TransactionsDescribed](s, &message.DescribeTransactions{TransactionalIDs: []string{"x"}}).Transactions[0]
}

func (s *harness) expect(state string, producer int64, epoch int16) {
	s.t.Helper()
	if d := s.described(); d.State != state || d.ProducerID != producer || d.ProducerEpoch != epoch {
		s.t.Fatalf("got %s of producer %d in epoch %d, want %s of %d in %d", d.State, d.ProducerID, d.ProducerEpoch, state, producer, epoch)
	}
}

// wear uses up all epochs of a producer but the last one that it may have.
func (s *harness) wear() {
	s.txns.byID["x"].producerEpoch = math.MaxInt16 - 1
	s.txns.writeTransaction(s.now, s.txns.byID["x"])
	s.took(s.txns.takeEffects(s.now))
}

func code(t *testing.T, got, want message.Code) {
	t.Helper()
	if got != want {
		t.Fatalf("got code %d, want %d", got, want)
	}
}
