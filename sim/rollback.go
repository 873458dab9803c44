package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/controller"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/node/recovery"
	"github.com/troupe-broker/troupe/persistence/aside"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/vfs"
	"github.com/troupe-broker/troupe/sim/check"
)

// Faults in which nodes return with earlier images of their disks. The images are taken at the
// fault's time, and mounted as soon as other nodes have saved later stamps.
const (
	// Rollback concerns one node. With an Amount of 1 all others lose power at the same time. With
	// youngImage they do so right after the image was taken, so that stamps do not show it.
	Rollback FaultKind = "rollback"
	// MajorityRollback concerns all nodes but one. Later an operator recovers the cluster.
	MajorityRollback FaultKind = "majority-rollback"
)

// youngImage is an Amount of a Rollback.
const youngImage = 2

// witnessPollInterval is the time between two checks whether the images may be mounted.
const witnessPollInterval = 100 * time.Millisecond

// drawRollbacks gives one cluster in ten such a fault, in place of its other faults.
func (s *Scenario) drawRollbacks(r *rand.Rand) {
	if r.IntN(10) > 0 {
		return
	}
	s.requireTwoReplicas()
	s.Broker["min.insync.replicas"] = "2" // for the topics of coordinators
	s.Millis = max(s.Millis, 4000)
	s.Faults = nil
	f := Fault{Kind: Rollback, AtMillis: r.IntN(1500), Node: message.NodeID(1 + r.IntN(s.Nodes)), Amount: r.IntN(2),
		Who: pick(r, "", LeaderOfFirst, QuorumLeader), ForMillis: pickInt(r, 10, 100, 500, 1500)}
	if r.IntN(3) == 0 {
		f.Kind = MajorityRollback
		s.replicateEverywhere()
	} else {
		mix := []FaultKind{Kill, Power, Restart, Isolate, Unlink, Pause}
		for range r.IntN(4) {
			s.Faults = append(s.Faults, s.drawClusterFault(r, mix[r.IntN(len(mix))]))
		}
		if r.IntN(3) == 0 {
			f.Kind = LoseLogs
		} else if r.IntN(3) == 0 {
			f.Amount = youngImage
			s.Faults = nil
			s.replicateEverywhere()
		}
	}
	s.Faults = append(s.Faults, f)
}

func (s *Scenario) replicateEverywhere() {
	for i := range s.Topics {
		s.Topics[i].Replicas = min(s.Nodes, replicasMax)
	}
	for i := range s.Clients {
		s.Clients[i].Copies = min(s.Nodes, replicasMax)
	}
}

// diskImage is an earlier image of a node's disk.
type diskImage struct {
	of   *host
	disk *vfs.MemoryFS
}

func (n *nemesis) takeImage(h *host) diskImage {
	return diskImage{h, h.Disk.CrashClone(n.trial.Rand("image"))}
}

// witnessedBy reports whether a node's disk has a later stamp of the image's node. An image that is
// as young as the last stamp cannot be recognised.
func (i diskImage) witnessedBy(witness *host) bool {
	own, err := controller.ReadStamps(i.disk)
	seen, witnessErr := controller.ReadStamps(witness.Disk.CrashClone(rand.New(rand.NewPCG(0, 0))))
	return err == nil && witnessErr == nil && seen.HasSeenLater(own, i.of.directory())
}

// awaits reports whether the image has a stamp of a node, and so waits for its greeting.
func (i diskImage) awaits(witness *host) bool {
	own, _ := controller.ReadStamps(i.disk) // without them it waits for nobody
	return slices.ContainsFunc(own.Seen, func(s message.Stamp) bool { return s.Node == witness.ID })
}

// mount cuts the node's power and gives it the image.
func (n *nemesis) mount(i diskImage, downFor time.Duration) {
	h := i.of
	n.trial.powerOff(h)
	h.outdatedDirectory = h.directory()
	h.replacedDirectory = message.TopicID{'?'}
	h.Disk = i.disk
	h.clearDiskFaults()
	n.trial.Note("node %d has an earlier image of its disk", h.ID)
	n.startAfter(h, downFor)
}

// when calls do as soon as holds returns true, unless the faults are over by then.
func (n *nemesis) when(holds func() bool, do func()) {
	n.later(witnessPollInterval, func() {
		if holds() {
			do()
		} else {
			n.when(holds, do)
		}
	})
}

