package admin

import (
	"context"
	"errors"
	"time"

	"github.com/troupe-broker/troupe/sdk/vitals"
)

// ErrNotReported is the error for Kafka, which reports no vitals and no
// history.
var ErrNotReported = errors.New("the node does not report this")

// NodeVitals is what a node reports about itself.
type NodeVitals struct {
	ID      int32  `json:"node"`
	Address string `json:"address"`
	Rack    string `json:"rack"`
	Fenced  bool   `json:"fenced"`
	// Err is why the rest is empty: the node does not answer, another one answers at its address, the
	// user lacks the right (kerr.ClusterAuthorizationFailed), or [ErrNotReported].
	Err error `json:"-"`

	// Clock is the node's time. Skew is how far that is ahead of this program's, give or take half of
	// RoundTrip.
	Clock     time.Time     `json:"clock"`
	Skew      time.Duration `json:"skew"`
	RoundTrip time.Duration `json:"round_trip"`
	vitals.Report
}

// Vitals asks all nodes at once for their state, and returns them by ID. Each has two seconds. It
// needs DESCRIBE on the cluster, and no majority. The error is set only if no node answers.
func (c *Client) Vitals(ctx context.Context) ([]NodeVitals, error) {
	replies, err := c.askNodes(ctx, vitals.Query{Report: true})
	if err != nil {
		return nil, err
	}
	all := make([]NodeVitals, len(replies))
	for i, r := range replies {
		v := NodeVitals{ID: r.node.NodeID, Address: r.address(), Rack: stringOrEmpty(r.node.Rack), Fenced: r.node.IsFenced, Err: r.err}
		if r.err == nil {
			v.Err = v.setReport(&r)
		}
		all[i] = v
	}
	return all, nil
}

func (v *NodeVitals) setReport(r *nodeReply) error {
	if r.Report == nil {
		return ErrNotReported
	}
	v.Clock = r.Clock
	v.Skew = r.skew
	v.RoundTrip = r.roundTrip
	v.Report = *r.Report
	return nil
}
