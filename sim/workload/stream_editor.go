package workload

import (
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sim/check"
)

// editorClient makes a topic as a Kafka client, and uses its partitions as streams. It publishes,
// changes their configuration with both protocols, purges the first, and asks for what must be
// refused. None of that may change a message of another partition, the log start or the retention.
type editorClient struct {
	natsClient
	kafka connection

	partitions int
	steps      int
	// acked are the messages of all streams but the first.
	acked []editedMessage
	done  bool
}

// editedMessage is an acknowledged message. Its payload is its subject.
type editedMessage struct {
	stream   string
	sequence uint64
	subject  string
}

const (
	editedTopic  = "EDITED"
	editedMirror = "EDITED-MIRROR"
	// editorSteps is how many requests the client sends at most.
	editorSteps = 60
	// editorRetention is longer than any run.
	editorRetention = "999999999999"
	editorPause     = 30 * time.Millisecond
	// editorTrimWait is longer than a stream takes to move its log start.
	editorTrimWait = 1100 * time.Millisecond
	// noMessageFound is JetStream's error code for a sequence without a message.
	noMessageFound = 10037
)

func newEditorClient(w World, h *check.History, s Spec) *editorClient {
	return &editorClient{natsClient: newNATSClient(w, h, s), kafka: newConnection(w, h, s.Name), partitions: len(s.Lanes)}
}

// stream returns the name of a partition's stream.
func (s *editorClient) stream(partition int) string {
	if s.partitions == 1 {
		return editedTopic
	}
	return fmt.Sprint(editedTopic, ":", partition)
}

// callUntil sends a request to one node after the other, until finished accepts the response.
func (s *editorClient) callUntil(req kmsg.Request, finished func(kmsg.Response) bool, then func()) {
	s.kafka.call(req, time.Second, func(r kmsg.Response, err error) {
		if err == nil && finished(r) {
			then()
			return
		}
		s.world.After(editorPause, func() {
			s.kafka.disconnect(errShut)
			s.callUntil(req, finished, then)
		})
	})
}

// Start is part of Client.
func (s *editorClient) Start() {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version = 5
	req.TimeoutMillis = 1000
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: editedTopic, NumPartitions: int32(s.partitions),
		ReplicationFactor: int16(max(s.spec.Copies, 1))}}
	t := &req.Topics[0]
	for _, c := range [][2]string{{"nats.subjects", "edited.>"}, {"retention.ms", editorRetention}, {"retention.bytes", "-1"}} {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: c[0], Value: &c[1]})
	}
	s.callUntil(req, func(r kmsg.Response) bool {
		code := message.Code(r.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
		if code == message.InvalidReplicationFactor && s.healing { // a node may be drained for good
			t.ReplicationFactor = 1
		}
		return code == message.OK || code == message.TopicAlreadyExists
	}, func() {
		s.createStream(map[string]any{"name": editedMirror, "mirror": map[string]any{"name": s.stream(0)}}, s.step)
	})
}

// step sends the next request, or checks the result.
func (s *editorClient) step() {
	if s.healing || s.steps == editorSteps {
		s.checkMessages(s.acked)
		return
	}
	s.steps++
	next := func(answer, bool) { s.world.After(s.pace(), s.step) }
	subjects := []string{"edited.>", "edited-more.>"}[:1+s.chance.IntN(2)]
	last := s.stream(s.partitions - 1)
	switch s.chance.IntN(12) {
	case 0, 1:
		config := map[string]any{"name": editedTopic, "subjects": subjects, "description": strconv.Itoa(s.steps)}
		s.ask("$JS.API.STREAM.UPDATE."+editedTopic, "", config, next)
	case 2:
		s.ask("$JS.API.STREAM.UPDATE."+last, "", map[string]any{"name": last, "subjects": subjects, "max_msgs": 1}, next)
	case 3:
		s.ask("$JS.API.STREAM.PURGE."+s.stream(0), "", nil, next)
	case 4:
		s.ask("$JS.API.STREAM.DELETE."+last, "", nil, func(a answer, ok bool) {
			if ok {
				s.history.Fail(check.RequestChangesWhatItNames, "The stream %s was deleted, and with it a Kafka client's topic.", last)
			}
			next(a, ok)
		})
	case 5:
		s.setSubjects(setting.JoinSubjects(subjects))
	case 6:
		s.produceToMirror()
	default:
		subject := fmt.Sprint("edited.", s.steps)
		s.ask(subject, "", subject, func(a answer, ok bool) {
			if ok && a.Stream != s.stream(0) {
				s.acked = append(s.acked, editedMessage{a.Stream, a.Sequence, subject})
			}
			next(a, ok)
		})
	}
}