func (n *nemesis) rollBack(h *host, f Fault, downFor time.Duration) {
	if f.Amount == youngImage {
		n.rollBackUnseen(h, downFor)
		return
	}
	t, image := n.trial, n.takeImage(h)
	unaware := func(other *host) bool { return other != h && (other.frozenBy != "" || !image.witnessedBy(other)) }
	n.when(func() bool {
		return h.frozenBy == "" && !slices.ContainsFunc(t.hosts, unaware) && t.checker.mayLoseDisk(h)
	}, func() {
		if f.Amount == 1 {
			n.blackout(downFor)
		}
		n.mount(image, downFor)
	})
}

// rollBackUnseen mounts an image that lacks the records of a moment, and none of the metadata.
func (n *nemesis) rollBackUnseen(h *host, downFor time.Duration) {
	o := n.trial.checker
	if !o.hasEverything(h) {
		n.later(witnessPollInterval, func() { n.rollBackUnseen(h, downFor) })
		return
	}
	image, index := n.takeImage(h), o.newestImage.Index
	n.later(witnessPollInterval, func() {
		if o.hasEverything(h) && o.newestImage.Index == index && o.mayLoseDisk(h) {
			n.blackout(downFor)
			n.mount(image, downFor)
		} else {
			n.rollBackUnseen(h, downFor)
		}
	})
}

func (n *nemesis) rollBackMajority(survivor *host, downFor time.Duration) {
	var images []diskImage
	for _, h := range n.trial.hosts {
		if h != survivor {
			images = append(images, n.takeImage(h))
		}
	}
	unseen := func(i diskImage) bool { return !i.witnessedBy(survivor) }
	n.when(func() bool { return !slices.ContainsFunc(images, unseen) && n.trial.checker.hasEverything(survivor) }, func() {
		startAfter := downFor
		for _, i := range images {
			n.mount(i, startAfter)
			if !i.awaits(survivor) { // the manual has such copies started one by one
				startAfter += witnessPollInterval
			}
		}
		n.recoveryDue = true
		n.later(2*downFor+time.Duration(n.trial.Rand("image").IntN(5000))*time.Millisecond, n.recoverCluster)
	})
}

// hasEverything reports whether a node has the newest metadata and is in sync in all partitions.
func (o *clusterChecker) hasEverything(h *host) bool {
	o.compareImages()
	if img := h.Image(); img == nil || img.Index != o.newestImage.Index {
		return false
	}
	for t := range o.newestImage.Topics() {
		if o.newestImage.Config(message.ResourceTopic, t.Name)["durability"] == "replicated" {
			return false
		}
		for i := range t.Partitions {
			if !t.Partitions[i].InSync(h.ID) {
				return false
			}
		}
	}
	return true
}

// recoverCluster ends all nodes, recovers the cluster from all their disks, and starts them.
func (n *nemesis) recoverCluster() {
	if !n.recoveryDue {
		return
	}
	n.recoveryDue = false
	t := n.trial
	var all []recovery.Directory
	for _, h := range t.hosts {
		t.powerOff(h)
		h.clearDiskFaults()
		all = append(all, recovery.Directory{Node: h.ID, ID: h.Directory(), Files: vfs.Cached(h.Disk, openFilesMax/2)})
	}
	plan, err := recovery.NewPlan(all, nil, t.Time.Now())
	if err == nil {
		t.Note("the cluster is recovered: %+v", plan.Partitions)
		for _, p := range plan.Partitions {
			t.history.Recovered(p.Topic, p.Partition, p.End)
		}
		err = plan.Apply(t.Rand("image").Int64(), t.Time.Now())
	}
	if err != nil {
		t.fail(check.NodeLives, "The cluster cannot be recovered: %v.", err)
	}
	for _, h := range t.hosts {
		h.Kill() // the command ends
		h.recovered = true
	}
	t.startAll()
}

// directory returns the id under which the cluster may count on the node's disk. That of an earlier
// image is one that no node has, until the node has replaced the id.
func (h *host) directory() message.TopicID {
	if h.outdatedDirectory.IsZero() {
		return h.Directory()
	}
	if !h.Up() {
		return h.replacedDirectory
	}
	if k, ok := h.Stage.Actor(message.ControllerAt(h.ID)).(message.InspectableQuorum); ok {
		if id := k.Directory(); !id.IsZero() && (id != h.outdatedDirectory || h.recovered) {
			h.replacedDirectory = id
		}
	}
	return h.replacedDirectory
}

