package partition

import "github.com/troupe-broker/troupe/persistence/vfs"

// The overdraft of a leader is a share of the reserve, up to overdraftMax bytes.
const (
	overdraftShare = 16
	overdraftMax   = 4 << 20
)

// overdraftsKept is the space that letters leave. The ballast has the size of eight overdrafts, and
// offset commits leave four.
const overdraftsKept = 5

// letterRoom admits dead letters to a full disk, because retention waits for them.
//
// Letters may take the first half of the reserve. The other half is for compaction and offset
// commits, so a flood of letters gets only a small overdraft there. The overdraft may come from the
// ballast, so a few letters also find room after another program has taken all free space.
type letterRoom struct {
	// overdraft counts the bytes since the disk last had half of its reserve.
	overdraft int64
}

// class returns the class for a batch of letters, which is at least its usual class.
func (r *letterRoom) class(usual vfs.Class, disk vfs.SpaceState, bytes int) vfs.Class {
	limit := min(disk.Reserve/overdraftShare, overdraftMax)
	commitsHaveRoom := disk.Free+disk.Ballast-int64(bytes) >= overdraftsKept*limit
	if usual != vfs.Records { // a follower must find room for what its leader has accepted
		limit *= 2
	}
	switch {
	case !isOverdraft(disk, bytes):
		return max(usual, vfs.Replication)
	case r.overdraft < limit:
		if commitsHaveRoom { // they may have taken the share of compaction
			return max(usual, vfs.State)
		}
		return max(usual, vfs.Compaction)
	}
	return usual
}

// written counts a batch of letters. disk is the state before the write.
func (r *letterRoom) written(disk vfs.SpaceState, bytes int) {
	if isOverdraft(disk, bytes) {
		r.overdraft += int64(bytes)
	} else {
		r.overdraft = 0
	}
}

// diskHasRoom renews the overdraft once the disk takes records again.
func (r *letterRoom) diskHasRoom() { r.overdraft = 0 }

func isOverdraft(disk vfs.SpaceState, bytes int) bool {
	return disk.Full && disk.Free-int64(bytes) < disk.Reserve/2
}
