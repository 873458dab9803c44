// Package mutant plants one bug after the other and checks whether the simulator finds it with the
// seeds that it runs every day. Nothing is tuned for a bug.
//
// full.json holds the line of troupe sim --mutants --json with which each bug was last found. It is
// first tried with that seed. Any change of the broker's messages shifts the
// events of that seed, so its schedule is next tried in other orders, and then all seeds from 0 on.
// Seeds find a few bugs too rarely: for those the schedule is stored as a sim.Regression in
// schedules.
package mutant

import (
	"bytes"
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/sim"
)

// Mutant is a planted bug.
type Mutant struct {
	Name  string
	World World  // where it is looked for
	What  string // a sentence
}

// World is the kind of world in which a bug is looked for: a number of nodes, Links, Racks,
// Queues, Lasting, Swarm or Migration.
type World int

// Links is the world of package links, with two ends of a link.
const Links World = 0

// Racks is the world of sim.DrawRacks, with a cluster in three racks.
const Racks World = -1

// Queues is the world of sim.DrawQueues, with share groups on one node or three.
const Queues World = -2

// Lasting is the world of sim.DrawLasting, with a fault that stays.
const Lasting World = -3

// Swarm is the world of sim.DrawSwarm, with any mix of features and faults.
const Swarm World = -4

// Migration is the world of sim.DrawSwarm in which a cluster below the floor is upgraded.
const Migration World = -5

// share returns a share of the world's seeds that has none yet.
func (w World) share() sim.Share {
	forced := map[World]sim.Mix{Racks: sim.WithRacks, Queues: sim.WithQueues, Lasting: sim.WithLastingFault,
		Migration: sim.WithMigration}
	return sim.Share{Stride: 1, Nodes: max(int(w), 0), Links: w == Links, Forced: forced[w], Swarm: w == Swarm}
}

// String returns the name of the world's flag, such as "racks", or else "1 node" or "3 nodes".
func (w World) String() string {
	switch w {
	case Swarm:
		return "swarm"
	case Migration:
		return "migration"
	case Racks:
		return "racks"
	case Queues:
		return "queues"
	case Lasting:
		return "lasting"
	case Links:
		return "links"
	case 1:
		return "1 node"
	}
	return fmt.Sprintf("%d nodes", int(w))
}

