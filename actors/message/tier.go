package message

import "github.com/troupe-broker/troupe/persistence/logview"

// UploaderAt is the address of the actor that writes a node's objects.
func UploaderAt(n NodeID) Address { return Address{Node: n, Kind: KindUploader} }

// RemoteReaderAt is the address of the actor that reads and caches objects for a node.
func RemoteReaderAt(n NodeID) Address { return Address{Node: n, Kind: KindRemoteReader} }

// CollectorAt is the address of the actor that deletes objects which nothing refers to.
func CollectorAt(n NodeID) Address { return Address{Node: n, Kind: KindCollector} }

// CommitTier is a leader's request to the controller to replace its partition's tier. It is granted
// only in the current leader epoch, and for the next version. TierCommitted answers it.
type CommitTier struct {
	Partition   PartitionID
	LeaderEpoch int32
	Tier        logview.Tier
}

// TierCommitted answers CommitTier. The change itself arrives with the metadata.
type TierCommitted struct{ Code Code }

// FormerTier is where a partition's tier ended when its tiering was last disabled. The logs of its
// replicas may begin anywhere below that offset.
type FormerTier struct {
	End int64
	// LeaderEpoch is the partition's at that time.
	LeaderEpoch int32
}

// FormerTierRecord replaces the FormerTier of a partition. It changes no epoch.
type FormerTierRecord struct {
	Partition PartitionID
	FormerTier
}

func (*FormerTierRecord) metadataRecord() recordTag { return tagFormerTier }

func (r *FormerTierRecord) fields(c *codec) {
	partitionIDFields(c, &r.Partition)
	number(c, &r.End)
	number(c, &r.LeaderEpoch)
}

// Upload asks the uploader to write the next object of a partition. TierPrepared answers it.
// With a From below the tier's end, it writes the object with that offset again if it is lost.
type Upload struct {
	Partition   PartitionID
	LeaderEpoch int32
	// View has the batches, and its bounds have the tier that the object continues.
	View logview.View
	// From is the first offset. Limit is at most the last stable offset.
	From, Limit int64
	// MaxBytes limits the batches in the object, which has at least one all the same.
	MaxBytes int
	// ByArrival makes the object's age count from the arrival of its records, at the earliest.
	ByArrival bool
}

// ExpireTier asks the uploader for the tier that remains when its oldest records are deleted. It
// writes nothing. TierPrepared answers it.
type ExpireTier struct {
	Tier *logview.Tier
	// Start is the least new log start.
	Start int64
	// BeforeMillis deletes objects whose records are all older; -1: none.
	BeforeMillis int64
	// KeepBytes deletes objects as long as this many bytes remain in the tier; -1: none.
	KeepBytes int64
	// Hold has the records that BeforeMillis does not delete.
	Hold logview.Hold
}

// TierPrepared has the tier for a CommitTier. It is nil after an error, or if nothing changes.
type TierPrepared struct {
	Tier *logview.Tier
	// Bytes is the size of the uploaded batches.
	Bytes int64
	// Err is a *logview.Damaged if the disk has a damaged batch.
	Err error
}

// CheckObjects asks the uploader whether the store has the objects that begin at the offsets from
// From up to Below. ObjectsChecked answers it.
type CheckObjects struct {
	Partition   PartitionID
	Tier        *logview.Tier
	From, Below int64
}

// ObjectsChecked answers CheckObjects.
type ObjectsChecked struct {
	// Below is where the first lost object begins if IsLost is set, and else the request's Below.
	Below  int64
	IsLost bool
	// Err is a failure of the store, which proves nothing about the objects.
	Err error
}

// ReadRemote asks the remote reader for whole batches, like logview.View.Read. RemoteRead answers
// it.
type ReadRemote struct {
	Partition     PartitionID
	Tier          *logview.Tier
	Offset, Limit int64
	MaxBytes      int
	OneAtLeast    bool
}

// RemoteRead answers ReadRemote.
type RemoteRead struct {
	// Code is CorruptMessage for a damaged or missing object, and KafkaStorageError if a retry can
	// succeed.
	Code    Code
	Message string
	// Slice is in a logview.Memory, which the receiver holds.
	Slice logview.Slice
	// Aborted are the aborted transactions that have batches in the slice.
	Aborted []logview.AbortedTxn
}

// SearchRemote asks the remote reader for the first record whose timestamp is at least Millis.
// RemoteFound answers it.
type SearchRemote struct {
	Partition PartitionID
	Tier      *logview.Tier
	Millis    int64
	// Largest asks for the record with the largest timestamp instead.
	Largest bool
}

// RemoteFound answers SearchRemote. Its codes are those of RemoteRead.
type RemoteFound struct {
	Code    Code
	Message string
	At      logview.TimedOffset
	Found   bool
}

func (m *CommitTier) fields(c *codec) {
	partitionIDFields(c, &m.Partition)
	number(c, &m.LeaderEpoch)
	tierFields(c, &m.Tier)
}

func (m *TierCommitted) fields(c *codec) { number(c, &m.Code) }

func tierFields(c *codec, t *logview.Tier) {
	number(c, &t.Version)
	number(c, &t.Start)
	number(c, &t.End)
	number(c, &t.LastEpoch)
	number(c, &t.Bytes)
	number(c, &t.OldestMillis)
	c.string(&t.Manifest.Object)
	number(c, &t.Manifest.Position)
	number(c, &t.Manifest.Length)
	crc := int32(t.Manifest.CRC)
	number(c, &crc)
	if uint32(crc) != t.Manifest.CRC { // encoding must not write to the message
		t.Manifest.CRC = uint32(crc)
	}
}
