package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/level"
	"github.com/troupe-broker/troupe/internal/client/tagged"
	"github.com/troupe-broker/troupe/internal/format/ssl"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// requestTimeout bounds a request to either cluster.
const requestTimeout = 10 * time.Second

// cluster is a client of the source or of this cluster. Any goroutine can use it.
type cluster struct {
	// kafka is nil if the properties are wrong, and err is why.
	kafka *kgo.Client
	err   error
	// id is the one that the cluster must have; empty: any.
	id string
	// listsShares: groups includes the share groups. Members here move none, since a copy gives them
	// no record.
	listsShares bool
	// lacksLevel is set for a source until it has reported a feature level that is high enough.
	lacksLevel atomic.Bool
}

func clientOptions() []kgo.Opt {
	return []kgo.Opt{kgo.ClientID("troupe-mirror"), kgo.DisableClientMetrics(), kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.RetryTimeout(2 * time.Second), kgo.RetryBackoffFn(func(n int) time.Duration { return min(time.Duration(n)*25*time.Millisecond, time.Second) })}
}

func (n *Node) connect() *cluster {
	kafka, err := kgo.NewClient(append(clientOptions(), kgo.SeedBrokers(n.Seed), kgo.Dialer(n.Dial))...)
	if err != nil {
		panic(err) // the options are valid
	}
	return &cluster{kafka: kafka}
}

// connectSource returns a client whose describe fails if the properties are wrong.
func (n *Node) connectSource(properties map[string]string, id string) *cluster {
	c := &cluster{id: id}
	c.lacksLevel.Store(true)
	var options []kgo.Opt
	options, c.err = n.sourceLogin(properties)
	if c.err == nil {
		options = append(options, offsetsByName())
		c.kafka, c.err = kgo.NewClient(ssl.KafkaOptions(options, append(clientOptions(), n.SourceOptions...))...)
	}
	return c
}

func (c *cluster) close() {
	if c.kafka != nil {
		c.kafka.Close()
	}
}

func (c *cluster) admin() *kadm.Client { return kadm.NewClient(c.kafka) }

// topic is a topic as a cluster's Metadata has it.
type topic struct {
	name string
	id   message.TopicID
	// leaders has -1 for a partition without one, and epochs their leader epochs.
	leaders, epochs []int32
	// operations has a bit for each that the client may do.
	operations int32
	err        error
}

// listing is a cluster's Metadata.
type listing struct {
	cluster string
	// topics are by name, without the internal ones.
	topics map[string]*topic
	// isOutdated: the node that has answered is one of Troupe, and lacks its lease.
	isOutdated bool
}

// reach returns an error unless the right cluster answers. It or describe comes before any other
// request.
func (c *cluster) reach(ctx context.Context) error {
	_, err := c.describe(ctx, false, []string{}...)
	return err
}

