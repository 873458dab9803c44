// Package garbage decides which objects of the store are deleted, and when to look for them.
//
// An object is garbage if no partition's tier and no backup's pin refers to it, the controller can
// no longer commit it, and its records are accounted for: they have expired, their topic was
// deleted or is no longer tiered, or the tier has them in another object.
//
// A pass has these steps:
//
//	Begin ─▶ list, read pins ─▶ read barrier ─▶ list holds, read pins ─▶ mark ─▶ sweep ─▶ End
//
// Pins are read before the barrier, because a restore commits a tier and then checks that its pin
// exists. They are read again after it, because a backup holds, reads tiers, and then pins them.
//
// A pass deletes only what an earlier pass has found, too. So the object was listed before this
// pass read pins and metadata, and readers with an older tier had a grace.
package garbage

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
)

// maxSuspects limits the objects that wait for their grace. Further ones are found again later.
const maxSuspects = 100_000

// Ledger is what the collector knows while its node leads the metadata quorum. Its memory depends
// on the number of partitions and pins, and not on that of objects.
type Ledger struct {
	schedule
	// index and lastRemoved are those of the image that was last searched for deleted topics.
	index       int64
	lastRemoved message.TopicID
	// lastBackup is the value of setting.LastBackup at the last round.
	lastBackup string
	// seen has the tiered partitions at the last round.
	seen map[message.PartitionID]point
	// fitNodes are the nodes that were alive and not on probation at the last round.
	fitNodes []message.NodeID
	// marks are those of the tiers that partitions and pins had in the last pass.
	marks map[logview.Tier]Marks
	// known has the versions that partitions' tiers have referred to, where the name of an object
	// proves nothing: in a recovered cluster, and for the topics of another cluster.
	known map[message.PartitionID]history
	// dirty are the partitions that may have written garbage which is not among the suspects.
	dirty map[message.PartitionID]bool
	// pinned are the partitions with objects that only backups keep.
	pinned map[message.PartitionID]bool
	// suspects are garbage, with the time at which it was first found.
	suspects     map[message.PartitionID]map[remote.Name]time.Time
	suspectCount int
	holds        map[string]hold
	pass         pass
}

// hold is a backup's hold, with the time at which this node first listed it as it is.
type hold struct{ modified, since time.Time }

// pass is the state of the current pass.
type pass struct {
	began time.Time
	// round is set unless the pass only follows up on suspects.
	round, full bool
	// overflow is set if there was more garbage than maxSuspects.
	overflow bool
	// listed counts the objects in the listings by partition.
	listed map[message.PartitionID]int
	image  *image.Image
	roots  []root // without spans
	// unreadable has the tiers whose manifests are damaged, with the name of each one's last object.
	unreadable map[logview.Tier]remote.Name
}

// NewLedger returns the ledger of a node that begins to lead.
func NewLedger(img *image.Image, now time.Time) *Ledger {
	l := &Ledger{schedule: schedule{started: now}, index: img.Index, marks: map[logview.Tier]Marks{},
		known: map[message.PartitionID]history{}, dirty: map[message.PartitionID]bool{}, pinned: map[message.PartitionID]bool{},
		suspects: map[message.PartitionID]map[remote.Name]time.Time{}}
	for id := range img.RemovedTopics() {
		l.lastRemoved = id
	}
	return l
}

// Begin reports whether a pass begins now, and returns the prefixes that it has to list.
func (l *Ledger) Begin(img *image.Image, interval time.Duration, now time.Time) (prefixes []string, begins bool) {
	l.interval = interval
	l.noteRemovedTopics(img, now)
	l.pass = pass{began: now, round: l.roundDue(now)}
	if !l.pass.round {
		return nil, l.followUp && !l.unfinished && l.pauseOver(now)
	}
	l.lastRound = now
	l.noteChangedPartitions(img, now)
	l.noteReturnedNodes(img, now)
	l.noteBackup(img)
	l.pass.full = l.fullDue(now)
	if l.pass.full {
		return []string{remote.Prefix}, true
	}
	for _, id := range l.removed {
		prefixes = append(prefixes, remote.Prefix+id.String()+"/")
	}
	return prefixes, l.unfinished || len(prefixes)+len(l.dirty)+len(l.pinned)+len(l.suspects) > 0
}

func (l *Ledger) noteRemovedTopics(img *image.Image, now time.Time) {
	if img.Index == l.index {
		return
	}
	l.index = img.Index
	all := slices.Collect(img.RemovedTopics())
	for _, id := range all[slices.Index(all, l.lastRemoved)+1:] {
		l.lastRemoved = id
		l.lastChange = now
		if len(l.removed) <= maxTopicListings {
			l.removed = append(l.removed, id)
		}
	}
}

