package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/sim/check"
)

// tierChecker compares the object store with the newest metadata and with the nodes' disks.
type tierChecker struct {
	trial *trial
	store *intactStore
	image *image.Image // the newest that any node has published
	// objects has the names of the objects of each tier that image has.
	objects map[logview.Tier][]string
	// uploads counts the versions of tiers that have a new object.
	uploads int
	// uploadedTo has the highest end of each partition's tiers, within its present history.
	uploadedTo map[message.PartitionID]int64
}

func newTierChecker(t *trial) *tierChecker {
	return &tierChecker{trial: t, store: &intactStore{Memory: t.store.bucket}, image: image.Empty(),
		uploadedTo: map[message.PartitionID]int64{}}
}

// inspect checks what has changed since the last call.
func (k *tierChecker) inspect() {
	if k == nil {
		return
	}
	k.readMetadata()
	for _, topic := range k.trial.topics {
		for _, p := range topic.Partitions {
			for _, h := range k.trial.hosts {
				if view := h.View(p.ID()); view != nil && topic.Tiered {
					k.trial.history.CheckTieredReplica(p, h.ID, view.Bounds())
				}
			}
		}
	}
}

// readMetadata checks the tiers of the newest image, unless it has seen it.
func (k *tierChecker) readMetadata() {
	before := k.image
	for _, h := range k.trial.hosts {
		if img := h.Image(); img != nil && img.Index > k.image.Index {
			k.image = img
		}
	}
	if k.image == before {
		return
	}
	k.checkBacklogs(before)
	known := k.objects
	k.objects = map[logview.Tier][]string{}
	for topic := range k.image.StoredTopics() {
		for i, p := range topic.Partitions {
			if !p.Tier.HasRecords() {
				continue
			}
			names, ok := known[*p.Tier]
			if !ok {
				names = k.checkTier(topic, i, before)
			}
			k.objects[*p.Tier] = names
		}
	}
	for _, topic := range k.trial.history.Topics {
		for _, of := range topic.Partitions {
			if _, p := k.image.Partition(of.ID()); p != nil {
				of.Uploaded(p.Tier.OrZero().End)
				k.store.noteHistory(of, p)
			}
		}
	}
}

// checkTier checks a partition's new tier, and returns the names of its objects.
func (k *tierChecker) checkTier(topic *image.Topic, index int, before *image.Image) (names []string) {
	h, p := k.trial.history, &topic.Partitions[index]
	label, next := fmt.Sprintf("%s/%d", topic.Name, index), int64(-1)
	k.trial.Note("tier of %s: %+v", label, *p.Tier)
	err := remote.Walk(k.store, p.Tier, func(e remote.Entry) error {
		names = append(names, e.Section.Object)
		if (next >= 0 && !k.store.continues(e, next)) || (next < 0 && e.Base > p.Tier.Start) {
			h.Fail(check.TierIsContiguous, "%s: after offset %d comes %s.", label, max(next, p.Tier.Start)-1, e.Section.Object)
		}
		next = e.Next
		_, err := k.store.Stat(e.Section.Object)
		return err
	})
	if err != nil {
		h.Fail(check.LiveObjectsStay, "%s: version %d of its tier cannot be read: %v.", label, p.Tier.Version, err)
	}
	if strings.Contains(k.image.Config(message.ResourceTopic, topic.Name)["cleanup.policy"], "compact") {
		h.Fail(check.CompactedIsNotTiered, "%s has the offsets from %d to %d in the store.", label, p.Tier.Start, p.Tier.End)
	}
	_, was := before.Partition(topic.PartitionID(int32(index)))
	if was == nil || p.Tier.Manifest == was.Tier.OrZero().Manifest {
		return names
	}
	k.uploads++
	if n, _ := remote.ParseName(p.Tier.Manifest.Object); n.LeaderEpoch < was.LeaderEpoch {
		h.Fail(check.DeposedChangesNothing, "%s: in leader epoch %d its tier has got %s.", label, was.LeaderEpoch, p.Tier.Manifest.Object)
	}
	return names
}

// checkWrite is called before an object is written.
func (k *tierChecker) checkWrite(name string, data []byte) {
	if k.store.isChangedBy(name, data) {
		k.trial.history.Fail(check.LiveObjectsStay, "%s is written again, with other bytes.", name)
	}
}

// checkDeletion is called before an object is deleted.
func (k *tierChecker) checkDeletion(name string) {
	k.readMetadata()
	if k.isLive(name) && !k.store.mayBeReplaced(name) {
		k.trial.history.Fail(check.LiveObjectsStay, "%s is deleted.", name)
	}
}

// isLive reports whether a partition or a backup's pin refers to an object.
func (k *tierChecker) isLive(name string) bool {
	for _, names := range k.objects {
		if slices.Contains(names, name) {
			return true
		}
	}
	return slices.Contains(k.pinned(), name)
}

