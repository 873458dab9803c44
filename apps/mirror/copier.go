package mirror

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

const (
	// copierPause is the longest time until a copier tries again what has failed.
	copierPause = 200 * time.Millisecond
	// leadersAge is how old the source's leaders may be. A failure makes them too old at once.
	leadersAge = 30 * time.Second
	// probesMax limits the partitions of one probe.
	probesMax = 500
)

// copier copies the partitions of a mirror that its node leads. Its own goroutine does all but
// fetch and append; for those it starts a lane for each broker of the source.
type copier struct {
	node *Node
	*definition
	local, source *cluster
	wake          chan struct{}
	// running counts the lanes' goroutines.
	running sync.WaitGroup

	mu sync.Mutex
	// image is the one that partitions are from.
	image      *image.Image
	partitions map[message.PartitionID]*partitionCopy
	// copies: the mirror is neither paused nor over.
	copies bool
	// share is this node's part of the mirror's partitions.
	share float64
	// leaders is the source's Metadata; nil while it cannot be had. It is asked for again at
	// leadersDue.
	leaders        *listing
	leadersDue     time.Time
	leaderFailures int
	lanes          map[int32]bool
	// branchOf has the partitions that a lane has handed to one of the branches.
	branchOf map[message.PartitionID]*lane
	branches int
	// throttledUntil is when the rate allows the next fetch.
	throttledUntil time.Time
}

func newCopier(node *Node, d *definition) *copier {
	return &copier{node: node, definition: d, wake: make(chan struct{}, 1), lanes: map[int32]bool{},
		partitions: map[message.PartitionID]*partitionCopy{}, branchOf: map[message.PartitionID]*lane{}}
}

func (c *copier) run(ctx context.Context) {
	c.local = c.node.connect()
	defer c.local.close()
	c.source = c.node.connectSource(c.Source, c.sourceCluster)
	defer c.source.close()
	defer c.running.Wait()
	repeat(ctx, copierPause, c.wake, func(ctx context.Context) {
		c.followImage()
		c.probe(ctx)
		c.findLeaders(ctx)
		for _, broker := range c.newLanes() {
			c.running.Go(func() { newLane(c, broker).run(ctx) })
		}
		c.findBounds(ctx)
		c.passDeleted(ctx)
		c.askController(ctx)
	})
}

// followImage takes the partitions that the node leads now.
func (c *copier) followImage() {
	c.mu.Lock()
	defer c.mu.Unlock()
	img := c.node.Image()
	m := img.Mirror(c.name)
	if img == c.image || m == nil {
		return
	}
	before, copied, total := c.partitions, c.copies, 0
	c.image = img
	c.copies = m.State == message.MirrorRunning
	c.partitions = make(map[message.PartitionID]*partitionCopy, len(before))
	for t := range img.TopicsOfMirror(c.name) {
		if !t.IsMirrored() {
			continue
		}
		total += len(t.Partitions)
		layers := img.Layers(c.node.ID, c.node.Static)
		life, keptFor := tombstoneLife(t, layers), leastRecordLife(t.Mirror, layers)
		for i := range int32(len(t.Partitions)) {
			at, id := &t.Partitions[i], t.PartitionID(i)
			if !at.IsLeader(c.node.ID) {
				continue
			}
			p := before[id]
			switch {
			case p == nil || p.rules.partition.Rewind != at.Mirror.Rewind:
				p = &partitionCopy{id: id, partition: partition{t.Name, i}, end: -1}
				c.leadersDue = time.Time{}
			case p.rules.leaderEpoch != at.LeaderEpoch || copied != c.copies || p.rules.topic.Stopped != t.Mirror.Stopped:
				end := p.end // a failover reports it before the next probe
				if p.rules.leaderEpoch != at.LeaderEpoch {
					end = -1
				}
				*p = partitionCopy{id: id, partition: p.partition, end: end, generation: p.generation + 1, history: p.history}
				c.leadersDue = time.Time{}
			}
			p.rules = copyRules{leaderEpoch: at.LeaderEpoch, topic: t.Mirror, partition: at.Mirror, tombstoneLife: life,
				keptFor: keptFor}
			c.partitions[id] = p
		}
	}
	c.share = float64(len(c.partitions)) / float64(max(total, 1))
}

