package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/sim/workload"
	"github.com/troupe-broker/troupe/sim/world"
)

// queueChecker gives check.Queue what clients cannot see: which leader has served a request, and
// when the groups have finished.
type queueChecker struct {
	trial *trial
	queue *check.Queue
	// disksFail: actors may restart within a leader epoch, and reads may fail.
	disksFail bool
	// beganAtLevel4: a node has had the settings of all groups at that level.
	beganAtLevel4 bool
}

// newQueueChecker returns a checker if the scenario has share groups, else nil.
func newQueueChecker(t *trial) *queueChecker {
	s := t.scenario
	if len(s.ShareGroups) == 0 {
		return nil
	}
	k := &queueChecker{trial: t, queue: t.history.NewQueue(t.topics[0], t.topics[1], world.Start.UnixMilli(), s.ShareGroups),
		disksFail: s.hasFault(SyncError, SyncDirError, WriteError, ShortWrite, ReadError, Full, ReadOnly, Descriptors, Memory)}
	k.disksFail = k.disksFail || (s.Lasting != nil && s.Lasting.fillsDisks())
	k.queue.ReadsMayFail = k.disksFail || s.hasStore()
	k.queue.LeadershipOf = k.leadership
	k.queue.IsPausedAt = k.isPausedAt
	k.queue.SessionTimeout = setting.Duration(parseLimit(s.Broker["group.share.session.timeout.ms"]))
	k.queue.HeartbeatInterval = setting.Duration(parseLimit(s.Broker["group.share.heartbeat.interval.ms"]))
	k.queue.MayBeOfEdition04 = s.migratesFrom(setting.Edition04Level)
	k.queue.IsOfEdition04 = k.isOfEdition04
	k.queue.Calm = s.isCalm()
	return k
}

func (k *queueChecker) isOfEdition04() bool {
	k.beganAtLevel4 = k.beganAtLevel4 || slices.ContainsFunc(k.trial.hosts, func(h *host) bool {
		img := h.Image()
		isMissing := func(g *check.ShareGroup) bool { return len(img.Config(message.ResourceGroup, g.Name)) == 0 }
		return img != nil && img.RecordedLevel() == setting.Edition04Level &&
			!slices.ContainsFunc(k.queue.Groups, isMissing)
	})
	return k.beganAtLevel4
}

func (k *queueChecker) isPausedAt(node message.NodeID, group string) bool {
	img := k.trial.hosts[node-1].Image()
	return img != nil && img.Config(message.ResourceGroup, group)[protocol.QueuePaused] == "true"
}

// declare sets up the groups of a scenario with Declared, and reports whether that has succeeded.
func (k *queueChecker) declare() bool {
	if k == nil || !k.trial.scenario.Declared {
		return true
	}
	t := k.trial
	admin := workload.New(t, t.history, workload.Spec{Name: "declare", Kind: workload.QueueAdmin}, t.topics)
	admin.Start()
	defer admin.Stop()
	ok := t.runUntil(startBound, func() bool { return k.queue.Configured })
	for _, g := range k.queue.Groups {
		done := false
		isUnaware := func(h *host) bool {
			isNamed := (g.DeadLetters || g.HoldsRetention) && !(g.Implied && k.queue.Topic.Compacted)
			return isNamed && !slices.Contains(h.Image().QueuesOf(k.queue.Topic.Name), g.Name)
		}
		workload.DeclareQueue(t, t.history, g.Name, func() { done = true })
		ok = ok && t.runUntil(startBound, func() bool { return done && !slices.ContainsFunc(t.hosts, isUnaware) })
	}
	return ok
}

// leadership implements check.Queue.LeadershipOf.
func (k *queueChecker) leadership(node message.NodeID, of *check.Partition) (l check.Leadership) {
	h := k.trial.hosts[node-1]
	img := h.Image()
	if img == nil {
		return l
	}
	_, p := img.Partition(of.ID())
	if p == nil || p.Leader != node || p.LeaderEpoch < k.trial.newestEpoch(of) {
		return l
	}
	if k.disksFail {
		l.Actor = h.Stage.Actor(message.ShareAt(node, of.ID()))
		if l.Actor == nil {
			return l
		}
	}
	return check.Leadership{Node: node, Incarnation: h.Incarnation, Epoch: p.LeaderEpoch, Actor: l.Actor}
}

// inspect notes when all nodes have the groups' settings.
func (k *queueChecker) inspect() {
	if k == nil {
		return
	}
	t := k.trial
	t.topics[0] = k.queue.Topic // it may have been created again
	if k.queue.Configured {
		return
	}
	k.queue.Configured = !slices.ContainsFunc(t.hosts, func(h *host) bool { return !k.hasSettings(h) })
}

