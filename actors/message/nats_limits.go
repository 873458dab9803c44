package message

// These limit the messages of streams. A record of a Kafka client can exceed them, and is then not
// sent to NATS clients.
const (
	// NATSMessageMax is the largest payload with its headers.
	NATSMessageMax = 16 << 20
	// NATSSubjectMax is the longest subject.
	NATSSubjectMax = 250 << 10
)
