package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/panics"
)

// SurveyOptions choose what [Client.Survey] loads beside the metadata of topics.
type SurveyOptions struct {
	// Topics are the topics to load; none: all. Groups and their lags then count only for these.
	Topics []string
	// Offsets loads the start and the end of every partition.
	Offsets bool
	// Sizes loads sizes and moves, if the user may describe the cluster.
	Sizes bool
	// Tiers loads the bytes of tiered topics in both tiers, with the same right.
	Tiers bool
	// Groups loads the groups with their members, and their lags in records.
	Groups bool
	// Group, if it is not empty, is the only group to load.
	Group string
}

// Survey is what a user may see of a cluster's topics and groups at one moment. Its methods are not
// safe for concurrent use.
type Survey struct {
	Topics []*Topic // by name
	Groups []*Group // by name
	Nodes  []int32  // that are not fenced, by ID
	// Rights are the user's on the cluster. They are known if the options ask for sizes.
	Rights Rights
	// Silent has the nodes that have not answered. Their partitions have no offsets.
	Silent map[int32]error
	// GroupsErr is why groups may be missing.
	GroupsErr error

	kafka  *kgo.Client
	from   *kgo.Broker // has sent the metadata
	byName map[string]*Topic
	byID   map[[16]byte]*Topic
	mu     sync.Mutex // guards all fields while nodes are asked at once
}

// Rights are the operations that a user may do on a resource.
type Rights struct{ denied int32 }

// rightsOf converts a broker's bit field, which is negative if it reports no rights.
func rightsOf(allowed int32) Rights {
	if allowed < 0 {
		return Rights{}
	}
	return Rights{^allowed}
}

// Allow reports whether an operation is allowed, or the broker has not reported any rights.
func (r Rights) Allow(operation kmsg.ACLOperation) bool { return r.denied&(1<<operation) == 0 }

// Survey lists topics and groups with a few requests to each node, however many there are. It uses
// no cached metadata and creates nothing. A node that does not answer delays it by two seconds.
func (c *Client) Survey(ctx context.Context, o SurveyOptions) (*Survey, error) {
	s := &Survey{kafka: c.kafka, Silent: map[int32]error{}}
	if err := s.loadTopics(ctx, o.Topics); err != nil {
		return nil, fmt.Errorf("ask for the topics: %w", err)
	}
	if o.Sizes {
		s.loadRights(ctx)
	}
	hasSizes := o.Sizes && s.Rights.Allow(kmsg.ACLOperationDescribe)
	var moves panics.Group // they come from the controller, which may be the silent node
	if hasSizes {
		moves.Go(func() { s.loadMoves(ctx) })
	}
	s.eachNode(func(node int32) {
		if o.Groups || o.Group != "" {
			s.loadGroups(ctx, node, o)
		}
		if hasSizes {
			s.loadSizes(ctx, node, len(o.Topics) == 0)
		}
		if o.Tiers {
			s.loadTiers(ctx, node, o.Topics)
		}
	})
	moves.Wait()
	// The ends are newer than the committed offsets, so that no group seems to be beyond them.
	s.loadOffsets(ctx, o.Offsets)
	s.finishGroups()
	return s, ctx.Err()
}

// Topic returns a topic, nil if the survey lacks it.
func (s *Survey) Topic(name string) *Topic { return s.byName[name] }

// SilentNodes returns the keys of Silent in order.
func (s *Survey) SilentNodes() []int32 { return slices.Sorted(maps.Keys(s.Silent)) }

// eachNode calls do for all nodes at once, and waits.
func (s *Survey) eachNode(do func(node int32)) {
	var all panics.Group
	for _, node := range s.Nodes {
		all.Go(func() { do(node) })
	}
	all.Wait()
}

// surveyedNode sends requests to a node until it has failed to answer one.
type surveyedNode struct {
	survey *Survey
	id     int32
}

func (n surveyedNode) Request(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	s := n.survey
	s.mu.Lock()
	err := s.Silent[n.id]
	s.mu.Unlock()
	if err != nil {
		return nil, err
	}
	limited, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	broker := s.kafka.Broker(int(n.id))
	response, err := broker.Request(limited, q)
	if err != nil && limited.Err() == nil { // the connection may be one from before a restart
		response, err = broker.Request(limited, q)
	}
	if err != nil {
		err = fmt.Errorf("node %d does not answer: %w", n.id, err)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.Silent[n.id] = err
	}
	return response, err
}

// secondNodeDelay is how long the client's own choice of a node has before others are asked.
const secondNodeDelay = 500 * time.Millisecond

// requestMetadata returns the first response of any node. It renews the client's cache too.
func (s *Survey) requestMetadata(ctx context.Context, q kmsg.MetadataRequest) (*kmsg.MetadataResponse, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		from     *kgo.Broker
		response kmsg.Response
		err      error
	}
	answers, first, second := make(chan answer, 2), q, q
	go func() {
		shard := requestOneShard(ctx, s.kafka, &first)
		answers <- answer{s.kafka.Broker(int(shard.Meta.NodeID)), shard.Resp, shard.Err}
	}()
	defer time.AfterFunc(secondNodeDelay, func() {
		a, err := panics.Get(func() (a answer, err error) {
			a.from, _, err = NewClient(s.kafka).promptNode(ctx)
			if err == nil {
				a.response, err = a.from.Request(ctx, &second)
			}
			return a, err
		})
		if err == nil {
			answers <- a
		}
	}).Stop()
	select {
	case <-ctx.Done(): // the client ignores it while it waits for the first response on a connection
		return nil, ctx.Err()
	case a := <-answers:
		s.from = a.from
		response, _ := a.response.(*kmsg.MetadataResponse)
		return response, a.err
	}
}

// requestOneShard sends a request that goes to one node. A panic becomes the shard's error.
func requestOneShard(ctx context.Context, client *kgo.Client, q kmsg.Request) kgo.ResponseShard {
	shard, err := panics.Get(func() (kgo.ResponseShard, error) { return client.RequestSharded(ctx, q)[0], nil })
	if err != nil {
		shard.Err = err
	}
	return shard
}

// loadRights leaves the rights unknown if the node does not report them.
func (s *Survey) loadRights(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	q := kmsg.NewPtrDescribeClusterRequest()
	q.IncludeClusterAuthorizedOperations = true
	if r, err := q.RequestWith(ctx, s.from); err == nil && r.ErrorCode == 0 {
		s.Rights = rightsOf(r.ClusterAuthorizedOperations)
	}
}
