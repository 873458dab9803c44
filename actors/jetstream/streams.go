package jetstream

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/admission"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	ledger "github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// Streams answers the requests of JetStream's API. It creates and lists streams itself, and passes
// requests about one stream to its leader.
//
// Each node has one, and NATS gives a request to any of them.
type Streams struct {
	asked openRequests
	// requests and failures count for the account's statistics.
	requests, failures uint64
	// queues has the bytes that the node's streams have queued.
	queues map[message.PartitionID]int
	totals *ledger.Streams
}

// NewStreams returns the function by which a stage makes the actor. totals is Options.Totals of the
// node's streams.
func NewStreams(totals *ledger.Streams) func() stage.Actor {
	return func() stage.Actor {
		return &Streams{asked: openRequests{}, queues: map[message.PartitionID]int{}, totals: totals}
	}
}

// apiSubjects are the requests that Streams takes. The others go to the stream's leader directly.
var apiSubjects = []string{"$JS.API.INFO", "$JS.API.STREAM.>", "$JS.API.CONSUMER.CREATE.>", "$JS.API.CONSUMER.DURABLE.>", "$JS.API.CONSUMER.INFO.>",
	"$JS.API.CONSUMER.DELETE.>", "$JS.API.CONSUMER.NAMES.>", "$JS.API.CONSUMER.LIST.>", "$JS.API.CONSUMER.PAUSE.>", "$JS.API.CONSUMER.UNPIN.>",
	"$JS.API.CONSUMER.RESET.>",
	"$JS.API.CONSUMER.PEER.>", "$JS.API.CONSUMER.LEADER.>", "$JS.API.META.>", "$JS.API.SERVER.>", "$JS.API.ACCOUNT.>"}

// apiQueue is the queue group of all nodes.
const apiQueue = "troupe"

// streamRequestMax limits a stream's configuration, which takes many times its size once it is
// decoded. It is the default max_payload of a NATS server.
const streamRequestMax = 1 << 20

type askAgain struct {
	ask   *leaderRequest
	until time.Time
}

// Receive dispatches messages.
func (a *Streams) Receive(c stage.Context) {
	switch m := c.Message().(type) {
	case *stage.Started:
		c.Send(message.NATSAt(c.Self().Node), &message.SubscribeNATS{Subjects: apiSubjects, Queue: apiQueue})
	case *message.AwaitReceived:
		c.Answer(c.Caller(), m)
	case *message.ReceivedNATS:
		for i := range m.Messages {
			a.handle(c, &m.Messages[i])
		}
	case *queueChanged:
		a.queueChanged(c, m)
	case *askAgain:
		a.askLeader(c, m.ask, m.until)
	case *newStream:
		m.await(c)
	case *message.StreamRequest:
		a.answerNode(c, m)
	case *stage.Stopping:
	default:
		a.asked.answered(c)
	}
}

// handle handles one request.
func (a *Streams) handle(c stage.Context, m *message.NATSMessage) {
	if m.Reply == "" {
		return
	}
	defer func() { a.requests++ }() // the account's statistics are about those before
	img := imageOf(c)
	if img == nil {
		a.respond(c, m, server.ApiResponse{Error: server.NewJSClusterNotAvailError()})
		return
	}
	if err := a.dispatch(c, m, tokensOf(m.Subject), img); err != nil {
		a.refuse(c, m, err)
	}
}