// All lists the mutants.
var All = []Mutant{
	{"ack-before-sync", 1, "A commit is called durable when it arrives."},
	{"ack-overtakes-sync", 1, "The journal acknowledges a batch while an earlier batch is being synced."},
	{"sync-covers-later", 1, "A direct round also answers the commits that arrived during its sync."},
	{"sync-skips-journal", 1, "A direct round answers a moved log start without the journal."},
	{"flush-keeps-commits", 1, "Commits that have waited for a checkpoint's flush are not queued again."},
	{"journal-unchecked", 1, "Recovery accepts a torn round of the journal."},
	{"journal-unchained", 1, "Recovery accepts rounds from a journal file's earlier use."},
	{"pause-forgets-commits", 1, "A round that must wait for its interval forgets its commits."},
	{"journal-recycled-early", 1, "A checkpoint frees rounds that logs still need."},
	{"checkpoint-unsynced", 1, "A checkpoint records files as synced that are not."},
	{"checkpoint-passes-tail", 1, "A checkpoint passes records that are only in a log's tail in memory."},
	{"failed-tail-dropped", 1, "A tail that could not be written counts as written."},
	{"tail-lost-at-close", 1, "A log is closed without writing its tail."},
	{"tail-overtaken", 1, "A large batch is written before the tail that precedes it."},
	{"tail-without-sync", 1, "A topic that does not sync acknowledges records that are only in a tail."},
	{"failed-sync-retried", 1, "A failed sync is retried, and its success is trusted."},
	{"suspect-believed", 1, "After a failed sync the page cache is trusted."},
	{"killed-tail-believed", 1, "Data that a kill has left in the page cache counts as synced."},
	{"directories-unsynced", 1, "No directory of a log is ever synced."},
	{"no-checksum-at-recovery", 1, "Recovery of a log accepts torn batches."},
	{"index-off-by-one", 1, "A read begins one index entry too far."},
	{"arrival-ignored", 1, "Retention deletes a record that has just arrived, for its old timestamp."},
	{"retention-one-more", 1, "Retention deletes one segment too many."},
	{"producers-forgotten", 1, "The producers' state is not rebuilt from the log."},
	{"hole-left", 1, "After a batch that a full disk has refused, the batches in flight get OUT_OF_ORDER_SEQUENCE_NUMBER."},
	{"duplicate-early", 1, "A repeated batch is acknowledged before the first one is durable."},
	{"duplicate-renumbered", 1, "A repeated batch is acknowledged with another offset."},
	{"duplicate-appended", 1, "A repeated batch is appended again."},
	{"mark-early", 3, "The high watermark is published before the sync."},
	{"deletion-forgotten", 1, "A moved log start is not persisted."},
	{"deletion-one-more", 1, "DeleteRecords deletes one record too many."},
	{"waiters-forgotten", 1, "Waiters for changes of a partition's log are not notified."},
	{"fetch-above-mark", 1, "A fetch reads up to the log's end."},
	{"answers-swapped", 1, "A response overtakes another."},
	{"epoch-not-raised", 1, "A restarted node still leads in the old leader epoch."},
	{"metadata-unsynced", 1, "An entry of the metadata log counts as stored before it is durable."},
	{"image-early", 1, "An image is published before its entry is committed."},
	{"ids-repeated", 1, "Producer ids are assigned twice."},
	{"leader-alone", 3, "The leader's own disk is enough for the high watermark."},
	{"append-counts", 3, "Records that a follower has appended count as synced."},
	{"repull-synced", 3, "A follower's next fetch acknowledges records that are not synced yet."},
	{"ahead-counts", 3, "Records that were sent ahead count as replicated."},
	{"ahead-skips", 3, "A leader that sends ahead continues after the wrong offset."},
	{"ahead-unreported", 3, "A follower reports records that were sent ahead only after a sync."},
	{"ahead-buffer-reused", 3, "The buffer of records that were sent ahead is reused while the journal reads it."},
	{"dormant-left-behind", 3, "A dormant replica that wakes is not sent the leadership record that it has missed."},
	{"rest-out-of-sync", 3, "A follower rests although it is not in the ISR."},
	{"mark-believed", 3, "A follower's high watermark goes beyond its log."},
	{"shrink-early", 3, "A replica that is to leave the ISR is ignored before the controller has agreed."},
	{"growth-early", 3, "A follower joins the ISR before it has all committed records."},
	{"elected-mark-low", 3, "A new leader publishes a high watermark before it knows one."},
	{"elected-mark-early", 3, "A new leader counts its whole log as committed."},
	{"epoch-uncompared", 3, "A follower's last epoch is not compared with the leader's."},
	{"cut-by-mark", 3, "A follower truncates its log to its high watermark and not to where the epochs diverge."},
	{"min-insync-ignored", 3, "Records are committed and acknowledged with fewer in-sync replicas than min.insync.replicas."},
	{"min-racks-ignored", Racks, "Records are committed and acknowledged in fewer racks than min.insync.racks."},
	{"deposed-acks", 3, "A deposed leader acknowledges what its own disk has."},
	{"leader-ack-uncommitted", 3, "An append with acks=1 is acknowledged before it is committed."},
	{"producers-not-copied", 3, "A follower does not track the producers of the batches that it copies."},
	{"deletion-uncopied", 3, "DeleteRecords is acknowledged before followers have deleted."},
	{"mark-untold", 3, "Idle followers are not notified when the high watermark has moved."},
	{"start-uncopied", 3, "A follower's log does not begin where its leader's does."},
	{"lent-twice", 3, "A follower's buffer is reused before its disk has the bytes in the journal."},
	{"leader-epoch-kept", 3, "A new leader uses the old leader epoch."},
	{"cordon-ignored", 3, "A node that is cordoned gets new replicas."},
	{"level-skips-fenced", 3, "The feature level rises although a fenced node has an older release."},
	{"migration-awaits-all", Migration, "The migration waits for a node that is not upgraded, and the others serve."},
	{"floor-follows-old", Migration, "A node below the floor follows a leader of an old release."},
	{"floor-feeds-old", Migration, "A node that is too old gets the entries after the migration."},
	{"floor-registers-at-old", Migration, "A node below the floor registers with a leader of an old release."},
	{"unclean-always", 3, "Any replica may be elected when no eligible one is alive."},
	{"term-forgotten", 3, "Raft's term and vote are not persisted."},
	{"snapshot-ahead", 3, "A snapshot's index is one entry too high."},
	{"orphans-deleted", 3, "Partitions that the metadata does not know yet are deleted at the start."},
	{"stale-image-shown", 1, "A restarted node shows metadata from before its own registration."},
	{"peer-down-untold", 3, "PeerDown is not sent when another node is lost."},
	{"credits-leaked", Links, "A new session begins with the credits that the last one had left."},
	{"gap-unnoticed", Links, "A missing frame is not noticed."},
	{"wiped-votes", 3, "A node that has lost its disk votes with its old identity."},
	{"wiped-in-sync", 3, "A node that has lost its disk stays in the ISR."},
	{"zombie-commits", 1, "An offset commit of an old generation is accepted."},
	{"group-twice", 1, "Two members are assigned the same partition."},
	{"group-answers-early", 1, "A coordinator responds before its records are committed."},
	{"group-read-short", 1, "A coordinator does not replay the last records of its log."},
	{"handed-early", 1, "A KIP-848 member is assigned a partition before another has revoked it."},
	{"revoked-untold", 1, "A partition counts as revoked before its KIP-848 member has reported that."},
	{"progress-unwritten", 1, "The current assignments of KIP-848 members are not persisted."},
	{"stale-commits", 1, "An offset commit of an old member epoch is accepted after the partition has moved."},
	{"held-forever", 1, "A member whose heartbeat is held stays in the group when its client is gone."},
	{"held-untold", 1, "A held heartbeat is not released for a rebalance."},
	{"end-answered-early", 1, "EndTxn is answered before the transaction's end is persisted."},
	{"markers-forgotten", 1, "Transaction markers are not sent again after a failover."},
	{"one-marker-enough", 3, "A transaction is complete when the first partition has its marker."},
	{"zombie-transacts", 1, "A producer of an older epoch may go on with a transactional id."},
	{"timeout-keeps-epoch", 1, "A producer is not fenced when its transaction times out."},
	{"pending-shown", 1, "Offsets of an open transaction are fetched as if they were committed."},
	{"aborted-offsets-kept", 1, "Offsets of an aborted transaction are committed."},
	{"pending-forgotten", 1, "Offsets of open transactions are not restored from the log."},
	{"members-unasked", 1, "A transaction's offsets are accepted from a former member of the group."},
	{"stable-early", 3, "A transaction counts as decided before its marker is committed."},
	{"old-marker-taken", 1, "A marker of an old producer epoch ends a transaction."},
	{"open-forgotten", 1, "A snapshot of the producers' state lacks the open transactions."},
	{"aborts-forgotten", 1, "The index of aborted transactions is not rebuilt from the log."},
	{"stable-uncopied", 3, "A follower uses its high watermark as last stable offset."},
	{"unasked", 1, "A partition begins a transaction without verifying it with the coordinator."},
	{"answers-unproved", 3, "A coordinator that may be deposed answers from its own state."},
	{"aborts-cut-short", 1, "A read_committed fetch lists only the aborted transactions that ended in its segment."},
	{"tombstone-early", 1, "The first compaction of a tombstone removes it."},
	{"producer-compacted", 1, "Compaction removes a producer's last batches completely."},
	{"swap-unsynced", 1, "A compacted segment replaces others before it is synced."},
	{"latest-compacted", 1, "Compaction removes even the last record of a key."},
	{"end-compacted", 1, "Compaction removes a segment's last batch completely."},
	{"guard-forgotten", 1, "The journal is replayed over compacted segments."},
	{"marker-early", 1, "Compaction removes a marker while batches of its transaction are left."},
	{"compacted-ahead", 1, "Compaction includes records that are not committed."},
	{"asker-remembered", 5, "The controller keeps a lost node's requests and retries them."},
	{"racks-ignored", Racks, "The placement policy takes a node without regard to its rack."},
	{"two-racks-suffice", Racks, "Two of three replicas in one rack do not count as crowded."},
	{"wrong-replica-leaves", Racks, "A rack repair removes the last replica, whichever rack it is in."},
	{"state-not-repaired", Racks, "The rack repair skips the coordinators' topics."},
	{"explicit-repaired", Racks, "The rack repair moves replicas that an operator has placed."},
	{"repair-ignores-cordon", Racks, "The rack repair moves replicas to a drained node."},
	{"placement-not-in-snapshot", Racks, "A snapshot of the metadata forgets which placements are explicit."},
	{"state-not-grown", 3, "The topics of groups and transactions keep their initial number of replicas."},
	{"header-believed", 1, "The largest timestamp in a client's batch header is trusted."},
	{"records-unread", 1, "A client's records are not validated."},
	{"latest-early", 3, "A new leader gives a latest offset before it knows what was acknowledged."},
	{"timeout-fences", 1, "A producer whose transaction took too long is fenced for good."},
	{"rotten-epoch-kept", 1, "A damaged leader epoch that never existed is accepted."},
	{"shortage-unseen", 1, "A lack of descriptors or memory counts as a failed disk."},
	{"many-unwoken", 1, "Of many waiters for a partition's log only the first are notified."},
	{"publish-leader-only", 3, "A NATS client's message is acknowledged when the leader alone has it."},
	{"publish-id-forgotten", 1, "The ids of published messages are not read back from the log."},
	{"append-outcome-assumed", 1, "A batch without an answer from the partition counts as refused."},
	{"queue-keeps-acked", 1, "A work queue keeps messages that are acknowledged."},
	{"stream-read-unconfirmed", 3, "A stream's leader answers gets without knowing that it still leads."},
	{"stream-redelivery-early", 1, "Messages are delivered again before the time for their acknowledgement is over."},
	{"stream-ack-unsaved", 1, "A consumer's acknowledgement is confirmed before it is stored."},
	{"queue-delivery-unsaved", 1, "A work queue delivers messages before the delivery is stored."},
	{"index-ids-forgotten", 1, "After a restart a stream does not know the message ids from before its index was saved."},
	{"stream-deletes-forgotten", 1, "Single deleted messages of a stream return after a restart."},
	{"stream-progress-forgotten", 1, "A consumer's progress is not restored."},
	{"part-keeps-acked", 1, "An acknowledgement is not stored if its consumer is stored in parts."},
	{"parts-forgotten", 1, "The parts of a consumer's progress are not restored."},
	{"stream-consumer-asleep", 1, "Nothing looks at a consumer when its time has come."},
	{"stream-redelivery-lost", 1, "Messages without an acknowledgement are not delivered again."},
	{"stream-trim-one-more", 1, "The log of a stream loses one message too many."},
	{"publish-repeat-stored", 1, "A message that is repeated while the first is under way is stored twice."},
	{"source-position-forgotten", 3, "A stream knows how far it has copied a source only from the copies that its log still has."},
	{"source-position-stale", 1, "A stream knows how far it has copied a source only from its stored state."},
	{"copies-displace", 1, "Copies displace unread messages in a stream that discards new ones."},
	{"copiers-ignored", 1, "A stream with interest retention removes messages before they are copied."},
	{"shared-log-trimmed", 1, "A purge deletes records of a topic that a Kafka client has made."},
	{"update-resets-retention", 1, "An update of a stream changes its topic's retention."},
	{"stream-delete-deletes-topic", 1, "Deleting a stream deletes other partitions, or a Kafka client's topic."},
	{"update-reaches-partitions", 1, "An update of one partition's stream changes the others."},
	{"subjects-rename-messages", 1, "Another subject of a topic gives its messages other subjects."},
	{"mirror-takes-records", 1, "A mirror stores records of Kafka's clients."},
	{"batch-early", 1, "A message of an atomic batch is stored before the batch is committed."},
	{"batch-end-enough", 1, "The rest of an atomic batch is accepted by a leader that has not got its first messages."},
	{"stream-delivery-skipped", 1, "A consumer skips every second message."},
	{"ack-confirmed-first", 3, "An acknowledgement is confirmed while its message is being read to be delivered again."},
	{"subject-not-hidden", 1, "A subject without messages gets its old state from a file."},
	{"subjects-oldest-first", 1, "The oldest file that has a subject counts."},
	{"subjects-merged-wrongly", 1, "When files of subjects are merged, the oldest state stays."},
	{"limits-before-deletions", 1, "A stream applies its limits before it knows which messages were deleted."},
	{"evictions-unstored", 1, "A message that a limit has removed returns when later ones are deleted."},
	{"deleted-neighbour-compacted", 1, "Compaction removes the record before a deleted one."},
	{"lease-endless", 3, "A leader that wakes from a pause goes on as if it had no successor."},
	{"lease-renewed-early", 3, "A controller that was paused with a leader renews that leader's lease."},
	{"voters-ignore-racks", Racks, "The first five members vote, whatever their racks."},
	{"fourth-voter-kept", Racks, "As many members vote as possible, even if one rack then has half of the votes."},
	{"controller-stays", Racks, "The controller does not move to a preferred rack."},
	{"login-skipped", 1, "A client is served before it has logged in."},
	{"proof-unchecked", 1, "Any password of a known user is accepted."},
	{"password-kept", 1, "A user's first password stays valid."},
	{"rights-cached", 1, "A connection does not notice that access rules have changed."},
	{"session-keeps-rights", 1, "The partitions of a fetch session are checked only when it begins."},
	{"deny-ignored", 1, "Rules that deny something have no effect."},
	{"rule-kept", 1, "A deleted access rule stays in force."},
	{"prefix-unmatched", 1, "Rules for prefixes have no effect."},
	{"describe-not-implied", 1, "Who may read a topic may not describe it."},
	{"metadata-open", 1, "Everybody may describe every topic."},
	{"older-copy-believed", 3, "A node ignores that another has seen a later stamp of its data directory."},
	{"young-copy-leads", 3, "A leader that has just started does not compare its log with those of its followers."},
	{"lost-log-believed", 3, "A replica whose log has lost committed records stays eligible to lead."},
	{"tombstone-missed", 3, "A follower that has missed tombstones keeps its log."},
	{"lost-start-kept", 3, "After an unclean election, a follower is in sync with the log start of the history that was lost."},
	{"stamp-unsaved", 3, "A stamp is sent although it is not durable."},
	{"unclean-unrecorded", 3, "The metadata does not record an unclean election, so replicas truncate acknowledged records without a copy."},
	{"committed-truncated", 3, "A follower truncates committed records without setting them aside."},
	{"recovery-from-worst", 3, "A recovery continues each partition with its worst replica."},
	{"end-not-awaited", 1, "A request that waits for the end of a transaction gets CONCURRENT_TRANSACTIONS."},
	{"age-from-timestamp", 1, "A message ages from the timestamp of its record."},
	{"arrivals-forgotten", 1, "After a restart, messages age from the timestamps of their records."},
	{"last-arrivals-assumed", 1, "Timestamps are trusted whose arrival the last leader has not stored."},
	{"kafka-header-unescaped", 1, "NATS clients get headers of Kafka's clients that are not ASCII."},
	{"stream-shows-aborted", 1, "NATS clients get records of aborted transactions."},
	{"stream-awaits-transaction", 1, "A stream's new leader serves nobody while a transaction is open."},
	{"requests-await-transaction", 1, "Requests about a stream wait for the end of a transaction."},
	{"publish-ignores-held-records", 1, "A new leader stores a message again that waits behind a transaction."},
	{"nak-delay-forgotten", 1, "The delay of a negative acknowledgement is not stored."},
	{"schema-append-unconditional", 1, "The registry appends although the log has records that it has not read."},
	{"schema-answers-early", 3, "The registry responds to a change before its records are committed."},
	{"schema-deletion-not-held", 3, "The registry responds to a deletion while other nodes still take their catalog for recent."},
	{"schema-read-unconfirmed", 3, "The leader of _schemas serves a read without a read barrier."},
	{"schema-read-early", 3, "A new leader of _schemas serves a read before the records of earlier leaders are committed."},
	{"schema-tombstone-missed", 3, "A catalog goes on although tombstones that it has not read are purged."},
	{"schema-aborted-applied", 1, "The registry applies the records of an aborted transaction."},
	{"schema-last-id-lost", 1, "No record keeps the highest id when its last version is deleted."},
	{"schema-refusal-unsynced", 3, "A connection refuses a record by a catalog from before the record was sent."},
	{"tier-deleted-topic-kept", 1, "The objects of a deleted topic are never collected."},
	{"tier-late-write-missed", 1, "The collector does not look for objects that were written late."},
	{"tier-pending-collected", 1, "The collector deletes an object whose commit is under way."},
	{"tier-holds-ignored", 1, "The collector deletes objects while a backup reads the tiers."},
	{"tier-pins-ignored", 1, "The collector deletes objects that a backup refers to."},
	{"tier-epoch-unfenced", 3, "The controller commits the upload of a deposed leader."},
	{"tier-own-segments", 3, "A new leader continues the tier at a boundary of its own segments."},
	{"tier-forgotten", 1, "A new leader serves only its disk until it has uploaded."},
	{"tier-start-is-local", 1, "ListOffsets returns the start of the disk as the log start."},
	{"tier-counted-twice", 1, "retention.bytes counts a record in both tiers twice."},
	{"tier-future-stays", 1, "Uploaded segments with future timestamps stay on disk."},
	{"tier-idle-waits", 1, "Records that do not fill an object are never uploaded."},
	{"tier-unuploaded-deleted", 1, "Local retention deletes records that lack an upload."},
	{"tier-compacted", 1, "A tiered topic can be switched to compaction."},
	{"tier-aborts-lost", 1, "An object lacks its aborted transactions."},
	{"tier-unstable-uploaded", 1, "Records of open transactions are uploaded."},
	{"tier-producers-unsent", 3, "A replica that starts where the tier ends gets no producers."},
	{"young-partition-skipped", Swarm, "A group has no start in a partition that was added to its topic."},
	{"old-position-committed", Swarm, "A member commits its position in a topic that was created again."},
	{"tier-loss-stops-uploads", Swarm, "Uploads wait for a lost object that has the manifest."},
	{"tier-loss-skipped", Swarm, "Readers pass the records of a lost object without an error."},
	{"tier-loss-hides-older", Swarm, "The loss of the three newest objects makes the older ones unreadable."},
	{"tier-backlog-removed", 3, "A reassignment removes replicas while a tier that is enabled again has a backlog."},
	{"tier-short-log-leads", 3, "A leader appends to a log that does not continue the tier."},
	{"backup-pause-ignored", 1, "Transactions are committed during a backup's pause."},
	{"backup-pause-undrained", 3, "A backup's pause does not wait for the markers of earlier commits."},
	{"backup-pause-lapses", 1, "A pause that has ended early is confirmed."},
	{"backup-hold-ignored", 1, "A leader deletes segments that a backup has yet to read."},
	{"restore-tier-dropped", 1, "A restored topic does not take over the objects of its backup."},
	{"restore-leaves-open", 1, "A restore does not abort the transactions that were open at the cut."},
	{"share-confirmed-unsaved", Queues, "An acknowledgement of a share group is confirmed before it is saved."},
	{"share-delivered-unsaved", Queues, "Records are delivered to a share group without the save that proves the leadership."},
	{"share-leader-unfenced", Queues, "A replaced leader can still save the state of share groups."},
	{"share-ticket-outlives", Queues, "A new share actor confirms an acknowledgement that its predecessor has not saved."},
	{"share-header-first", Queues, "The header of a share group's state is saved before its pages."},
	{"share-due-early", Queues, "A delayed record is ready 50 ms before its time."},
	{"share-backoff-flat", Queues, "The backoff does not grow with further failures."},
	{"share-expired-delivered", Queues, "A record that is ready does not expire."},
	{"share-key-passed-on-release", Queues, "A released record lets the next one with its key go first."},
	{"share-keys-forgotten", Queues, "Records that were unfinished at a reload have no order within their key."},
	{"share-priority-inverted", Queues, "Records with the default priority go before more urgent ones."},
	{"share-letter-unawaited", Queues, "A dead record is finished before its letter is committed."},
	{"share-lock-outlives-connection", Queues, "Records stay locked after their connection has ended."},
	{"share-lock-short", Queues, "A renewal does not extend a lock."},
	{"share-locks-unbounded", Queues, "A fetch ignores the records that other fetches have locked when it applies the limit."},
	{"share-failures-forgotten", Queues, "The failed deliveries of records are not restored."},
	{"share-aborted-delivered", Queues, "A read_committed share group gets aborted records."},
	{"share-truncation-unnoticed", Queues, "A share group keeps its state for offsets that have other records by now."},
	{"share-watcher-kept", Queues, "A session that has ended keeps waiting for records."},
	{"share-retention-unasked", Queues, "Retention takes unfinished jobs without asking their groups."},
	{"share-follower-expires", Queues, "A follower applies retention to a queue by itself."},
	{"share-tier-expires", Queues, "A tier's retention ignores the jobs that a group needs."},
	{"share-compaction-unasked", Queues, "Compaction takes unfinished jobs."},
	{"share-hold-ignored", Queues, "Jobs that hold back retention die of their age."},
	{"share-implied-dropped", Queues, "A share group without settings drops its failed jobs."},
	{"share-implied-expires", Queues, "Retention deletes the jobs of a share group without settings."},
	{"share-young-skipped", Queues, "An added or recreated partition is read from its end."},
	{"share-reset-forward-only", Queues, "A reset does not go back to finished jobs."},
	{"share-stop-blamed", Queues, "An orderly stop counts as a failure of its jobs."},
	{"share-return-blamed", Queues, "A job that a stopping worker returns has failed."},
	{"share-blame-local", Queues, "A crash is blamed on a job although other partitions had jobs there."},
	{"share-claim-ignored", Queues, "A worker with a suspect gets the jobs of other partitions."},
	{"share-delay-cut", Queues, "A delay beyond the maximum is shortened."},
	{"share-unreadable-runs", Queues, "A job whose time cannot be read runs at once."},
	{"share-ttl-before-due", Queues, "A TTL that counts from the due time includes the delay."},
	{"share-pause-ignored", Queues, "A new fetch gets jobs of a paused group."},
	{"share-purge-unbounded", Queues, "A purge takes jobs that were sent after its preview."},
	{"share-cancel-passes-key", Queues, "A cancelled job lets the next of its key overtake."},
	{"share-retry-ends-delay", Queues, "A retry also ends delays."},
	{"share-locks-unstored", Queues, "A queue's locks end with their leader."},
	{"share-alive-expires", Queues, "The lock of a living member is not kept alive."},
	{"share-drop-is-crash", Swarm, "A worker that stays in its group loses its jobs with its connection."},
	{"share-alive-endless", Queues, "A lock is kept alive beyond its maximum."},
	{"share-edition-dropped", Queues, "A queue gets new defaults when the feature level rises."},
	{"share-error-dropped", Queues, "A dead letter lacks its handler's error."},
	{"share-excerpt-short", Queues, "A batch that is cut for a worker lacks an acquired job."},
	{"ballast-kept", Lasting, "A disk that another program has filled gets no space from the ballast."},
	{"full-for-good", Lasting, "Records are still refused after a deletion has made room."},
	{"letters-stop-at-reserve", Swarm, "Dead letters are refused together with records."},
	{"letters-get-no-ballast", Swarm, "Dead letters find no room on a disk that another program has filled."},
	{"commits-stop-at-reserve", Lasting, "Offset commits are refused together with records."},
	{"full-leader-stays", Lasting, "A leader with a full disk stays although its followers have room."},
	{"needed-replica-leaves", Lasting, "A sick node leaves an ISR that falls below its minimum."},
	{"needed-rack-leaves", Lasting, "A sick node leaves an ISR that falls below min.insync.racks."},
	{"hang-ignored", Lasting, "A node whose disk hangs does not step aside."},
	{"slow-disk-ignored", Lasting, "A node whose disk is far slower than the others does not step aside."},
	{"slow-peers-ignored", Lasting, "A node steps aside although all disks are as slow as its own."},
	{"slow-follower-ignored", Swarm, "A follower with a tenth of its CPU time stays in sync."},
	{"slow-follower-returns", Swarm, "A follower returns from its probation although it is still slow."},
	{"flapping-ignored", Lasting, "A node whose links keep failing is readmitted every time."},
	{"cut-link-ignored", Lasting, "Two nodes that cannot reach each other both go on leading."},
	{"producer-kept-waiting", Lasting, "An append waits at a deposed leader until the client's timeout."},
	{"reader-kept-at-end", Lasting, "A node without a lease gives empty responses at the end of a log."},
	{"client-not-referred", Lasting, "A node without a lease keeps naming itself as the leader."},
	{"nats-client-kept", Lasting, "A node without a lease keeps its NATS clients."},

	{"budget-ignored", Swarm, "Only a log's own bytes lead to a snapshot, and never those of the node."},
	{"active-index-unsaved", Swarm, "A snapshot leaves out the index, so a start reads the whole last segment."},
	{"recovery-counts-as-sick", Swarm, "A node is put on probation for the disk that its recovery keeps busy."},
	{"recovery-hides-hang", Swarm, "A disk that hangs during a recovery goes unnoticed."},
	{"recovery-never-ends", Swarm, "A slow disk is excused long after the recovery."},

	{"hole-passes-for-compaction", Swarm, "A lost segment of a compacted log goes unnoticed."},
	{"damaged-follower-stays", Swarm, "A follower that has lost a segment never copies the log anew."},
	{"needed-replica-stays-damaged", Swarm, "A replica that min.insync.replicas needs never gets a lost segment back."},
	{"unsynced-round-counts", Swarm, "A replica takes what it replays from an unsynced round for durable."},
	{"ids-end-at-watermark", Swarm, "A restarted replica looks for message ids only below its old high watermark."},
	{"waiting-appends-swapped", Swarm, "A restarted leader swaps the batches that wait for its log."},
	{"inactive-follower-proposed", Lasting, "A fenced or stopped follower keeps the others out of the ISR."},
	{"emptied-while-in-sync", Swarm, "A damaged follower empties its log while it can still be elected."},

	{"early-purge", Swarm, "A deleted topic is purged after half of its time."},
	{"deleted-gets-no-marker", Swarm, "A transaction that is open at a deletion never ends in that topic."},
	{"deletion-drops-pending-offset", Swarm, "A transaction's offset is lost if its topic is deleted meanwhile."},
	{"id-serves-new-name", Swarm, "A topic that is undeleted under another name keeps the id that clients know."},
	{"ready-without-deleted", Swarm, "A replaced node is ready before it has copied the deleted topics."},
}

