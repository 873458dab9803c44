package node

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

const (
	// sizesPerReport bounds one message to the quorum's leader.
	sizesPerReport = 4096
	// budgetsTimeout is how long a scrape waits for this node's controller.
	budgetsTimeout = time.Second
)

// ReportBudgetSizes sends the quorum's leader the sizes of the led partitions that have a budget.
// An empty report is sent too: a budget whose topics are deleted must be added up again.
func ReportBudgetSizes(s stage.Stage, img *image.Image, led map[message.PartitionID]int64) {
	if !img.HasBudgets() || img.Leader == message.NoNode {
		return
	}
	leader, sizes := message.ControllerAt(img.Leader), sizesUnderBudgets(img, led)
	for some := range slices.Chunk(sizes, sizesPerReport) {
		s.Send(leader, &message.PartitionSizes{Sizes: some})
	}
	if len(sizes) == 0 {
		s.Send(leader, &message.PartitionSizes{})
	}
}

func sizesUnderBudgets(img *image.Image, led map[message.PartitionID]int64) (sizes []message.PartitionSize) {
	var outer image.Budget
	for b := range img.Budgets() {
		if outer.Prefix != "" && outer.Covers(b.Prefix) { // its topics are listed already
			continue
		}
		outer = b
		for t := range img.TopicsUnder(b) {
			for i := range int32(len(t.Partitions)) {
				if bytes, isLed := led[t.PartitionID(i)]; isLed {
					sizes = append(sizes, message.PartitionSize{Partition: t.PartitionID(i), Bytes: bytes})
				}
			}
		}
	}
	return sizes
}

var (
	budgetLimitDesc = prometheus.NewDesc("troupe_budget_limit",
		"Limit of a budget. The label resource is bytes or partitions. The active controller reports all budgets.",
		[]string{"prefix", "resource"}, nil)
	budgetUsedDesc = prometheus.NewDesc("troupe_budget_used",
		"Stored bytes or partitions of the topics with a prefix, without replicas. Absent without a limit.",
		[]string{"prefix", "resource"}, nil)
	budgetFullDesc = prometheus.NewDesc("troupe_budget_full",
		"1 while the topics with a prefix refuse records, else 0. Absent without a limit of bytes.",
		[]string{"prefix"}, nil)

	budgetDescs = []*prometheus.Desc{budgetLimitDesc, budgetUsedDesc, budgetFullDesc}
)

// collectBudgets collects the use of each budget. Only the active controller calls it.
func (n *Node) collectBudgets(img *image.Image, to chan<- prometheus.Metric) {
	if !img.HasBudgets() {
		return
	}
	answered := make(chan any, 1)
	n.stage.Ask(message.ControllerAt(n.config.ID), &message.MeasureBudgets{}, budgetsTimeout,
		func(answer any) { answered <- answer })
	var sums []message.BudgetSum
	if m, ok := (<-answered).(*message.BudgetsMeasured); ok {
		sums = m.Sums
	}
	gauge := func(desc *prometheus.Desc, value int64, labels ...string) {
		if value >= 0 { // else it is not known yet
			to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(value), labels...)
		}
	}
	for _, b := range img.BudgetUses(sums) {
		if b.Partitions > 0 {
			gauge(budgetLimitDesc, b.Partitions, b.Prefix, "partitions")
			gauge(budgetUsedDesc, b.UsedPartitions, b.Prefix, "partitions")
		}
		if b.Bytes > 0 {
			gauge(budgetLimitDesc, b.Bytes, b.Prefix, "bytes")
			gauge(budgetUsedDesc, b.UsedBytes, b.Prefix, "bytes")
			gauge(budgetFullDesc, map[bool]int64{true: 1}[b.IsFull], b.Prefix)
		}
	}
}
