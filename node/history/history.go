// Package history keeps a node's last hour in memory: traffic, latency, disk use, and the lag of
// the groups that it coordinates.
//
// It measures every two seconds from counters and published views, and stores only changes. It asks
// an actor only if there may be news. Nothing in the broker depends on it.
package history

import (
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/http"
	"github.com/troupe-broker/troupe/transport/kafka"
)

const (
	step = vitals.FineStep * time.Second
	// seriesMax is the most topics, and the most groups, that have a history. Others have only their
	// newest values. A series that changes at every step takes about 7 KB.
	seriesMax = 2000
	// askTimeout bounds the answer of an actor.
	askTimeout = time.Second
)

// Sources are what a history reads.
type Sources struct {
	Stage    stage.Stage
	Files    vfs.FS
	Space    *vfs.Space
	Counters *http.Counters
	Traffic  *kafka.Traffic
	Static   setting.Values
	// Groups counts the groups that the node coordinates.
	Groups *usage.Coordinators
	// ClosedLogs has the sizes with which replicas close their logs.
	ClosedLogs *usage.ClosedLogs
	// Measured gets the stored bytes of all partitions that the node leads, after each complete
	// measurement. It may be nil.
	Measured func(img *image.Image, led map[message.PartitionID]int64)
	// Poll completes Traffic.Ledger before each measurement.
	Poll func(*image.Image)
	// CPU returns the processor time that the process has used.
	CPU func() time.Duration
}

// image returns the metadata; nil before there is any.
func (s *Sources) image() *image.Image {
	img, _ := s.Stage.Published(message.BrokerAt(s.Stage.Node())).(*image.Image)
	return img
}

// view returns the view of a replica on this node; nil if its log is not open.
func (s *Sources) view(id message.PartitionID) logview.View {
	view, _ := s.Stage.Published(message.PartitionAt(s.Stage.Node(), id)).(logview.View)
	return view
}

// History is the last hour of a node. It is safe for concurrent use.
type History struct {
	sources Sources

	// mu guards the fields below. Nothing waits while it is held.
	mu         sync.Mutex
	node       nodeSeries
	topics     topicSeries
	groups     groupSeries
	partitions partitionRates
	filling    filling
	usage      usageRates
	// closed and topicSizes are the last results of the size meter.
	closed     closedLogs
	topicSizes []http.TopicSize
	// uploads are the last of the upload meter. The map does not change.
	uploads map[message.PartitionID]waitingUpload
}

// New returns a history that begins now.
func New(s Sources) *History {
	// A closed log can have a tail that its file still lacks, so no closing may be missed.
	s.ClosedLogs.Take()
	h := &History{sources: s}
	h.node.readings.add(reading[nodeTotals]{time.Now(), nodeTotals{cpu: s.CPU()}})
	h.topics.began = time.Now()
	h.topics.last = h.topics.began
	h.partitions.last = h.topics.began
	h.usage.last = h.topics.began
	return h
}

// Run measures until stop is closed.
func (h *History) Run(stop <-chan struct{}) {
	var lags sync.WaitGroup
	defer lags.Wait()
	// Lag may have to wait for other nodes.
	lags.Go(func() {
		meter := newLagMeter(&h.sources, askTimeout)
		for pause := step; awaitStep(stop, pause); pause = meter.pause() {
			measured := meter.measure(time.Now())
			h.mu.Lock()
			h.groups.record(stepOf(time.Now()), measured)
			h.mu.Unlock()
		}
	})
	traffic, sizes := trafficMeter{sources: &h.sources}, sizeMeter{sources: &h.sources}
	uploads := uploadMeter{sources: &h.sources}
	for awaitStep(stop, step) {
		if img := h.sources.image(); img != nil {
			h.sample(img, traffic.measure(img), sizes.measure(img))
			waiting := uploads.measure(time.Now(), img)
			h.sources.Poll(img)
			h.mu.Lock()
			h.usage.record(time.Now(), h.sources.Traffic.Ledger)
			h.partitions.record(time.Now(), traffic.partitions)
			h.closed = sizes.closed
			h.filling.record(time.Now(), h.sources.Space.State(), sizes.topics)
			h.uploads = waiting
			h.mu.Unlock()
			if sizes.topics != nil {
				h.publishStored(img, sizes.closed)
			}
		}
	}
}