// Exists reports whether there is a mutant of that name.
func Exists(name string) bool {
	return slices.ContainsFunc(All, func(m Mutant) bool { return m.Name == name })
}

// Verdict is the result for one mutant.
type Verdict struct {
	Mutant string `json:"mutant"`
	World  string `json:"world"`
	Found  bool   `json:"found"`
	// Seed is the seed that found the bug.
	Seed uint64 `json:"seed"`
	// Seeds is how many seeds were run.
	Seeds uint64 `json:"seeds"`
	// Full is how many seeds from 0 on find the bug, at most.
	Full    uint64  `json:"full"`
	Seconds float64 `json:"seconds"`
	// Schedule: the schedule of that seed found the bug, as it is stored or in another order.
	Schedule bool `json:"schedule,omitempty"`
	// Invariant is the one that was broken.
	Invariant string `json:"invariant,omitempty"`
	// Description describes the bug or, once it is found, the failure.
	Description string `json:"what"`
}

// setFound records the seed that found the bug, and how it failed.
func (v *Verdict) setFound(o sim.Outcome) {
	v.Found = true
	v.Seed = o.Seed
	v.Invariant = o.Invariant
	v.Description = o.Failure
}

// String returns a line for people: "found leader-alone 3 nodes by seed 0, 0.7 s (in a full run 1
// seeds at most): …".
func (v Verdict) String() string {
	if !v.Found {
		return fmt.Sprintf("NOT FOUND %-24s %-7s in %d seeds, %.1f s: %s", v.Mutant, v.World, v.Seeds, v.Seconds, v.Description)
	}
	if v.Schedule {
		return fmt.Sprintf("found     %-24s %-7s by the schedule of seed %d, %.1f s: %s", v.Mutant, v.World, v.Seed, v.Seconds, v.Description)
	}
	return fmt.Sprintf("found     %-24s %-7s by seed %4d, %5.1f s (in a full run %d seeds at most): %s", v.Mutant, v.World, v.Seed, v.Seconds, v.Full, v.Description)
}

