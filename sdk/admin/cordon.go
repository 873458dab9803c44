package admin

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// cordonedDirs is the setting of a node that keeps new replicas away from it.
const cordonedDirs = "cordoned.log.dirs"

// cordon sets whether a node gets new replicas (KIP-1066). The request goes to another node if one
// is alive, because the node itself may be down.
func cordon(ctx context.Context, client *kgo.Client, p *Cluster, id int32, on bool) error {
	m, through := p.Node(id), int32(-1)
	for _, n := range p.Nodes {
		if n.State == Alive && (through < 0 || n.ID != id) {
			through = n.ID
		}
	}
	// Cordoned is also false for a node that has responded late, so only true can spare the request.
	if m.State == Gone || (on && m.Cordoned) {
		return nil
	}
	var dirs *string
	if on {
		dirs = new("*")
	}
	resp, err := client.Broker(int(through)).RetriableRequest(ctx, changeRequest(strconv.Itoa(int(id)), cordonedDirs, dirs))
	if err != nil {
		return fmt.Errorf("set whether node %d gets new replicas: %w", id, err)
	}
	for _, r := range resp.(*kmsg.IncrementalAlterConfigsResponse).Resources {
		if err := responseError(r.ErrorCode, r.ErrorMessage); err != nil {
			return fmt.Errorf("set whether node %d gets new replicas: %w", id, err)
		}
	}
	return nil
}

// cordonTimeout is how long the nodes may take to answer whether they are cordoned. A node that has
// just died should not delay the caller for longer.
const cordonTimeout = time.Second

// loadCordoned asks every node that is alive whether it gets new replicas. For a node that does not
// answer it is unknown; the controller would refuse to place a replica there.
func (p *Cluster) loadCordoned(ctx context.Context, client *kgo.Client) {
	var alive []string
	for _, m := range p.Nodes {
		if m.State == Alive {
			alive = append(alive, strconv.Itoa(int(m.ID)))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, cordonTimeout)
	defer cancel()
	// A request to a frozen node outlasts its context while the client connects.
	answers := make(chan kgo.ResponseShard, len(alive))
	for _, node := range alive {
		q := settingsRequest(kmsg.ConfigResourceTypeBroker, []string{node}, cordonedDirs)
		go func() { answers <- requestOneShard(ctx, client, q) }()
	}
	for range alive {
		var shard kgo.ResponseShard
		select {
		case <-ctx.Done():
			return
		case shard = <-answers:
		}
		if shard.Err != nil {
			continue
		}
		for _, r := range shard.Resp.(*kmsg.DescribeConfigsResponse).Resources {
			id, _ := strconv.ParseInt(r.ResourceName, 10, 32)
			for _, c := range r.Configs {
				if m := p.Node(int32(id)); m != nil && c.Source == kmsg.ConfigSourceDynamicBrokerConfig && stringOrEmpty(c.Value) != "" {
					m.Cordoned = true
				}
			}
		}
	}
}
