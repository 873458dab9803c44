package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/level"
	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// clusterFacts is all that the checks of a diagnosis read.
type clusterFacts struct {
	*Cluster
	flags []string
	// links are derived from the nodes' reports before the checks run.
	links linkFaults
	// quorumErr is why Cluster has only what every client may know: no roles, versions and moves.
	quorumErr error
	nodes     map[int32]nodeFacts   // by ID
	topics    map[string]settingMap // of the topics whose settings could be read
	hot       []HotPartition
	throttles []Throttle
	mirrors   []protocol.MirrorStatus
	budgets   []protocol.BudgetUse
	// groupsWithRules are principals such as Group:ops.
	groupsWithRules []string
	// clientFindings are those about groups and transactions.
	clientFindings []Finding
	skipped        []SkippedCheck
}

// Limits for the steps of a diagnosis.
const (
	answerTimeout = 3 * time.Second // for the requests to one node
	stepTimeout   = 5 * time.Second // for a step that waits for single nodes in turn
	electionPause = time.Second     // for an election of the controller to end
)

// gatherFacts asks the cluster. Its error means that no broker answers.
func (c *Client) gatherFacts(ctx context.Context, options DiagnoseOptions) (*clusterFacts, error) {
	f, err := c.gatherFromGoodSource(ctx, options)
	if err != nil {
		return nil, err
	}
	if better := f.betterSource(); better != "" {
		if again, err := c.gatherFactsAt(ctx, []string{better}, DiagnoseOptions{Flags: options.Flags}); err == nil {
			return again, nil
		}
	}
	return f, nil
}

// gatherFactsAt takes the state of the cluster from the seeds, unless the options have it.
func (c *Client) gatherFactsAt(ctx context.Context, seeds []string, options DiagnoseOptions) (*clusterFacts, error) {
	f := &clusterFacts{Cluster: options.Cluster, flags: options.Flags}
	if f.Cluster == nil {
		own, err := openClient(c.kafka, kgo.SeedBrokers(seeds...))
		if err != nil {
			return nil, err
		}
		defer own.Close()
		c = NewClient(own)
		if err := f.loadCluster(ctx, c); err != nil {
			return nil, err
		}
	}
	f.askNodes(ctx, c, options.Vitals)
	if !f.hasNoController() && f.missesMajority() {
		if later := c.awaitLostController(ctx); later != nil {
			f = &clusterFacts{Cluster: later, flags: options.Flags}
			f.askNodes(ctx, c, nil)
		}
	}
	f.inferLostMajority()
	f.skipUnknown()
	return f, nil
}

// askNodes adds all facts but the state of the cluster. It asks for reports if they are nil.
func (f *clusterFacts) askNodes(ctx context.Context, c *Client, reports []NodeVitals) {
	var asked panics.Group
	var topicsErr, vitalsErr, mirrorsErr, budgetsErr error
	asksFenced := reports == nil
	if reports == nil {
		asked.Go(func() { reports, vitalsErr = c.Vitals(ctx) })
	}
	asked.Go(func() { f.nodes = c.gatherNodeFacts(ctx, f.Cluster) })
	asked.Go(func() { f.topics, topicsErr = c.gatherTopicSettings(ctx, f.Cluster) })
	var groups, transactions Diagnosis
	if !f.hasNoController() {
		asked.Go(func() { groups = diagnoseClients(ctx, f, "groups", c.groupFindings) })
		asked.Go(func() { transactions = diagnoseClients(ctx, f, "transactions", c.transactionFindings) })
		asked.Go(func() { f.groupsWithRules = groupsWithRules(ctx, c.kafka) })
		asked.Go(func() {
			replies, _, _ := c.askAnswering(ctx, vitals.Query{Throttles: true}) // they only give advice
			f.throttles = throttlesIn(replies)
		})
		asked.Go(func() { f.budgets, budgetsErr = c.gatherBudgets(ctx) })
		asked.Go(func() { f.mirrors, mirrorsErr = c.gatherMirrors(ctx, f.Cluster) })
		asked.Go(func() {
			// A node that does not report is listed for its other checks.
			if traffic, err := c.PartitionTraffic(ctx, f.Partitions); err == nil {
				f.hot = traffic.Hot
			}
		})
	}
	asked.Wait()
	f.clientFindings = slices.Concat(groups.Findings, transactions.Findings)
	f.skipped = slices.Concat(f.skipped, groups.NotChecked, transactions.NotChecked)
	if topicsErr != nil {
		f.skip("min.insync.replicas and retention", topicsErr)
	}
	if budgetsErr != nil {
		f.skip("budgets", budgetsErr)
	}
	if mirrorsErr != nil {
		f.skip("mirrors", mirrorsErr)
	}
	if vitalsErr != nil { // the seed's connection may be waiting for a controller
		for _, m := range f.Nodes {
			reports = append(reports, NodeVitals{ID: m.ID, Address: m.Address, Err: vitalsErr})
		}
	}
	f.addVitals(f.retryReports(ctx, c, reports, asksFenced), vitalsErr)
}

