package broker

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

// imageChanged publishes an image and applies it to this node's partitions.
//
// No partition is started before the image contains the registration of this start of the process:
// its leader epochs would be those from before the restart.
func (b *Broker) imageChanged(c stage.Context, m *message.ImageChanged) {
	next, ok := m.Image.(*image.Image)
	if !ok {
		c.Log().Error("the controller sent something that is no image")
		return
	}
	// Running replicas would take what recovered metadata lacks for deleted.
	if b.image != nil && (next.Index < b.image.Index || b.partitionsStarted && next.Recoveries() != b.image.Recoveries()) {
		return
	}
	if b.superseded.delays(c, next) {
		return
	}
	first, before := b.image == nil, b.image
	b.image = next
	if b.heartbeat.stale {
		b.updateStale(c, false)
	}
	b.publishImage(c)
	if b.opts.ImageChanged != nil {
		b.opts.ImageChanged()
	}
	changes, known := m.Changes.([]image.Change)
	b.updateFenced(c)
	switch {
	case !b.isRegistered(c):
	case !b.partitionsStarted:
		b.startPartitions(c)
	case first || !known || b.fencingChanged || before.Level() != next.Level() || before.ReplicatesByDefault() != next.ReplicatesByDefault():
		b.applyWholeImage(c)
	default:
		for i := range changes {
			b.applyChange(c, &changes[i])
		}
	}
	b.fencingChanged = false
	if b.partitionsStarted {
		b.watermarks.schedule(c, next)
		b.purger.check(c, next)
	}
	if b.partitionsStarted && (!known || slices.ContainsFunc(changes, func(c image.Change) bool { return c.Brokers })) {
		b.reportLeaderless(c)
		b.updateKeptOut(c, before)
	}
	b.sendTopicsChanged(c, before, changes, known)
	b.watchPeers(c)
	c.Send(message.ControllerAt(c.Self().Node), &message.ImageApplied{Index: next.Index})
	b.sendHeartbeat(c)
}

// publishImage publishes the image for those that serve clients. An image from before this start's
// registration is not published: it may lack changes that were acknowledged before the restart.
func (b *Broker) publishImage(c stage.Context) {
	if !b.partitionsStarted && !b.isRegistered(c) {
		return
	}
	published := *b.image
	published.Stale = b.heartbeat.stale
	published.StaleSince = b.heartbeat.staleSince
	if b.image.BrokerCount() > 1 { // a node that is left alone has no heartbeats to renew its lease
		published.LeaseEnd = b.heartbeat.leaseEnd
	}
	c.Publish(&published)
}

// updateFenced reads from the image whether this node is fenced. If that changed, all its
// partitions must be sent their leadership, although their own records did not change.
func (b *Broker) updateFenced(c stage.Context) {
	me := b.image.Broker(c.Self().Node)
	fenced := me != nil && me.Fenced
	b.fencingChanged = fenced != b.fenced
	b.fenced = fenced
}

// isRegistered reports whether the image contains the registration of this start of the process.
func (b *Broker) isRegistered(c stage.Context) bool {
	me := b.image.Broker(c.Self().Node)
	return me != nil && me.Incarnation == b.opts.Incarnation
}

// startPartitions starts all partitions of this node.
//
// The image contains everything that was committed when this node registered, so the data directory
// can be compared with it: see removeLeftovers.
func (b *Broker) startPartitions(c stage.Context) {
	b.superseded.compare(c, b.image, b.opts.Static)
	b.applyWholeImage(c)
	b.partitionsStarted = true
	b.lostLogs.report(c, b.image)
	if img, files, self := b.image, c.FS(), c.Self().Node; img.Recoveries() > 0 || hadUncleanElection(img) {
		c.Offload(cleanupCost, func() any { return findStrays(files, img, self) })
	} else {
		b.finishStart(c, &straysFound{})
	}
	for _, w := range b.startWaiters {
		c.Answer(w, &message.Serving{})
	}
	b.startWaiters = nil
	b.scheduleSweep(c)
}

