package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/sim/workload"
)

// Result is the outcome of a run.
type Result struct {
	Violation *check.Violation // nil: every invariant held
	Hash      uint64           // of every step
	Steps     uint64
	Simulated time.Duration
	Acked     int // batches
	Read      int // batches
	Uploads   int // committed objects
}

// Options control a run.
type Options struct {
	// Trace gets a line for each event. nil traces nothing, which is much faster.
	Trace func(line string)
	// Messages adds every message between actors to the trace.
	Messages bool
}

// Run runs a scenario once. The result depends on the scenario alone. A process can run only one
// world at a time, since raft draws from crypto/rand.
func Run(s *Scenario, o Options) Result {
	t, err := newTrial(s, o)
	if err != nil {
		panic(fmt.Sprintf("sim: seed %d draws an invalid world: %v", s.Seed, err))
	}
	defer t.Close()
	t.run()
	acked, read := t.history.Counts()
	r := Result{Violation: t.history.Violation(), Hash: t.Hash(), Steps: t.Time.Steps(), Simulated: t.Now(), Acked: acked, Read: read}
	if t.tiers != nil {
		r.Uploads = t.tiers.uploads
	}
	return r
}

// Limits in virtual time.
const (
	startBound = 20 * time.Second
	healBound  = 15 * time.Second
	auditBound = 30 * time.Second
	// A cluster needs time for sessions to expire and leaders to be elected before it serves.
	healClusterBound = 40 * time.Second
)

// run runs the scenario from the start of the nodes to the last audit.
func (t *trial) run() {
	if !t.setUp() {
		t.fail(check.NodeLives, "The topics could not be created within %v.", startBound)
		return
	}
	t.runClients()
	t.lasting.run()
	t.endFaults()
	t.queues.drainAndCheck()
	t.removeDrainedNode()
	t.auditAndRecover()
	t.loseEachRack()
	t.crashAndRecover()
}

// setUp starts the nodes and creates the topics.
func (t *trial) setUp() bool {
	var first []*check.Topic
	for i, topic := range t.scenario.Topics {
		t.topics = append(t.topics, t.expectedTopic(i, topic))
		if topic.AtMillis == 0 {
			first = append(first, t.topics[i])
		}
	}
	t.queues = newQueueChecker(t)
	for _, h := range t.hosts {
		if !slices.Contains(t.joiners(), h) {
			t.start(h)
		}
	}
	ready := false
	workload.Setup(t, t.history, first, func() { ready = true })
	return t.runUntil(startBound, func() bool { return ready }) && t.setUpSchemas() && t.queues.declare()
}

// expectedTopic returns what clients may expect of a topic with its configs.
func (t *trial) expectedTopic(i int, of Topic) *check.Topic {
	topic := t.history.NewTopic("topic-"+strconv.Itoa(i), of.Partitions)
	for name, value := range of.Configs {
		topic.Configs[name] = value
	}
	topic.Replicas = of.Replicas
	topic.MayMove = t.scenario.hasClient(workload.Operator) || t.scenario.Racks != nil
	topic.PlacedOn = of.PlacedOn
	topic.UncleanAllowed = of.Configs["unclean.leader.election.enable"] == "true"
	topic.Fsync = of.Configs["durability"] != "replicated" && !topic.UncleanAllowed
	topic.MinInSync = max(1, int(parseLimit(of.Configs["min.insync.replicas"])))
	topic.MinInSyncRacks = int(parseLimit(of.Configs[setting.MinInsyncRacks]))
	topic.LogAppendTime = of.Configs["message.timestamp.type"] == "LogAppendTime"
	policy := of.Configs["cleanup.policy"]
	topic.Compacted = strings.Contains(policy, "compact")
	topic.DeleteRetentionMillis = 86_400_000
	if millis := parseLimit(of.Configs["delete.retention.ms"]); millis >= 0 {
		topic.DeleteRetentionMillis = millis
	}
	topic.KeepsProducers = policy == "compact" && t.scenario.Broker["producer.id.expiration.ms"] == ""
	topic.RetentionBytes = parseLimit(of.Configs["retention.bytes"])
	topic.RetentionMillis = parseLimit(of.Configs["retention.ms"])
	topic.Tiered = of.Configs["remote.storage.enable"] == "true"
	return topic
}

func parseLimit(value string) int64 {
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		return -1
	}
	return n
}

// runClients lets the clients work while faults are injected.
func (t *trial) runClients() {
	for _, spec := range t.scenario.Clients {
		c := workload.New(t, t.history, spec, t.topics)
		t.clients = append(t.clients, c)
		c.Start()
	}
	t.nemesis.schedule()
	t.startJoiners()
	t.runFor(time.Duration(t.scenario.Millis) * time.Millisecond)
}

// endFaults ends all faults and requires that every client is served within the bound.
func (t *trial) endFaults() {
	if t.ended() {
		return
	}
	t.Note("the faults are over")
	bound := healBound
	if t.checker != nil {
		bound = healClusterBound
	}
	t.nemesis.stop()
	for _, c := range t.clients {
		c.Heal()
	}
	waiting := ""
	served := t.runUntil(bound, func() bool {
		waiting = waitingClient(t.clients)
		return waiting == ""
	})
	if !served {
		t.fail(check.EveryoneIsServed, "After %v %s.", bound, waiting)
	}
}

