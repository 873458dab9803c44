package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/sim/workload"
)

// lastingBounds are the limits of a world with a lasting fault, in virtual time.
type lastingBounds struct {
	// react is the time from the start of the fault in which nothing is required.
	react time.Duration
	// write follows react. Within it, every partition takes a write that reaches its reader.
	write time.Duration
	// finish follows write. Within it, every other client finishes its work.
	finish time.Duration
}

func (l *Lasting) bounds() lastingBounds {
	b := lastingBounds{react: 10 * time.Second, write: 2 * time.Second, finish: 13 * time.Second}
	switch {
	case l.Kind == Slow:
		b.react = 30 * time.Second
	case l.Kind == Throttle: // it outlasts a first probation
		b = lastingBounds{react: time.Minute, write: 2 * time.Second, finish: 30 * time.Second}
	case l.Kind == AllSlow:
		b = lastingBounds{react: 30 * time.Second, write: 10 * time.Second, finish: time.Minute}
	case l.flaps(): // the node may just have been readmitted, and serves its NATS clients slowly
		b = lastingBounds{react: time.Minute, write: 12 * time.Second, finish: 90 * time.Second}
	}
	return b
}

// lastingRun is the part of a trial in which a fault lasts.
type lastingRun struct {
	*Lasting
	trial *trial
	// faulty are the nodes with the fault; nil before it begins and after it has ended.
	faulty []*host
	began  time.Duration
	// readmissions counts how often a faulty node has joined each ISR.
	readmissions map[message.PartitionID]int
	// pacedFrom is the clients' time from which batches must not wait for a slow disk; 0: never.
	pacedFrom int64
	// filledAt is when the topic that fills the disks last took a batch.
	filledAt time.Duration
	// lettersWithRoom is the size of the dead letters before another program fills the disks.
	lettersWithRoom int64
	// isMaintained is set from the clean stop of a healthy node on, which changes leaders and ISRs.
	isMaintained bool
}

// newLastingRun sets up the disks and the network; nil in a world without a lasting fault.
func newLastingRun(t *trial) *lastingRun {
	if t.scenario.Lasting == nil {
		return nil
	}
	r := &lastingRun{Lasting: t.scenario.Lasting, trial: t, readmissions: map[message.PartitionID]int{}}
	for i, h := range t.hosts {
		h.capacity = lastingDiskBytes
		h.restoreCapacity()
		for _, other := range t.hosts[:i] {
			t.Mesh.Link(h.ID, other.ID).SetRoundTrip(200 * time.Microsecond) // so that it reports silence
		}
	}
	t.NATS.Separated = r.separatesListeners
	t.NATS.Refuses = r.refusesNATSClients
	return r
}

// run begins the fault in a healthy cluster, and requires that every client is served.
func (r *lastingRun) run() {
	if r == nil {
		return
	}
	t := r.trial
	bound := healClusterBound
	if r.EndsOthers {
		r.endOtherFaults()
		bound = t.scenario.settleBound()
	}
	if !r.require(check.NodesCatchUp, bound, r.unhealthy) {
		return
	}
	r.chooseFaulty()
	r.began = t.Now()
	t.Note("fault: %s", r)
	if r.Kind == AllFull {
		r.fillAndFree()
	} else {
		r.outlast()
		r.maintain()
	}
	r.endFault()
}

// endOtherFaults undoes the faults that pass, so that the bounds measure the lasting fault alone.
func (r *lastingRun) endOtherFaults() {
	t := r.trial
	t.nemesis.stop()
	t.nemesis = &nemesis{trial: t}
	if t.store != nil {
		t.store.faults = nil
	}
	for _, h := range t.hosts {
		h.restoreCapacity()
	}
	// Only a client's timeout ends a request to a machine that has lost power.
	t.nemesis.inject(Fault{Kind: ProxyDrop})
	// The checker blames changes of the ISR on the slowness. So the links return first, and the
	// changes that their faults have caused commit.
	if r.Kind == AllSlow || r.slowsNode() {
		r.require(check.NodesCatchUp, healClusterBound, r.linkDown)
		t.runFor(time.Second)
	}
}