// finishStart has the journal and the data directory drop what belongs neither to this node's
// partitions nor to those that are being set aside.
func (b *Broker) finishStart(c stage.Context, found *straysFound) {
	kept := slices.Concat(localPartitions(b.image, c.Self().Node), found.strays, found.moved)
	c.Send(message.DiskAt(c.Self().Node), &message.PartitionsStarted{Partitions: kept, Known: knownTopics(b.image)})
	b.removeLeftovers(c, found.strays)
}

// localPartitions returns the partitions with a replica on a node, ordered by topic name.
func localPartitions(img *image.Image, self message.NodeID) []message.PartitionID {
	var ids []message.PartitionID
	for t := range img.StoredTopics() {
		for i := range t.Partitions {
			if t.Partitions[i].IsReplica(self) {
				ids = append(ids, t.PartitionID(int32(i)))
			}
		}
	}
	return ids
}

// applyWholeImage brings every partition in line with the image.
func (b *Broker) applyWholeImage(c stage.Context) {
	b.updateConfig(c)
	var gone []*image.Topic
	for id, l := range b.topics {
		if b.image.StoredTopic(id) == nil {
			gone = append(gone, l.topic)
		}
	}
	slices.SortFunc(gone, func(x, y *image.Topic) int { return slices.Compare(x.ID[:], y.ID[:]) })
	for _, t := range gone {
		b.removeTopic(c, t)
	}
	for t := range b.image.StoredTopics() {
		b.updateTopic(c, t)
	}
}

// updateConfig resolves the broker settings and the config of topics without overrides.
func (b *Broker) updateConfig(c stage.Context) {
	b.layers = b.image.Layers(c.Self().Node, b.opts.Static)
	b.defaultTopicConfig = setting.TopicFrom(nil, b.layers)
	b.balanced = map[string]bool{}
	for _, name := range b.layers.Strings(setting.BalanceReplicas) {
		b.balanced[name] = true
	}
	c.Send(message.DiskAt(c.Self().Node), b.cleanerConfig())
}

// cleanerConfig returns how this node's disk compacts logs.
func (b *Broker) cleanerConfig() *message.CleanerConfig {
	l := b.layers
	return &message.CleanerConfig{Enabled: l.Bool("log.cleaner.enable"), Threads: int(l.Number("log.cleaner.threads")),
		DedupeBufferBytes:      l.Share(shares.Compaction, b.opts.MemoryBytes),
		DedupeBufferLoadFactor: l.Fraction("log.cleaner.io.buffer.load.factor"),
		IOBufferBytes:          l.Number("log.cleaner.io.buffer.size"), BytesPerSecond: l.Fraction("log.cleaner.io.max.bytes.per.second"),
		Backoff: l.Millis("log.cleaner.backoff.ms")}
}

// applyChange brings in line what one entry of the metadata log changed.
func (b *Broker) applyChange(c stage.Context, change *image.Change) {
	if change.Configs {
		b.applyWholeImage(c)
	}
	for _, t := range change.Removed {
		b.removeTopic(c, t)
	}
	for _, id := range change.Topics {
		if t := b.image.StoredTopic(id); t != nil { // else a later entry deleted it
			b.updateTopic(c, t)
		}
	}
}

// removeTopic stops the replicas of a deleted topic.
func (b *Broker) removeTopic(c stage.Context, t *image.Topic) {
	l, local := b.topics[t.ID]
	if !local {
		return
	}
	delete(b.topics, t.ID)
	for i := range l.topic.Partitions {
		if l.topic.Partitions[i].IsReplica(c.Self().Node) {
			b.stopReplica(c, t.PartitionID(int32(i)), false)
		}
	}
}