// diagnoseClients runs the check of groups or of transactions within a limit. It does not wait for
// requests that outlast their context, as they do while the client connects to a frozen node.
func diagnoseClients(ctx context.Context, f *clusterFacts, name string,
	check func(context.Context, *Cluster, []string) ([]Finding, []SkippedCheck)) Diagnosis {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	cluster, done := f.Cluster, make(chan Diagnosis, 1)
	go func() {
		d, err := panics.Get(func() (d Diagnosis, _ error) {
			d.Findings, d.NotChecked = check(ctx, cluster, f.flags)
			return d, nil
		})
		if err != nil {
			d.NotChecked = []SkippedCheck{{name, skipReason(err)}}
		}
		done <- d
	}()
	select {
	case <-ctx.Done():
		return Diagnosis{NotChecked: []SkippedCheck{{name, skipReason(ctx.Err())}}}
	case d := <-done:
		return d
	}
}

func (f *clusterFacts) skip(check string, cause error) {
	f.skipped = append(f.skipped, SkippedCheck{check, skipReason(cause)})
}

// skipReason returns an error in few words.
func skipReason(err error) string {
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return "this user lacks a permission on the cluster (DESCRIBE)"
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return "this user lacks DESCRIBE_CONFIGS on some topics"
	case errors.Is(err, ErrNotReported):
		return "Kafka does not report them"
	case errors.Is(err, context.DeadlineExceeded):
		return "no answer in time"
	}
	return err.Error()
}

// skipUnknown lists the checks for which nodes have sent no facts. Nodes with one reason share an
// entry.
func (f *clusterFacts) skipUnknown() {
	byReason := map[SkippedCheck][]int32{}
	for _, m := range f.Nodes {
		for _, s := range f.nodes[m.ID].skipped {
			byReason[s] = append(byReason[s], m.ID)
		}
	}
	byText := func(a, b SkippedCheck) int { return cmp.Compare(a.Check+a.Reason, b.Check+b.Reason) }
	for _, s := range slices.SortedFunc(maps.Keys(byReason), byText) {
		f.skipped = append(f.skipped, SkippedCheck{s.Check + " on " + nodesInWords(byReason[s]), s.Reason})
	}
	if f.quorumErr != nil {
		f.skip("the metadata quorum, versions and moves", f.quorumErr)
	}
	if f.quorumErr != nil || f.hasNoController() {
		return
	}
	if f.Level == 0 {
		f.skip("versions", errors.New("no node reports them"))
	}
	if f.Controller >= 0 && f.Node(f.Controller) == nil {
		f.skip("voters of the metadata quorum", errors.New("the controllers are no brokers"))
	}
}

// promptSeeds returns a seed that answers now, with its list of nodes. With more seeds the first
// request for metadata could go to a frozen node, and those to all other nodes would wait for it.
func (c *Client) promptSeeds(ctx context.Context) ([]string, *kmsg.DescribeClusterResponse, error) {
	seeds, _ := c.kafka.OptValue(kgo.SeedBrokers).([]string)
	from, cluster, err := c.promptNode(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", text.List(seeds), err)
	}
	if at := slices.IndexFunc(c.kafka.SeedBrokers(), func(b *kgo.Broker) bool { return *b == *from }); at >= 0 && at < len(seeds) {
		seeds = seeds[at : at+1]
	}
	for _, b := range cluster.Brokers {
		if *c.kafka.Broker(int(b.NodeID)) == *from {
			seeds = []string{net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))}
		}
	}
	return seeds, cluster, nil
}

// loadCluster loads the state of the cluster. If that is refused, it loads what every client may
// know.
func (f *clusterFacts) loadCluster(ctx context.Context, c *Client) error {
	f.Cluster, f.quorumErr = c.describeAfterElection(ctx)
	if errors.Is(f.quorumErr, context.DeadlineExceeded) { // a frozen controller may be gone now
		f.Cluster, f.quorumErr = c.describeAfterElection(ctx)
	}
	if f.quorumErr == nil || errors.Is(f.quorumErr, level.ErrTooOld) {
		return f.quorumErr
	}
	seeds, _ := c.kafka.OptValue(kgo.SeedBrokers).([]string)
	return c.withConnection(ctx, seeds[0], func(ctx context.Context, to kmsg.Requestor) error {
		listed, err := metadataRequest().RequestWith(ctx, to)
		if err == nil {
			f.Cluster = clusterInMetadata(listed)
		}
		return err
	})
}

// describeAfterElection describes the cluster, and once more if it is electing a controller.
func (c *Client) describeAfterElection(ctx context.Context) (*Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	first, err := c.DescribeCluster(ctx)
	if err != nil {
		return nil, cmp.Or(ctx.Err(), err)
	}
	if first.Controller >= 0 || first.NoMajority != "" {
		return first, nil
	}
	delay.For(ctx, electionPause)
	if second, err := c.DescribeCluster(ctx); err == nil && ctx.Err() == nil {
		return second, nil
	}
	return first, nil
}

// clusterInMetadata returns a cluster without roles, versions and moves.
func clusterInMetadata(r *kmsg.MetadataResponse) *Cluster {
	m := metadataIn(r)
	p := &Cluster{Controller: r.ControllerID, Partitions: m.partitionStates()}
	for _, b := range r.Brokers {
		p.Nodes = append(p.Nodes, Node{ID: b.NodeID, Address: m.addresses[b.NodeID], Rack: stringOrEmpty(b.Rack), State: Alive})
	}
	p.count()
	return p
}
