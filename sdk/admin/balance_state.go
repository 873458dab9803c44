package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Settings of a balance. The last two are its throttle on one node. They have nothing to do with
// the throttles of KIP-73, which belong to operators. They also show whose a move is, so a balance
// needs no other stored state.
const (
	autoBalanceSetting     = "auto.balance.enable"
	balanceIntervalSetting = "auto.balance.interval.ms"
	balanceThrottleSetting = "balance.max.bytes.per.second"
	preferredRacksSetting  = "preferred.racks"
	throttledSetting       = "balance.throttled.replicas"
	throttledRateSetting   = "balance.throttled.rate"
)

// balanceState is the cluster with the settings of a balance.
type balanceState struct {
	*Cluster
	// isAutomatic, interval and throttle are the controller's settings.
	isAutomatic bool
	interval    time.Duration
	throttle    int64
	// ranks has the place of each node in the controller's preferred.racks; nil without that setting.
	ranks map[int32]int
	// throttles has an entry for each node that is alive.
	throttles map[int32]nodeThrottle
}

// nodeThrottle is the throttle of a balance on one node.
type nodeThrottle struct {
	partitions []string // sorted names; none: there is no throttle
	rate       int64
}

func (c *Client) describeBalance(ctx context.Context) (*balanceState, error) {
	cluster, err := c.DescribeCluster(ctx)
	if err == nil {
		err = cluster.CheckMajority()
	}
	switch {
	case err != nil:
		return nil, err
	case cluster.Controller < 0:
		return nil, refuse(ErrUnsettled, "there is no controller")
	case cluster.Level == 0:
		return nil, refuse(ErrNotReported, "a balance needs a cluster of Troupe")
	}
	settings, failures := make([]settingMap, len(cluster.Nodes)), make([]error, len(cluster.Nodes))
	var asked panics.Group
	for i, m := range cluster.Nodes {
		if m.State == Alive {
			asked.Go(func() { settings[i], failures[i] = c.describeBalanceSettings(ctx, m.ID) })
		}
	}
	asked.Wait()
	if err := cmp.Or(failures...); err != nil {
		return nil, err
	}
	state := &balanceState{Cluster: cluster, throttles: map[int32]nodeThrottle{}}
	for i, m := range cluster.Nodes {
		if m.State != Alive {
			continue
		}
		names := splitList(settings[i][throttledSetting])
		state.throttles[m.ID] = nodeThrottle{slices.Sorted(slices.Values(names)), settings[i].number(throttledRateSetting, 0)}
		if m.ID == cluster.Controller {
			state.isAutomatic = strings.EqualFold(settings[i][autoBalanceSetting], "true")
			state.interval = time.Duration(min(settings[i].number(balanceIntervalSetting, 0), 1<<40)) * time.Millisecond
			state.throttle = settings[i].number(balanceThrottleSetting, 0)
			state.ranks = cluster.ranksOf(splitList(settings[i][preferredRacksSetting]))
		}
	}
	if state.throttle <= 0 {
		return nil, refuse(ErrUnsettled, "node %d, the controller, is not ready", cluster.Controller)
	}
	return state, nil
}