// stopReplica asks a replica to delete its files and stop, once.
func (b *Broker) stopReplica(c stage.Context, id message.PartitionID, reassigned bool) {
	if b.isStopping(id) {
		return
	}
	at := message.PartitionAt(c.Self().Node, id)
	switch {
	case reassigned && b.superseded.pending[id] != nil:
		c.Send(at, &message.SetAsideReplica{})
	case reassigned && b.mayHaveOnlyCopy(id, c.Self().Node):
		c.Send(at, &message.SetAsideReplica{UnlessCompared: true})
	default:
		c.Send(at, &message.DeleteReplica{Reassigned: reassigned})
	}
	c.Watch(at) // a replica that has failed for good terminated earlier
	delete(b.failed, id)
	b.superseded.release(c, id)
	b.stopCoordinator(c, id, reassigned)
	b.stopStream(c, id)
	b.stoppingReplicas[id.Topic] = append(b.stoppingReplicas[id.Topic], id.Index)
}

func (b *Broker) isStopping(id message.PartitionID) bool {
	return slices.Contains(b.stoppingReplicas[id.Topic], id.Index)
}

// updateTopic starts the topic's replicas that are new here, sends the others what changed, and
// stops those that moved to other nodes.
func (b *Broker) updateTopic(c stage.Context, t *image.Topic) {
	self, before := c.Self().Node, b.topics[t.ID]
	l := &localTopic{topic: t, config: b.topicConfig(t), replicas: make([]wakefulness, len(t.Partitions))}
	configured := false
	if before != nil {
		copy(l.replicas, before.replicas)
		configured = l.config != before.config || b.fencingChanged || t.Restoring != before.topic.Restoring ||
			l.config.IsStream() && len(t.Partitions) != len(before.topic.Partitions)
		configured = configured || t.Name != before.topic.Name
	}
	local := false
	for i := range int32(len(t.Partitions)) {
		p, was := &t.Partitions[i], (*image.Partition)(nil)
		if before != nil {
			was = before.topic.Partition(i)
		}
		mine, wasMine := p.IsReplica(self), was != nil && was.IsReplica(self)
		local = local || mine
		switch {
		case mine != wasMine:
			l.replicas[i] = awake
			b.moveReplica(c, l, i, was)
		case !mine || !configured && !partitionChanged(was, p):
		case l.replicas[i] != awake && !configured && isRoutine(was, p, self):
			l.replicas[i] = dormantBehind
		case !b.isStopping(t.PartitionID(i)): // else it is started again once it has terminated
			b.sendLeadership(c, l, i)
		}
	}
	if local {
		b.topics[t.ID] = l
	} else {
		delete(b.topics, t.ID)
	}
}

// sendLeadership sends a running replica, its coordinator and its stream their leadership record.
func (b *Broker) sendLeadership(c stage.Context, of *localTopic, index int32) {
	id, l := of.topic.PartitionID(index), b.leadership(c, of.topic, index, of.config)
	c.Send(message.PartitionAt(c.Self().Node, id), l)
	b.updateCoordinator(c, id, l)
	b.updateStream(c, id, l)
}

// moveReplica starts a replica that is new on this node, or stops one that has moved away.
func (b *Broker) moveReplica(c stage.Context, l *localTopic, index int32, was *image.Partition) {
	id, p := l.topic.PartitionID(index), &l.topic.Partitions[index]
	if p.IsReplica(c.Self().Node) {
		if !b.isStopping(id) { // else it is started again once it has terminated
			b.startReplica(c, l.topic, index, l.config)
		}
		return
	}
	if p.Unclean.Last().LeaderEpoch != was.Unclean.Last().LeaderEpoch { // the replica has missed it
		c.Send(message.PartitionAt(c.Self().Node, id), b.leadership(c, l.topic, index, l.config))
	}
	b.stopReplica(c, id, true)
}

