package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/sim/workload"
)

// drawQueueLife adds what happens to a queue in use: retention, deploys, poison jobs, and the
// commands of operators. A world whose log may shrink, or that is upgraded, gets only deploys.
func (s *Scenario) drawQueueLife() {
	r := stream(s.Seed, "queue-life")
	s.Declared = s.Old == nil && !s.mayLoseJobs() && r.IntN(4) > 0
	if s.Declared {
		s.drawCalm(stream(s.Seed, "calm"))
		s.drawJobRemoval(stream(s.Seed, "removal"))
		s.drawQueueOperator(stream(s.Seed, "queue-operator"))
		s.drawPoison(stream(s.Seed, "poison"))
		s.changeClients(workload.JobProducer, func(p *workload.Spec) {
			if p.Records > 10 { // the broker cuts batches from 4 KiB on
				p.Records *= 2
				p.PaceMillis *= 2
			}
		})
	}
	for i := range s.ShareGroups {
		s.drawQueueSettings(r, &s.ShareGroups[i])
	}
	deploys := pickInt(r, 0, 0, 300, 1000)
	s.changeClients(workload.Worker, func(w *workload.Spec) {
		w.DeployMillis = deploys
		w.Resumes = w.Version >= 2 && r.IntN(2) == 0
		if !w.Resumes && !w.Prefetches { // nodes end the fetches of these for a backlog elsewhere
			w.Software = []string{1: "librdkafka", 2: "apache-kafka-java"}[w.Version]
		}
	})
}

func (s *Scenario) changeClients(kind workload.Kind, change func(*workload.Spec)) {
	for i := range s.Clients {
		if s.Clients[i].Kind == kind {
			change(&s.Clients[i])
		}
	}
}

// keepReplicas removes the operator that moves replicas and drains nodes.
func (s *Scenario) keepReplicas() {
	s.Clients = slices.DeleteFunc(s.Clients, func(c workload.Spec) bool { return c.Kind == workload.Operator })
}

// drawCalm replaces the faults of one world in three with a rolling restart, or with none. Few
// outcomes are unknown then, so the checks can count a job's failures exactly.
func (s *Scenario) drawCalm(r *rand.Rand) {
	if r.IntN(3) > 0 {
		return
	}
	s.Faults = nil
	s.Net = Net{}
	s.keepReplicas()
	for i := range s.Nodes * r.IntN(2) {
		turn := s.Millis / s.Nodes
		s.Faults = append(s.Faults, Fault{Kind: Restart, Node: message.NodeID(i + 1), AtMillis: i*turn + r.IntN(turn),
			ForMillis: pickInt(r, 10, 100)})
	}
	isFlawless, pace := r.IntN(2) == 0, pickInt(r, 20, 100, 300)
	s.changeClients(workload.Worker, func(w *workload.Spec) {
		w.Flawless = isFlawless
		w.PaceMillis = pace
	})
}

// isCalm reports whether only workers fail, and nodes restart in order.
func (s *Scenario) isCalm() bool {
	return s.Net == (Net{}) && s.Lasting == nil && s.Old == nil && !s.hasClient(workload.Operator) &&
		!slices.ContainsFunc(s.Faults, func(f Fault) bool { return f.Kind != Restart })
}

// drawJobRemoval has retention or compaction reach the jobs while they wait.
func (s *Scenario) drawJobRemoval(r *rand.Rand) {
	c := s.Topics[0].Configs
	switch n := r.IntN(8); {
	case n < 2:
		c["retention.ms"] = pick(r, "100", "500")
	case n == 2:
		c["retention.bytes"] = pick(r, "300", "2000")
	case n == 3 && !s.hasStore():
		c["cleanup.policy"] = "compact"
		c["min.cleanable.dirty.ratio"] = "0"
		s.Broker["log.cleaner.backoff.ms"] = "50"
	default:
		return
	}
	c["segment.bytes"] = "2048"
	c["segment.ms"] = pick(r, "100", "300")
	s.changeClients(workload.JobProducer, func(p *workload.Spec) { p.Records = min(p.Records, 10) })
}

