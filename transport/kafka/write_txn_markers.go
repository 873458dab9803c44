package kafka

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// writeTxnMarkers ends transactions in partitions that this node leads, whatever the state of their
// coordinator. kafka-transactions.sh abort sends it for a hanging transaction (KIP-664, S128). v2
// has the marker's transaction version (KIP-890). Brokers of Troupe send each other
// message.WriteTxnMarker instead.
var writeTxnMarkers = api{key: 27, min: 1, max: 2, schema: "(8 2 1 (s [4]) 4 1@2+)", handle: decoded(onWriteTxnMarkers)}

func onWriteTxnMarkers(c stage.Context, r *Request, q *kmsg.WriteTxnMarkersRequest) {
	resp := kmsg.NewPtrWriteTxnMarkersResponse()
	refused := message.OK
	if !r.mayCluster(kmsg.ACLOperationAlter) {
		refused = r.checkCluster(c, kmsg.ACLOperationClusterAction)
	}
	g := newFanIn(func(c stage.Context) { r.Respond(c, resp) })
	resp.Markers = make([]kmsg.WriteTxnMarkersResponseMarker, len(q.Markers))
	for i := range q.Markers {
		m, rm := &q.Markers[i], &resp.Markers[i]
		rm.ProducerID = m.ProducerID
		rm.Topics = make([]kmsg.WriteTxnMarkersResponseMarkerTopic, len(m.Topics))
		for j, t := range m.Topics {
			rt := &rm.Topics[j]
			rt.Topic = t.Topic
			rt.Partitions = make([]kmsg.WriteTxnMarkersResponseMarkerTopicPartition, len(t.Partitions))
			for k, index := range t.Partitions {
				rp := &rt.Partitions[k]
				rp.Partition = index
				if refused != message.OK {
					rp.ErrorCode = int16(refused)
					continue
				}
				text := fmt.Sprintf("end the transaction of producer %d in partition %d of %s, commit=%t", m.ProducerID, index, t.Topic, m.Committed)
				r.auditChange(kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, message.ClusterResource, text, &rp.ErrorCode)
				g.writeTxnMarker(c, r, m, t.Topic, index, func(code message.Code) { rp.ErrorCode = int16(code) })
			}
		}
	}
	g.allAsked(c)
}

// writeTxnMarker asks a partition's leader, if it is on this node. In the topic of committed
// offsets the coordinator ends a transaction, because it has offsets that wait for that.
func (g *fanIn) writeTxnMarker(c stage.Context, r *Request, m *kmsg.WriteTxnMarkersRequestMarker, topic string, index int32, then func(code message.Code)) {
	ask := &message.WriteTxnMarker{ProducerID: m.ProducerID, ProducerEpoch: m.ProducerEpoch, CoordinatorEpoch: m.CoordinatorEpoch, Commit: m.Committed, TxnVersion: int16(m.TransactionVersion)}
	took := func(_ stage.Context, answer any, code message.Code) {
		switch a := answer.(type) {
		case *message.TxnMarkerWritten:
			code = a.Code
		case *message.CoordinatorInactive:
			code = message.NotLeaderOrFollower
		}
		then(code)
	}
	if topic == groupTopic {
		g.askLeaderAt(c, r, message.CoordinatorAt, topic, index, ask, adminTimeout, took)
		return
	}
	g.askLeader(c, r, topic, index, ask, adminTimeout, took)
}