// setSubjects changes the subjects as a Kafka client.
func (s *editorClient) setSubjects(subjects string) {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Version = 1
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: editedTopic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "nats.subjects", Value: &subjects}}}}
	s.callUntil(req, func(kmsg.Response) bool { return true }, s.step)
}

// produceToMirror sends the mirror a record, which would take the sequence of a copy.
func (s *editorClient) produceToMirror() {
	b := record.NewBuilder(0)
	b.Add(s.world.Millis(), []byte("stray"), nil)
	batch, _ := b.Build(nil) // it is not compressed
	req := kmsg.NewPtrProduceRequest()
	req.Version = 8
	req.Acks = -1
	req.TimeoutMillis = 500
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: editedMirror, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
	s.callUntil(req, func(r kmsg.Response) bool {
		if r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0 {
			s.history.Fail(check.CopiedOnce, "%s has taken a record of a Kafka client.", editedMirror)
		}
		return true
	}, s.step)
}

// checkMessages requires that messages are still there, with their subjects.
func (s *editorClient) checkMessages(left []editedMessage) {
	if len(left) == 0 {
		s.world.After(editorTrimWait, s.checkLogStart)
		return
	}
	m := left[0]
	s.ask("$JS.API.STREAM.MSG.GET."+m.stream, "", map[string]any{"seq": m.sequence}, func(a answer, ok bool) {
		switch {
		case !ok && (a.Error == nil || a.Error.ErrCode != noMessageFound):
			s.world.After(editorPause, func() { s.checkMessages(left) })
		case a.Message.Subject != m.subject || string(a.Message.Data) != m.subject:
			s.history.Fail(check.RequestChangesWhatItNames, "Message %d of %s was published to %s, and is %q on %q.",
				m.sequence, m.stream, m.subject, a.Message.Data, a.Message.Subject)
		default:
			s.checkMessages(left[1:])
		}
	})
}

// checkLogStart requires that Kafka's clients can read the purged partition from its beginning.
func (s *editorClient) checkLogStart() {
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version = 3
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: editedTopic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -2}}}}
	s.callUntil(req, func(r kmsg.Response) bool {
		p := r.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
		if p.ErrorCode == 0 && p.Offset != 0 {
			s.history.Fail(check.RequestChangesWhatItNames, "The log of %s starts at %d.", s.stream(0), p.Offset)
		}
		return p.ErrorCode == 0
	}, s.checkRetention)
}

// checkRetention requires that the topic still has its retention.
func (s *editorClient) checkRetention() {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Version = 1
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: editedTopic,
		ConfigNames: []string{"retention.ms"}}}
	s.callUntil(req, func(r kmsg.Response) bool {
		configs := r.(*kmsg.DescribeConfigsResponse).Resources[0].Configs
		if len(configs) == 1 && *configs[0].Value != editorRetention {
			s.history.Fail(check.RequestChangesWhatItNames, "The retention.ms of %s has become %s.", editedTopic, *configs[0].Value)
		}
		return len(configs) == 1
	}, func() {
		s.done = true
		s.kafka.Stop()
	})
}

// Heal is part of Client.
func (s *editorClient) Heal() { s.healing = true }

// Waiting is part of Client.
func (s *editorClient) Waiting() string {
	if s.done {
		return ""
	}
	return fmt.Sprintf("%s has sent %d requests and not checked their result", s.spec.Name, s.steps)
}

// Stop is part of Client.
func (s *editorClient) Stop() {
	s.natsClient.Stop()
	s.kafka.Stop()
}
