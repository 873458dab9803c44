package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// UserTraffic returns what each user has written and read, and the nodes whose part is missing. It
// needs DESCRIBE on the cluster.
func (c *Client) UserTraffic(ctx context.Context) (users map[string]vitals.UserTraffic, missing []int32, err error) {
	replies, missing, err := c.askAnswering(ctx, vitals.Query{Users: true})
	users = map[string]vitals.UserTraffic{}
	for _, r := range replies {
		for name, part := range r.Users {
			sum := users[name]
			sum.Name = cmp.Or(sum.Name, part.Name)
			sum.Throttled += part.Throttled
			sum.BytesIn += part.BytesIn
			sum.BytesOut += part.BytesOut
			sum.RecordsIn += part.RecordsIn
			sum.RecordsOut += part.RecordsOut
			sum.TotalIn += part.TotalIn
			sum.TotalOut += part.TotalOut
			users[name] = sum
		}
	}
	return users, missing, err
}

// CrossRackTraffic returns the bytes in a second that cross the racks of a cluster, by cause. It
// takes the clients that name no rack to be spread evenly over the racks. With one rack it is zero.
func CrossRackTraffic(reports []NodeVitals) (sum vitals.RackTraffic) {
	var racks []string
	for i := range reports {
		v := &reports[i]
		if v.Rack != "" && !slices.Contains(racks, v.Rack) {
			racks = append(racks, v.Rack)
		}
		sum.Replication += v.Racks.Replication
		sum.FetchFromOtherRack += v.Racks.FetchFromOtherRack
		sum.FetchWithoutRack += v.Racks.FetchWithoutRack
		sum.QueueFetch += v.Racks.QueueFetch
		sum.Produce += v.Racks.Produce
		sum.Compressible += v.Racks.Compressible
	}
	if len(racks) < 2 {
		return vitals.RackTraffic{}
	}
	for _, anywhere := range []*int64{&sum.FetchWithoutRack, &sum.QueueFetch, &sum.Produce, &sum.Compressible} {
		*anywhere -= *anywhere / int64(len(racks))
	}
	return sum
}

// crossRackAdviceMin is the bytes in a second from which savings are worth advice: 680 GB a month.
const crossRackAdviceMin = 256 << 10

// adviseOnCrossRackTraffic names the changes of clients that would each save more than half of it.
func adviseOnCrossRackTraffic(nodes []*NodeVitals) (advice []Finding) {
	var reports []NodeVitals
	for _, v := range nodes {
		reports = append(reports, *v)
	}
	t := CrossRackTraffic(reports)
	fetched := t.FetchFromOtherRack + t.FetchWithoutRack
	total, rate := t.Replication+fetched+t.QueueFetch+t.Produce, func(n int64) string { return text.Bytes(n) + "/s" }
	add := func(change string, share float64, remedy string) {
		if total < crossRackAdviceMin || share <= 0.5 {
			return
		}
		advice = append(advice, Finding{Kind: FindingCrossRackTraffic, Severity: SeverityNotice, Remedy: remedy,
			Summary: fmt.Sprintf("%s would save about %.0f %% of the %s that cross racks.", change, 100*share, rate(total)),
			Evidence: []string{
				fmt.Sprintf("Replication sends %s, producers %s, and queues %s.",
					rate(t.Replication), rate(t.Produce), rate(t.QueueFetch)),
				fmt.Sprintf("Consumers without client.rack get %s from other racks, and those with it %s.",
					rate(t.FetchWithoutRack), rate(t.FetchFromOtherRack)),
				"Clients that name no rack are taken to be spread evenly over the racks."}})
	}
	add("Fetching from followers", float64(fetched)/float64(max(total, 1)),
		"Set replica.selector.class on the nodes, and each consumer's client.rack to a broker.rack: "+
			"see docs/operate/racks.md.")
	add("Compression", min(float64(t.Compressible)/float64(max(t.Produce, 1)), 0.99),
		"Set compression.type=zstd or lz4 in the producers.")
	return advice
}