//go:embed full.json
var lastRun []byte

// lastFound returns where each mutant was found in the last full run.
func lastFound() map[string]Verdict {
	all := map[string]Verdict{}
	for lines := json.NewDecoder(bytes.NewReader(lastRun)); ; {
		var v Verdict
		if lines.Decode(&v) != nil {
			return all
		}
		if v.Found {
			all[v.Mutant] = v
		}
	}
}

// Search controls how mutants are looked for.
type Search struct {
	// Command starts a process that runs seeds (sim.Share.RunProcess), with the program that Build
	// has made.
	Command []string
	// Seeds is the most that are run for each mutant.
	Seeds uint64
	// Longest bounds the time for each mutant; 0: no bound.
	Longest time.Duration
	// Jobs is the number of processes at a time.
	Jobs int
	// Full starts from seed 0, even if another seed found the bug before.
	Full bool
	// Only is the name of a single mutant; empty: all.
	Only string
	// Part, from 1, selects one of Parts equal shares of the mutants. If Parts is 0, all are tried.
	Part, Parts int
}

// Run looks for each mutant until it is found. It calls each with every verdict, one at a time.
// Seeds is the main limit, so that a busy machine finds the same as an idle one. Longest only makes
// sure that the run ends.
func (s Search) Run(ctx context.Context, each func(Verdict)) error {
	var mu sync.Mutex
	var errs []error
	last, mutants := lastFound(), make(chan Mutant)
	var hunters sync.WaitGroup
	for range max(s.Jobs, 1) {
		hunters.Go(func() {
			for m := range mutants {
				v, err := s.find(ctx, m, last)
				mu.Lock()
				errs = append(errs, err)
				each(v)
				mu.Unlock()
			}
		})
	}
	for i, m := range All {
		isInPart := s.Parts == 0 || i%s.Parts == s.Part-1
		if isInPart && (s.Only == "" || s.Only == m.Name) {
			mutants <- m
		}
	}
	close(mutants)
	hunters.Wait()
	return errors.Join(errs...)
}

