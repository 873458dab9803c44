package workload

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sim/check"
)

// tenantRoom is how many bytes each new limit leaves to a tenant.
const tenantRoom = 2000

// tenant fills the budget of its topic, keeps writing while it is refused, and then raises the
// limit. After the faults it must get through all of that once more.
//
//	raise the limit ─▶ accepted ─▶ refused ─▶ raise the limit
type tenant struct {
	chainClient
	limit int64
	// isSet is true once the cluster has acknowledged the limit. isUnsure is true once a change of it
	// got no response, since that may restore an old limit at any time.
	isSet, isUnsure bool
	// batches and bytes count all that may be stored, and ackedBytes all that must be.
	batches, bytes, ackedBytes int64
	// epoch is the last known leader epoch. fullIn is its value when the present limit first refused
	// a batch for good reason, or -1.
	epoch, fullIn int32
	// isLast is true if the present limit was set after the faults.
	isLast, isDone bool
}

func newTenant(w World, h *check.History, s Spec) *tenant {
	t := &tenant{chainClient: newChainClient(w, h, s), limit: tenantRoom, fullIn: -1}
	t.chain = &check.Chain{Name: s.Group, Partitions: 1}
	t.start = t.findLeader
	return t
}

// Start is part of Client.
func (t *tenant) Start() { t.findLeader() }

// describe asks a node for the partition, and calls then if that has a leader.
func (t *tenant) describe(at *connection, then func(kmsg.MetadataResponseTopicPartition)) {
	sendRequest(&t.chainClient, at, metadataRequest(), func(r *kmsg.MetadataResponse) {
		for _, topic := range r.Topics {
			if *topic.Topic == t.input(0).topic && len(topic.Partitions) > 0 && topic.Partitions[0].Leader >= 0 {
				then(topic.Partitions[0])
				return
			}
		}
		t.createNamed(t.input(0).topic)
	})
}

func (t *tenant) findLeader() {
	t.describe(t.anyNode(), func(p kmsg.MetadataResponseTopicPartition) {
		t.leaders[t.input(0)] = message.NodeID(p.Leader)
		t.epoch = max(t.epoch, p.LeaderEpoch)
		t.next()
	})
}

func (t *tenant) next() {
	switch isFull := t.fullIn >= 0; {
	case isFull && t.isLast:
		t.isDone = true
	case isFull && (t.healing || t.oneIn(40)):
		t.limit = t.bytes + tenantRoom
		t.fullIn = -1
		t.isSet = false
		t.isLast = t.healing
		t.setLimit()
	case !t.isSet:
		t.setLimit()
	default:
		t.write()
	}
}

func (t *tenant) setLimit() {
	limit := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: protocol.BudgetBytes,
		Value: new(strconv.FormatInt(t.limit, 10))}
	req := &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: protocol.BudgetResource, ResourceName: t.spec.Group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{limit}}}}
	wasUnsure := t.isUnsure
	t.isUnsure = true
	sendRequest(&t.chainClient, t.anyNode(), req, func(r *kmsg.IncrementalAlterConfigsResponse) {
		t.isSet = r.Resources[0].ErrorCode == 0
		t.isUnsure = wasUnsure || !t.isSet
		t.schedule(t.spec.PaceMillis, t.next)
	})
}

func (t *tenant) write() {
	var b record.Builder
	b.Reset(0)
	b.Add(t.world.Millis(), nil, make([]byte, 200))
	batch, err := b.Build(nil)
	if err != nil {
		panic("workload: " + err.Error())
	}
	size, leader := int64(len(batch)), t.connectionTo(t.leaders[t.input(0)])
	t.batches++
	t.bytes += size
	req := batchProduce(&check.Topic{Name: t.input(0).topic}, 0, batch, t.spec.PatienceMillis)
	sendRequest(&t.chainClient, leader, req, func(r *kmsg.ProduceResponse) {
		switch code, offset := produceResult(r, 0); code {
		case message.OK:
			t.ackedBytes += size
			t.checkAccepted(leader, offset)
		case message.PolicyViolation:
			t.batches--
			t.bytes -= size
			t.noteRefusal()
		default:
			t.restart()
		}
	})
}

// noteRefusal takes a refusal below the limit for one of an earlier limit, or of a batch whose
// acknowledgement was lost.
func (t *tenant) noteRefusal() {
	if t.fullIn < 0 && t.bytes >= t.limit {
		t.fullIn = t.epoch
	}
	t.isSet = t.isSet && !t.isUnsure
	t.schedule(t.spec.PaceMillis, t.next)
}

// checkAccepted excuses a full budget that opens after a change of leader, since a partition
// without a leader has no known size.
func (t *tenant) checkAccepted(leader *connection, offset int64) {
	if offset >= t.batches {
		t.history.Fail(check.BudgetsHold, "Batch %d of %s has offset %d, so a refused one is stored.",
			t.batches, t.name, offset)
	}
	if t.fullIn < 0 || t.isUnsure || t.ackedBytes-t.bytes/t.batches < t.limit {
		t.schedule(t.spec.PaceMillis, t.next)
		return
	}
	t.describe(leader, func(p kmsg.MetadataResponseTopicPartition) {
		if p.LeaderEpoch == t.fullIn {
			t.history.Fail(check.BudgetsHold, "%s was refused, and now has %d of %d bytes.",
				t.name, t.ackedBytes, t.limit)
		}
		t.restart()
	})
}

// Waiting is part of Client.
func (t *tenant) Waiting() string {
	if t.isDone {
		return ""
	}
	return t.name + " to fill a new budget"
}
