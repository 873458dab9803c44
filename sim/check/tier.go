package check

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// Invariants of tiered storage.
var (
	LiveObjectsStay = invariant("live-objects-stay",
		"An object that a partition or a backup refers to is in the store, and never changes.")
	NoOrphanObjects = invariant("no-orphan-objects",
		"Once the faults are over, every object that nothing refers to is deleted within the bound.")
	TierIsContiguous      = invariant("tier-is-contiguous", "The objects of a partition follow each other without gap or overlap.")
	DeposedChangesNothing = invariant("deposed-changes-nothing", "No object of an earlier leader epoch is added to a tier.")
	UploadedBeforeDeleted = invariant("uploaded-before-deleted", "No replica of a tiered partition deletes a record that lacks an upload.")
	IdleIsUploaded        = invariant("idle-is-uploaded", "Once the faults are over, all stable records are uploaded within the bound.")
	UploadedLeavesDisk    = invariant("uploaded-leaves-disk",
		"Once the faults are over, every replica deletes uploaded segments beyond local retention within the bound.")
	BothTiersAreInRange  = invariant("both-tiers-are-in-range", "No offset between the log start and the high watermark is out of range.")
	CompactedIsNotTiered = invariant("compacted-is-not-tiered", "No topic is both compacted and tiered, so no deleted key can return.")
	BacklogStays         = invariant("backlog-stays",
		"A reassignment removes no in-sync replica until a tier that is enabled again has passed its former end.")
	CutTearsNothing     = invariant("cut-tears-nothing", "The cut of a backup has all of a committed transaction, or nothing of it.")
	HeldRecordsStay     = invariant("held-records-stay", "A backup reads a log as it was at its cut, or learns that its hold has ended.")
	RestoredIsTheBackup = invariant("restored-is-the-backup",
		"A read_committed consumer of a restored topic gets the committed records of its backup, at their offsets, and no others.")
)

// Uploaded records the end of a partition's tier.
func (p *Partition) Uploaded(end int64) {
	p.uploadedTo = max(p.uploadedTo, end)
	if p.Topic.tieringMayEnd {
		p.DeleteRequested(p.uploadedTo)
	}
}

// ObjectLost records that the store has lost the object with a range of offsets.
func (p *Partition) ObjectLost(first, next int64) { p.lostObject = offsetRange{first, next} }

// TieringEndRequested must be called before tiering is switched off, which deletes the uploads.
// A request without a response may take effect at any later time.
func (t *Topic) TieringEndRequested() {
	t.tieringMayEnd = true
	for _, p := range t.Partitions {
		p.Uploaded(0)
	}
}

// CheckTieredReplica checks the bounds of a replica of a topic that was tiered from the start.
func (h *History) CheckTieredReplica(p *Partition, node message.NodeID, b logview.Bounds) {
	if p.Topic.tieringMayEnd {
		return
	}
	if b.LogStart > p.uploadedTo {
		h.Fail(UploadedBeforeDeleted, "%s: the disk of node %d begins at %d, and the uploads end at %d.", p, node, b.LogStart, p.uploadedTo)
	}
	if allowed := max(p.deleteRequestedTo, 0); b.IsLeader && p.Topic.UnlimitedRetention() && b.Start() > allowed {
		h.Fail(DeletedOnPurpose, "%s: on node %d it starts at %d, and deletion was requested below %d.", p, node, b.Start(), allowed)
	}
}

// CheckOutOfRange checks an offset that a response reports as out of range.
func (h *History) CheckOutOfRange(p *Partition, floor Floor, offset int64) {
	if !p.Topic.Tiered || !h.keepsCommitted(p) || offset < p.certainStart() {
		return
	}
	// A replaced leader's log may be short, but it has its first offset.
	if offset == 0 || offset < floor.HighWatermark && !h.topicMayBeStale(p.Topic) {
		h.Fail(BothTiersAreInRange, "%s: offset %d was refused, and the high watermark was %d.", p, offset, floor.HighWatermark)
	}
}
