package metadata

import (
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/placement"
)

const (
	// repairsMax bounds the moves of a repair that are in progress, and nodeRepairsMax those to one
	// node.
	repairsMax     = 200
	nodeRepairsMax = 20
	// repairTriesMax bounds the waiting partitions that one step looks at.
	repairTriesMax = 1000
	// scanRate is how many partitions a second the search for crowded ones may cost, on average.
	scanRate = 20_000
	// rescanSeconds is the age at which a list of waiting partitions is replaced before it is empty.
	rescanSeconds = 60
)

// RepairRacks is due once a second. It moves replicas, by ordinary reassignments, until every
// partition is as even over the racks as the nodes allow. It also adds the replicas that topics
// await (default_replicas.go). RepairProgress answers it.
//
// A leader of the quorum begins with the zero value, and passes the same one each time. It holds
// only times and the results of the last search: the moves in progress are marked in the metadata.
type RepairRacks struct {
	nodes nodeWatch
	// moving are the moves in progress. They are read from the image in the first step.
	moving   []message.PartitionID
	hasBegun bool
	// waiting are the crowded partitions that the last scan has found, and that have not moved since.
	waiting []message.PartitionID
	// replicas has each node's number of replicas as of the last scan and the moves since.
	replicas map[message.NodeID]int
	// scannedAt is the second of the last scan.
	scannedAt int
	// scannedIndex and scannedNodes are the image and the receiving nodes of that scan.
	scannedIndex int64
	scannedNodes []message.NodeID
	// unmarkedIndex is the last image in which no topic awaited replicas.
	unmarkedIndex int64
}

// RepairProgress answers RepairRacks.
type RepairProgress struct {
	// Started and Cancelled count the moves of this step.
	Started, Cancelled int
	// Moving counts those in progress, and Waiting the partitions that are known to need one.
	Moving, Waiting int
}

func (r *RepairRacks) step(t *task) *RepairProgress {
	img, progress := t.image(), &RepairProgress{}
	r.nodes.observe(img)
	if !r.hasBegun {
		r.hasBegun = true
		r.adoptMoves(img)
	}
	isEnabled := t.layers().Bool(setting.RackRepair)
	progress.Cancelled = r.reviewMoves(t, isEnabled)
	switch {
	case !isEnabled || !r.nodes.haveSettledRacks():
		r.waiting = nil
		r.scannedIndex = 0
	case !isBalancing(img):
		receivers := r.nodes.receivers()
		r.scanIfDue(t, receivers)
		progress.Started = r.startMoves(t, receivers)
	}
	progress.Started += r.growMarked(t)
	progress.Moving = len(r.moving) - progress.Cancelled
	progress.Waiting = len(r.waiting)
	return progress
}

// adoptMoves takes over the moves that an earlier leader has started.
func (r *RepairRacks) adoptMoves(img *image.Image) {
	for topic, index := range img.Reassigning() {
		if topic.Partition(index).Placement == message.MovingForRepair {
			r.moving = append(r.moving, topic.PartitionID(index))
		}
	}
}

// reviewMoves forgets the moves that have ended, and cancels those that cannot end or no longer
// help. A cancelled one stays listed until the next step, since its proposal may be dropped.
func (r *RepairRacks) reviewMoves(t *task, isEnabled bool) (cancelled int) {
	r.moving = slices.DeleteFunc(r.moving, func(id message.PartitionID) bool {
		_, p := t.image().Partition(id)
		return p == nil || p.Placement != message.MovingForRepair
	})
	for _, id := range r.moving {
		topic, p := t.image().Partition(id)
		// A new replica that is in sync or eligible may be one of few with acknowledged records.
		isNeeded := len(intersect(p.Adding, slices.Concat(p.ISR, p.ELR, p.LastKnownELR))) > 0
		helps := isGrowing(p) || (isEnabled && improvesRacks(t.image(), p))
		if isNeeded || (helps && !slices.ContainsFunc(p.Adding, r.nodes.isLost)) {
			continue
		}
		origin := except(p.Replicas, p.Adding...)
		if t.moveForRepair(topic, id.Index, origin, origin) {
			t.raiseMinISR(topic.ID)
			cancelled++
		}
	}
	return cancelled
}

// improvesRacks reports whether a reassignment leaves the racks less crowded.
func improvesRacks(img *image.Image, p *image.Partition) bool {
	crowding := func(replicas []message.NodeID) int {
		racks := make([]string, len(replicas))
		for i, n := range replicas {
			if b := img.Broker(n); b != nil {
				racks[i] = b.Rack
			}
		}
		return placement.Crowding(racks)
	}
	return crowding(except(p.Replicas, p.Removing...)) < crowding(except(p.Replicas, p.Adding...))
}