// noteReturnedNodes counts a node's return as a change. A node that was frozen, or whose disk hung,
// can finish an upload long after it has lost the leadership.
func (l *Ledger) noteReturnedNodes(img *image.Image, now time.Time) {
	before := l.fitNodes
	l.fitNodes = nil
	for b := range img.Brokers() {
		if !img.Fit(b.ID) {
			continue
		}
		l.fitNodes = append(l.fitNodes, b.ID)
		if before != nil && !slices.Contains(before, b.ID) {
			l.lastChange = now
		}
	}
}

// noteBackup has the whole store listed after a backup, whose objects change no partition.
func (l *Ledger) noteBackup(img *image.Image) {
	if last := img.Layers(message.NoNode, setting.Values{}).Text(setting.LastBackup); last != l.lastBackup {
		l.lastBackup = last
		l.lastFull = time.Time{}
	}
}

// noteChangedPartitions finds those with a new version or leader epoch. Nothing else turns an
// object that could be committed into garbage.
func (l *Ledger) noteChangedPartitions(img *image.Image, now time.Time) {
	before := l.seen
	l.seen = map[message.PartitionID]point{}
	for t := range img.StoredTopics() {
		tiered := setting.AsksForTiering(img.Config(message.ResourceTopic, t.Name))
		for i, p := range t.Partitions {
			if !tiered && p.Tier == nil {
				continue
			}
			id, at := t.PartitionID(int32(i)), point{p.LeaderEpoch, p.Tier.OrZero().Version}
			l.seen[id] = at
			if was, ok := before[id]; ok && was == at {
				continue
			}
			l.lastChange = now
			if before != nil { // the first pass lists the whole store instead
				l.dirty[id] = true
			}
		}
	}
}

// Listed takes the number of objects under the pass's prefixes, by partition.
func (l *Ledger) Listed(counts map[message.PartitionID]int) { l.pass.listed = counts }

// Held reports whether a running backup forbids deletion. It also returns the holds that are to be
// deleted: those that are released, or were not renewed for their lifetime by this node's clock.
func (l *Ledger) Held(holds []logview.Object, now time.Time) (held bool, abandoned []string) {
	before := l.holds
	l.holds = map[string]hold{}
	for _, o := range holds {
		h, ok := before[o.Name]
		if !ok || !h.modified.Equal(o.Modified) {
			h = hold{o.Modified, now}
		}
		l.holds[o.Name] = h
		if now.Sub(h.since) >= remote.HoldLifetime || remote.IsReleased(o) {
			abandoned = append(abandoned, o.Name)
		}
	}
	slices.Sort(abandoned)
	return len(abandoned) < len(l.holds), abandoned
}

// Confirmed takes the image after the read barrier, and the tiers that were pinned before or after
// it. It returns the tiers that have to be marked before Sweeps.
func (l *Ledger) Confirmed(img *image.Image, pinned []logview.Tier) (unmarked []logview.Tier) {
	l.pass.image = img
	current := map[logview.Tier]bool{}
	add := func(t *logview.Tier, pinned bool) {
		if t.HasRecords() && !current[*t] {
			current[*t] = true
			l.pass.roots = append(l.pass.roots, root{tier: *t, pinned: pinned})
		}
	}
	for t := range img.StoredTopics() {
		for _, p := range t.Partitions {
			add(p.Tier, false)
		}
	}
	for i := range pinned {
		add(&pinned[i], true)
	}
	for t, marks := range l.marks {
		if !current[t] {
			for _, s := range marks {
				l.dirty[s.partition] = true
			}
			delete(l.marks, t)
		}
	}
	for _, r := range l.pass.roots {
		if _, ok := l.marks[r.tier]; !ok {
			unmarked = append(unmarked, r.tier)
		}
	}
	return unmarked
}

// Marked takes the result of Mark.
func (l *Ledger) Marked(t logview.Tier, marks Marks) { l.marks[t] = marks }

// Unreadable takes a tier whose manifest or page is damaged. It reports whether the objects that
// the tier may refer to are known. If not, the pass must not go on.
func (l *Ledger) Unreadable(t logview.Tier) bool {
	last, ok := remote.ParseName(t.Manifest.Object)
	if !ok {
		return false
	}
	if l.pass.unreadable == nil {
		l.pass.unreadable = map[logview.Tier]remote.Name{}
	}
	l.pass.unreadable[t] = last
	l.dirty[last.Partition] = true
	return true
}

// mayBeReferred reports whether an unreadable tier may refer to objects of a partition. Only a
// restore gives a tier the objects of another partition. It keeps the partition's number, and
// raises the leader epoch like a recovery.
func (p *pass) mayBeReferred(id message.PartitionID) bool {
	for _, last := range p.unreadable {
		if last.Partition == id || last.LeaderEpoch >= image.RecoveryEpochStep && last.Partition.Index == id.Index {
			return true
		}
	}
	return false
}

