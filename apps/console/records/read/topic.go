package read

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/panics"
)

// ErrRecreated is the error for a topic that was deleted and created again.
var ErrRecreated = errors.New("the topic was deleted and created again")

// Source names the records to read.
type Source struct {
	Principal string
	// Kafka has the rights. Records arrive on other connections, which end with the reader.
	Kafka *kgo.Client
	Topic string
	// Selects chooses partitions; nil: all.
	Selects func(partition int32) bool
	// Uncommitted includes the records of aborted and open transactions, and those after open ones.
	Uncommitted bool
	// Mask returns what the user may see of a record. No other bytes leave this package.
	Mask func(*Record) *Record
}

// Topic is an open topic, for one goroutine.
type Topic struct {
	Source
	// Count is the number of all partitions, and Partitions has the selected ones in order.
	Count      int
	Partitions []*Partition
	// MayWrite is false if the broker reports that the user may not produce.
	MayWrite bool
	// Unread has the first batches that could not be read, and UnreadCount counts all.
	Unread      []Unread
	UnreadCount int
	// HasTransactions is set once a batch of a transaction has been read.
	HasTransactions bool

	id        [16]byte
	limits    *Limits
	user      *user
	addresses map[int32]string
	clients   map[connection]*kgo.Client
	// pinned releases the memory of a large record that Get has returned.
	pinned   func()
	isPinned bool
}

// Partition is a partition with its offsets.
type Partition struct {
	ID, Leader int32
	// Stable is the last stable offset, and End the high watermark.
	Start, Stable, End int64
	// Err is set while the partition cannot be read.
	Err error
}

// Unread is a batch that is damaged or too large.
type Unread struct {
	Partition   int32
	First, Last int64
	Err         error
}

func (u Unread) String() string {
	return fmt.Sprintf("partition %d, offsets %d to %d: %v", u.Partition, u.First, u.Last, u.Err)
}

// connection identifies a client that speaks to one node, so that no other node can stall it.
type connection struct {
	address string
	large   bool
}

// Open loads the partitions of a topic with their offsets. Close must follow.
func (l *Limits) Open(ctx context.Context, source Source) (*Topic, error) {
	u, err := l.admit(source.Principal)
	if err != nil {
		return nil, err
	}
	t := &Topic{Source: source, limits: l, user: u, clients: map[connection]*kgo.Client{}, pinned: func() {}}
	if err := t.Refresh(ctx); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// Close ends the topic's connections.
func (t *Topic) Close() {
	for _, client := range t.clients {
		client.Close()
	}
	t.pinned()
	t.limits.leave(t.Principal)
}

// end returns the offset before which a partition is read.
func (t *Topic) end(p *Partition) int64 {
	if t.Uncommitted {
		return p.End
	}
	return p.Stable
}

func (t *Topic) broker(node int32, large bool) (*kgo.Broker, error) {
	c := connection{t.addresses[node], large}
	if t.clients[c] == nil {
		limit := int32(usualBytesMax)
		if large {
			limit = int32(t.limits.largeBytesMax)
		}
		client, err := kgo.NewClient(slices.Concat(t.Kafka.Opts(), []kgo.Opt{kgo.SeedBrokers(c.address), kgo.DisableClientMetrics(),
			kgo.FetchMaxBytes(fetchBytes), kgo.BrokerMaxReadBytes(limit)})...)
		if err != nil {
			return nil, err
		}
		t.clients[c] = client
	}
	return t.clients[c].SeedBrokers()[0], nil
}

// Refresh loads leaders and offsets again, and tries the partitions that have failed.
func (t *Topic) Refresh(ctx context.Context) error { return t.refresh(ctx, true) }

func (t *Topic) refresh(ctx context.Context, retryFailed bool) error {
	described, err := Describe(ctx, t.Kafka, t.Topic)
	if err != nil {
		return err
	}
	if t.Count > 0 && (described.ID != t.id || len(described.Leaders) < t.Count) {
		return ErrRecreated
	}
	for id := int32(t.Count); int(id) < len(described.Leaders); id++ {
		if t.Selects == nil || t.Selects(id) {
			t.Partitions = append(t.Partitions, &Partition{ID: id})
		}
	}
	t.id = described.ID
	t.Count = len(described.Leaders)
	t.MayWrite = described.MayWrite
	t.addresses = described.addresses
	for _, p := range t.Partitions {
		if p.Err != nil && !retryFailed {
			continue
		}
		p.Leader = described.Leaders[p.ID]
		p.Err = nil
		if t.addresses[p.Leader] == "" {
			p.Err = errors.New("there is no leader")
		}
	}
	// In this order no offset is above the next one.
	return t.list(ctx, listing{earliest, readUncommitted, func(p *Partition, offset int64) { p.Start = offset }},
		listing{latest, readCommitted, func(p *Partition, offset int64) { p.Stable = max(offset, p.Start) }},
		listing{latest, readUncommitted, func(p *Partition, offset int64) { p.End = max(offset, p.Stable) }})
}

// Description is the metadata of a topic.
type Description struct {
	// Leaders has a node for each partition, or -1.
	Leaders  []int32
	MayWrite bool
	// ID differs between topics that have had the same name.
	ID [16]byte

	addresses map[int32]string
}

// Describe returns the current metadata of a topic, and does not create it.
func Describe(ctx context.Context, client *kgo.Client, topic string) (d Description, err error) {
	response, err := requestMetadata(ctx, client, topic)
	if err != nil {
		return d, err
	}
	if len(response.Topics) != 1 {
		return d, kerr.UnknownTopicOrPartition
	}
	described := response.Topics[0]
	if err := kerr.ErrorForCode(described.ErrorCode); err != nil {
		return d, fmt.Errorf("topic %s: %w", topic, err)
	}
	rights := described.AuthorizedOperations
	d = Description{Leaders: make([]int32, len(described.Partitions)), ID: described.TopicID, addresses: map[int32]string{},
		MayWrite: !described.IsInternal && (rights == math.MinInt32 || rights&(1<<kmsg.ACLOperationWrite) != 0)}
	for _, p := range described.Partitions {
		if p.Partition >= 0 && int(p.Partition) < len(d.Leaders) {
			d.Leaders[p.Partition] = p.Leader
		}
	}
	for _, b := range response.Brokers {
		d.addresses[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	return d, nil
}

// hedgeDelay is how long one node may take for metadata before the others get the request too.
const hedgeDelay = 300 * time.Millisecond

func requestMetadata(ctx context.Context, client *kgo.Client, topic string) (*kmsg.MetadataResponse, error) {
	type result struct {
		response *kmsg.MetadataResponse
		err      error
	}
	others := client.DiscoveredBrokers()
	results := make(chan result, 1+len(others))
	request := func(to kmsg.Requestor) {
		// Cancelling would close a connection that other pages use.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), fetchTimeout)
		defer cancel()
		r := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}, IncludeTopicAuthorizedOperations: true}
		response, err := panics.Get(func() (*kmsg.MetadataResponse, error) { return r.RequestWith(ctx, to) })
		results <- result{response, err}
	}
	go request(client)
	for waiting, hedge := 1, time.After(hedgeDelay); ; {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-hedge:
			waiting += len(others)
			for _, b := range others {
				go request(b)
			}
		case r := <-results:
			waiting--
			if r.err == nil || waiting == 0 {
				return r.response, r.err
			}
		}
	}
}
