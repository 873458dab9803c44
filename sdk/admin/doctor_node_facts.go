package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// nodeFacts is what a diagnosis knows from one node.
type nodeFacts struct {
	silence  error // nil: it answers
	settings settingMap
	dirs     []logDir
	sizes    map[partitionRef]int64 // nil: unknown
	vitals   *NodeVitals            // nil: unknown
	skipped  []SkippedCheck
	// reportErr is why vitals is nil.
	reportErr error
}

// sizeOf returns the bytes of a partition on a node; 0 if they are unknown.
func (f *clusterFacts) sizeOf(s Partition, node int32) int64 {
	return f.nodes[node].sizes[s.key()]
}

// unreadiness returns why a node is not ready, unless the cause is other nodes' replicas.
func (n nodeFacts) unreadiness() string {
	if n.vitals == nil || strings.Contains(n.vitals.Unready, "min.insync.replicas") {
		return ""
	}
	return n.vitals.Unready
}

// withConnection calls do with a connection of its own to a node. A request that waits for a bad
// disk would hold up the others on a shared one, and the client's metadata may be out of reach.
func (c *Client) withConnection(ctx context.Context, address string, do func(context.Context, kmsg.Requestor) error) error {
	own, err := openClient(c.kafka, kgo.SeedBrokers(address))
	if err != nil {
		return err
	}
	defer own.Close()
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, own.Close)()
	if err := do(ctx, own.SeedBrokers()[0]); err != nil {
		return cmp.Or(ctx.Err(), err)
	}
	return nil
}

// gatherNodeFacts asks all nodes that are alive at once.
func (c *Client) gatherNodeFacts(ctx context.Context, p *Cluster) map[int32]nodeFacts {
	facts := make([]nodeFacts, len(p.Nodes))
	var asked panics.Group
	for i, m := range p.Nodes {
		if m.State != Alive {
			continue
		}
		asked.Go(func() {
			facts[i].silence = c.withConnection(ctx, m.Address, func(ctx context.Context, to kmsg.Requestor) error {
				return facts[i].load(ctx, to, m.ID)
			})
		})
	}
	asked.Wait()
	byID := map[int32]nodeFacts{}
	for i, m := range p.Nodes {
		byID[m.ID] = facts[i]
	}
	return byID
}

// load asks a node for its settings and directories. It returns an error if the node is silent.
func (n *nodeFacts) load(ctx context.Context, to kmsg.Requestor, id int32) error {
	name := strconv.Itoa(int(id))
	wanted := []string{replicationOf(""), replicationOf(groupStateTopic), replicationOf(txnStateTopic),
		replicationOf(shareStateTopic), "auto.leader.rebalance.enable", "leader.replication.throttled.rate",
		"follower.replication.throttled.rate", lastBackupSetting, preferredRacksSetting, rackRepairSetting}
	settings, err := describeSettings(ctx, to, kmsg.ConfigResourceTypeBroker, []string{name}, wanted...)
	if settings == nil {
		return err
	}
	n.settings = settings[name]
	if err != nil {
		reason := skipReason(err)
		if errors.Is(err, kerr.ClusterAuthorizationFailed) {
			reason = "this user lacks a permission on the cluster (DESCRIBE_CONFIGS)"
		}
		n.skipped = append(n.skipped, SkippedCheck{"replication factors and throttles", reason})
	}
	if err := n.loadDirs(ctx, to); err != nil {
		n.skipped = append(n.skipped, SkippedCheck{"sizes of partitions", skipReason(cmp.Or(ctx.Err(), err))})
	}
	return nil
}

func (n *nodeFacts) loadDirs(ctx context.Context, to kmsg.Requestor) error {
	r, err := logDirsRequest(nil).RequestWith(ctx, to)
	if err != nil {
		return err
	}
	disks, err := disksIn(r)
	n.dirs = disks.dirs
	n.sizes = disks.sizes
	return err
}

// gatherTopicSettings returns the settings of all topics. With an error it may return some. Deleted
// topics have only their minimums of in-sync replicas, as far as those are reported.
func (c *Client) gatherTopicSettings(ctx context.Context, p *Cluster) (map[string]settingMap, error) {
	all, err := c.gatherLiveSettings(ctx, p)
	if len(p.deleted) == 0 || p.Controller < 0 {
		return all, err
	}
	if all == nil {
		all = map[string]settingMap{}
	}
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	// After an error, one replica counts as enough.
	reply, _ := askAboutDeleted(ctx, c.kafka, protocol.DeletedQuery{List: &protocol.DeletedFilter{}})
	for _, t := range reply.Topics {
		if t.Settings != nil {
			all[t.Alias] = t.Settings
		}
	}
	return all, err
}

// gatherLiveSettings asks the first node that answers about the topics that are not deleted.
func (c *Client) gatherLiveSettings(ctx context.Context, p *Cluster) (map[string]settingMap, error) {
	topics := partitionSet(p.Partitions).topics()
	if len(topics) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	from, _, err := c.promptNode(ctx)
	if err != nil {
		return nil, err
	}
	return describeSettings(ctx, from, kmsg.ConfigResourceTypeTopic, topics, "min.insync.replicas", "cleanup.policy", "retention.ms",
		"retention.bytes", "segment.bytes", "segment.ms", "leader.replication.throttled.replicas", "follower.replication.throttled.replicas",
		"remote.storage.enable", "remote.log.copy.disable", "local.retention.ms", "local.retention.bytes",
		"unclean.leader.election.enable", "durability", "flush.messages", minRacksSetting,
		"nats.subjects", "nats.stream", "deletion.protection")
}

// addVitals adds the nodes' reports, and notes the checks for which one is lacking.
func (f *clusterFacts) addVitals(reports []NodeVitals, failure error) {
	if slices.ContainsFunc(reports, func(v NodeVitals) bool { return v.HidesTopics }) {
		f.skipped = append(f.skipped, SkippedCheck{"the partitions of some topics", "this user lacks DESCRIBE on them"})
	}
	for _, m := range f.Nodes {
		n, err := f.nodes[m.ID], cmp.Or(failure, ErrNotReported)
		if at := slices.IndexFunc(reports, func(v NodeVitals) bool { return v.ID == m.ID }); at >= 0 {
			err = reports[at].Err
			if err == nil {
				n.vitals = &reports[at]
			}
		}
		n.reportErr = err
		if n.wrongNode() != nil { // the other facts are that node's too
			n = nodeFacts{reportErr: err}
		}
		const reported = "syncs, damage, clock, certificates and ports"
		hasSpace := slices.ContainsFunc(n.dirs, func(d logDir) bool { return d.size > 0 })
		switch {
		case err == nil:
		case f.isMissing(m.ID):
			n.skipped = append(n.skipped, SkippedCheck{"disk space, " + reported, "no answer"})
		case hasSpace:
			n.skipped = append(n.skipped, SkippedCheck{"disk growth, " + reported, skipReason(err)})
		default:
			n.skipped = append(n.skipped, SkippedCheck{"disk space, " + reported, skipReason(err)})
		}
		f.nodes[m.ID] = n
	}
}