// dispatch begins to handle a request, or returns why it is refused.
func (a *Streams) dispatch(c stage.Context, m *message.NATSMessage, tokens []string, img *image.Image) *server.ApiError {
	if tokens[0] == "STREAM" && len(m.Data) > streamRequestMax {
		m.Data = nil // the advisory would repeat it
		return config.Invalid("a request about a stream may have at most %d bytes", streamRequestMax)
	}
	if admission.RequiresHigherLevel(content.ParseHeader(m.Header)) {
		return server.NewJSRequiredApiLevelError()
	}
	if err := refuseUnserved(m.Subject); err != nil {
		return err
	}
	switch kindOf(tokens) {
	case "INFO":
		a.accountInfo(c, m, img)
	case "STREAM.NAMES":
		a.names(c, m, img)
	case "STREAM.LIST":
		a.list(c, m, img)
	case "STREAM.CREATE":
		return a.create(c, m, tokens, img)
	case "STREAM.UPDATE":
		a.update(c, m, tokens, img)
	case "STREAM.RESTORE":
		return a.restore(c, m, tokens, img)
	case "STREAM.DELETE":
		return a.delete(c, m, tokens, img)
	default:
		a.forward(c, m, tokens)
	}
	return nil
}

func (a *Streams) respond(c stage.Context, to *message.NATSMessage, response any) {
	a.reply(c, to, encode(c, response))
}

func (a *Streams) reply(c stage.Context, to *message.NATSMessage, data []byte) {
	adviseRequest(c, to, data)
	m := &message.PublishNATS{Messages: []message.NATSMessage{{Subject: to.Reply, Data: data}}}
	if isRefusal(data) {
		m.Refused = 1
	}
	a.publishResponse(c, to.Subject, m)
}

// isRefusal reports whether a response has an error. It then follows the type, which comes first.
func isRefusal(response []byte) bool {
	_, rest, _ := bytes.Cut(response[:min(len(response), 200)], []byte(`"type":"`))
	_, rest, _ = bytes.Cut(rest, []byte{'"'})
	return bytes.HasPrefix(rest, []byte(`,"error":{`))
}

// responseTypes are the types of responses that have an error only.
var responseTypes = map[string]string{
	"INFO": server.JSApiAccountInfoResponseType, "STREAM.NAMES": server.JSApiStreamNamesResponseType, "STREAM.LIST": server.JSApiStreamListResponseType,
	"STREAM.CREATE": server.JSApiStreamCreateResponseType, "STREAM.RESTORE": server.JSApiStreamRestoreResponseType,
	"STREAM.INFO": server.JSApiStreamInfoResponseType, "STREAM.UPDATE": server.JSApiStreamUpdateResponseType, "STREAM.DELETE": server.JSApiStreamDeleteResponseType,
	"STREAM.PURGE": server.JSApiStreamPurgeResponseType, "STREAM.SNAPSHOT": server.JSApiStreamSnapshotResponseType, "CONSUMER.CREATE": server.JSApiConsumerCreateResponseType, "CONSUMER.DURABLE": server.JSApiConsumerCreateResponseType,
	"CONSUMER.INFO": server.JSApiConsumerInfoResponseType, "CONSUMER.DELETE": server.JSApiConsumerDeleteResponseType,
	"CONSUMER.NAMES": server.JSApiConsumerNamesResponseType, "CONSUMER.LIST": server.JSApiConsumerListResponseType,
}

// tokensOf returns the tokens of a request's subject after $JS.API.
func tokensOf(subject string) []string {
	return strings.Split(strings.TrimPrefix(subject, "$JS.API."), ".")
}

func kindOf(tokens []string) string { return strings.Join(tokens[:min(2, len(tokens))], ".") }

// streamToken returns the position of the stream's name in a request about one stream.
func streamToken(tokens []string) int {
	if len(tokens) > 3 && (tokens[1] == "MSG" || tokens[1] == "DURABLE") {
		return 3
	}
	return 2
}

// forward passes a request to the leader of its stream.
func (a *Streams) forward(c stage.Context, m *message.NATSMessage, tokens []string) {
	at := streamToken(tokens)
	if len(tokens) <= at {
		a.respond(c, m, server.ApiResponse{Error: server.NewJSBadRequestError()})
		return
	}
	q := &leaderRequest{stream: tokens[at], subject: m.Subject, data: m.Data, identity: identityCheckOf(m, tokens)}
	q.then = func(c stage.Context, data []byte, err *server.ApiError) {
		switch {
		case err != nil:
			a.refuse(c, m, err)
		case q.identity != nil && !isRefusal(data):
			q.identity.reply(c, m, data)
		default:
			a.reply(c, m, data)
		}
	}
	a.askLeader(c, q, c.Now().Add(leaderTimeout))
}

