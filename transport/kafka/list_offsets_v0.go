package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// listOffsetsV0 moves the offsets of a response to where version 0 of ListOffsets has them: a list
// for each partition, the newest offset first, and at most as long as the client allows. librdkafka
// 1.1 to 1.6, kafka-node and pykafka use it.
//
// Kafka lists the first offsets of segments. A list here ends with the log start offset instead.
// For a time after the last record it begins with the high watermark.
func listOffsetsV0(c stage.Context, r *Request, q *kmsg.ListOffsetsRequest, resp *kmsg.ListOffsetsResponse) {
	for i := range resp.Topics {
		t := r.Image.Topic(resp.Topics[i].Topic)
		for j := range resp.Topics[i].Partitions {
			p := &resp.Topics[i].Partitions[j]
			if t == nil || p.ErrorCode != 0 {
				continue
			}
			view, _ := c.Published(message.PartitionAt(r.Node(), t.PartitionID(p.Partition))).(logview.View)
			if view == nil {
				p.ErrorCode = int16(message.NotLeaderOrFollower)
				continue
			}
			p.OldStyleOffsets = newestFirst(p.Offset, view.Bounds(), q.Topics[i].Partitions[j].MaxNumOffsets)
		}
	}
}

func newestFirst(found int64, b logview.Bounds, most int32) []int64 {
	if found < 0 {
		found = b.HighWatermark
	}
	list := []int64{found}
	if found > b.Start() {
		list = append(list, b.Start())
	}
	return list[:min(len(list), int(max(most, 0)))]
}