// checkDirectories checks that only nodes with an earlier image have replaced their directory's id.
func (o *clusterChecker) checkDirectories() {
	for _, h := range o.trial.hosts {
		if !h.Up() || !h.outdatedDirectory.IsZero() {
			continue
		}
		k, ok := h.Stage.Actor(message.ControllerAt(h.ID)).(message.InspectableQuorum)
		if ok && !k.Directory().IsZero() && k.Directory() != h.Directory() {
			o.trial.history.Fail(check.OnlyCopiesAreSuspected, "Node %d takes its data directory for an older copy.", h.ID)
		}
	}
}

// committedOn is what a replica has published in one incarnation of its node.
type committedOn struct {
	incarnation uint64
	// committed ends at the high watermark, and written at the end of the log.
	committed, written logPrefix
}

// logPrefix is the records of a log below an offset.
type logPrefix struct {
	end int64
	// epoch is the leader epoch of the last one.
	epoch int32
}

// isIn reports whether a log still has the records, or has deleted them by retention.
func (p logPrefix) isIn(view logview.View, b logview.Bounds) bool {
	epoch := view.EpochAt(p.end - 1)
	return b.LogEnd >= p.end && (epoch == p.epoch || min(epoch, p.epoch) < 0 || p.end <= b.LogStart)
}

// noteStartOver keeps the log of a leader that has a follower empty its log and copy it again.
func (o *clusterChecker) noteStartOver(l stage.Envelope, m *message.ReplicaFetched) {
	if m.Code != message.OffsetOutOfRange || m.DivergingEnd < 0 {
		return
	}
	if leader, ok := o.trial.hosts[l.From.Node-1].Stage.Actor(l.From).(message.InspectableReplica); ok {
		o.copiedAgain[message.PartitionAt(l.To.Node, l.From.Partition)] = leader.Log()
	}
}

// leaderHad reports whether the leader that had a replica start over had the records, or what
// compaction has left of them. It looks at that leader's log, and does not trust its answer.
func (o *clusterChecker) leaderHad(replica message.Address, p logPrefix) bool {
	view := o.copiedAgain[replica]
	return view != nil && p.epoch >= 0 && view.EpochAt(p.end-1) == p.epoch
}

// checkSetAside checks that a replica has a file with the records below its earlier high watermark
// if its log has lost or replaced them; after an unclean election, with all records. A failing disk
// and a move remove them in other ways. A replica that starts over needs no file for what its
// leader has.
func (o *clusterChecker) checkSetAside(h *host, of *check.Partition, b logview.Bounds) {
	at := partitionCopy{h.ID, of}
	was := o.committed[at]
	view := h.View(of.ID())
	prefix := func(end int64) logPrefix { return logPrefix{end, view.EpochAt(end - 1)} }
	o.committed[at] = committedOn{h.Incarnation, prefix(b.HighWatermark), prefix(b.LogEnd)}
	need := was.committed
	if _, p := o.newestImage.Partition(of.ID()); p != nil {
		if unclean := p.Unclean.Last().LeaderEpoch; was.written.epoch >= 0 && was.written.epoch < unclean && unclean <= b.LeaderEpoch {
			need = was.written
		}
		if need.epoch < 0 && need.end <= p.Tier.OrZero().End { // it had only the tier's copy
			return
		}
	}
	if was.incarnation != h.Incarnation || need.isIn(view, b) || h.diskFailed || h.diskErrored || of.Topic.MayMove || of.HasDamage() {
		return
	}
	if o.leaderHad(message.PartitionAt(h.ID, of.ID()), need) {
		return
	}
	files, err := aside.List(h.Disk)
	covers := func(f aside.File) bool {
		return f.TopicID == of.ID().Topic.String() && f.Partition == of.ID().Index && f.Next >= need.end
	}
	// Retention may have removed all records before.
	if err == nil && !slices.ContainsFunc(files, covers) && of.Topic.UnlimitedRetention() && !of.MayStartAt(need.end) {
		o.trial.history.Fail(check.CommittedIsSetAside, "%s on node %d: records up to %d may be committed, its log ends at %d, and nothing is set aside.",
			of, h.ID, need.end, b.LogEnd)
	}
}
