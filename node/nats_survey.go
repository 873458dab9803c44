package node

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// These bound the cost of a survey.
const (
	// surveyTimeout is shorter than the three seconds that KEDA waits.
	surveyTimeout = 2 * time.Second
	// surveyRequestsMax is how many requests to one node are under way. A node that does not answer
	// delays no other.
	surveyRequestsMax = 8
	// surveyBytesMax is the size of the answers after which nothing more is asked.
	surveyBytesMax = 16 << 20
)

// survey asks the leaders of streams about them, with the requests of JetStream's API.
type survey struct {
	stage stage.Stage
	until time.Time
	// bytes is the size of the answers.
	bytes atomic.Int64
}

// surveyedStream is a stream with what its leader has answered.
type surveyedStream struct {
	name   string
	leader message.Address
	// info is nil, and consumers incomplete, if the leader was not asked or has not answered.
	info      *server.StreamInfo
	consumers []*server.ConsumerInfo
}

// surveyStreams calls ask for the streams whose leaders include selects, and returns them in the
// order of their topics.
func (n *Node) surveyStreams(include func(leader message.NodeID) bool, ask func(*survey, *surveyedStream)) []*surveyedStream {
	img, _ := n.stage.Published(message.BrokerAt(n.config.ID)).(*image.Image)
	if img == nil {
		return nil
	}
	all := slices.DeleteFunc(streamsOf(img), func(one *surveyedStream) bool { return !include(one.leader.Node) })
	byNode := map[message.NodeID][]*surveyedStream{}
	for _, one := range all {
		byNode[one.leader.Node] = append(byNode[one.leader.Node], one)
	}
	delete(byNode, message.NoNode)
	s := &survey{stage: n.stage, until: time.Now().Add(surveyTimeout)}
	var workers sync.WaitGroup
	for _, led := range byNode {
		next := &atomic.Int64{}
		for range min(len(led), surveyRequestsMax) {
			workers.Go(func() {
				for i := next.Add(1); i <= int64(len(led)); i = next.Add(1) {
					ask(s, led[i-1])
				}
			})
		}
	}
	workers.Wait()
	return all
}

func streamsOf(img *image.Image) (all []*surveyedStream) {
	for t := range img.Topics() {
		if !config.IsStream(img.Config(message.ResourceTopic, t.Name)) {
			continue
		}
		for i := range t.Partitions {
			name := config.StreamName(t.Name, int32(i), len(t.Partitions))
			all = append(all, &surveyedStream{name: name, leader: message.StreamAt(t.Partitions[i].Leader, t.PartitionID(int32(i)))})
		}
	}
	return all
}

// request reports whether the leader has answered in time.
func (s *survey) request(of *surveyedStream, kind, body string, response any) bool {
	left := time.Until(s.until)
	if left <= 0 || s.bytes.Load() >= surveyBytesMax {
		return false
	}
	answers := make(chan any, 1)
	q := &message.StreamRequest{Subject: "$JS.API." + kind + "." + of.name, Data: []byte(body)}
	s.stage.Ask(of.leader, q, left, func(answer any) { answers <- answer })
	r, ok := (<-answers).(*message.StreamResponse)
	if !ok || r.Code != message.OK {
		return false
	}
	s.bytes.Add(int64(len(r.Data)))
	return json.Unmarshal(r.Data, response) == nil
}

// describe asks for a stream's state and its consumers.
func (s *survey) describe(one *surveyedStream) {
	var r server.JSApiStreamInfoResponse
	if !s.request(one, "STREAM.INFO", "", &r) || r.StreamInfo == nil {
		return
	}
	one.info = r.StreamInfo
	if r.State.Consumers > 0 {
		s.listConsumers(one)
	}
}

// listConsumers asks for a stream's consumers, page by page.
func (s *survey) listConsumers(one *surveyedStream) {
	for offset := 0; ; {
		var r server.JSApiConsumerListResponse
		if !s.request(one, "CONSUMER.LIST", fmt.Sprintf(`{"offset":%d}`, offset), &r) {
			return
		}
		for _, k := range r.Consumers {
			// A consumer that is created meanwhile moves others to the next page.
			if n := len(one.consumers); n == 0 || one.consumers[n-1].Name < k.Name {
				one.consumers = append(one.consumers, k)
			}
		}
		offset += len(r.Consumers)
		if len(r.Consumers) == 0 || offset >= r.Total {
			return
		}
	}
}