// Sweeps returns the pass's sweeps. There are none unless each tier is marked or unreadable.
func (l *Ledger) Sweeps() []Sweep {
	roots := map[message.PartitionID][]root{}
	for _, r := range l.pass.roots {
		marks, ok := l.marks[r.tier]
		if _, unreadable := l.pass.unreadable[r.tier]; !ok && !unreadable {
			return nil
		}
		for _, s := range marks {
			roots[s.partition] = append(roots[s.partition], root{r.tier, s, r.pinned})
		}
	}
	l.noteHistories(roots)
	for id, count := range l.pass.listed {
		if count != l.ownSpan(id).count {
			l.dirty[id] = true
		}
	}
	due := slices.Collect(maps.Keys(l.suspects))
	if l.pass.round {
		due = slices.AppendSeq(due, maps.Keys(l.dirty))
	}
	slices.SortFunc(due, func(a, b message.PartitionID) int {
		return cmp.Or(bytes.Compare(a.Topic[:], b.Topic[:]), cmp.Compare(a.Index, b.Index))
	})
	removed := map[message.TopicID]bool{}
	for id := range l.pass.image.RemovedTopics() {
		removed[id] = true
	}
	var sweeps []Sweep
	for _, id := range slices.Compact(due) {
		if l.pass.mayBeReferred(id) {
			continue
		}
		o := owner{removed: removed[id.Topic], recovered: l.pass.image.Recoveries() > 0, known: l.known[id]}
		if t, p := l.pass.image.Partition(id); p != nil {
			o.exists = true
			o.removed = false
			o.tiered = setting.AsksForTiering(l.pass.image.Config(message.ResourceTopic, t.Name))
			o.tier = p.Tier.OrZero()
			o.now = point{p.LeaderEpoch, o.tier.Version}
		}
		sweeps = append(sweeps, Sweep{id, o, roots[id]})
	}
	return sweeps
}

// ownSpan summarizes the objects that a partition has written and its own tier refers to.
func (l *Ledger) ownSpan(id message.PartitionID) span {
	if _, p := l.pass.image.Partition(id); p != nil {
		return l.marks[p.Tier.OrZero()].of(id)
	}
	return span{}
}

// noteHistories remembers which versions the partitions' tiers refer to, so that their objects can
// be deleted when they have expired.
func (l *Ledger) noteHistories(roots map[message.PartitionID][]root) {
	maps.DeleteFunc(l.known, func(id message.PartitionID, _ history) bool {
		_, tiered := l.seen[id]
		return !tiered && roots[id] == nil && !l.dirty[id] && l.suspects[id] == nil
	})
	for id, all := range roots {
		if _, p := l.pass.image.Partition(id); p != nil && l.pass.image.Recoveries() == 0 {
			continue
		}
		for _, r := range all {
			for _, p := range r.span.newest {
				if !r.pinned {
					l.known[id] = l.known[id].with(p)
				}
			}
		}
	}
}

// Swept takes the findings of a sweep, and returns the objects to delete. They stay suspects until
// Deleted is called.
func (l *Ledger) Swept(id message.PartitionID, found Findings, now time.Time) (due []remote.Name) {
	delete(l.dirty, id)
	delete(l.pinned, id)
	if found.Pinned {
		l.pinned[id] = true
	}
	before, after := l.suspects[id], map[remote.Name]time.Time{}
	l.suspectCount -= len(before)
	for _, n := range found.Garbage {
		if since, ok := before[n]; ok {
			after[n] = since
			if l.pass.began.Sub(since) >= l.grace() {
				due = append(due, n)
			}
		}
	}
	for _, n := range found.Garbage {
		if _, ok := after[n]; ok {
			continue
		}
		if l.suspectCount+len(after) >= maxSuspects {
			l.dirty[id] = true
			l.pass.overflow = true
			break
		}
		after[n] = now
	}
	l.suspectCount += len(after)
	l.suspects[id] = after
	if len(after) == 0 {
		delete(l.suspects, id)
	}
	return due
}

// Deleted forgets an object that Swept has returned.
func (l *Ledger) Deleted(n remote.Name) {
	l.suspectCount--
	delete(l.suspects[n.Partition], n)
	if len(l.suspects[n.Partition]) == 0 {
		delete(l.suspects, n.Partition)
	}
}

// End ends a pass. One that is not complete is repeated after a pause.
func (l *Ledger) End(complete bool, now time.Time) {
	p := l.pass
	l.pass = pass{}
	l.ended = now
	l.unfinished = !complete || p.overflow
	if !complete {
		l.failures++
		return
	}
	l.failures = 0
	l.followUp = p.round && len(l.suspects) > 0
	if p.round {
		l.removed = nil
	}
	if p.full {
		l.lastFull = p.began
	}
}