func (k *queueChecker) hasSettings(h *host) bool {
	img := h.Image()
	return img != nil && img.Config(message.ResourceTopic, k.queue.DeadLetters.Name)[setting.DeadLetterTarget] != "" &&
		!slices.ContainsFunc(k.queue.Groups, func(g *check.ShareGroup) bool {
			return img.Config(message.ResourceGroup, g.Name)[workload.DeliveryLimitSetting] == ""
		})
}

const (
	// drainBound is how long the workers may take for the rest of the jobs. It allows for delays
	// and locks by a clock that was set back.
	drainBound = 40 * time.Second
	// drainPoll is the time between two looks at a group that has not finished.
	drainPoll = 200 * time.Millisecond
)

// drainAndCheck waits until every group has finished every partition, reads the logs, and checks
// all that the clients have seen.
func (k *queueChecker) drainAndCheck() {
	if k == nil {
		return
	}
	t := k.trial
	t.awaitSettled()
	bound := drainBound
	for _, g := range k.queue.Groups {
		if k.queue.ReadsMayFail { // locks outlast a connection that the node ends for a failed read
			bound = max(bound, g.Lock()+drainBound/2)
		}
	}
	end := t.Now() + bound
	var drainedTo []int64
	for _, p := range k.queue.Topic.Partitions {
		to, left := k.drained(p)
		for ; left != "" && !t.ended(); to, left = k.drained(p) {
			if t.Now() >= end {
				t.fail(check.QueueDrains, "After %v %s.", bound, left)
			}
			t.runFor(drainPoll)
		}
		drainedTo = append(drainedTo, to)
	}
	if t.ended() {
		return
	}
	var logs map[*check.Partition][]byte
	workload.ReadQueue(t, t.history, k.logStart, func(read map[*check.Partition][]byte) { logs = read })
	if !t.runUntil(auditBound, func() bool { return logs != nil }) {
		t.fail(check.EveryoneIsServed, "The queue's topics could not be read within %v.", auditBound)
		return
	}
	k.queue.Check(logs, drainedTo)
	k.checkRetention()
}

// checkRetention requires that the closed segments of a drained queue expire.
func (k *queueChecker) checkRetention() {
	t := k.trial
	for _, p := range k.queue.Topic.Partitions {
		hasExpired := func() bool {
			h, b := k.leaderOf(p)
			return h != nil && b.Start() >= b.SealedEnd
		}
		if p.Topic.RetentionMillis >= 0 && !t.runUntil(drainBound, hasExpired) {
			t.fail(check.RetentionGoesOn, "After %v %s starts at %d.", drainBound, p, k.logStart(p))
		}
	}
}

func (k *queueChecker) logStart(p *check.Partition) int64 {
	_, b := k.leaderOf(p)
	return b.Start()
}

// leaderOf returns a partition's leader and its bounds; nil if it has none with an open log.
func (k *queueChecker) leaderOf(p *check.Partition) (*host, logview.Bounds) {
	t := k.trial
	for _, h := range t.hosts {
		view := h.View(p.ID())
		if view != nil && view.Bounds().IsLeader && view.Bounds().LeaderEpoch == t.newestEpoch(p) {
			return h, view.Bounds()
		}
	}
	for _, h := range t.hosts { // an idle log may be closed
		if h.Up() {
			h.Stage.Send(message.PartitionAt(h.ID, p.ID()), &message.WatchLog{HighWatermark: -1})
		}
	}
	return nil, logview.Bounds{}
}

// drained returns the end of a partition's log if every group has finished it, or else what is
// left.
func (k *queueChecker) drained(p *check.Partition) (end int64, left string) {
	h, bounds := k.leaderOf(p)
	if h == nil {
		return 0, fmt.Sprintf("%s has no leader", p)
	}
	end = bounds.LogEnd
	if bounds.LastStableOffset < end {
		return 0, fmt.Sprintf("%s is stable up to %d of %d", p, bounds.LastStableOffset, end)
	}
	for _, g := range k.queue.Groups {
		answer := k.describe(h, p, g)
		if d, ok := answer.(*message.ShareDescribed); !ok || max(d.Start, 0) < end {
			return 0, fmt.Sprintf("%s ends at %d, and group %s has %+v", p, end, g.Name, answer)
		}
	}
	return end, ""
}

// describe returns a leader's answer to DescribeShare.
func (k *queueChecker) describe(leader *host, p *check.Partition, g *check.ShareGroup) (answer any) {
	request := &message.DescribeShare{Partition: p.ID(), Group: g.Name, MaxRecords: 3}
	leader.Stage.Ask(message.SharesAt(leader.ID), request, drainBound, func(m any) { answer = m })
	k.trial.runUntil(drainBound, func() bool { return answer != nil })
	return answer
}