// refuse answers a request with an error, and counts it.
func (a *Streams) refuse(c stage.Context, m *message.NATSMessage, err *server.ApiError) {
	a.failures++
	a.respond(c, m, server.ApiResponse{Type: responseTypes[kindOf(tokensOf(m.Subject))], Error: err})
}

// askOrRefuse passes a client's request to the leader of a stream. then gets the response. The
// request is refused if there is none.
func (a *Streams) askOrRefuse(c stage.Context, m *message.NATSMessage, stream string, created bool, then func(c stage.Context, data []byte)) {
	a.askLeader(c, &leaderRequest{stream: stream, subject: m.Subject, data: m.Data, created: created,
		then: func(c stage.Context, data []byte, err *server.ApiError) {
			if err != nil {
				a.refuse(c, m, err)
				return
			}
			then(c, data)
		}}, c.Now().Add(leaderTimeout))
}

// leaderRequest is a request for the leader of a stream.
type leaderRequest struct {
	stream  string
	subject string
	data    []byte
	pause   time.Duration
	// created is set if the stream exists although this node may not know it yet.
	created bool
	// identity is nil unless the request concerns the stream's identity.
	identity *identityCheck
	then     func(c stage.Context, data []byte, err *server.ApiError)
}

const (
	// leaderTimeout is how long a request waits for a stream's leader.
	leaderTimeout = 4 * time.Second
	// leaderPause is the first pause before a leader is asked again. Each pause is twice as long as
	// the one before, up to leaderPauseMax.
	leaderPause    = time.Millisecond
	leaderPauseMax = 100 * time.Millisecond
)

// askLeader asks the leader of a stream, and again while there is none.
func (a *Streams) askLeader(c stage.Context, q *leaderRequest, until time.Time) {
	t, partition := findStream(imageOf(c), q.stream)
	if t == nil && !q.created {
		q.then(c, nil, server.NewJSStreamNotFoundError())
		return
	}
	if t == nil || t.Partition(partition).Leader == message.NoNode {
		a.tryLater(c, q, until)
		return
	}
	if err := q.identity.check(c, t, q.stream); err != nil {
		q.then(c, nil, err)
		return
	}
	leader := message.StreamAt(t.Partition(partition).Leader, t.PartitionID(partition))
	a.asked.onAnswer(c.Ask(leader, &message.StreamRequest{Subject: q.subject, Data: q.data}, until.Sub(c.Now())+time.Second), func(c stage.Context, answer any) {
		if r, ok := answer.(*message.StreamResponse); ok && r.Code == message.OK {
			q.then(c, r.Data, nil)
			return
		}
		a.tryLater(c, q, until)
	})
}

func (a *Streams) tryLater(c stage.Context, q *leaderRequest, until time.Time) {
	if c.Now().After(until) {
		q.then(c, nil, server.NewJSClusterNotAvailError())
		return
	}
	q.pause = min(max(2*q.pause, leaderPause), leaderPauseMax)
	c.After(q.pause, &askAgain{q, until})
}

// isStream reports whether NATS clients see a topic.
func isStream(img *image.Image, t *image.Topic) bool {
	return config.IsStream(img.Config(message.ResourceTopic, t.Name))
}

// isShared reports whether a Kafka client has made the topic of a stream.
func isShared(img *image.Image, t *image.Topic) bool {
	return setting.ParseStream(img.Config(message.ResourceTopic, t.Name)["nats.stream"]).Shared
}

// findStream returns the topic and the partition that a stream shows, nil if there is none. A
// stream has only one name, because access rules are about that.
func findStream(img *image.Image, name string) (t *image.Topic, partition int32) {
	topic, partition := config.TopicOf(name)
	t = img.Topic(topic)
	if t == nil || !isStream(img, t) || t.Partition(partition) == nil || config.StreamName(topic, partition, len(t.Partitions)) != name {
		return nil, 0
	}
	return t, partition
}

