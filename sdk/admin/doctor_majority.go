package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

// missesMajority reports whether half of the voters are missing, or half of the nodes if their
// roles are unknown.
func (f *clusterFacts) missesMajority() bool {
	voters, present := f.countVoters()
	if voters == 0 {
		voters, present = len(f.Nodes), len(f.nodesWhere(func(m Node) bool { return !f.isMissing(m.ID) }))
	}
	return 2*present <= voters
}

// awaitLostController returns the state of the cluster once it has no controller; nil if it keeps
// one. A node needs a moment to notice that the others are gone. If it does not, they are out of
// reach only for this client.
func (c *Client) awaitLostController(ctx context.Context) *Cluster {
	// A description without a controller waits for frozen nodes, so it may outlast the deadline.
	ctx, cancel := context.WithTimeout(ctx, 2*stepTimeout)
	defer cancel()
	for deadline := time.Now().Add(answerTimeout); ; {
		p, err := c.DescribeCluster(ctx)
		if err == nil && ctx.Err() == nil && p.Controller < 0 {
			return p
		}
		if time.Now().After(deadline) || !delay.For(ctx, electionPause/4) {
			return nil
		}
	}
}

// inferLostMajority sets the cause if the quorum could not be described in time, and half of the
// nodes are missing. A node waits for a frozen controller until it has noticed the loss.
func (f *clusterFacts) inferLostMajority() {
	missing := f.nodesWhere(func(m Node) bool { return f.isMissing(m.ID) })
	if errors.Is(f.quorumErr, context.DeadlineExceeded) && 2*len(missing) >= len(f.Nodes) {
		f.NoMajority = fmt.Sprintf("%d of %d nodes are missing, and the controller does not answer", len(missing), len(f.Nodes))
		f.Controller = -1
		f.quorumErr = nil
	}
}