// describe returns some topics, or all if names is nil.
func (c *cluster) describe(ctx context.Context, withRights bool, names ...string) (*listing, error) {
	if c.err != nil {
		return nil, c.err
	}
	q := kmsg.NewPtrMetadataRequest()
	q.IncludeTopicAuthorizedOperations = withRights
	if c.listsShares { // only Troupe knows the tag
		q.UnknownTags.Set(protocol.OutdatedTag, nil)
	}
	if names != nil {
		q.Topics = []kmsg.MetadataRequestTopic{}
	}
	for _, name := range names {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, err := q.RequestWith(ctx, c.kafka)
	if err != nil {
		return nil, err
	}
	l := &listing{cluster: *cmp.Or(r.ClusterID, new("")), topics: make(map[string]*topic, len(r.Topics))}
	if c.id != "" && l.cluster != c.id {
		return nil, fmt.Errorf("its address leads to the cluster %s, and the mirror is of the cluster %s", l.cluster, c.id)
	}
	if err := c.checkLevel(ctx); err != nil {
		return nil, err
	}
	_, l.isOutdated = protocol.Field(&r.UnknownTags, protocol.OutdatedTag)
	for _, t := range r.Topics {
		if t.Topic == nil || t.IsInternal {
			continue
		}
		one := &topic{name: *t.Topic, id: t.TopicID, operations: t.AuthorizedOperations, err: kerr.ErrorForCode(t.ErrorCode)}
		slices.SortFunc(t.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int { return cmp.Compare(a.Partition, b.Partition) })
		for _, p := range t.Partitions {
			one.leaders = append(one.leaders, p.Leader)
			one.epochs = append(one.epochs, p.LeaderEpoch)
		}
		l.topics[one.name] = one
	}
	return l, nil
}

// checkLevel refuses a source that is too old. After any other error, the next call asks again.
func (c *cluster) checkLevel(ctx context.Context) error {
	if !c.lacksLevel.Load() {
		return nil
	}
	_, err := level.Of(ctx, c.kafka)
	if errors.Is(err, level.ErrTooOld) {
		return err
	}
	c.lacksLevel.Store(err != nil)
	return nil
}

// partition names one by its topic's name, which is the same in both clusters.
type partition struct {
	topic string
	index int32
}

func (p partition) String() string { return fmt.Sprintf("%s/%d", p.topic, p.index) }

func partitionsOf(topics ...*topic) (all []partition) {
	for _, t := range topics {
		for i := range t.leaders {
			all = append(all, partition{t.name, int32(i)})
		}
	}
	return all
}

// bound is an offset of a log that ListOffsets finds.
type bound int

const (
	logStart bound = iota
	highWatermark
	lastStable
)

// offsets returns a bound of partitions. It lacks those with an error, and returns the first.
func (c *cluster) offsets(ctx context.Context, of bound, partitions []partition) (map[partition]int64, error) {
	const earliest, latest = -2, -1
	q, found := kmsg.NewPtrListOffsetsRequest(), make(map[partition]int64, len(partitions))
	if len(partitions) == 0 {
		return found, nil
	}
	if of == lastStable {
		q.IsolationLevel = 1
	}
	for i, p := range partitions {
		if i == 0 || p.topic != partitions[i-1].topic {
			q.Topics = append(q.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.topic})
		}
		one, t := kmsg.NewListOffsetsRequestTopicPartition(), &q.Topics[len(q.Topics)-1]
		one.Partition = p.index
		one.Timestamp = latest
		if of == logStart {
			one.Timestamp = earliest
		}
		t.Partitions = append(t.Partitions, one)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var failure error
	for _, shard := range c.kafka.RequestSharded(ctx, q) {
		if shard.Err != nil {
			failure = cmp.Or(failure, shard.Err)
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				at := partition{t.Topic, p.Partition}
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					failure = cmp.Or(failure, fmt.Errorf("%s: %w", at, err))
				} else if p.Offset >= 0 {
					found[at] = p.Offset
				}
			}
		}
	}
	if len(found) < len(partitions) {
		return found, cmp.Or(failure, error(kerr.OffsetNotAvailable))
	}
	return found, nil
}

// errNoMirroring is the error of a broker that does not know the steps of a mirror.
var errNoMirroring = errors.New("the broker is not Troupe")

// step sends a query to a node. The reply has Leader also after a refusal.
func step(ctx context.Context, to kmsg.Requestor, query mirroring.Query) (reply mirroring.Reply, err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*requestTimeout)
	defer cancel()
	field := tagged.Field{Tag: protocol.MirroringTag, Unsupported: errNoMirroring}
	if err := field.Ask(ctx, to, query, &reply); isUnsupported(err) {
		return reply, errNoMirroring
	} else if err != nil {
		return reply, err
	}
	return reply, problemError(reply.Problem)
}

// problemError returns nil for a problem without a code.
func problemError(p message.Problem) error { return fault.OfResponse(int16(p.Code), &p.Message) }

// decide sends a query with count items to the controller through this node, and returns the
// problem of each.
func (c *cluster) decide(ctx context.Context, query mirroring.Query, count int) ([]message.Problem, error) {
	reply, err := step(ctx, c.kafka.SeedBrokers()[0], query)
	if err == nil && len(reply.Problems) != count {
		err = errors.New("the controller has not answered for each item")
	}
	return reply.Problems, err
}

func (c *cluster) decideOne(ctx context.Context, query mirroring.Query) error {
	problems, err := c.decide(ctx, query, 1)
	if err != nil {
		return err
	}
	return problemError(problems[0])
}

// partitionsPerChange is the number from which on a request to the controller takes no more topics.
const partitionsPerChange = 2000

// alterTopics has the controller change topics of a mirror, and returns the problem of each.
func (c *cluster) alterTopics(ctx context.Context, d *definition, changes []message.MirrorTopicChange) (all []message.Problem, err error) {
	for len(changes) > 0 {
		n := 1
		for size := len(changes[0].Partitions); n < min(len(changes), partitionsPerChange) && size+len(changes[n].Partitions) <= partitionsPerChange; n++ {
			size += len(changes[n].Partitions)
		}
		problems, err := c.decide(ctx, mirroring.Query{Topics: &message.AlterMirrorTopics{Mirror: d.name, MirrorID: d.id, Topics: changes[:n]}}, n)
		if err != nil {
			return nil, err
		}
		all = append(all, problems...)
		changes = changes[n:]
	}
	return all, nil
}

// isRefusal reports whether a problem lasts until somebody acts.
func isRefusal(p message.Problem) bool {
	switch p.Code {
	case message.OK, message.InvalidUpdateVersion, message.TopicAlreadyExists, message.BrokerNotAvailable, message.FencedLeaderEpoch:
		return false
	}
	return !kerr.IsRetriable(kerr.ErrorForCode(int16(p.Code)))
}
