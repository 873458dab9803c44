package overview

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/history"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/sdk/admin"
)

const (
	// A check is kept for checkKeptMin, and longer for each partition and group, since it costs more.
	checkKeptMin          = 9 * time.Second
	checkKeptPerPartition = 4 * time.Millisecond
	checkKeptPerGroup     = 10 * time.Millisecond
	checkKeptMax          = 2 * time.Minute
	// checkTimeout bounds a check. It continues when its page no longer waits.
	checkTimeout = 20 * time.Second
	// slowSync is the time of a sync from which a new check is due.
	slowSync = 100 * time.Millisecond
)

// check is the costly part of the pages: all partitions, and the findings. It does not change.
type check struct {
	began time.Time
	// signs are those of the vitals with which it was made.
	signs string
	// cluster is nil if err is set.
	cluster   *admin.Cluster
	err       error
	diagnosis admin.Diagnosis
	// forecast has the loss of each rack. It is nil without racks, and if forecastErr is set.
	forecast    *admin.Forecast
	forecastErr error
	// rights has a bit for each operation that the user may do on the cluster.
	rights int32
}

// checker keeps the latest check of a user, and runs one at a time.
type checker struct {
	mu     sync.Mutex
	latest *check
	// running is closed when the check in progress ends; nil: there is none.
	running chan struct{}
	// changed is when the user last changed the cluster.
	changed time.Time
	// trends are kept as long as a check is, if they are large.
	trends   *admin.Trends
	trendsAt time.Time
}

var checkers history.PerUser[checker]

// signsOf returns a text that changes when a node's trouble begins or ends.
func signsOf(nodes []admin.NodeVitals) string {
	var signs strings.Builder
	for i := range nodes {
		n, d := &nodes[i], &nodes[i].Disk
		fmt.Fprintln(&signs, n.ID, n.Err != nil, n.Fenced, n.Started.Unix(), n.Unready != "", n.ReadyNote != "", d.Full,
			max(d.Syncing, d.RecentSyncs.P50) > slowSync, d.DamagedRanges > 0, d.SetAsideRecords > 0, len(n.Restoring) > 0)
		fmt.Fprintln(&signs, len(n.Probations), len(n.SharedAddresses), d.Saturation != nil)
		if s := n.Store; s != nil {
			fmt.Fprintln(&signs, admin.StoreTrouble(s), s.DamagedRanges > 0)
		}
	}
	return signs.String()
}

// current returns the latest check, after waiting until a deadline for a new one if that is due.
// isCurrent is false if the cluster has changed since. The check is nil if there is none yet.
func (c *checker) current(r *web.Request, nodes []admin.NodeVitals, deadline time.Time) (latest *check, isCurrent bool) {
	signs := signsOf(nodes)
	c.mu.Lock()
	defer c.mu.Unlock()
	fits := func() bool { return c.latest != nil && c.latest.signs == signs && c.latest.began.After(c.changed) }
	if fits() && time.Since(c.latest.began) < c.keptFor() {
		return c.latest, true
	}
	if c.running == nil {
		c.running = make(chan struct{})
		go c.run(r.User, nodes, signs)
	}
	running := c.running
	c.mu.Unlock()
	select {
	case <-running:
	case <-time.After(time.Until(deadline)):
	case <-r.Context().Done():
	}
	c.mu.Lock()
	return c.latest, fits() && time.Since(c.latest.began) < c.keptFor()+checkTimeout
}

// keptFor returns how long a check and large trends are kept. The caller holds mu.
func (c *checker) keptFor() time.Duration {
	kept := checkKeptMin
	if c.latest != nil && c.latest.cluster != nil {
		kept += time.Duration(len(c.latest.cluster.Partitions)) * checkKeptPerPartition
	}
	if c.trends != nil {
		kept += time.Duration(len(c.trends.Groups)) * checkKeptPerGroup
	}
	return min(kept, checkKeptMax)
}

func (c *checker) run(user *web.User, nodes []admin.NodeVitals, signs string) {
	ctx, cancel := context.WithTimeout(context.Background(), checkTimeout)
	defer cancel()
	client, next := admin.NewClient(user.Kafka), &check{began: time.Now(), signs: signs}
	next.cluster, next.err = panics.Get(func() (*admin.Cluster, error) {
		cluster, err := client.DescribeCluster(ctx)
		if err == nil {
			var asked panics.Group
			defer asked.Wait()
			if hasRacks(cluster) {
				asked.Go(func() {
					next.forecast, next.forecastErr = client.WhatIf(ctx, admin.WhatIfOptions{Cluster: cluster, Vitals: nodes})
				})
			}
			next.rights = clusterRights(ctx, user, nodes)
			next.diagnosis = client.Diagnose(ctx, admin.DiagnoseOptions{Flags: user.KafkaFlags, Cluster: cluster, Vitals: nodes})
			maskHotKeys(user, next.diagnosis.Findings)
			if user.CutOff != nil { // only a node's own console has it
				next.diagnosis.NotChecked = append(next.diagnosis.NotChecked, unreachedAddresses(nodes)...)
			}
		}
		return cluster, err
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	c.latest = next
	close(c.running)
	c.running = nil
}

// maskHotKeys removes the evidence that quotes the keys of records.
func maskHotKeys(user *web.User, findings []admin.Finding) {
	for i := range findings {
		if len(user.Masks) > 0 && findings[i].Kind == admin.FindingHotPartition {
			findings[i].Evidence = nil
		}
	}
}

// clusterRights asks a node that answers what the user may do on the cluster.
func clusterRights(ctx context.Context, user *web.User, nodes []admin.NodeVitals) int32 {
	i := slices.IndexFunc(nodes, func(n admin.NodeVitals) bool { return !isSilent(&n) && !n.Fenced })
	if i < 0 {
		return 0
	}
	q := kmsg.NewPtrDescribeClusterRequest()
	q.IncludeClusterAuthorizedOperations = true
	r, err := q.RequestWith(ctx, user.Kafka.Broker(int(nodes[i].ID)))
	if err != nil {
		return 0
	}
	return max(r.ClusterAuthorizedOperations, 0)
}

// mayChange reports whether the metadata can change, and the user may do all these operations.
func (c *check) mayChange(operations ...kmsg.ACLOperation) bool {
	return c != nil && c.cluster != nil && c.cluster.NoMajority == "" &&
		!slices.ContainsFunc(operations, func(op kmsg.ACLOperation) bool { return c.rights&(1<<op) == 0 })
}

// noteChange makes the next page check again.
func noteChange(r *web.Request) {
	c := checkers.Of(r)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changed = time.Now()
}

// smallTrends is the number of topics and groups up to which trends are loaded for every page.
const smallTrends = 300

// loadTrends returns the rates of topics and the lag of groups; nil if they cannot be loaded.
func (c *checker) loadTrends(r *web.Request) *admin.Trends {
	c.mu.Lock()
	trends, isFresh := c.trends, time.Since(c.trendsAt) < c.keptFor()/2
	c.mu.Unlock()
	if trends != nil && isFresh && len(trends.Topics)+len(trends.Groups) > smallTrends {
		return trends
	}
	trends, _ = history.Client(r).Trends(r.Context()) // the page names the nodes that do not answer
	c.mu.Lock()
	defer c.mu.Unlock()
	c.trends = trends
	c.trendsAt = time.Now()
	return trends
}
