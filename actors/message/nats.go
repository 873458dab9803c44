package message

// NATSMessage is a message from a NATS client or for one.
type NATSMessage struct {
	Subject string
	// Reply is the subject to which an answer goes; empty: none is expected.
	Reply string
	// Header is the header block as NATS writes it, from "NATS/1.0" to the empty line; nil: none.
	Header []byte
	Data   []byte
	// Answer is set if this is all that the subject gets. It may overtake other messages.
	Answer bool
}

// NATSDomain is the JetStream domain of the streams for clients of leaf nodes. Other servers do not
// pass on requests without a domain, because they may have JetStream, too.
const NATSDomain = "troupe"

// PublishNATS asks the listener for NATS clients to publish messages, in order. It has no answer:
// NATS does not report who has received a message.
type PublishNATS struct {
	Messages []NATSMessage
	// ToStreams: streams of this node get the messages too, as from a client.
	ToStreams bool
	// Refused is how many requests and publishes were refused, with or without a message about it.
	Refused int
	// Skipped is how many messages of a stream were not sent because they are too large or damaged.
	Skipped int
	// Buffers are of package bufpool. The listener may return them once it has sent these messages
	// and all before, whose bytes are in them.
	Buffers [][]byte
}

// SubscribeNATS asks the listener for NATS clients to send the actor every message whose subject
// matches a filter, as *ReceivedNATS. It replaces the actor's earlier subscriptions. Of the members
// of a queue group, each message goes to one.
type SubscribeNATS struct {
	Subjects []string
	Queue    string // empty: no queue group
	// Published are more filters: the subjects of the actor's topic. If PartitionOf is set, the actor
	// needs only those of their messages for which it returns the actor's partition.
	Published   []string
	PartitionOf func(subject string) int32
}

// NATSPayloadMax is the largest message of a NATS client, with its headers. It has room for a
// response with a stream's largest message in base64.
const NATSPayloadMax = 22 << 20

// AwaitNATS asks the listener for NATS clients to send the actor *SubscribedNATS whenever a client
// subscribes to exactly a subject, until Ended. A SubscribeNATS without subjects ends it, too.
type AwaitNATS struct {
	Subject string
	Ended   bool
}

// SubscribedNATS reports that a client has subscribed to the subject of an AwaitNATS.
type SubscribedNATS struct{ Subject string }

// NATSRulesChanged reports a change of the access rules to the actors with subscriptions.
// NATSInterest may then withhold other deliveries.
type NATSRulesChanged struct{}

// ReceivedNATS has messages for the actor's subscriptions, in order. Its bytes belong to the
// receiver.
type ReceivedNATS struct{ Messages []NATSMessage }

// AwaitReceived is its own answer. The listener for NATS clients learns from it that an actor has
// handled the messages before.
type AwaitReceived struct{}

// AwaitRoom is its own answer. The listener for NATS clients learns from it that a stream has room
// for more messages than it has got so far.
type AwaitRoom struct{}

// NATSDelivery is where messages of a stream are to go.
type NATSDelivery struct {
	Stream, Subject string
	// Exact is set if only subscribers with exactly this subject and Queue count.
	Exact bool
	Queue string
	// Backup is set for all of the stream, and not for a consumer's messages.
	Backup bool
}

// NATSInterest is what the listener for NATS clients publishes.
type NATSInterest interface {
	// Has reports whether any client, at any node, is subscribed to a subject.
	Has(subject string) bool
	// HasSubscriber reports whether a client or another node has subscribed with exactly this filter
	// and queue group. A wildcard that covers the filter does not count.
	HasSubscriber(filter, queue string) bool
	// Withholds reports whether access control keeps a delivery from all of its subscribers.
	Withholds(d NATSDelivery) bool
	// Room returns how many bytes a consumer may deliver to a subject at a time; 0 while its
	// subscriber has not read enough of what was sent before.
	Room(subject string) int
	// QueueBytes returns how many bytes of published messages may wait for the disk on this node.
	QueueBytes() int
	// QueueReserve returns by how many bytes messages without a reply may exceed that. They arrive
	// until their publishers are paused.
	QueueReserve() int
	// Backlogged reports whether so many messages wait in the listener that no more should be read
	// for now.
	Backlogged() bool
}

// StreamRequest is a request of JetStream's API that concerns one stream. The actor at the node of
// a NATS client sends it to the stream's leader. For the account's totals, it asks its peers, each
// of which knows the streams that it leads. StreamResponse answers both.
type StreamRequest struct {
	Subject string // $JS.API.…
	Data    []byte
}

// StreamResponse answers StreamRequest.
type StreamResponse struct {
	// Code is OK, or NotLeaderOrFollower if the stream is not served at that node (yet).
	Code Code
	Data []byte // the response of JetStream's API, in JSON
}

// CloseStream asks a stream to end its clients' requests, because the node stops. StreamClosed
// answers it when the state of its consumers is stored.
type CloseStream struct{}

// StreamClosed answers CloseStream.
type StreamClosed struct{}

// FindNATSRoute asks another node's listener for NATS clients where its peers connect to it.
// NATSRouteFound answers it.
type FindNATSRoute struct{}

// NATSRouteFound answers FindNATSRoute with a "host:port".
type NATSRouteFound struct{ Address string }

func (*FindNATSRoute) fields(*codec)      {}
func (m *NATSRouteFound) fields(c *codec) { c.string(&m.Address) }

// ReadStream asks a stream's leader for messages, for another stream that copies them. StreamRead
// answers it.
type ReadStream struct {
	// From is the first sequence; 0: the stream's first, or the first since Since.
	From    int64
	Since   int64 // milliseconds; 0: no limit
	Filters []string
}

// StreamRead answers ReadStream.
type StreamRead struct {
	Code Code
	// Next is the sequence from which on the sender continues, and Left the number of messages there.
	Next, Left int64
	// Batch has the messages as records; empty: there are none. The key is the subject, and the last
	// header is the sequence.
	Batch []byte
}

func (m *ReadStream) fields(c *codec) {
	number(c, &m.From)
	number(c, &m.Since)
	list(c, &m.Filters, (*codec).string)
}

func (m *StreamRead) fields(c *codec) {
	number(c, &m.Code)
	number(c, &m.Next)
	number(c, &m.Left)
	c.raw(&m.Batch)
}

func (m *StreamRequest) fields(c *codec) {
	c.string(&m.Subject)
	c.raw(&m.Data)
}

func (m *StreamResponse) fields(c *codec) {
	number(c, &m.Code)
	c.raw(&m.Data)
}
