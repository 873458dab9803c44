package kafka

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// shareAcknowledgeAPI serves ShareAcknowledge, which accepts, releases or rejects records of a
// share group (KIP-932). v2 can renew their locks (KIP-1222).
var shareAcknowledgeAPI = api{key: 79, min: 1, max: 2, handle: decoded(onShareAcknowledge), schema: "s s 4 1@2+ ( 16 ( 4 ( 8 8 [1] ) ) )"}

func onShareAcknowledge(c stage.Context, r *Request, q *kmsg.ShareAcknowledgeRequest) {
	f := &shareRequest{r: r, renews: q.IsRenewAck, closes: q.ShareSessionEpoch == closingShareEpoch}
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			named := namedSharePartition{id: message.PartitionID{Topic: t.TopicID, Index: p.Partition}}
			named.batches = make([]message.AckBatch, 0, len(p.AcknowledgementBatches))
			for _, b := range p.AcknowledgementBatches {
				batch := newAckBatch(b.FirstOffset, b.LastOffset, b.AcknowledgeTypes, &b.UnknownTags)
				named.batches = append(named.batches, batch)
			}
			f.named = append(f.named, named)
		}
	}
	invalid := message.Problem{}
	if q.ShareSessionEpoch == openingShareEpoch {
		invalid = message.Problem{Code: message.InvalidShareSessionEpoch, Message: "Only ShareFetch can open a share session."}
	}
	if f.begin(c, stringOrEmpty(q.GroupID), stringOrEmpty(q.MemberID), q.ShareSessionEpoch, invalid) {
		f.acknowledge(c, f.awaitSaves)
	}
}

func newAckBatch(first, last int64, types []int8, tags *kmsg.Tags) message.AckBatch {
	b := message.AckBatch{First: first, Last: last, Types: make([]message.AckType, len(types))}
	for i, kind := range types {
		b.Types[i] = message.AckType(kind)
	}
	if tags.Len() > 0 {
		text, _ := protocol.Field(tags, protocol.JobErrorTag)
		b.Error = strings.ToValidUTF8(string(text[:min(len(text), protocol.JobErrorBytesMax)]), "?")
		_, b.Returned = protocol.Field(tags, protocol.JobReturnedTag)
	}
	return b
}