func (s Search) find(ctx context.Context, m Mutant, last map[string]Verdict) (Verdict, error) {
	v, began := Verdict{Mutant: m.Name, World: m.World.String(), Description: m.What}, time.Now()
	bounded, cancel := ctx, func() {}
	if s.Longest > 0 {
		bounded, cancel = context.WithTimeout(ctx, s.Longest)
	}
	defer cancel()
	err := error(nil)
	if at, found := last[m.Name]; found && !s.Full && !at.Schedule {
		v.Full = at.Seed + 1
		err = s.runSeeds(bounded, m, at.Seed, 1, &v)
	}
	if !v.Found && err == nil && !s.Full {
		err = s.runSchedule(bounded, m, last, &v)
	}
	if !v.Found && err == nil {
		v.Seeds = 0
		err = s.runSeeds(bounded, m, 0, s.Seeds, &v)
		v.Full = max(v.Seeds, v.Seed+1)
	}
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		err = nil // the verdict shows whether it was found
	}
	if !v.Found && err == nil && s.Full {
		err = s.runSchedule(ctx, m, last, &v)
	}
	v.Seconds = math.Round(time.Since(began).Seconds()*10) / 10
	return v, err
}

//go:embed schedules
var schedules embed.FS

// scheduleOrders is the number of orders of events in which a schedule is tried.
const scheduleOrders = 40

