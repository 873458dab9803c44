package node

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/jetstream"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/kafka"
)

// fullSamples is in how many samples in a row work must have waited for a share that counts as
// full. One burst is no finding.
const fullSamples = 2

var (
	memoryLimitDesc = prometheus.NewDesc("troupe_memory_limit_bytes",
		"The node's memory limit, of which the shares are taken.", nil, nil)
	memoryLiveDesc = prometheus.NewDesc("troupe_memory_live_bytes",
		"What the last garbage collection has left. Above the limit, the node admits few requests at a time.", nil, nil)
	shareBytesDesc = prometheus.NewDesc("troupe_memory_share_bytes",
		"Memory in use in a share of the limit.", []string{"share"}, nil)
	shareMaxDesc = prometheus.NewDesc("troupe_memory_share_max_bytes",
		"Limit of troupe_memory_share_bytes.", []string{"share"}, nil)
	shareWaitsDesc = prometheus.NewDesc("troupe_memory_share_waits_total",
		"How often clients were delayed or refused because a share was full.", []string{"share"}, nil)

	memoryDescs = []*prometheus.Desc{memoryLimitDesc, memoryLiveDesc, shareBytesDesc, shareMaxDesc, shareWaitsDesc}
)

// memoryShares knows how full the node's shares of memory are. It is safe for concurrent use.
type memoryShares struct {
	mu      sync.Mutex
	sources []func() []shares.Use
	samples map[*shares.Share]shareSample
	// followers size their shares by the memory limit.
	followers []func(limit int64)
}

// shareSample has the waits of a share at the last sample, and in how many samples they grew.
type shareSample struct {
	waits int64
	grown int
}

// add takes a part of the node that has shares.
func (m *memoryShares) add(source func() []shares.Use) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sources = append(m.sources, source)
}

// follow calls setLimit now, and whenever the memory limit changes.
func (m *memoryShares) follow(setLimit func(limit int64)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.followers = append(m.followers, setLimit)
	setLimit(memory.Limit())
}

// resize passes a new memory limit on.
func (m *memoryShares) resize(limit int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, setLimit := range m.followers {
		setLimit(limit)
	}
}

// uses needs the lock.
func (m *memoryShares) uses() (all []shares.Use) {
	for _, source := range m.sources {
		all = append(all, source()...)
	}
	return all
}

// sample is called once in memoryCheckInterval.
func (m *memoryShares) sample() {
	m.mu.Lock()
	defer m.mu.Unlock()
	next := map[*shares.Share]shareSample{}
	for _, u := range m.uses() {
		s := shareSample{waits: u.Waits}
		if last := m.samples[u.Share]; u.Waits > last.waits {
			s.grown = last.grown + 1
		}
		next[u.Share] = s
	}
	m.samples = next
}

func (m *memoryShares) collect(to chan<- prometheus.Metric) {
	m.mu.Lock()
	all := m.uses()
	m.mu.Unlock()
	send := func(desc *prometheus.Desc, kind prometheus.ValueType, v int64, labels ...string) {
		to <- prometheus.MustNewConstMetric(desc, kind, float64(v), labels...)
	}
	send(memoryLimitDesc, prometheus.GaugeValue, memory.Limit())
	send(memoryLiveDesc, prometheus.GaugeValue, memory.Live())
	for _, u := range all {
		send(shareBytesDesc, prometheus.GaugeValue, u.Bytes, u.Share.Name)
		send(shareMaxDesc, prometheus.GaugeValue, u.BytesMax, u.Share.Name)
		send(shareWaitsDesc, prometheus.CounterValue, u.Waits, u.Share.Name)
	}
}

// natsUses returns how full the shares of the NATS listener are.
func (n *Node) natsUses() []shares.Use {
	return append(n.nats.MemoryUses(), shares.Use{Share: shares.NATSUnsynced,
		Bytes: int64(jetstream.QueuedBytes(n.stage)), BytesMax: int64(n.nats.QueueBytes())})
}

// holderResources has the kinds of holders that only those see who may describe them.
var holderResources = map[shares.HolderKind]kmsg.ACLResourceType{
	shares.Topic: kmsg.ACLResourceTypeTopic,
	shares.Group: kmsg.ACLResourceTypeGroup,
}

func (m *memoryShares) report(visible kafka.Visible) *vitals.Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	report := &vitals.Memory{Limit: memory.Limit(), Live: memory.Live()}
	for _, u := range m.uses() {
		share := vitals.MemoryShare{Name: u.Share.Name, Holds: u.Share.Holds, Setting: u.Share.Setting,
			Bytes: u.Bytes, BytesMax: u.BytesMax}
		if grown := m.samples[u.Share].grown; grown >= fullSamples {
			share.FullFor = time.Duration(grown) * memoryCheckInterval
			share.Effect = u.Share.WhenFull
		}
		for _, h := range u.Holders {
			if resource, isGuarded := holderResources[h.Kind]; !isGuarded || visible(resource, h.Name) {
				share.Holders = append(share.Holders,
					vitals.MemoryHolder{Kind: string(h.Kind), Name: h.Name, Bytes: h.Bytes})
			}
		}
		report.Shares = append(report.Shares, share)
	}
	return report
}