// NodeName is the name of a node in JetStream's API.
func NodeName(n message.NodeID) string { return fmt.Sprintf("node-%d", n) }

// create creates a stream and its topic.
func (a *Streams) create(c stage.Context, m *message.NATSMessage, tokens []string, img *image.Image) *server.ApiError {
	var asked server.StreamConfigRequest
	if err := json.Unmarshal(m.Data, &asked); err != nil {
		return server.NewJSInvalidJSONError(err)
	}
	d := config.Definition{Created: c.Now().UTC(), Stream: asked.StreamConfig}
	if err := config.CheckNewStream(&d.Stream, finder(c), asked.Pedantic); err != nil {
		return err
	}
	name := d.Stream.Name
	if len(tokens) != 3 || tokens[2] != name {
		return server.NewJSStreamMismatchError()
	}
	if t, _ := findStream(img, name); t != nil {
		a.askOrRefuse(c, m, name, true, func(c stage.Context, data []byte) { a.reply(c, m, data) })
		return nil
	}
	return a.createTopic(c, m, &d, img, func(c stage.Context, data []byte) {
		adviseStream(c, server.JSAdvisoryStreamCreatedPre, name, server.CreateEvent)
		a.awaitReachable(c, img, name, func(c stage.Context) { a.reply(c, m, data) })
	})
}

// checkNameIsFree refuses the name of a topic that no stream with this name shows.
func checkNameIsFree(img *image.Image, name string) *server.ApiError {
	topic, _ := config.TopicOf(name)
	t := img.Topic(topic)
	switch {
	case t == nil:
		return nil
	case !isStream(img, t):
		// Clients replace the description of the code for a name in use by their own.
		return server.NewJSStreamCreateError(fmt.Errorf(
			"the Kafka topic %s exists: make it a stream with troupe config set topic %[1]s nats.subjects=SUBJECTS, or choose another name", topic))
	}
	err := *server.NewJSStreamNameExistError()
	err.Description = fmt.Sprintf("stream name already in use: the topic %s has a stream for each partition, beginning with %s",
		topic, config.StreamName(topic, 0, len(t.Partitions)))
	return &err
}

// finder returns the configurations of streams as this node knows them.
func finder(c stage.Context) config.Finder {
	img := imageOf(c)
	return func(name string) *server.StreamConfig {
		t, partition := findStream(img, name)
		if t == nil {
			return nil
		}
		settings := img.TopicConfig(t, img.Layers(c.Self().Node, setting.Values{}))
		d := config.FromTopic(name, &settings, len(t.Partition(partition).Replicas))
		return &d.Stream
	}
}

// subscribeWait is how long the leader of a new stream has to subscribe.
const subscribeWait = 2 * time.Second

// awaitReachable calls then when messages of clients reach a new stream from every node. The
// subscriptions of its leader take a moment to be known on the others.
func (a *Streams) awaitReachable(c stage.Context, img *image.Image, name string, then func(c stage.Context)) {
	left := 1
	done := func(c stage.Context) {
		if left--; left == 0 {
			then(c)
		}
	}
	for b := range img.LiveBrokers() {
		if b.ID != c.Self().Node {
			left++
			ask := &message.StreamRequest{Subject: reachSubject + name}
			a.asked.onAnswer(c.Ask(message.StreamsAt(b.ID), ask, subscribeWait), func(c stage.Context, _ any) { done(c) })
		}
	}
	awaitHere(c, name, done)
}

// reachSubject begins the question between nodes whether a stream can be reached.
const reachSubject = "reach."

// answerReachable answers another node when clients of this one reach a stream, and may do so.
func answerReachable(c stage.Context, name string) {
	from := c.Caller()
	awaitHere(c, name, func(c stage.Context) { c.Answer(from, &message.StreamResponse{}) })
}