// pinned returns the objects that backups refer to.
func (k *tierChecker) pinned() (names []string) {
	bucket := k.trial.store.bucket
	for _, o := range bucket.Objects(remote.PinPrefix) {
		pin, err := remote.ReadPin(bucket, o)
		for i := 0; i < len(pin.Tiers) && err == nil; i++ {
			err = remote.Walk(bucket, &pin.Tiers[i], func(e remote.Entry) error {
				names = append(names, e.Section.Object)
				_, err := bucket.Stat(e.Section.Object)
				return err
			})
		}
		if err != nil {
			k.trial.history.Fail(check.LiveObjectsStay, "The tiers of %s cannot be read: %v.", o.Name, err)
		}
	}
	return names
}

// tiersBound is how long uploads, local retention and the collector may take when nothing fails any
// more. A partition pauses for up to 30 s after failures.
const tiersBound = 50 * time.Second

// tiersPoll is the time between two looks at what is left to do.
const tiersPoll = 100 * time.Millisecond

// awaitTiersSettled requires that everything is uploaded, that the disks keep only what local
// retention allows, and that the store has no garbage.
func (t *trial) awaitTiersSettled() {
	if t.tiers == nil {
		return
	}
	for end := t.Now() + tiersBound; !t.ended(); t.runUntil(tiersPoll, func() bool { return false }) {
		broken, what := t.tiers.unsettled()
		if broken == nil {
			return
		}
		if t.Now() >= end {
			t.fail(broken, "After %v %s.", tiersBound, what)
		}
	}
}

// unsettled returns what is left to do; nil if nothing is.
func (k *tierChecker) unsettled() (*check.Invariant, string) {
	k.readMetadata()
	for topic := range k.image.StoredTopics() {
		own := k.image.Config(message.ResourceTopic, topic.Name)
		if !copies(own) || topic.Restoring {
			continue
		}
		for i, p := range topic.Partitions {
			for _, node := range p.Replicas {
				h, id := k.trial.hosts[node-1], topic.PartitionID(int32(i))
				broken, what := unsettledReplica(h, id, p.Tier.OrZero().End, own)
				if broken != nil && (broken != check.UploadedLeavesDisk || !k.store.hasLostMany(id)) {
					return broken, fmt.Sprintf("%s/%d on node %d %s", topic.Name, i, node, what)
				}
			}
		}
	}
	if k.trial.store.late > 0 {
		return check.NoOrphanObjects, "a failed request has yet to take effect"
	}
	for _, o := range k.trial.store.bucket.Objects(remote.Prefix) {
		if !k.isLive(o.Name) && !k.mayStay(o.Name) {
			return check.NoOrphanObjects, "the store has " + o.Name
		}
	}
	return nil, ""
}

// copies reports whether a topic with these overrides uploads new records.
func copies(own image.Overrides) bool {
	return setting.AsksForTiering(own) && own["remote.log.copy.disable"] != "true"
}

// mayStay reports whether an object without a reference is no proven garbage: it may have the only
// copy of lost records, or its tier has not passed it and uploads nothing now.
func (k *tierChecker) mayStay(name string) bool {
	if k.image.Recoveries() > 0 {
		return true
	}
	n, _ := remote.ParseName(name)
	topic, p := k.image.Partition(n.Partition)
	if p == nil {
		return false
	}
	if k.store.mayKeep(n) {
		return true
	}
	own := k.image.Config(message.ResourceTopic, topic.Name)
	mayLose := func(t *check.Topic) bool { return t.ID == topic.ID && !t.Fsync }
	return setting.AsksForTiering(own) && n.Base >= p.Tier.OrZero().Start &&
		(n.Base >= p.Tier.OrZero().End || !copies(own) || slices.ContainsFunc(k.trial.history.Topics, mayLose))
}

// unsettledReplica returns what a replica has not uploaded, or not deleted after the upload.
func unsettledReplica(h *host, id message.PartitionID, uploaded int64, own image.Overrides) (*check.Invariant, string) {
	if view := h.View(id); view != nil {
		switch b := view.Bounds(); {
		case b.IsLeader && max(uploaded, b.LogStart) < b.LastStableOffset:
			return check.IdleIsUploaded, fmt.Sprintf("is stable up to %d and uploaded up to %d", b.LastStableOffset, uploaded)
		case uploaded < b.LogEnd: // a transaction is open
			return nil, ""
		}
	}
	segments := slices.DeleteFunc(filesOf(h.Disk, id.Dir(), ".log"), func(path string) bool { return !strings.HasSuffix(path, ".log") })
	if len(segments) < 2 {
		return nil, ""
	}
	slices.Sort(segments)
	kept := int64(0) // without the oldest segment
	for _, path := range segments[1:] {
		if info, err := h.Disk.Stat(path); err == nil {
			kept += info.Size()
		}
	}
	limit := parseLimit(own["local.retention.bytes"])
	if limit >= 0 && kept > limit || parseLimit(own["local.retention.ms"]) >= 0 && kept > 0 {
		return check.UploadedLeavesDisk, fmt.Sprintf("is uploaded up to %d, and has the segments %v", uploaded, segments)
	}
	return nil, ""
}