// String describes the fault.
func (r *lastingRun) String() string {
	if len(r.faulty) == 0 || len(r.faulty) == len(r.trial.hosts) {
		return fmt.Sprintf("lasting %s", r.Kind)
	}
	return fmt.Sprintf("lasting %s of node %d", r.Kind, r.faulty[0].ID)
}

// require runs the world until waiting returns nothing, and fails if that exceeds the bound.
func (r *lastingRun) require(i *check.Invariant, bound time.Duration, waiting func() string) bool {
	t := r.trial
	for end := t.Now() + bound; !t.ended(); t.runFor(100 * time.Millisecond) {
		what := waiting()
		if what == "" {
			return true
		}
		if t.Now() >= end {
			t.fail(i, "%v into the %s, %s.", (t.Now() - r.began).Round(time.Second), r, what)
		}
	}
	return false
}

// requireServed has clients finish their work within a bound.
func (r *lastingRun) requireServed(i *check.Invariant, bound time.Duration, clients ...workload.Client) {
	for _, c := range clients {
		c.Heal()
	}
	r.require(i, bound, func() string { return waitingClient(clients) })
}

// startClient starts a further client, at the faulty node.
func (r *lastingRun) startClient(spec workload.Spec) workload.Client {
	t := r.trial
	c := workload.New(t, t.history, t.scenario.steady(spec, r.faulty[0].ID), t.topics)
	t.clients = append(t.clients, c)
	c.Start()
	return c
}

// clientsOf returns the scenario's clients of some kinds.
func (r *lastingRun) clientsOf(kinds ...workload.Kind) (found []workload.Client) {
	for i, spec := range r.trial.scenario.Clients {
		if slices.Contains(kinds, spec.Kind) {
			found = append(found, r.trial.clients[i])
		}
	}
	return found
}

// outlast injects the fault, gives the cluster time to react, and requires service.
func (r *lastingRun) outlast() {
	t, b, term := r.trial, r.bounds(), r.trial.checker.raftTerm
	r.inject()
	var strict workload.Client
	if r.slowsNode() && len(t.topics) > r.Topic+1 {
		spec := t.scenario.lastingWriter("strict-producer", r.Topic+1)
		spec.PaceMillis = 3000
		strict = r.startClient(spec)
	}
	t.runFor(b.react)
	broken := check.MajorityServes
	switch r.Kind {
	case AllSlow:
		broken = check.NoFalseAlarm
	case Slow:
		r.pacedFrom = t.Millis()
	case Throttle:
		r.require(check.SlowFollowerStepsAside, 0, r.awaitedFollower)
	}
	r.serveEveryone(broken, b)
	if strict != nil && (r.Kind == Slow || r.Kind == Throttle) {
		r.requireServed(check.NeededReplicaStays, strictBound, strict)
	}
	if r.Kind == AllSlow && t.checker.raftTerm != term {
		t.fail(broken, "Node %d has become the controller.", t.checker.quorumLeader)
	}
}

// strictBound is how long writes may take that need a slow disk.
const strictBound = 30 * time.Second

// serveEveryone requires service for the clients that have met the fault, and for new ones.
func (r *lastingRun) serveEveryone(broken *check.Invariant, b lastingBounds) {
	t, s := r.trial, r.trial.scenario
	r.requireServed(broken, b.write, r.clientsOf(workload.Producer, workload.Consumer)...)
	end := t.Now() + b.finish
	r.requireServed(broken, b.finish, append(slices.Clone(t.clients[:len(s.Clients)]),
		r.startClient(s.lastingWriter("late-producer", r.Topic)),
		r.startClient(tailReader("late-reader", r.Topic, 0, 13)),
		r.startClient(workload.Spec{Name: "late-admin", Kind: workload.ConfigChanger, Topic: r.Topic}))...)
	if t.queues == nil {
		return
	}
	for _, p := range t.queues.queue.Topic.Partitions {
		r.require(broken, end-t.Now(), func() string {
			_, left := t.queues.drained(p)
			return left
		})
	}
}