// awaitStep waits for a multiple of the step, so that all nodes measure at the same times. It
// returns false if stop is closed.
func awaitStep(stop <-chan struct{}, pause time.Duration) bool {
	timer := time.NewTimer(time.Until(time.Now().Add(step / 10).Truncate(step).Add(pause)))
	defer timer.Stop()
	select {
	case <-stop:
		return false
	case <-timer.C:
		return true
	}
}

// stepOf returns the time of a measurement in a series.
func stepOf(t time.Time) int64 { return t.Add(step / 10).Truncate(step).Unix() }

func (h *History) sample(img *image.Image, traffic map[message.TopicID]kafka.TrafficTotals, logBytes int64) {
	totals, now := readNodeTotals(&h.sources), time.Now()
	size, free, err := h.sources.Files.Usage()
	h.mu.Lock()
	defer h.mu.Unlock()
	totals.traffic = h.topics.record(now, img, traffic)
	h.node.record(now, totals)
	if err == nil {
		h.node.recordDisk(now, size, free, logBytes)
	}
}

// Answer adds the history that a query asks for to its reply.
func (h *History) Answer(q vitals.Query, visible kafka.Visible, reply *vitals.Reply) {
	img := h.sources.image()
	h.answerPartitions(img, q, visible, reply)
	if q.Throttles {
		reply.Throttles = h.answerThrottles(img, visible)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if q.Node {
		reply.Traffic = h.node.traffic.Clone()
		reply.Latency = h.node.latency.Clone()
		reply.Disk = h.node.disk.Clone()
		reply.Lag = h.groups.total.Clone()
		reply.Lagging = h.groups.mostLagging(visible)
	}
	if t := img.Topic(q.Topic); t != nil {
		reply.Traffic = h.topics.of(t.ID)
	}
	if g := h.groups.all[q.Group]; q.Group != "" && g != nil && g.isVisible(visible) {
		reply.Lag = g.series.Clone()
	}
	if q.Trends {
		reply.Topics = h.topics.rates(img, func(name string) bool { return visible(kmsg.ACLResourceTypeTopic, name) })
		reply.Groups = h.groups.newest(visible)
	}
	if q.Users {
		reply.Users = h.usage.ofUsers(img, h.sources.Traffic.Ledger)
	}
	if len(q.WaitsOf) > 0 {
		reply.Waits = h.groups.waits(img, q.WaitsOf, visible)
	}
	if t := img.Topic(q.ClientsOf); t != nil {
		reply.Clients = h.sources.Traffic.Clients(t.ID, time.Now())
	}
}

// answerPartitions adds the traffic of partitions, the sizes of replicas, and the usage.
func (h *History) answerPartitions(img *image.Image, q vitals.Query, visible kafka.Visible, reply *vitals.Reply) {
	slices.Sort(q.Only)
	wanted := func(topic string) bool {
		_, isNamed := slices.BinarySearch(q.Only, topic)
		return (isNamed || len(q.Only) == 0) && visible(kmsg.ACLResourceTypeTopic, topic)
	}
	h.mu.Lock()
	closed, waiting := h.closed, h.uploads
	if q.Partitions {
		reply.Partitions = h.partitions.byTopic(img, wanted)
	}
	h.mu.Unlock()
	if q.Sizes {
		reply.Sizes = h.sources.replicaSizes(img, closed.sizes, wanted)
	}
	if q.Tiers {
		reply.Tiers = h.sources.replicaTiers(img, closed.sizes, waiting, wanted)
	}
	if q.Usage {
		reply.Usage = h.answerUsage(img, closed, wanted)
	}
}

// request is a request to an actor, and what to do with its answer.
type request struct {
	to      message.Address
	message any
	then    func(answer any)
}

// askAll sends requests at once, and then handles their answers on this goroutine.
func (s *Sources) askAll(all []request, timeout time.Duration) {
	answers := make([]any, len(all))
	var pending sync.WaitGroup
	pending.Add(len(all))
	for i, q := range all {
		s.Stage.Ask(q.to, q.message, timeout, func(answer any) {
			answers[i] = answer
			pending.Done()
		})
	}
	pending.Wait()
	for i, q := range all {
		q.then(answers[i])
	}
}