// schedule returns a mutant's stored schedule, or else that of the seed which found it last; nil if
// there is neither.
func schedule(m Mutant, last map[string]Verdict) ([]byte, error) {
	b, err := schedules.ReadFile("schedules/" + m.Name + ".json")
	if !errors.Is(err, fs.ErrNotExist) {
		return b, err
	}
	at, found := last[m.Name]
	if !found || m.World == Links {
		return nil, nil
	}
	return json.Marshal(sim.Regression{Scenario: m.World.share().Draw(at.Seed)})
}

// runSchedule runs a mutant's schedule, if there is one, until an order finds the bug.
func (s Search) runSchedule(ctx context.Context, m Mutant, last map[string]Verdict, v *Verdict) error {
	b, err := schedule(m, last)
	if b == nil || err != nil {
		return err
	}
	f, err := os.CreateTemp("", "schedule-*.json")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if _, err := f.Write(b); err != nil {
		return errors.Join(err, f.Close())
	}
	if err := f.Close(); err != nil {
		return err
	}
	share := sim.Share{Seeds: scheduleOrders, Stride: 1, Plant: m.Name, Regression: f.Name(), UntilFound: true}
	return share.RunProcess(ctx, s.Command, func(o sim.Outcome) {
		if o.Failure != "" {
			v.setFound(o)
			v.Schedule = true
		}
	})
}

// runSeeds runs seeds with the mutant's bug until one fails.
func (s Search) runSeeds(ctx context.Context, m Mutant, first, seeds uint64, v *Verdict) error {
	share := m.World.share()
	share.First = first
	share.Seeds = seeds
	share.Plant = m.Name
	share.UntilFound = true
	if m.needsStore() {
		share = share.OnlyTiers()
	}
	return share.RunProcess(ctx, s.Command, func(o sim.Outcome) {
		v.Seeds++
		if o.Failure != "" {
			v.setFound(o)
		}
	})
}