func waitingClient(clients []workload.Client) string {
	for _, c := range clients {
		if what := c.Waiting(); what != "" {
			return what
		}
	}
	return ""
}

// auditAndRecover stops the clients and reads all partitions. Then it repeats that after each loss
// of power.
func (t *trial) auditAndRecover() {
	for _, c := range t.clients {
		c.Stop()
	}
	t.awaitSettled()
	t.awaitTiersSettled()
	t.audit("audit")
	t.auditSchemas()
	t.lastStable.checkCompacted()
	t.checkLeftovers()
	t.checkHoleReported()
	var before *workload.Audit
	for i := range t.scenario.Recoveries {
		if t.ended() {
			return
		}
		for _, h := range t.hosts {
			t.powerOff(h)
		}
		t.startAll()
		t.awaitSettled()
		after := t.audit(fmt.Sprintf("audit-%d", i+1))
		t.auditSchemas()
		t.lastStable.checkCompacted()
		if before != nil && !t.ended() {
			if what := before.Differs(after); what != "" {
				t.fail(check.RecoveryTwiceIsOnce, "%s.", what)
			}
		}
		before = after
	}
	if t.nemesis.backup != nil && !t.ended() {
		t.nemesis.restore()
		t.audit("audit-backup")
	}
}

func (t *trial) audit(name string) *workload.Audit { return t.auditTopics(name, t.history.Topics) }

func (t *trial) auditTopics(name string, topics []*check.Topic) *workload.Audit {
	if t.ended() {
		return nil
	}
	over := false
	a := workload.NewAudit(t, t.history, name, topics, func() { over = true })
	if !t.runUntil(auditBound, func() bool { return over }) {
		t.fail(check.EveryoneIsServed, "Not everything could be read within %v: %s.", auditBound, a.Waiting)
	}
	return a
}

// checkLeftovers requires that nothing is left of clients that are gone.
func (t *trial) checkLeftovers() {
	if t.ended() {
		return
	}
	connected := func() (n int) {
		for _, h := range t.members() {
			n += len(h.Stage.ActorsOf(message.KindConnection))
		}
		return n
	}
	if !t.runUntil(2*time.Second, func() bool { return connected() == 0 }) {
		t.fail(check.NothingLeaks, "%d connections are left.", connected())
	}
	t.checkShares()
	// Members of a group wait up to 2 s for each other. The actors need not be free at the same time:
	// between distant racks some heartbeat is always on its way.
	busy := t.parkingActors()
	if !t.runUntil(5*time.Second, func() bool {
		still := t.parkingActors()
		busy = slices.DeleteFunc(busy, func(at message.Address) bool { return !slices.Contains(still, at) })
		return len(busy) == 0
	}) {
		t.fail(check.NothingLeaks, "Requests are parked at %v.", busy)
	}
	if !t.runUntil(10*time.Second, func() bool { return t.groupMembers() == 0 }) {
		t.fail(check.SilentMembersGo, "%d members are left.", t.groupMembers())
	}
	for _, h := range t.hosts {
		if _, peak := h.Disk.Descriptors(); peak > openFilesMax {
			t.fail(check.DescriptorsBounded, "%d files were open at once, %d may be.", peak, openFilesMax)
		}
	}
}

// parkingActors returns the actors in which requests wait.
func (t *trial) parkingActors() (found []message.Address) {
	for _, h := range t.members() {
		for _, at := range h.Stage.Actors() {
			if p, parks := h.Stage.Actor(at).(message.Parker); parks {
				more := p.Parked()
				if at.Kind == message.KindPartition && h.Stage.Actor(message.StreamAt(at.Node, at.Partition)) != nil {
					more-- // a stream follows its log
				}
				if at.Kind == message.KindPartition && h.Stage.Actor(message.ShareAt(at.Node, at.Partition)) != nil {
					more-- // the last WatchLog of a share actor runs into its timeout
				}
				if more > 0 {
					found = append(found, at)
				}
			}
		}
	}
	return found
}

// groupMembers returns how many members all groups have.
func (t *trial) groupMembers() (n int) {
	for _, h := range t.members() {
		for _, at := range h.Stage.ActorsOf(message.KindCoordinator) {
			if k, coordinates := h.Stage.Actor(at).(message.InspectableGroups); coordinates {
				n += k.Members()
			}
		}
	}
	return n
}

// checkHeldHeartbeats requires that no heartbeat is held while its member has missed a change.
func (t *trial) checkHeldHeartbeats() {
	for _, h := range t.hosts {
		if !h.Up() {
			continue
		}
		for _, at := range h.Stage.ActorsOf(message.KindCoordinator) {
			if k, holds := h.Stage.Actor(at).(message.InspectableGroups); holds {
				if missed := k.MissedNews(); missed != "" {
					t.fail(check.HeldHearNews, "The heartbeat of %s is held.", missed)
				}
			}
		}
	}
}

// openFilesMax bounds the open files whatever files.open.max a scenario draws. One more may be open
// while another is closed.
const openFilesMax = 25
