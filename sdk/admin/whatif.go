package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// ErrUnknownRack is the refusal for a rack that no node is in.
var ErrUnknownRack = errors.New("there is no such rack")

// Loss is a failure of racks and nodes at the same time.
type Loss struct {
	// Racks are values of broker.rack. The empty name stands for the nodes without one.
	Racks []string `json:"racks"`
	// Nodes fail in addition. In an [Outage], it has the nodes of Racks too.
	Nodes []int32 `json:"nodes"`
}

// WhatIfOptions are the options of [Client.WhatIf].
type WhatIfOptions struct {
	// Losses are judged one by one. The default is the loss of each rack, or of each node if no node
	// has a rack.
	Losses []Loss
	// Cluster is the state of the cluster if the caller has just loaded it. It is not changed.
	Cluster *Cluster
	// Vitals are the nodes' reports if the caller has just loaded them.
	Vitals []NodeVitals
}

// Forecast is the result of [Client.WhatIf].
type Forecast struct {
	// Present has the nodes that are down now, and all that has stopped already.
	Present Outage `json:"present"`
	// Outages has an entry for each loss, with what it would stop in addition.
	Outages []Outage `json:"outages"`
	// NotChecked lists the facts that are missing from the outages.
	NotChecked []SkippedCheck `json:"not_checked"`
}

// WhatIf returns what the loss of racks or nodes would stop. It changes nothing.
//
// It judges the present state: a node that is down or does not answer stays down, and a replica
// that is out of sync or still being added does not count, although it may catch up later.
//
// It needs DESCRIBE on the cluster, and DESCRIBE and DESCRIBE_CONFIGS on all topics. It is refused
// without them, because a hidden topic could be the one that stops. Groups are named only if the
// user may list them. Other refusals are [ErrUnknownRack], [ErrUnknownNode], [ErrNoMajority],
// and [ErrUnsettled] while there is no controller.
func (c *Client) WhatIf(ctx context.Context, options WhatIfOptions) (*Forecast, error) {
	cluster, err := c.describeForForecast(ctx, options.Cluster)
	if err != nil {
		return nil, err
	}
	m := newLossModel(cluster, nil)
	losses, err := m.resolve(options.Losses)
	if err != nil {
		return nil, err
	}
	skipped, err := m.load(ctx, c, options.Vitals)
	if err != nil {
		return nil, err
	}
	forecast := m.forecast(losses)
	forecast.NotChecked = append(forecast.NotChecked, skipped...)
	return forecast, nil
}

// describeForForecast returns the state of the cluster, if that is up to date. known may be nil.
func (c *Client) describeForForecast(ctx context.Context, known *Cluster) (cluster *Cluster, err error) {
	cluster = known
	if cluster == nil {
		cluster, err = c.describeAfterElection(ctx)
	}
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return nil, refuse(kerr.ClusterAuthorizationFailed, "this user lacks DESCRIBE on the cluster")
	case err != nil:
		return nil, err
	case cluster.Controller < 0 && cluster.NoMajority == "":
		return nil, refuse(ErrUnsettled, "there is no controller, so the metadata may be out of date")
	}
	return cluster, cluster.CheckMajority()
}

// load adds the facts beside the state of the cluster. It asks for reports if they are nil.
func (m *lossModel) load(ctx context.Context, c *Client, reports []NodeVitals) (skipped []SkippedCheck, err error) {
	var asked panics.Group
	var vitalsErr, topicsErr, groupsErr error
	if reports == nil {
		asked.Go(func() { reports, vitalsErr = c.Vitals(ctx) })
	}
	asked.Go(func() { m.topics, topicsErr = c.gatherTopicSettings(ctx, m.Cluster) })
	asked.Go(func() { groupsErr = m.loadKeys(ctx, c) })
	asked.Go(func() { m.served = c.loadServedTraffic(ctx) })
	asked.Wait()
	switch {
	case vitalsErr != nil:
		return nil, fmt.Errorf("ask for the state of the nodes: %w", vitalsErr)
	case slices.ContainsFunc(reports, func(v NodeVitals) bool { return v.HidesTopics }):
		return nil, refuse(kerr.TopicAuthorizationFailed, "this user lacks DESCRIBE on some topics, which the loss could stop")
	case errors.Is(topicsErr, kerr.TopicAuthorizationFailed):
		return nil, refuse(kerr.TopicAuthorizationFailed, "this user lacks DESCRIBE_CONFIGS on some topics, so their min.insync.replicas is unknown")
	case topicsErr != nil:
		return nil, fmt.Errorf("ask for the settings of the topics: %w", topicsErr)
	}
	m.damaged = map[int32][]string{}
	for i := range reports {
		m.damaged[reports[i].ID] = reports[i].Disk.Damaged
		m.isDiskFull[reports[i].ID] = lacksMetadataRoom(reports[i].Disk)
	}
	if groupsErr != nil {
		skipped = append(skipped, SkippedCheck{"the names of some groups", text.Escape(skipReason(groupsErr))})
	}
	return skipped, nil
}

// loadKeys loads the names of groups and the IDs of topics, by which coordinators are found. It
// asks every node, and one that does not answer counts as down before the cluster has fenced it.
func (m *lossModel) loadKeys(ctx context.Context, client *Client) error {
	var c collector
	defer c.close()
	if err := c.openDirect(ctx, client); err != nil {
		return err
	}
	m.topicIDs = c.storedIDs
	groups, err := c.listGroups(ctx)
	for _, g := range groups {
		m.groups = append(m.groups, g.name)
	}
	for id := range m.isAlive {
		m.isAlive[id] = m.isAlive[id] && !c.isDown(id)
	}
	return err
}
