package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// nodeTimeout is how long a node may take to answer before it counts as unreachable.
const nodeTimeout = 2 * time.Second

// describeClusterAt asks the node at an address; nil if it does not answer. It uses a client of its
// own, which does not first ask other nodes for metadata.
func describeClusterAt(ctx context.Context, like *kgo.Client, address string) *kmsg.DescribeClusterResponse {
	client, err := kgo.NewClient(append(slices.Clone(like.Opts()), kgo.SeedBrokers(address))...)
	if err != nil {
		return nil
	}
	defer client.Close()
	_, r := firstToAnswer(ctx, client.SeedBrokers())
	return r
}

// firstToAnswer asks brokers at once, and returns the first that answers; nil if none does.
func firstToAnswer(ctx context.Context, brokers []*kgo.Broker) (*kgo.Broker, *kmsg.DescribeClusterResponse) {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	type answer struct {
		from     *kgo.Broker
		response *kmsg.DescribeClusterResponse
		err      error
	}
	answers := make(chan answer, len(brokers))
	for _, b := range brokers {
		go func() {
			r, err := describeClusterRequest().RequestWith(ctx, b)
			answers <- answer{b, r, err}
		}()
	}
	for range brokers {
		if a := <-answers; a.err == nil {
			return a.from, a.response
		}
	}
	return nil, nil
}

// chooseNode returns a node that answers, with its response. All requests for one picture of the
// cluster go there: the client's own choice can be a silent node that no controller has fenced.
func chooseNode(ctx context.Context, client *kgo.Client) (kmsg.Requestor, *kmsg.DescribeClusterResponse, error) {
	if seed, r := firstToAnswer(ctx, client.SeedBrokers()); seed != nil {
		return seed, r, nil
	}
	r, err := describeClusterRequest().RequestWith(ctx, client)
	return client, r, err
}

// findUnreachable asks each node that the metadata has as alive. Only a controller fences nodes, so
// without one the metadata is as old as the last.
func (p *clusterState) findUnreachable(ctx context.Context, client *kgo.Client) {
	var asked sync.WaitGroup
	for i := range p.Nodes {
		if m := &p.Nodes[i]; m.State == alive {
			asked.Go(func() {
				if describeClusterAt(ctx, client, m.Address) == nil {
					m.State = unreachable
				}
			})
		}
	}
	asked.Wait()
	voters := p.nodesWhere(func(m *nodeState) bool { return m.Role == voter })
	missing := p.nodesWhere(func(m *nodeState) bool { return m.Role == voter && m.State != alive })
	if len(missing) > 0 && 2*len(missing) >= len(voters) {
		p.NoMajority = fmt.Sprintf("%d of %d voters are missing: %s", len(missing), len(voters), nodeNames(missing))
	}
}

// requireMajority returns an error if the metadata quorum has no majority.
func (p *clusterState) requireMajority() error {
	if p.NoMajority == "" {
		return nil
	}
	return fmt.Errorf("the metadata quorum has no majority (%s), so the metadata is out of date and cannot change: "+
		"start the missing nodes; if they are lost, see docs/restore.md", p.NoMajority)
}

// explainSilence adds to a timeout that the node may be waiting for others. It accepts connections
// meanwhile, but cannot authenticate clients without the metadata.
func explainSilence(err error) error {
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
		return fmt.Errorf("%w\nA node that is starting answers only when a majority of the metadata quorum is there: "+
			"its /readyz and its log name the missing nodes", err)
	}
	return err
}

// describeWorkingCluster is describeCluster for commands that change the metadata.
func describeWorkingCluster(ctx context.Context, client *kgo.Client) (*clusterState, error) {
	state, err := describeCluster(ctx, client)
	if err == nil {
		err = state.requireMajority()
	}
	return state, err
}

func (p *clusterState) nodesWhere(is func(*nodeState) bool) (nodes []int32) {
	for i := range p.Nodes {
		if is(&p.Nodes[i]) {
			nodes = append(nodes, p.Nodes[i].Node)
		}
	}
	return nodes
}

func nodeNames(nodes []int32) string {
	ids := make([]message.NodeID, len(nodes))
	for i, n := range nodes {
		ids[i] = message.NodeID(n)
	}
	return image.NodeNames(ids)
}
