package workload

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/sim/check"
)

// stubborn repeats refused requests for ever, each time as soon as it has the response. The other
// clients must be served all the same.
type stubborn struct {
	connection
	spec  Spec
	topic *check.Topic
	done  bool
}

func newStubborn(w World, h *check.History, s Spec, t *check.Topic) *stubborn {
	return &stubborn{connection: newConnection(w, h, s.Name), spec: s, topic: t}
}

// Start is part of Client.
func (x *stubborn) Start() { x.later(x.pace(stubbornMillis), x.chooseRequest) }

// stubbornMillis is the rest between two requests. Real clients of this kind do not rest, but the
// number of steps in a world is limited.
const stubbornMillis = 2

// chooseRequest draws a request that will be refused. The client repeats it until the connection is
// lost.
func (x *stubborn) chooseRequest() {
	x.repeat([]func() kmsg.Request{x.unreadable, x.unknownMemberHeartbeat, x.fetchBeyondEnd, x.deleteUnknownTopic}[x.chance.IntN(4)]())
}

func (x *stubborn) repeat(req kmsg.Request) {
	if x.done {
		return
	}
	x.anyNode().call(req, time.Duration(x.spec.PatienceMillis)*time.Millisecond, func(_ kmsg.Response, err error) {
		if err != nil {
			x.later(x.pace(20), x.chooseRequest)
			return
		}
		x.later(x.pace(stubbornMillis), func() { x.repeat(req) })
	})
}

func (x *stubborn) unreadable() kmsg.Request {
	return batchProduce(x.topic, 0, unreadableBatch(x.chance, x.world.Millis()), x.spec.PatienceMillis)
}

func (x *stubborn) unknownMemberHeartbeat() kmsg.Request {
	req := kmsg.NewPtrHeartbeatRequest()
	req.Version = 4
	req.Group = "nobody"
	req.MemberID = "stranger"
	req.Generation = 7
	return req
}

func (x *stubborn) fetchBeyondEnd() kmsg.Request {
	req := kmsg.NewPtrFetchRequest()
	req.Version = 11
	req.MaxWaitMillis = 500
	req.MinBytes = 1
	req.MaxBytes = 1 << 20
	req.SessionEpoch = -1
	topic, part := kmsg.NewFetchRequestTopic(), kmsg.NewFetchRequestTopicPartition()
	topic.Topic = x.topic.Name
	part.FetchOffset = 1 << 40
	part.PartitionMaxBytes = 1 << 20
	topic.Partitions = append(topic.Partitions, part)
	req.Topics = append(req.Topics, topic)
	return req
}

func (x *stubborn) deleteUnknownTopic() kmsg.Request {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Version = 3
	req.TimeoutMillis = int32(x.spec.PatienceMillis)
	req.TopicNames = []string{"nobody's"}
	return req
}

// Heal is part of Client.
func (x *stubborn) Heal() { x.done = true }

// Waiting is part of Client. The client waits for nothing.
func (x *stubborn) Waiting() string { return "" }