func awaitHere(c stage.Context, name string, then func(c stage.Context)) {
	n := &newStream{name: name, until: c.Now().Add(subscribeWait), then: then}
	n.await(c)
}

// newStream is a stream that clients of this node do not reach yet.
type newStream struct {
	name  string
	until time.Time
	then  func(c stage.Context)
}

func (n *newStream) await(c stage.Context) {
	if reachesStream(c, n.name) || c.Now().After(n.until) {
		n.then(c)
		return
	}
	c.After(leaderPause, n)
}

// createTopic creates the topic of a stream, and passes the request to its leader. then gets the
// response.
func (a *Streams) createTopic(c stage.Context, m *message.NATSMessage, d *config.Definition, img *image.Image,
	then func(c stage.Context, data []byte)) *server.ApiError {
	if err := checkNameIsFree(img, d.Stream.Name); err != nil {
		return err
	}
	if d.Stream.Replicas > max(1, img.BrokerCount()) {
		return tooFewNodes(img)
	}
	d.Prefix = subject.PrefixOf(d.Stream.Subjects)
	topic := message.NewTopic{Name: d.Stream.Name, Partitions: 1, ReplicationFactor: int16(d.Stream.Replicas), Configs: d.TopicConfigs()}
	if d.Restoring { // the backup may be of a topic with dots in its name
		topic.Name = strings.ReplaceAll(topic.Name, "%2E", ".")
	}
	a.asked.ask(c, message.ControllerAt(c.Self().Node), &message.CreateTopics{Topics: []message.NewTopic{topic}}, func(c stage.Context, answer any) {
		if r, ok := answer.(*message.TopicsCreated); ok && r.Results[0].Code == message.TopicAlreadyExists {
			a.refuse(c, m, server.NewJSStreamNameExistError())
		} else if problem := problemOf(answer); problem != nil {
			a.refuse(c, m, cmp.Or(checkOverlap(img, topic.Name, d.Stream.Subjects), server.NewJSStreamCreateError(problem)))
		} else {
			a.askOrRefuse(c, m, d.Stream.Name, true, then)
		}
	})
	return nil
}

// restore creates the topic for a stream that is made from a backup. The stream's leader then gets
// the backup from the client.
func (a *Streams) restore(c stage.Context, m *message.NATSMessage, tokens []string, img *image.Image) *server.ApiError {
	var ask server.JSApiStreamRestoreRequest
	if err := json.Unmarshal(m.Data, &ask); err != nil {
		return server.NewJSInvalidJSONError(err)
	}
	name := tokens[len(tokens)-1]
	if ask.Config.Name == "" {
		ask.Config.Name = name
	}
	d := config.Definition{Created: c.Now().UTC(), Stream: ask.Config, Restoring: true}
	switch err := config.CheckStream(&d.Stream, finder(c)); {
	case len(tokens) != 3 || d.Stream.Name != name:
		return server.NewJSStreamMismatchError()
	case err != nil:
		return err
	case finder(c)(name) != nil:
		return server.NewJSStreamNameExistRestoreFailedError()
	}
	return a.createTopic(c, m, &d, img, func(c stage.Context, data []byte) { a.reply(c, m, data) })
}

// delete deletes the topic of a stream, unless it is more than that stream.
func (a *Streams) delete(c stage.Context, m *message.NATSMessage, tokens []string, img *image.Image) *server.ApiError {
	t, _ := findStream(img, tokens[len(tokens)-1])
	if len(tokens) != 3 || t == nil {
		return server.NewJSStreamNotFoundError()
	}
	if err := checkOwnsTopic(img, t); err != nil {
		return server.NewJSStreamDeleteError(err)
	}
	deletion := &message.DeleteTopics{Topics: []message.TopicRef{{ID: t.ID}}, By: "a NATS client"}
	a.asked.ask(c, message.ControllerAt(c.Self().Node), deletion, func(c stage.Context, answer any) {
		if problem := problemOf(answer); problem != nil {
			a.refuse(c, m, server.NewJSStreamDeleteError(problem))
			return
		}
		a.totals.Set(streamID(t.PartitionID(0)), ledger.StreamTotals{}) // it may not have stopped yet
		adviseStream(c, server.JSAdvisoryStreamDeletedPre, tokens[2], server.DeleteEvent)
		a.respond(c, m, &server.JSApiStreamDeleteResponse{ApiResponse: server.ApiResponse{Type: server.JSApiStreamDeleteResponseType}, Success: true})
	})
	return nil
}