// sourceValue returns a setting that a copied topic has at its source.
func sourceValue(t *message.MirroredTopic, name string, layers setting.Layers) string {
	if i := slices.IndexFunc(t.Settings, func(e message.ConfigEntry) bool { return e.Name == name }); i >= 0 {
		return *t.Settings[i].Value
	}
	return defaultOf(name, layers)
}

// tombstoneLife returns the source's delete.retention.ms of a topic; -1 unless it is compacted.
func tombstoneLife(t *image.Topic, layers setting.Layers) time.Duration {
	value := func(name string) string { return sourceValue(t.Mirror, name, layers) }
	if !strings.Contains(value("cleanup.policy"), "compact") {
		return -1
	}
	// The controller has checked it.
	millis, _ := strconv.ParseInt(value("delete.retention.ms"), 10, 64)
	if value("nats.stream") != "" {
		return min(setting.Duration(millis), deletedMessageLife)
	}
	return setting.Duration(millis)
}

// deletedMessageLife stands for the life of a tombstone in a compacted stream. Its compaction
// removes a deleted message without delay, and that may have replaced one which the copy has.
const deletedMessageLife = time.Minute

// attempt is a partition as it was when a request began.
type attempt struct {
	*partitionCopy
	generation int
	rules      copyRules
}

// due returns the partitions in a phase that need not wait, ordered by name. Only probes go on
// while nothing is copied. The caller holds the lock.
func (c *copier) due(in phase) (all []attempt) {
	now := time.Now()
	for _, p := range c.partitions {
		if p.phase == in && !p.retryAt.After(now) && (in == probing || c.copies && p.rules.topic.Stopped == "") {
			all = append(all, attempt{p, p.generation, p.rules})
		}
	}
	slices.SortFunc(all, func(a, b attempt) int {
		return cmp.Or(strings.Compare(a.topic, b.topic), cmp.Compare(a.index, b.index))
	})
	return all
}

func (c *copier) lockedDue(in phase) []attempt {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.due(in)
}

// each calls then with the lock for the attempts whose partitions have not begun again.
func (c *copier) each(attempts []attempt, then func(i int, p *partitionCopy, now time.Time)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	for i, a := range attempts {
		if a.generation == a.partitionCopy.generation && c.partitions[a.id] == a.partitionCopy {
			then(i, a.partitionCopy, now)
		}
	}
}

func (c *copier) probe(ctx context.Context) {
	for some := range slices.Chunk(c.lockedDue(probing), probesMax) {
		appends := make([]mirroring.Append, len(some))
		for i, a := range some {
			appends[i] = mirroring.Append{Partition: a.id, LeaderEpoch: a.rules.leaderEpoch, From: -1}
		}
		results := c.local.append(ctx, appends, "")
		c.each(some, func(i int, p *partitionCopy, now time.Time) { p.probed(results[i], now) })
	}
}

// append returns a result for each append.
func (c *cluster) append(ctx context.Context, appends []mirroring.Append, ticket string) []mirroring.Appended {
	reply, err := step(ctx, c.kafka.SeedBrokers()[0], mirroring.Query{Appends: appends, Ticket: ticket})
	if err != nil {
		failed := mirroring.Appended{Problem: message.Problem{Code: message.BrokerNotAvailable, Message: err.Error()}}
		return slices.Repeat([]mirroring.Appended{failed}, len(appends))
	}
	return reply.Appended
}

func (c *copier) findLeaders(ctx context.Context) {
	c.mu.Lock()
	names := map[string]bool{}
	// All topics are asked for: a partition whose leader is gone is mostly waiting for its next probe.
	if !c.leadersDue.After(time.Now()) && len(c.due(fetching)) > 0 {
		for _, p := range c.partitions {
			names[p.topic] = true
		}
	}
	if len(names) > 0 {
		c.leadersDue = time.Now().Add(leadersAge)
	}
	c.mu.Unlock()
	if len(names) == 0 {
		return
	}
	// The conductor reports the errors that all nodes have.
	leaders, err := c.source.describe(ctx, false, slices.Sorted(maps.Keys(names))...)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.noteLogin(err)
	if leaders != nil && c.leaders != nil {
		maps.Copy(c.leaders.topics, leaders.topics)
	} else {
		c.leaders = leaders
	}
}