// moveForRepair starts a move, or cancels one if target is origin. It reports whether it could.
func (t *task) moveForRepair(topic *image.Topic, index int32, origin, target []message.NodeID) bool {
	return t.attempt(true, func(t *task) message.Problem {
		change := t.newPartitionChange(topic, index)
		change.next.Placement = message.MovingForRepair
		return change.moveReplicas(origin, target)
	}).Code == message.OK
}

// isBalancing reports whether a balance is copying a replica. It fixes racks too, and both together
// would copy at twice the throttle.
func isBalancing(img *image.Image) bool {
	for b := range img.LiveBrokers() {
		for name := range strings.SplitSeq(img.Config(message.ResourceBroker, image.BrokerName(b.ID))[setting.BalanceReplicas], ",") {
			topicName, number, _ := strings.Cut(strings.TrimSpace(name), "/")
			index, err := strconv.ParseInt(number, 10, 32)
			if topic := img.TopicOrAlias(topicName); err == nil && topic != nil {
				if p := topic.Partition(int32(index)); p != nil && p.Placement != message.MovingForRepair && slices.Contains(p.Adding, b.ID) {
					return true
				}
			}
		}
	}
	return false
}

// scanIfDue lists the partitions that need a move, if anything has changed since the last scan.
func (r *RepairRacks) scanIfDue(t *task, receivers []message.NodeID) {
	img, age := t.image(), r.nodes.now-r.scannedAt
	isCurrent := img.Index == r.scannedIndex && slices.Equal(receivers, r.scannedNodes)
	if isCurrent || age <= img.PartitionCount()/scanRate || len(r.waiting) > 0 && age < rescanSeconds {
		return
	}
	r.scannedAt = r.nodes.now
	r.scannedIndex = img.Index
	r.scannedNodes = receivers
	r.waiting = nil
	r.replicas = map[message.NodeID]int{}
	layout := r.layout(img, receivers)
	for topic := range img.StoredTopics() {
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			for _, n := range p.Replicas {
				r.replicas[n]++
			}
			if layout.CanSpread(p.Replicas) && t.mayRepair(topic, p) {
				r.waiting = append(r.waiting, topic.PartitionID(int32(i)))
			}
		}
	}
}

// mayRepair reports whether a partition may move without anybody having asked for it.
//
// With fewer replicas than min.insync.replicas, it would need the new one in sync for each write.
func (t *task) mayRepair(topic *image.Topic, p *image.Partition) bool {
	isHealthy := p.Leader != message.NoNode && len(p.ISR) == len(p.Replicas)
	if !isHealthy || p.Placement.IsExplicit() || p.Reassigning() || topic.Restoring {
		return false
	}
	return t.layers().MinInSync(t.image().Config(message.ResourceTopic, topic.Name), len(p.Replicas)).Replicas <= len(p.Replicas)
}

// layout returns the nodes for the policy. The room of a node is how many more moves it may get.
func (r *RepairRacks) layout(img *image.Image, receivers []message.NodeID) *placement.Layout[message.NodeID] {
	copies := map[message.NodeID]int64{}
	for _, id := range r.moving {
		_, p := img.Partition(id)
		for _, n := range p.Adding {
			copies[n]++
		}
	}
	var nodes []placement.Node[message.NodeID]
	for b := range img.Brokers() {
		n := placement.Node[message.NodeID]{ID: b.ID, Rack: b.Rack, Room: nodeRepairsMax - copies[b.ID], Replicas: r.replicas[b.ID]}
		if !slices.Contains(receivers, b.ID) {
			n.State = placement.Closed
		}
		nodes = append(nodes, n)
	}
	return placement.NewLayout(nodes)
}

// startMoves starts a move of one replica for some of the waiting partitions. One that finds its
// nodes busy waits again, behind the others.
func (r *RepairRacks) startMoves(t *task, receivers []message.NodeID) (started int) {
	if len(r.waiting) == 0 {
		return 0
	}
	layout, topics := r.layout(t.image(), receivers), map[message.TopicID]*placement.Topic[message.NodeID]{}
	for tries := min(len(r.waiting), repairTriesMax); tries > 0 && len(r.moving) < repairsMax; tries-- {
		id := r.waiting[0]
		r.waiting = r.waiting[1:]
		topic, p := t.image().Partition(id)
		if p == nil || !layout.CanSpread(p.Replicas) || !t.mayRepair(topic, p) {
			continue
		}
		if topics[id.Topic] == nil {
			topics[id.Topic] = layout.Topic(replicasOf(topic))
		}
		origin := p.Replicas
		switch target := topics[id.Topic].Spread(origin, p.Leader, 1); {
		case target == nil:
			r.waiting = append(r.waiting, id)
		case t.moveForRepair(topic, id.Index, origin, target):
			r.moving = append(r.moving, id)
			r.replicas[except(target, origin...)[0]]++
			r.replicas[except(origin, target...)[0]]--
			r.scannedIndex = 0 // the proposal may be dropped
			started++
		}
	}
	return started
}
