package workload

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sim/check"
)

// schemaCopier writes _schemas past the registry, as a migration does: versions of a context of its
// own, also in transactions, versions that compete for the registry's next id, and garbage.
type schemaCopier struct {
	connection
	spec Spec
	// written counts its records.
	written int32
	healing bool
	done    bool
}

// copierProducerIDs is where its producer ids begin, far from those that the controller gives out.
const copierProducerIDs = 1 << 50

// Start is part of Client.
func (s *schemaCopier) Start() { s.next() }

func (s *schemaCopier) next() {
	s.later(s.pace(s.spec.PaceMillis), func() {
		s.written++
		switch n := s.chance.IntN(8); {
		case s.healing:
			s.done = true
		case n == 0:
			s.appendRecord(catalog.Record{Key: []byte("garbage"), Value: []byte("{")}, -1, func(bool) { s.next() })
		case n < 4:
			s.competeForID()
		case n < 6:
			s.copyInTransaction()
		default:
			v := s.newVersion(":.copy:", s.written)
			s.appendRecord(recordOf(v), -1, func(acked bool) { s.finishCopy(v, acked) })
		}
	})
}

func (s *schemaCopier) newVersion(context string, id int32) *check.SchemaVersion {
	return &check.SchemaVersion{Subject: fmt.Sprint(context, "copy-", s.written), Number: 1, ID: id, Doc: fmt.Sprint(s.name, "/", s.written)}
}

func recordOf(v *check.SchemaVersion) catalog.Record {
	schema := catalog.NewSchema(format.Avro, check.SchemaText(v.Doc), nil, nil, nil)
	return (&catalog.Version{Schema: schema, Subject: v.Subject, Number: v.Number, ID: v.ID}).Record()
}

func (s *schemaCopier) finishCopy(v *check.SchemaVersion, committed bool) {
	if committed {
		s.history.SchemaAcked(v)
	}
	s.next()
}

// competeForID writes the id that the registry is about to give out. The earlier record wins.
func (s *schemaCopier) competeForID() {
	context, last := catalog.Context(sharedSubject), int32(0)
	for node := firstNode; int(node) <= s.world.Nodes(); node++ {
		if view, _, _ := s.world.Catalog(node); view != nil {
			last = max(last, view.Catalog.LastID(context))
		}
	}
	s.appendRecord(recordOf(s.newVersion(context, last+1)), -1, func(bool) { s.next() })
}

func (s *schemaCopier) copyInTransaction() {
	v, producer := s.newVersion(":.copy:", s.written), copierProducerIDs+int64(s.written)
	s.history.SchemaUnwritten(v.Doc, true)
	s.appendRecord(recordOf(v), producer, func(acked bool) {
		s.endTransaction(v, &message.WriteTxnMarker{ProducerID: producer, ProducerEpoch: 1, TxnVersion: 2, Commit: acked && s.oneIn(2)})
	})
}

func (s *schemaCopier) endTransaction(v *check.SchemaVersion, marker *message.WriteTxnMarker) {
	s.later(s.pace(s.spec.PaceMillis/4), func() {
		s.history.SchemaUnwritten(v.Doc, !marker.Commit)
		s.askLeader(marker, func(answer any) {
			if written, ok := answer.(*message.TxnMarkerWritten); ok && written.Code == message.OK {
				s.finishCopy(v, marker.Commit)
			} else {
				s.endTransaction(v, marker)
			}
		})
	})
}

// appendRecord appends a record, in a transaction unless producer is -1.
func (s *schemaCopier) appendRecord(r catalog.Record, producer int64, then func(acked bool)) {
	b := record.NewBuilder(0)
	if producer >= 0 {
		b.Flags = record.Transactional
		b.ProducerID = producer
		b.ProducerEpoch = 0
		b.BaseSequence = 0
	}
	b.Add(s.world.Millis(), r.Key, r.Value)
	batch, err := b.Build(nil)
	if err != nil {
		panic(err)
	}
	s.askLeader(&message.Append{Batch: batch, Acks: -1, MaxTimestamp: s.world.Millis()}, func(answer any) {
		appended, ok := answer.(*message.Appended)
		then(ok && appended.Code == message.OK)
	})
}

func (s *schemaCopier) askLeader(request any, then func(answer any)) {
	leader := s.world.SchemasLeader(firstNode + message.NodeID(s.chance.IntN(s.world.Nodes())))
	if leader.IsZero() {
		then(nil)
		return
	}
	s.world.AskActor(leader, request, time.Duration(s.spec.PatienceMillis)*time.Millisecond, then)
}

// Heal is part of Client.
func (s *schemaCopier) Heal() { s.healing = true }

// Waiting is part of Client.
func (s *schemaCopier) Waiting() string {
	if s.done {
		return ""
	}
	return s.name + " has not ended its transaction"
}