// checkOwnsTopic returns why deleting a topic would delete more than one stream.
func checkOwnsTopic(img *image.Image, t *image.Topic) error {
	switch {
	case len(t.Partitions) > 1:
		return fmt.Errorf("the stream is one of %d partitions of the topic %s: purge it, or delete them all with troupe topic delete %[2]s",
			len(t.Partitions), t.Name)
	case isShared(img, t):
		return fmt.Errorf("a Kafka client has made the topic %s: unset its nats.subjects and nats.stream to end the stream, "+
			"or delete its records with troupe topic delete %[1]s", t.Name)
	}
	return nil
}

// streamNames returns the names of all streams that accept a subject; with an empty one, of all
// streams.
func streamNames(img *image.Image, filter string) (names []string) {
	topics := img.Streams()
	if filter != "" {
		topics = slices.Values(img.StreamsTaking(filter))
	}
	for topic := range topics {
		t := img.Topic(topic)
		for i := 0; t != nil && i < len(t.Partitions); i++ {
			names = append(names, config.StreamName(topic, int32(i), len(t.Partitions)))
		}
	}
	return names
}

// gather asks the leaders of streams for their state. then gets the responses in order; nil for a
// stream that did not answer.
func (a *Streams) gather(c stage.Context, names []string, then func(c stage.Context, all []*server.StreamInfo)) {
	all, left := make([]*server.StreamInfo, len(names)), len(names)
	if left == 0 {
		then(c, all)
	}
	for i, name := range names {
		a.askLeader(c, &leaderRequest{stream: name, subject: "$JS.API.STREAM.INFO." + name, then: func(c stage.Context, data []byte, err *server.ApiError) {
			var r server.JSApiStreamInfoResponse
			if err == nil && json.Unmarshal(data, &r) == nil {
				all[i] = r.StreamInfo
			}
			left--
			if left == 0 {
				then(c, all)
			}
		}}, c.Now().Add(gatherTimeout))
	}
}

const gatherTimeout = 2 * time.Second

func (a *Streams) names(c stage.Context, m *message.NATSMessage, img *image.Image) {
	var q server.JSApiStreamNamesRequest
	if err := decode(m.Data, &q); err != nil {
		a.respond(c, m, server.ApiResponse{Type: server.JSApiStreamNamesResponseType, Error: err})
		return
	}
	paged, shown := page(streamNames(img, q.Subject), q.Offset, server.JSApiNamesLimit)
	a.respond(c, m, &server.JSApiStreamNamesResponse{ApiResponse: server.ApiResponse{Type: server.JSApiStreamNamesResponseType}, ApiPaged: paged, Streams: shown})
}

func (a *Streams) list(c stage.Context, m *message.NATSMessage, img *image.Image) {
	var q server.JSApiStreamListRequest
	r := &server.JSApiStreamListResponse{ApiResponse: server.ApiResponse{Type: server.JSApiStreamListResponseType}, Streams: []*server.StreamInfo{}}
	if err := decode(m.Data, &q); err != nil {
		a.respond(c, m, server.ApiResponse{Type: r.Type, Error: err})
		return
	}
	paged, shown := page(streamNames(img, q.Subject), q.Offset, server.JSApiListLimit)
	r.ApiPaged = paged
	a.gather(c, shown, func(c stage.Context, all []*server.StreamInfo) {
		for i, one := range all {
			if one == nil {
				r.Missing = append(r.Missing, shown[i])
			} else {
				r.Streams = append(r.Streams, one)
			}
		}
		a.respond(c, m, r)
	})
}
