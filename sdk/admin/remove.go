package admin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// RemoveOptions are the options of [Client.RemoveNode].
type RemoveOptions struct {
	// Force removes a node that has replicas. Its partitions lack them from then on.
	Force bool
}

// RemoveNode takes a stopped node out of the cluster. It returns [ErrNodeNotFenced] until the
// controller has noticed that the node is down, and [ErrNodeHasReplicas] until it is drained.
func (c *Client) RemoveNode(ctx context.Context, node int32, options RemoveOptions) error {
	_, m, err := c.describeForChange(ctx, node)
	switch {
	case err != nil:
		return err
	case m.State == Alive && describeClusterAt(ctx, c.kafka, m.Address) == nil:
		return refuse(ErrNodeNotFenced,
			"node %d does not answer, but is not fenced yet: if it is stopped, try again after broker.session.timeout.ms", node)
	case m.State == Alive:
		return refuse(ErrNodeNotFenced, "node %d takes part in the cluster: stop it before you remove it", node)
	case m.Replicas > 0 && !options.Force:
		return refuse(ErrNodeHasReplicas, "node %d has replicas of %d partitions", node, m.Replicas)
	}
	q := kmsg.NewPtrUnregisterBrokerRequest()
	q.BrokerID = node
	r, err := q.RequestWith(ctx, c.kafka)
	if err != nil {
		return err
	}
	return responseError(r.ErrorCode, r.ErrorMessage)
}
