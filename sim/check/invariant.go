// Package check holds the invariants of a broker and the history that they are checked against:
// what clients have sent, the responses they got, and what they have read. It knows nothing of the
// broker's internals.
//
// Every invariant has a name and a sentence. The first one that is broken ends a seed.
package check

import (
	"fmt"
	"time"
)

// Invariant is a property that must always hold.
type Invariant struct{ Name, Sentence string }

// The invariants. Each variable has its invariant's name in camel case.
var (
	AckedIsKept                = invariant("acked-is-kept", "A record that was acknowledged is in the log, at its offset, whatever happened since.")
	ReadIsKept                 = invariant("read-is-kept", "What a consumer has read stays where it was read.")
	BytesAreKept               = invariant("bytes-are-kept", "A fetched batch is, byte for byte, one that was produced to this partition.")
	OncePerSequence            = invariant("once-per-sequence", "A producer's sequence number is in a log at most once per producer id and epoch.")
	SequenceOrder              = invariant("sequence-order", "The batches of a producer are in the order of their sequences, and none is missing between two.")
	OffsetsWithoutGap          = invariant("offsets-without-gap", "Offsets are contiguous: each batch begins where the one before it ended.")
	OneAtAnOffset              = invariant("one-at-an-offset", "No two batches are acknowledged or read at the same offset.")
	HighWatermarkNeverFalls    = invariant("high-watermark-never-falls", "A high watermark that a client has seen never falls again, not even after a restart.")
	LatestHasAcked             = invariant("latest-has-acked", "The latest offset is not below what was acknowledged, not even after a failover.")
	ReadBelowHighWatermark     = invariant("read-below-high-watermark", "Consumers get nothing from above the high watermark.")
	LogStartNeverFalls         = invariant("log-start-never-falls", "A log start that a client has seen never falls again.")
	LogStartBelowHighWatermark = invariant("log-start-below-high-watermark", "A log starts at or below its high watermark.")
	DeletedOnPurpose           = invariant("deleted-on-purpose", "Records are deleted only as far as DeleteRecords or retention allows.")
	DeletedIsGone              = invariant("deleted-is-gone", "Records that were acknowledged as deleted do not come back.")
	EpochsRise                 = invariant("epochs-rise", "Leader epochs do not fall along a log, and a partition's leader epoch never falls.")
	EpochsAgree                = invariant("epochs-agree", "OffsetForLeaderEpoch agrees with the leader epochs of the batches in the log.")
	TimesAgree                 = invariant("times-agree", "ListOffsets by time finds the first record that is not older.")
	TopicIsKept                = invariant("topic-is-kept", "A topic whose creation was acknowledged exists, with its partitions, until its deletion is asked for.")
	TopicIsGone                = invariant("topic-is-gone", "A topic whose deletion was acknowledged does not come back.")
	ConfigIsKept               = invariant("config-is-kept", "A config whose change was acknowledged has that value.")
	GroupsSkipNothing          = invariant("groups-skip-nothing",
		"A group starts at the beginning of an added partition, and of a topic that was created again.")
	ProducerIDsAreUnique   = invariant("producer-ids-are-unique", "No two producers are given the same id.")
	AnswersInOrder         = invariant("answers-in-order", "A connection's requests are answered in their order, each once.")
	AnswersParse           = invariant("answers-parse", "Every response can be decoded as its version demands.")
	ProducerGoesOn         = invariant("producer-goes-on", "A producer whose sequences are in order is not refused.")
	BatchesKeepOrder       = invariant("batches-keep-order", "A connection's batches are appended in the order of its requests.")
	RefusedInTurn          = invariant("refused-in-turn", "After a batch that a full disk has refused, the producer's batches in flight get the same error, and not OUT_OF_ORDER_SEQUENCE_NUMBER.")
	EveryoneIsServed       = invariant("everyone-is-served", "Once the faults are over, every client is served within the bound.")
	RecoveryTwiceIsOnce    = invariant("recovery-twice-is-once", "A log that is recovered a second time is what it was after the first.")
	NothingLeaks           = invariant("nothing-leaks", "When all clients have gone, no request is parked for them.")
	DescriptorsBounded     = invariant("descriptors-bounded", "No more files are open than files.open.max allows.")
	DamageIsNamed          = invariant("damage-is-named", "Damage makes only the damaged batches unreadable, and the response reports it.")
	EligibleKeepsLog       = invariant("eligible-keeps-log", "A replica that can be elected keeps its log.")
	NodeLives              = invariant("node-lives", "A node starts, and actors fail only because of the disk.")
	OneLeaderPerEpoch      = invariant("one-leader-per-epoch", "A partition has at most one leader in a leader epoch.")
	HighWatermarkPerEpoch  = invariant("high-watermark-per-epoch", "A leader's high watermark does not fall within its epoch.")
	HighWatermarkWithinLog = invariant("high-watermark-within-log", "No replica's high watermark is beyond the end of its log.")
	OneRaftLeaderPerTerm   = invariant("one-raft-leader-per-term", "The metadata quorum has at most one leader in a term.")
	ImagesAgree            = invariant("images-agree", "The metadata image is the same on every node that has the same index.")
	ImageIsTheLog          = invariant("image-is-the-log", "The metadata image at an index is what the entries up to it make: one by one, several at once, or with a snapshot.")
	InSyncAreReplicas      = invariant("in-sync-are-replicas", "In-sync and eligible nodes and the leader are replicas; the leader is in sync, and no node is both in sync and eligible.")
	MetadataEpochsRise     = invariant("metadata-epochs-rise", "Every change of a partition raises its partition epoch, and every new leader has a new leader epoch.")
	CleanElection          = invariant("clean-election", "A replica that was neither in sync nor eligible is elected only where unclean elections were allowed.")
	FencedIsIdle           = invariant("fenced-is-idle", "A fenced node is not elected, and leads nothing once it knows that it is fenced.")
	OnlyCopiesAreSuspected = invariant("only-copies-are-suspected", "A node takes its data directory for an older copy only if it is one.")
	LogStartIsTheLeaders   = invariant("log-start-is-the-leaders", "An in-sync replica's log start is never above what its leader's history has deleted.")
	CommittedIsSetAside    = invariant("committed-is-set-aside", "A replica truncates no committed record that it has not set aside.")
	CordonHolds            = invariant("cordon-holds", "A cordoned node gets no new replicas.")
	FloorHolds             = invariant("floor-holds", "Below the floor a node serves nobody, and leaves nodes of old releases alone.")
	LevelsHold             = invariant("levels-hold", "The metadata gets no record and no feature level that some node lacks.")
	AckedByEnough          = invariant("acked-by-enough",
		"An acknowledged batch is on at least min.insync.replicas replicas, with acks=1 if all were in sync.")
	HighWatermarkWithinInSync  = invariant("high-watermark-within-in-sync", "A leader's high watermark is not beyond the end of any in-sync replica's log.")
	ClaimIsSynced              = invariant("claim-is-synced", "A follower reports to its leader only what its disk has synced.")
	HighWatermarkIsClaimed     = invariant("high-watermark-is-claimed", "A leader's high watermark is not beyond what every in-sync follower has reported as synced.")
	EpochCacheIsTheLog         = invariant("epoch-cache-is-the-log", "A replica's leader epoch cache agrees with the batches in its log.")
	NoReassignmentStuck        = invariant("no-reassignment-stuck", "Once the faults are over, every reassignment completes within the bound.")
	ReplicasAgree              = invariant("replicas-agree", "When nothing happens any more, the replicas of a partition are the same, byte for byte, up to the same high watermark.")
	NodesCatchUp               = invariant("nodes-catch-up", "Once the faults are over, every node has the same metadata, every replica has all of its partition, and no other node has files of it, within the bound.")
	CoordinatorsTopicsGrow     = invariant("coordinators-topics-grow", "Once the faults are over, the topics of groups and transactions get their configured number of replicas, or as many as there are nodes, within the bound.")
	OneOwnerPerGeneration      = invariant("one-owner-per-generation", "In a generation of a group one member alone reads a partition.")
	GenerationsRise            = invariant("generations-rise", "A group's generation does not fall below one in which a member got its assignment.")
	CommittedOffsetsStay       = invariant("committed-offsets-stay", "A committed offset does not go back once its commit was acknowledged.")
	MembersGoOn                = invariant("members-go-on", "A group's member that follows the protocol gets only errors after which it can retry or rejoin, and a zombie's commit is refused.")
	OneHolderAtATime           = invariant("one-holder-at-a-time", "A partition of a KIP-848 member goes to another one only after the member has revoked it, its session has expired, or its rebalance timeout has passed.")
	HeldHearNews               = invariant("held-hear-news", "No heartbeat is held while its member has missed a change of the group.")
	SilentMembersGo            = invariant("silent-members-go", "A group removes a member whose client has gone when its session expires.")
	LastStableWithinMark       = invariant("last-stable-within-mark", "A last stable offset is not above the high watermark.")
	LastStableBelowOpen        = invariant("last-stable-below-open", "A replica's last stable offset is not above a transaction that has not ended below its high watermark.")
	LastStableNeverFalls       = invariant("last-stable-never-falls", "A leader's last stable offset does not fall within its epoch.")
	ReadBelowLastStable        = invariant("read-below-last-stable", "A read_committed consumer gets nothing of an open transaction, nor anything after its start.")
	PublishedOnce              = invariant("published-once", "A message that was acknowledged to a NATS client is in its stream exactly once, at its sequence.")
	RequestChangesWhatItNames  = invariant("request-changes-what-it-names", "A request of a NATS client changes no other stream, no subject of a stored message, and neither the log start nor the retention of a Kafka client's topic.")
	CopiedOnce                 = invariant("copied-once", "A mirror, and a stream with a source, have each message of the other stream once and in order.")
	ProtocolsAgree             = invariant("protocols-agree", "A Kafka client reads the messages of a stream in the same order, each at the offset before its sequence.")
	RecordsReachBoth           = invariant("records-reach-both", "An acknowledged record of a stream reaches both protocols, and ages from its arrival.")
	DelayHolds                 = invariant("delay-holds", "A consumer does not deliver a message before the end of a delay that it has confirmed.")
	BatchIsWhole               = invariant("batch-is-whole", "An atomic batch of a NATS client is in its stream whole and in order, or not at all.")
	AckedIsNotRepeated         = invariant("acked-is-not-repeated", "A consumer does not deliver a message again whose acknowledgement it has confirmed.")
	ConsumerGetsAll            = invariant("consumer-gets-all", "A consumer of a stream gets every message at least once.")
	QueueGivesOnce             = invariant("queue-gives-once", "A work queue gives no message to two clients within the time for its acknowledgement, and keeps none that is acknowledged.")
	BucketReadsOwnWrites       = invariant("bucket-reads-own-writes", "A get from a key-value bucket returns the last acknowledged put, unless a limit has removed it.")
	StreamHasItsMessages       = invariant("stream-has-its-messages", "A stream has exactly the acknowledged messages that neither a deletion nor a limit has removed, also after a failover and after compaction.")
	AbortedUnseen              = invariant("aborted-unseen", "A read_committed consumer gets all of a committed transaction and nothing of an aborted one.")
	EndIsKept                  = invariant("end-is-kept", "A transaction has ended in each of its partitions as it was acknowledged.")
	MarkersInTurn              = invariant("markers-in-turn", "A marker of an old producer epoch is refused, and the expected one is not.")
	UncommittedIsNotSeen       = invariant("uncommitted-is-not-seen", "A read_committed consumer sees nothing of an open or aborted transaction.")
	TransactionIsWhole         = invariant("transaction-is-whole", "A transaction is seen whole or not at all.")
	TransactionIsKept          = invariant("transaction-is-kept", "A transaction whose commit was acknowledged is in the log.")
	ExactlyOnce                = invariant("exactly-once", "A chain of transactions writes each record that it reads once and in order, whatever happens to its copiers.")
	TransactionOffsetsStay     = invariant("transaction-offsets-stay", "Offsets that were committed with a transaction do not go back, and those of an aborted one do not count.")
	LastOfKeyIsKept            = invariant("last-of-key-is-kept", "The last record of every key that was acknowledged or read is in a compacted log, at its offset.")
	TombstonesStay             = invariant("tombstones-stay", "A tombstone stays in a compacted log for delete.retention.ms, and the deleted record does not come back.")
	MarkersStay                = invariant("markers-stay", "A compacted log keeps a transaction's marker as long as it has any of its batches.")
	ProducersAreKnown          = invariant("producers-are-known", "Compaction keeps every producer's last sequence, whatever happens to the node.")
	AccessNeedsARule           = invariant("access-needs-a-rule", "Nobody reads, writes or sees what no rule allowed during the request.")
	RulesAreObeyed             = invariant("rules-are-obeyed", "Nobody is refused what the rules allow.")
	BudgetsHold                = invariant("budgets-hold", "A full budget stores nothing until it has room.")
	LoginNeedsThePassword      = invariant("login-needs-the-password", "Nobody logs in without the user's password.")
	LoginComesFirst            = invariant("login-comes-first", "Without a login a client gets no response but those of the login.")
	IDHasOneSchema             = invariant("id-has-one-schema", "An id of the schema registry stands for one schema for ever.")
	AckedVersionExists         = invariant("acked-version-exists", "A read on any node has every version that was acknowledged before it, unless deleted.")
	DeletedVersionStaysDeleted = invariant("deleted-version-stays-deleted", "No node serves a version after its deletion was acknowledged.")
	RefusedSchemaIsAbsent      = invariant("refused-schema-is-absent", "No node has a schema that was refused, or whose transaction is not committed.")
	CatalogsAgree              = invariant("catalogs-agree", "When nothing happens any more, all nodes have the same schemas.")
	OnlyValidRecordsPass       = invariant("only-valid-records-pass",
		"A topic that validates accepts no invalid record, and calls none invalid whose schema was acknowledged.")
	LinkInOrder = invariant("link-in-order", "A link delivers the messages of a session in order, without a gap before one that arrives, and none twice.")
	LinkGoesOn  = invariant("link-goes-on", "Once the faults are over, messages arrive at both ends of a link on every lane within the bound.")
	TwinsAgree  = invariant("twins-agree", "A seed that runs twice does the same twice.")

	VotersAreSpread        = invariant("voters-are-spread", "Once the faults are over, the voters outside any one of three racks are a majority, within the bound.")
	ReplicasAreSpread      = invariant("replicas-are-spread", "Once the faults are over, every partition is in as many racks as it can be, within the bound.")
	ExplicitPlacementStays = invariant("explicit-placement-stays", "Replicas that an operator has placed are not moved by the cluster.")
	PreferredRackLeads     = invariant("preferred-rack-leads", "Once the faults are over, leaders and the controller are in the best preferred rack.")
	AnyRackCanBeLost       = invariant("any-rack-can-be-lost", "A cluster that has settled takes writes in every partition without any one of three racks.")
	AckedInEnoughRacks     = invariant("acked-in-enough-racks", "A batch that was acknowledged with acks=all is in at least min.insync.racks racks.")
)

func invariant(name, sentence string) *Invariant {
	return &Invariant{name, sentence}
}

// Violation is a broken invariant.
type Violation struct {
	*Invariant
	What string        // what was found, in numbers
	At   time.Duration // virtual time since the world began
}

// Broken returns a violation of the invariant. at is the virtual time since the world began.
func (i *Invariant) Broken(at time.Duration, format string, args ...any) *Violation {
	return &Violation{Invariant: i, What: fmt.Sprintf(format, args...), At: at}
}

// Error returns the invariant's sentence and what was found instead.
func (v *Violation) Error() string {
	return fmt.Sprintf("%s (%s, after %v) %s", v.Sentence, v.Name, v.At.Round(time.Millisecond), v.What)
}