// leaderOf returns the source's leader of a partition, or -1. A topic with another id has none.
func (c *copier) leaderOf(p *partitionCopy) int32 {
	if c.leaders == nil {
		return -1
	}
	t := c.leaders.topics[p.topic]
	if t == nil || int(p.index) >= len(t.leaders) || !sameTopic(p.rules.topic, t.id) {
		return -1
	}
	return t.leaders[p.index]
}

// sameTopic reports whether a topic of the source may be the one that was copied.
func sameTopic(copied *message.MirroredTopic, id message.TopicID) bool {
	return copied.SourceID == id || copied.SourceID.IsZero()
}

// suspectLeaders has the source asked again, less often while that does not help. The caller holds
// the lock.
func (c *copier) suspectLeaders() {
	if due := time.Now().Add(min(retries.After(c.leaderFailures), time.Second)); due.Before(c.leadersDue) && time.Until(c.leadersDue) > time.Second {
		c.leadersDue = due
		c.leaderFailures++
	}
}

// newLanes returns the brokers that need a lane, and counts them as having one.
func (c *copier) newLanes() (brokers []int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.due(fetching) {
		switch broker := c.leaderOf(p.partitionCopy); {
		case broker < 0:
			c.suspectLeaders()
		case !c.lanes[broker] && c.branchOf[p.id] == nil:
			c.lanes[broker] = true
			brokers = append(brokers, broker)
		}
	}
	return brokers
}

func (c *copier) findBounds(ctx context.Context) {
	attempts := c.lockedDue(outOfRange)
	partitions := make([]partition, len(attempts))
	for i, a := range attempts {
		partitions[i] = a.partition
	}
	starts, startErr := c.source.offsets(ctx, logStart, partitions)
	ends, endErr := c.source.offsets(ctx, highWatermark, partitions)
	c.each(attempts, func(_ int, p *partitionCopy, now time.Time) {
		start, hasStart := starts[p.partition]
		end, hasEnd := ends[p.partition]
		if hasStart && hasEnd {
			p.bounded(start, end, now)
			return
		}
		p.fail(cmp.Or(startErr, endErr), now)
		c.suspectLeaders()
	})
}

// askController has partitions emptied and topics stopped. The metadata then shows it.
func (c *copier) askController(ctx context.Context) {
	c.mu.Lock()
	var changes []message.MirrorTopicChange
	attempts := append(c.due(restarting), c.due(stopping)...)
	for _, a := range attempts {
		change := message.MirrorTopicChange{Op: message.MirrorStop, Name: a.topic, ID: a.id.Topic, Stopped: a.problem}
		if a.phase == restarting {
			change = message.MirrorTopicChange{Op: message.MirrorStartOver, Name: a.topic, ID: a.id.Topic,
				Partitions: []message.MirrorPosition{{Index: a.index, LeaderEpoch: a.rules.leaderEpoch}}}
		}
		changes = append(changes, change)
		a.retryAt = time.Now().Add(time.Second)
	}
	c.mu.Unlock()
	problems, err := c.local.alterTopics(ctx, c.definition, changes)
	if err != nil {
		return
	}
	c.each(attempts, func(i int, p *partitionCopy, _ time.Time) {
		switch log := c.node.Log.With("mirror", c.name, "topic", p.topic, "partition", p.index); {
		case p.phase == restarting && isRefusal(problems[i]):
			p.stop("the source has removed records of partition %d before they were copied", p.index)
		case problems[i].Code != message.OK:
		case p.phase == restarting:
			log.Warn("a partition is copied again from its start: the source has removed records that the copy needs")
		default:
			log.Error("a topic is no longer copied: " + p.problem)
		}
	})
}

func (c *copier) progress(withCommits bool) []mirroring.Progress {
	c.followImage() // the copier's own goroutine may be waiting for the source
	c.mu.Lock()
	defer c.mu.Unlock()
	all, now := make([]mirroring.Progress, 0, len(c.partitions)), time.Now()
	for _, p := range c.partitions {
		all = append(all, p.progress(withCommits, now))
	}
	return all
}
