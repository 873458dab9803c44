package kafka

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
)

func TestJobsOfAnUnreadableResponseAreReturned(t *testing.T) {
	ranges := []message.AcquiredRange{{First: 0, Last: 0, DeliveryCount: 1}}
	for readFailed, want := range map[bool][]message.AcquiredRange{true: ranges, false: nil} {
		h := newHarness(t, cluster(map[string]int{"t": 1},
			&message.FeatureRecord{Name: message.ShareVersionFeature, Level: 1}),
			func(o *Options) { o.ShareSessions = &ShareSessions{most: 1} })
		h.reply = func(_ message.Address, ask any) any {
			switch ask.(type) {
			case *message.AcquireRecords:
				job := batch(1)
				return &message.RecordsAcquired{Ranges: ranges,
					Slices: []logview.Slice{{File: bytes.NewReader(job), Bytes: len(job), Next: 1}}}
			case *message.AwaitShareSaved:
				return &message.ShareResult{}
			}
			return nil
		}
		q := &kmsg.ShareFetchRequest{GroupID: new("g"), MemberID: new("m"), MaxRecords: 1, MaxBytes: 1 << 20,
			Topics: []kmsg.ShareFetchRequestTopic{{TopicID: address("t", 0).Partition.Topic,
				Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}}}
		if r := call(h, q, kmsg.NewPtrShareFetchResponse(), 1); len(r.Topics) != 1 {
			t.Fatalf("the response is %+v", r)
		}
		h.tell(&Closed{ByNode: true, ReadFailed: readFailed})
		var returned []message.AcquiredRange
		for _, m := range h.sent {
			if back, is := m.what.(*message.ReturnRecords); is {
				returned = append(returned, back.Ranges...)
			}
		}
		if !reflect.DeepEqual(returned, want) {
			t.Errorf("with a failed read %v, it has returned %v", readFailed, returned)
		}
	}
}