// startReplica starts a replica and its coordinator.
func (b *Broker) startReplica(c stage.Context, t *image.Topic, index int32, config setting.Topic) {
	id, l := t.PartitionID(index), b.leadership(c, t, index, config)
	at := message.PartitionAt(c.Self().Node, id)
	if b.partitionsStarted { // it may have moved away and back since the last save
		b.watermarks.limit(c, id, 0)
	}
	l.FromDisk = !b.partitionsStarted && len(l.Replicas) > 1
	if !c.Spawn(at, b.opts.NewPartition(id, l)) {
		c.Send(at, l) // it outlived a failure of this actor
	}
	if l.SetAsideFirst {
		c.Send(at, &message.Sweep{}) // it begins the copy
	}
	c.Watch(at)
	b.updateCoordinator(c, id, l)
	b.updateStream(c, id, l)
}

// topicConfig returns a topic's effective config on this node. Topics without overrides share
// theirs.
func (b *Broker) topicConfig(t *image.Topic) setting.Topic {
	config := b.defaultTopicConfig
	if own := b.image.Config(message.ResourceTopic, t.Name); len(own) > 0 {
		config = setting.TopicFrom(own, b.layers)
		config.KeepStreamLimits(own)
	}
	config.FullBudget = b.image.FullBudget(t.Name)
	if t.IsDeleted() {
		config.CleanerBackoff = -1
	}
	if t.IsMirrored() || t.IsDeleted() { // the log start of a copy follows the source's
		config.RetentionMillis = -1
		config.RetentionBytes = -1
	}
	return config
}

// partitionChanged reports whether a replica must be sent its leadership: every change of a
// partition's record raises an epoch or changes the leader, one of its tier raises the version,
// and one by its mirror replaces the pointer.
func partitionChanged(was, is *image.Partition) bool {
	return was.PartitionEpoch != is.PartitionEpoch || was.LeaderEpoch != is.LeaderEpoch || was.Leader != is.Leader ||
		was.Tier.OrZero().Version != is.Tier.OrZero().Version || was.Mirror != is.Mirror
}

// leadership returns the leadership record of a replica. On a fenced node no replica leads.
func (b *Broker) leadership(c stage.Context, t *image.Topic, index int32, config setting.Topic) *message.Leadership {
	p, self := &t.Partitions[index], int32(c.Self().Node)
	leader, isBalanced, isRepaired := p.Leader, b.isBalanced(c, t.PartitionID(index)), isRepairing(p, c.Self().Node)
	if b.fenced {
		leader = message.NoNode
	}
	least := b.image.MinInSync(t, p, b.layers)
	config.MinInsyncReplicas = int32(least.Replicas)
	config.MinInsyncRacks = int32(least.Racks)
	var keptOut []message.NodeID
	if leader == c.Self().Node {
		keptOut = b.image.KeptOut(p, least)
	}
	return &message.Leadership{
		TopicName: t.Name, Partitions: len(t.Partitions), Leader: leader, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch,
		Replicas: p.Replicas, ISR: p.ISR, ELR: p.ELR, Config: config, Internal: t.Internal, UncleanEpoch: p.Unclean.Last().LeaderEpoch,
		TooFewRacks:     !b.image.SpansRacks(p.ISR, least.Racks),
		OnProbation:     b.image.NodesOnProbation(),
		KeptOut:         keptOut,
		Tier:            p.Tier,
		Restoring:       t.Restoring,
		Deleted:         t.IsDeleted(),
		Mirrored:        t.IsMirrored(),
		Mirror:          p.Mirror,
		SetAsideFirst:   b.superseded.mustSetAside(c, t.PartitionID(index), &config),
		Committed:       b.watermarks.known[t.PartitionID(index)].high,
		LeaderThrottled: config.LeaderThrottled.Has(index, self), FollowerThrottled: config.FollowerThrottled.Has(index, self) || isBalanced || isRepaired,
		ThrottlesStoredOnly: isRepaired,
	}
}
