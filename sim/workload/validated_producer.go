package workload

import (
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/registry/subjects"
	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sim/check"
)

// ValidatedTopic validates the payloads of its values. No check of logs knows it.
const ValidatedTopic = "validated"

// validatedProducer registers a version on any node and at once writes a record with its id, which
// must not be refused. In between it writes records that must not be accepted.
type validatedProducer struct {
	// registrant sends its changes to the registry.
	registrant
	// leader is the node that it takes for the topic's leader.
	leader message.NodeID
}

// Start is part of Client.
func (p *validatedProducer) Start() { p.registerNext() }

func (p *validatedProducer) registerNext() {
	p.later(p.pace(p.spec.PaceMillis), func() {
		if p.healing {
			p.done = true
			return
		}
		p.docs++
		subject, doc := ValidatedTopic+"-value", fmt.Sprint(p.name, "/", p.docs)
		foreign := p.oneIn(4)
		if foreign {
			subject = "other-value"
		}
		change := subjects.Change{Action: subjects.Register, Subject: subject, Schema: &subjects.Proposal{Text: check.SchemaText(doc)}}
		p.submit(change, func(code subjects.Code, response []byte) {
			var entity subjects.Entity
			if code != 0 || json.Unmarshal(response, &entity) != nil {
				p.registerNext()
				return
			}
			value := wire.SchemaID{ID: *entity.ID}.Append(nil) // the schema has no fields
			tooLong := p.oneIn(4)
			if tooLong {
				value = append(value, 0)
			}
			p.produce(value, !foreign && !tooLong, p.world.Nodes())
		})
	})
}

// produce sends a record to as many nodes as it takes to find the leader.
func (p *validatedProducer) produce(value []byte, valid bool, tries int) {
	b := record.NewBuilder(0)
	b.Add(-1, nil, value)
	batch, err := b.Build(nil)
	if err != nil {
		panic(err)
	}
	q := &kmsg.ProduceRequest{Version: 9, Acks: 1, TimeoutMillis: int32(p.spec.PatienceMillis),
		Topics: []kmsg.ProduceRequestTopic{{Topic: ValidatedTopic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}}
	p.toNode(p.leader).call(q, 2*p.timeout(), func(r kmsg.Response, err error) {
		code := message.NotLeaderOrFollower
		if err == nil {
			code, _ = produceResult(r.(*kmsg.ProduceResponse), 0)
		}
		p.world.Note("%s: node %d: the value %x: code %d", p.name, p.leader, value, code)
		wronglyRefused := valid && code == message.InvalidRecord && !p.history.Schemas.ClockWentBack
		if !p.history.Schemas.MayBeLost && (wronglyRefused || !valid && code == message.OK) {
			p.history.Fail(check.OnlyValidRecordsPass, "Node %d answers the value %x with the code %d.", p.leader, value, code)
		}
		if code != message.NotLeaderOrFollower || tries == 1 {
			p.registerNext()
			return
		}
		p.leader = firstNode + p.leader%message.NodeID(p.world.Nodes())
		p.produce(value, valid, tries-1)
	})
}

// Waiting is part of Client.
func (p *validatedProducer) Waiting() string {
	if p.done {
		return ""
	}
	return p.name + " waits for a response"
}