// queueActionMixes lists the actions that are drawn together. Commands name their topic, so a late
// one would hit a recreated topic.
var queueActionMixes = [][]string{
	{workload.PauseQueue, workload.StopWorkers},
	{workload.PauseQueue, workload.PurgeQueue, workload.CancelJob, workload.RetryJobs},
	{workload.CancelJob, workload.CancelJob, workload.RetryJobs},
	{workload.ResetQueue},
	{workload.AddPartition, workload.StopWorkers, workload.PurgeQueue, workload.ResetQueue},
	{workload.RecreateTopic, workload.AddPartition, workload.PauseQueue},
}

func (s *Scenario) drawQueueOperator(r *rand.Rand) {
	if r.IntN(4) == 0 {
		return
	}
	o := workload.Spec{Name: "queue-operator", Kind: workload.QueueOperator, Group: s.ShareGroups[0].Name,
		Actions: queueActionMixes[r.IntN(len(queueActionMixes))], PaceMillis: pickInt(r, 100, 500),
		PatienceMillis: 2000}
	if slices.Contains(o.Actions, workload.StopWorkers) || slices.Contains(o.Actions, workload.ResetQueue) {
		o.PaceMillis = 600
	}
	s.Clients = append(s.Clients, o)
	if slices.Contains(o.Actions, workload.AddPartition) { // a drained node takes no new partition
		s.keepReplicas()
		s.Topics[0].Configs["partitions.fixed"] = "false"
	}
	if slices.Contains(o.Actions, workload.RecreateTopic) {
		s.changeClients(workload.JobProducer, func(p *workload.Spec) { p.Version = 0 })
		o.Name = "deployer"
		o.Actions = []string{workload.StopWorkers}
		o.PaceMillis = 1000
		s.Clients = append(s.Clients, o)
	}
}

// drawPoison adds jobs that crash their workers. Its limits let them die within the drain's bound.
func (s *Scenario) drawPoison(r *rand.Rand) {
	if n := r.IntN(4); n == 3 || (n > 0 && !s.isCalm()) {
		return
	}
	s.Topics[0].Partitions = pickInt(r, 1, 3, 3)
	s.changeClients(workload.JobProducer, func(p *workload.Spec) {
		p.Poison = pickInt(r, 1, 2)
		p.Records = min(p.Records, 10)
	})
	for i := range s.ShareGroups {
		s.ShareGroups[i].DeliveryLimit = pickInt(r, 2, 2, 3)
	}
}

// drawQueueSettings draws those of a group's settings that depend on its world.
func (s *Scenario) drawQueueSettings(r *rand.Rand, g *check.ShareRules) {
	// A lock outlasts its leader, also if its member has lost the job.
	if g.IsQueue() && (len(s.Faults) > 0 || !s.isCalm()) {
		g.LockMillis = min(g.LockMillis, 4000)
	}
	g.Latest = s.Declared && r.IntN(4) > 0
	if s.migratesFrom(setting.Edition04Level) && g.DelayMaxMillis > 0 {
		// The editions differ beyond the maximum, and an early upgrade gives the newer edition.
		g.DelayMaxMillis = max(g.DelayMaxMillis, 60_000)
	}
	if s.Old != nil || !g.IsQueue() {
		return
	}
	g.HoldsRetention = r.IntN(2) == 0
	g.TTLFromDue = g.TTLMillis > 0 && r.IntN(2) == 0
	if g.LockMillis == 1000 && r.IntN(2) == 0 {
		g.KeepAliveMillis = 3000
	}
	if g.DelayMaxMillis == 0 && r.IntN(2) == 0 {
		g.DelayMaxMillis = check.ImpliedDelays
	}
}

// drawKeepAlive has the locks of half of the queues kept alive. With passing faults, a proxy then
// drops the connections of their slow workers.
func (s swarm) drawKeepAlive(r *rand.Rand) {
	g := &s.ShareGroups[0]
	if !g.IsQueue() || r.IntN(2) == 0 {
		return
	}
	g.LockMillis = 1000
	g.KeepAliveMillis = 6000
	s.changeClients(workload.Worker, func(w *workload.Spec) {
		w.PaceMillis = 1200
		w.Resumes = w.Version >= 2 && r.IntN(2) == 0
	})
	if s.mix.Has(WithPassingFaults) {
		for range 3 {
			s.Faults = append(s.Faults, Fault{Kind: ProxyDrop, AtMillis: r.IntN(s.Millis)})
		}
	}
}
