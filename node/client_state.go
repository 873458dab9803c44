package node

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/kafka"
)

// refusalReported is for how long a report shows a refusal or an eviction.
const refusalReported = 5 * time.Minute

var (
	producersDesc = prometheus.NewDesc("troupe_producers",
		"Idempotent producers in memory. A producer counts once for each open replica that knows it.", nil, nil)
	groupsDesc = prometheus.NewDesc("troupe_groups",
		"Groups of all types that this node coordinates, with or without members.", nil, nil)
	transactionalIDsDesc = prometheus.NewDesc("troupe_transactional_ids",
		"Transactional IDs that this node coordinates.", nil, nil)
	clientStateBytesDesc = prometheus.NewDesc("troupe_client_state_bytes",
		"Estimated memory of the state that clients create: producers, groups or transactional_ids.",
		[]string{"kind"}, nil)
	clientStateMaxDesc = prometheus.NewDesc("troupe_client_state_max_bytes",
		"Limit of troupe_client_state_bytes.", []string{"kind"}, nil)
	clientStateRefusalsDesc = prometheus.NewDesc("troupe_client_state_refusals_total",
		"Requests that were refused because they would have created a producer, group or transactional ID.",
		[]string{"kind"}, nil)
	producersEvictedDesc = prometheus.NewDesc("troupe_producers_evicted_total",
		"Producers evicted to save memory: idle ones after producer.id.protection.ms, recent ones possibly before.",
		[]string{"state"}, nil)

	clientStateDescs = []*prometheus.Desc{producersDesc, groupsDesc, transactionalIDsDesc, clientStateBytesDesc,
		clientStateMaxDesc, clientStateRefusalsDesc, producersEvictedDesc}
)

// clientState is one kind of state that clients create.
type clientState struct {
	usage.Stats
	kind      string
	countDesc *prometheus.Desc
	// examples is the type of its creators' examples.
	examples kmsg.ACLResourceType
	share    *shares.Share
}

func readClientState(u *usage.Node, now time.Time) []clientState {
	return []clientState{
		{u.Producers.Stats(now), vitals.StateProducers, producersDesc, kmsg.ACLResourceTypeTopic, shares.Producers},
		{u.Groups.Stats(now), vitals.StateGroups, groupsDesc, kmsg.ACLResourceTypeGroup, shares.Groups},
		{u.TransactionalIDs.Stats(now), vitals.StateTransactionalIDs, transactionalIDsDesc,
			kmsg.ACLResourceTypeTransactionalId, shares.TransactionalIDs},
	}
}

// clientStateUses counts no waits for the ledgers, which have their own metrics and findings.
func (n *Node) clientStateUses() (all []shares.Use) {
	for _, s := range readClientState(n.usage, time.Now()) {
		all = append(all, shares.Use{Share: s.share, Bytes: s.Bytes, BytesMax: s.Limit.Bytes})
	}
	return append(all, n.usage.StreamIndexes.Use(), n.usage.QueueIndexes.Use(), n.usage.NATSUnacked.Use())
}

func collectClientState(u *usage.Node, to chan<- prometheus.Metric) {
	send := func(desc *prometheus.Desc, kind prometheus.ValueType, v int64, labels ...string) {
		to <- prometheus.MustNewConstMetric(desc, kind, float64(v), labels...)
	}
	for _, s := range readClientState(u, time.Now()) {
		send(s.countDesc, prometheus.GaugeValue, int64(s.Count))
		send(clientStateBytesDesc, prometheus.GaugeValue, s.Bytes, s.kind)
		send(clientStateMaxDesc, prometheus.GaugeValue, s.Limit.Bytes, s.kind)
		send(clientStateRefusalsDesc, prometheus.CounterValue, s.Refusals.Count, s.kind)
		if s.kind == vitals.StateProducers {
			send(producersEvictedDesc, prometheus.CounterValue, s.EvictedIdle, "idle")
			send(producersEvictedDesc, prometheus.CounterValue, s.EvictedRecent.Count, "recent")
		}
	}
}

// reportClientState names a creator only to clients that may describe what it has created, because
// client ids often contain the group or the transactional id.
func reportClientState(u *usage.Node, visible kafka.Visible) (all []vitals.ClientState) {
	for _, s := range readClientState(u, time.Now()) {
		one := vitals.ClientState{Kind: s.kind, Count: s.Count, Bytes: s.Bytes, BytesMax: s.Limit.Bytes,
			Setting: s.Limit.Setting, Refuses: time.Since(s.Refusals.Last) < refusalReported,
			EvictsRecent: time.Since(s.EvictedRecent.Last) < refusalReported}
		for _, c := range s.Creators {
			if visible(s.examples, c.Example) {
				one.Creators = append(one.Creators, vitals.Creator{ClientID: c.ID, IDVaries: c.IDVaries, User: c.User,
					Host: c.Host, Example: c.Example, Created: c.Created, Refused: c.Refused})
			}
		}
		all = append(all, one)
	}
	return all
}
