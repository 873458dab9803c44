package admin

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/panics"
)

// nodeTimeout is how long a node may take to answer before it counts as unreachable.
const nodeTimeout = 2 * time.Second

// describeClusterAt asks the node at an address; nil if it does not answer. It uses a client of its
// own, which does not first ask other nodes for metadata.
func describeClusterAt(ctx context.Context, like *kgo.Client, address string) *kmsg.DescribeClusterResponse {
	client, err := openClient(like, kgo.SeedBrokers(address))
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
			r, err := panics.Get(func() (*kmsg.DescribeClusterResponse, error) { return describeClusterRequest().RequestWith(ctx, b) })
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
func (p *Cluster) findUnreachable(ctx context.Context, client *kgo.Client) {
	var asked panics.Group
	for i := range p.Nodes {
		if m := &p.Nodes[i]; m.State == Alive {
			asked.Go(func() {
				if describeClusterAt(ctx, client, m.Address) == nil {
					m.State = Unreachable
				}
			})
		}
	}
	asked.Wait()
	voters := p.namesOfNodes(func(m *Node) bool { return m.Role == Voter })
	missing := p.namesOfNodes(func(m *Node) bool { return m.Role == Voter && m.State != Alive })
	if len(missing) > 0 && 2*len(missing) >= len(voters) {
		p.NoMajority = fmt.Sprintf("%d of %d voters are missing: %s", len(missing), len(voters), strings.Join(missing, ", "))
	}
}

func (p *Cluster) namesOfNodes(is func(*Node) bool) (names []string) {
	for i := range p.Nodes {
		if is(&p.Nodes[i]) {
			names = append(names, fmt.Sprintf("node %d", p.Nodes[i].ID))
		}
	}
	return names
}

// CheckMajority returns [ErrNoMajority] if the metadata quorum has no majority.
func (p *Cluster) CheckMajority() error {
	if p.NoMajority == "" {
		return nil
	}
	return fmt.Errorf("%w (%s), so the metadata is out of date and cannot change", ErrNoMajority, p.NoMajority)
}

// describeForChange returns the state of the cluster and one of its nodes, if the metadata can
// change.
func (c *Client) describeForChange(ctx context.Context, id int32) (*Cluster, *Node, error) {
	state, err := c.DescribeCluster(ctx)
	if err == nil {
		err = state.CheckMajority()
	}
	if err != nil {
		return nil, nil, err
	}
	if node := state.Node(id); node != nil {
		return state, node, nil
	}
	return state, nil, refuse(ErrUnknownNode, "there is no node %d", id)
}