// splitList returns the items of a setting that is a list.
func splitList(value string) (items []string) {
	for item := range strings.SplitSeq(value, ",") {
		if item := strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// ranksOf returns the rank of each node; nil if no racks are preferred.
func (p *Cluster) ranksOf(preferred protocol.PreferredRacks) map[int32]int {
	if len(preferred) == 0 {
		return nil
	}
	ranks := map[int32]int{}
	for _, m := range p.Nodes {
		ranks[m.ID] = preferred.Rank(m.Rack)
	}
	return ranks
}

// preferredLeader returns the replica that an election prefers: the first in the best rack.
func (state *balanceState) preferredLeader(replicas []int32) int32 {
	return slices.MinFunc(replicas, func(a, b int32) int { return cmp.Compare(state.ranks[a], state.ranks[b]) })
}

// plannedFrom returns the replicas that a plan starts from. A move in progress counts as done. That
// of a rack repair counts as not begun: the plan fixes the racks itself, and its move replaces it.
func (s Partition) plannedFrom() []int32 {
	if s.Repairing {
		return s.originReplicas()
	}
	return s.targetReplicas()
}

func (c *Client) describeBalanceSettings(ctx context.Context, node int32) (settingMap, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	name := strconv.Itoa(int(node))
	settings, err := describeSettings(ctx, c.kafka.Broker(int(node)), kmsg.ConfigResourceTypeBroker, []string{name},
		autoBalanceSetting, balanceIntervalSetting, balanceThrottleSetting, preferredRacksSetting, throttledSetting, throttledRateSetting)
	switch {
	case settings == nil:
		return nil, refuse(ErrUnsettled, "node %d does not answer", node)
	case err != nil:
		return nil, fmt.Errorf("ask for the settings of node %d: %w", node, err)
	}
	return settings[name], nil
}

// setThrottle replaces the throttle of a node.
func (c *Client) setThrottle(ctx context.Context, node int32, t nodeThrottle) error {
	changes := []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: throttledSetting}, {Op: kadm.DeleteConfig, Name: throttledRateSetting}}
	if len(t.partitions) > 0 {
		changes = []kadm.AlterConfig{{Name: throttledSetting, Value: new(strings.Join(t.partitions, ","))},
			{Name: throttledRateSetting, Value: new(strconv.FormatInt(t.rate, 10))}}
	}
	responses, err := c.kadm.AlterBrokerConfigs(ctx, changes, node)
	for _, r := range responses {
		err = cmp.Or(err, fault.WithBrokerMessage(r.Err, r.ErrMessage))
	}
	if err != nil {
		return fmt.Errorf("set the throttle of node %d: %w", node, err)
	}
	return nil
}

// isFit reports whether a node is alive and not on probation.
func (p *Cluster) isFit(id int32) bool { return p.isAlive(id) && p.Node(id).Probation == "" }

// takingReplicas returns the nodes that are alive and not drained.
func (p *Cluster) takingReplicas() (ids []int32) {
	for _, m := range p.Nodes {
		if m.State == Alive && !m.Cordoned {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// partition returns a partition, by its alias if it is deleted; nil if it does not exist.
func (p *Cluster) partition(key partitionRef) *Partition {
	among := p.Partitions
	if protocol.IsAlias(key.topic) {
		among = p.deleted
	}
	at, found := slices.BinarySearchFunc(among, key, func(s Partition, key partitionRef) int {
		return cmp.Or(cmp.Compare(s.Topic, key.topic), cmp.Compare(s.Partition, key.index))
	})
	if !found {
		return nil
	}
	return &among[at]
}

// isThrottled reports whether a partition is moving under the throttle of a balance.
func (state *balanceState) isThrottled(s Partition) bool {
	namesIt := func(entry string) bool { return state.names(entry, s) }
	return !s.Repairing && slices.ContainsFunc(s.Adding, func(id int32) bool {
		return slices.ContainsFunc(state.throttles[id].partitions, namesIt)
	})
}

// names reports whether an entry of a throttle stands for a partition. The topic may have been
// deleted or undeleted since the entry was written.
func (state *balanceState) names(entry string, s Partition) bool {
	topic, number, _ := strings.Cut(entry, "/")
	if number != strconv.Itoa(int(s.Partition)) {
		return false
	}
	_, id, isAlias := protocol.SplitAlias(topic)
	name, _, _ := protocol.SplitAlias(s.Topic)
	return topic == s.Topic || topic == name || (isAlias && id == uuidText(state.storedIDs[s.Topic]))
}

// movablePartitions returns the partitions that a plan counts. A deleted one without a leader is
// left to its purge, since it would hold up every balance until then.
func (state *balanceState) movablePartitions() []Partition {
	isLost := func(s Partition) bool { return s.IsDeleted() && s.Leaderless() }
	return slices.DeleteFunc(slices.Clone(state.StoredPartitions()), isLost)
}

// unsettled returns why no move should start; empty if they may. isOwn reports whether a move in
// progress is one of the balance.
func (state *balanceState) unsettled(isOwn func(Partition) bool) string {
	for _, m := range state.Nodes {
		if m.State != Alive && m.Replicas > 0 {
			return fmt.Sprintf("node %d is down", m.ID)
		}
		if m.Probation != "" {
			return fmt.Sprintf("node %d is on probation", m.ID)
		}
	}
	for _, s := range state.movablePartitions() {
		switch {
		case s.Leaderless():
			return s.Name() + " has no leader"
		case s.UnderReplicated():
			return "replicas are out of sync"
		case s.Moving() && !s.Repairing && !isOwn(s):
			return "other moves are in progress"
		}
	}
	return ""
}
