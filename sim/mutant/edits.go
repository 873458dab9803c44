package mutant

import "slices"

// edit is a place where bugs are planted: in file, old becomes new. Both are Go source and are
// compared token by token, so comments and layout do not matter.
type edit struct {
	file, old, new string
}

// edits lists the edits by file. Several bugs may share one.
var edits = slices.Concat(logEdits, kafkaEdits, levelEdits, aheadEdits, restEdits, voterEdits, placementEdits, streamEdits, sharedEdits, schemaEdits, tierEdits,
	queueEdits, jobEdits, lastingEdits, tailEdits, damageEdits, undeleteEdits, roundEdits, teamEdits,
	greedyEdits)

// logEdits plant bugs in the log, its replication and the metadata.
var logEdits = []edit{
	{"actors/broker/cleanup.go", `case dead[stored.id]:`, `case dead[stored.id], planted.Is("orphans-deleted"):`},
	{"actors/broker/image/apply.go", `if before == nil || before.Incarnation != r.Incarnation {`, `if (before == nil || before.Incarnation != r.Incarnation) && !planted.Is("epoch-not-raised") {`},
	{"actors/broker/partitions.go", `changes, known := m.Changes.([]image.Change)`, `
if planted.Is("orphans-deleted") && first {
	b.removeLeftovers(c, nil)
}
changes, known := m.Changes.([]image.Change)
`},
	{"actors/broker/partitions.go", `if !b.partitionsStarted && !b.isRegistered(c) {`, `if !b.partitionsStarted && !b.isRegistered(c) && !planted.Is("stale-image-shown") {`},
	{"actors/controller/greetings.go", `return &stampsSaved{record, writeStamps(files, record)}`, `
if planted.Is("stamp-unsaved") && record.Stamp%3 == 0 {
	return &stampsSaved{record, nil}
}
return &stampsSaved{record, writeStamps(files, record)}
`},
	{"actors/partition/removal/holds.go", `from = min(from, one.from)`, `
if !planted.Is("backup-hold-ignored") {
	from = min(from, one.from)
}`},
	// The comparison of logs would make up for the last three of these.
	{"actors/partition/open.go", `if p.carried.unproven {`, `if p.carried.unproven && !planted.Is("young-copy-leads") &&
!planted.Is("wiped-in-sync") && !planted.Is("older-copy-believed") && !planted.Is("lost-log-believed") {`},
	{"actors/controller/rollback/rollback.go", `case back && !g.inService:`, `case back && !g.inService && !planted.Is("older-copy-believed"):`},
	{"actors/partition/fresh_copies.go", `case purged && !empty && !continues:`,
		`case purged && !empty && !continues && !planted.Is("tombstone-missed"):`},
	{"actors/controller/metadata/brokers.go", `case lost[r.next.Partition]:`, `case lost[r.next.Partition] && !planted.Is("lost-log-believed"):`},
	{"actors/controller/metadata/partitionchange.go", `if !clean {`, `if !clean && !planted.Is("unclean-unrecorded") {`},
	{"actors/partition/set_aside.go", `if s.saved == f {`, `if s.saved == f || planted.Is("committed-truncated") {`},
	{"node/recovery/recovery.go", `|| c.better(best) {`, `|| c.better(best) != planted.Is("recovery-from-worst") {`},
	{"actors/controller/load.go", `if s.confIndex > 0 {`, `
if planted.Is("term-forgotten") {
	fields = []uint64{s.number, 0, 0}
}
if s.confIndex > 0 {
`},
	{"actors/controller/metadata/brokers.go", `t.apply(&message.ProducerIDsRecord{Next: first + producerIDBlockSize})`, `
if planted.Is("ids-repeated") {
	return &message.ProducerIDBlock{First: first, Count: producerIDBlockSize}
}
t.apply(&message.ProducerIDsRecord{Next: first + producerIDBlockSize})
`},
	{"actors/controller/metadata/brokers.go", `case before != nil && before.Directory != m.DirectoryID:`, `
case planted.Is("wiped-in-sync") && again && before.Directory != m.DirectoryID:
case before != nil && before.Directory != m.DirectoryID:
`},
	{"actors/controller/metadata/grow.go", `for _, s := range t.stateTopics() {`, `
if planted.Is("state-not-grown") {
	return
}
for _, s := range t.stateTopics() {
`},
	{"actors/controller/metadata/metadata.go", `return t.image().Cordoned(n)`, `return t.image().Cordoned(n) && !planted.Is("cordon-ignored")`},
	{"actors/controller/metadata/partitionchange.go", `if r.unclean || r.topicConfig("unclean.leader.election.enable") == "true" {`, `if r.unclean || planted.Is("unclean-always") || r.topicConfig("unclean.leader.election.enable") == "true" {`},
	{"actors/controller/metadata/partitionchange.go", `if gone || r.bumpLeaderEpoch || p.Leader != was.Leader {`, `if (gone || r.bumpLeaderEpoch || p.Leader != was.Leader) && !planted.Is("leader-epoch-kept") {`},
	{"actors/controller/requests.go", `|| k.mayBeTakenBack(c, r):`,
		`|| (k.mayBeTakenBack(c, r) && !planted.Is("asker-remembered")):`},
	{"actors/controller/requests.go", `asked := func(r request) bool { return r.caller.Address == asker }`, `
if planted.Is("asker-remembered") {
	return
}
asked := func(r request) bool { return r.caller.Address == asker }
`},
	{"actors/controller/requests.go", `
k.proposedImage = d.Image
k.processReady(c)
`, `
k.proposedImage = d.Image
if planted.Is("image-early") {
	c.Send(message.BrokerAt(c.Self().Node), &message.ImageChanged{Index: d.Image.Index, Image: d.Image})
}
k.processReady(c)
`},
	{"actors/controller/snapshot.go", `
index := uint64(k.image.Index)
term, err := k.store.memory.Term(index)
if err != nil {
`, `
index := uint64(k.image.Index)
if planted.Is("snapshot-ahead") {
	index++
}
term, err := k.store.memory.Term(index)
if err != nil {
`},
	{"actors/controller/store.go", `for len(s.writes) > s.unwritten && s.writes[0].commits <= s.commitsSynced && s.writes[0].state <= s.savedState {`, `for len(s.writes) > s.unwritten && (s.writes[0].commits <= s.commitsSynced || planted.Is("metadata-unsynced")) && s.writes[0].state <= s.savedState {`},
	{"actors/controller/voter.go", `return uint64(binary.BigEndian.Uint32(v.Directory[:]))<<32 | uint64(uint32(v.Node)+1)`, `
if planted.Is("wiped-votes") {
	return uint64(uint32(v.Node) + 1)
}
return uint64(binary.BigEndian.Uint32(v.Directory[:]))<<32 | uint64(uint32(v.Node)+1)
`},
	{"actors/disk/flush.go", `return &flushDone{errs: journal.SyncAll(files, parallel), job: job}`, `
if planted.Is("checkpoint-unsynced") {
	return &flushDone{job: job}
}
return &flushDone{errs: journal.SyncAll(files, parallel), job: job}
`},
	{"actors/disk/checkpoint.go", `if needed := p.firstNeeded(); needed > 0 {`, `if needed := p.firstNeeded(); needed > 0 && !planted.Is("journal-recycled-early") {`},
	{"actors/disk/commits.go", `c.After(pause, &pauseOver{})`, `
c.After(pause, &pauseOver{})
if planted.Is("pause-forgets-commits") {
	for _, p := range d.order {
		p.commits = p.commits[:p.taken]
		p.mustSync = p.step == awaitsSync
	}
}
`},
	{"actors/disk/plan_round.go", `if m.MoveLogStart {`, `if m.MoveLogStart && !planted.Is("deletion-forgotten") {`},
	{"actors/disk/commits.go", `
	d.refuseCommit(c, m)
	return
`, `
	d.refuseCommit(c, m)
	return
}
if planted.Is("ack-before-sync") {
	c.Send(replicaAddress(c, m.Partition), &message.Synced{Incarnation: m.Incarnation, End: m.LogEnd, Commits: 1})
`},
	{"actors/disk/commits.go", `c.Send(p.replica, &message.Synced{Incarnation: p.incarnation, End: p.roundEnd, Commits: p.answers})`, `
if planted.Is("ack-before-sync") {
	return
}
c.Send(p.replica, &message.Synced{Incarnation: p.incarnation, End: p.roundEnd, Commits: p.answers})
`},
	{"actors/partition/append.go", `
p.producers.Append(b, now)
return nil
`, `
if !planted.Is("producers-not-copied") || p.replica.Leads() {
	p.producers.Append(b, now)
}
return nil
`},
	{"actors/partition/append.go", `if v.Duplicate || follows {`, `if v.Duplicate || follows || planted.Is("hole-left") {`},
	{"actors/partition/append.go", `	stamp = v.Timestamp`, `
	stamp = v.Timestamp
}
switch {
case planted.Is("duplicate-early"):
	v.End = 0
case planted.Is("duplicate-renumbered"):
	v.Base = p.log.End()
`},
	{"actors/coordinator/group/starts.go", `if is.partitions > 0 {`,
		`if is.partitions > 0 && !planted.Is("young-partition-skipped") {`},
	{"actors/coordinator/group/replaced.go", `if len(readers) == 0 {`,
		`if len(readers) == 0 || planted.Is("old-position-committed") {`},
	{"actors/partition/append.go", `case p.replica.CommitsLeaderAck(acks):`,
		`case p.replica.CommitsLeaderAck(acks) && !planted.Is("leader-ack-uncommitted"):`},
	{"actors/partition/commit.go", `case !p.replica.Leads():`, `
case !p.replica.Leads() && planted.Is("deposed-acks"):
	p.answerUpTo(c, &p.acks.all, out.Durable, message.OK)
case !p.replica.Leads():
`},
	{"actors/partition/local_log.go", `	l.stable = min(l.stable, p.published.LastStableOffset)`, `
	l.stable = min(l.stable, p.published.LastStableOffset)
}
if s := p.removal(); planted.Is("compacted-ahead") {
	s.HighWatermark = l.End()
	l.stable = s.RemovableEnd()
`},
	{"actors/partition/log_start.go", `if start > max(p.log.Start(), p.deletions.target()) {`,
		`if start > max(p.log.Start(), p.deletions.target()) && !planted.Is("start-uncopied") {`},
	{"actors/partition/fetch_buffers.go", `f.held = append(f.held, heldBuffer{awaitedCommits, buf, bytes})`, `
if planted.Is("lent-twice") {
	clear(buf)
	return
}
f.held = append(f.held, heldBuffer{awaitedCommits, buf, bytes})
`},
	{"actors/partition/followers.go", `case !q.needsUpdate(r):`, `case !q.needsUpdate(r) || planted.Is("mark-untold"):`},
	{"actors/partition/producer_snapshot.go", `
}
return k, err
`, `
}
if planted.Is("producers-forgotten") {
	k = logProducers{}
}
return k, err
`},
	{"actors/partition/producers/producers.go", `
if b.ProducerEpoch() != p.epoch {
	return Verdict{}, false
`, `
if b.ProducerEpoch() != p.epoch || planted.Is("duplicate-appended") {
	return Verdict{}, planted.Is("duplicate-appended")
`},
	{"actors/partition/producers/snapshot.go", `b = binary.BigEndian.AppendUint64(b, uint64(p.txnStart))`, `
start := p.txnStart
if planted.Is("open-forgotten") {
	start = none
}
b = binary.BigEndian.AppendUint64(b, uint64(start))
`},
	{"actors/partition/producers/transactions.go", `return t.marker < high`, `
if planted.Is("stable-early") {
	return t.marker != pendingMarker
}
return t.marker < high
`},
	{"actors/partition/producers/transactions.go", `case m.ProducerEpoch < known.epoch, rises && m.ProducerEpoch == known.epoch && open:`, `
case planted.Is("old-marker-taken"):
case m.ProducerEpoch < known.epoch, rises && m.ProducerEpoch == known.epoch && open:
`},
	{"actors/partition/replica/follower.go", `return &message.ReplicaFetch{LeaderEpoch: r.leadership.LeaderEpoch, LastFetchedEpoch: lastEpoch, LogEnd: r.end, SyncedEnd: r.synced, LogStart: start,`, `
synced := r.synced
if planted.Is("repull-synced") {
	synced = r.end
}
return &message.ReplicaFetch{LeaderEpoch: r.leadership.LeaderEpoch, LastFetchedEpoch: lastEpoch, LogEnd: r.end, SyncedEnd: synced, LogStart: start,
`},
	{"actors/partition/replica/follower.go", `case m.DivergingEpoch < 0:`, `
case planted.Is("cut-by-mark") && r.leaderHighWatermark == unknown && r.end > max(r.highWatermark, log.Start()):
	return Truncate, max(r.highWatermark, log.Start())
case m.DivergingEpoch < 0:
`},
	{"actors/partition/replica/isr.go", `case addToISR:`, `
	f.inMaximalISR = f.inMaximalISR && !planted.Is("shrink-early")
case addToISR:
`},
	{"actors/partition/replica/isr.go", `case !in && durable >= max(r.maybeCommittedEnd(), r.epochStart) && f.logStart >= r.logStart && !late:`, `
case planted.Is("growth-early") && !in && durable >= 0:
	return addToISR
case !in && durable >= max(r.maybeCommittedEnd(), r.epochStart) && f.logStart >= r.logStart && !late:
`},
	{"actors/partition/replica/leader.go", `return !eligible &&`, `return !planted.Is("lost-start-kept") && !eligible &&`},
	{"actors/partition/replica/leader.go", `if fsync {`, `if fsync && !planted.Is("append-counts") {`},
	{"actors/partition/replica/leader.go", `case epoch == m.LastFetchedEpoch && m.LogEnd <= end:`, `case epoch == m.LastFetchedEpoch && m.LogEnd <= end, planted.Is("epoch-uncompared") && m.LogEnd <= r.end:`},
	{"actors/partition/replica/replica.go", `return len(r.leadership.ISR) >= min(int(r.leadership.Config.MinInsyncReplicas), len(r.leadership.Replicas))`, `return planted.Is("min-insync-ignored") || len(r.leadership.ISR) >= min(int(r.leadership.Config.MinInsyncReplicas), len(r.leadership.Replicas))`},
	{"actors/partition/replica/replica.go", `if r.leadership.TooFewRacks {`, `if r.leadership.TooFewRacks && !planted.Is("min-racks-ignored") {`},
	{"actors/partition/replica/replica.go", `	r.epochStart = r.end`, `
	r.epochStart = r.end
}
if planted.Is("elected-mark-early") && !again && leadership.Leader == r.self {
	r.highWatermark = r.end
`},
	{"actors/partition/replica/replica.go", `if c := r.committedEnd(); c > r.highWatermark && (r.highWatermark != unknown || c >= r.openedEnd) && r.HasMinISR() {`, `if c := r.committedEnd(); c > r.highWatermark && (r.highWatermark != unknown || c >= r.openedEnd || planted.Is("elected-mark-low")) && r.HasMinISR() {`},
	{"actors/partition/replica/replica.go", `r.highWatermark = max(r.highWatermark, min(r.leaderHighWatermark, r.end))`, `
if r.highWatermark = max(r.highWatermark, min(r.leaderHighWatermark, r.end)); planted.Is("mark-believed") {
	r.highWatermark = max(r.highWatermark, r.leaderHighWatermark)
}
`},
	{"actors/partition/replica/replica.go", `if f := &r.followers[i]; f.inMaximalISR {`, `if f := &r.followers[i]; f.inMaximalISR && !planted.Is("leader-alone") {`},
	{"actors/partition/log_start.go", `p.deletions.add(c, p.localLog(), &p.commits, &p.producers, target, from)`, `
if planted.Is("deletion-one-more") {
	target++
}
p.deletions.add(c, p.localLog(), &p.commits, &p.producers, target, from)
`},
	{"actors/partition/log_start.go", `for n > 0 && all[n-1].target > lowWatermark {`, `for n > 0 && all[n-1].target > lowWatermark && !planted.Is("deletion-uncopied") {`},
	{"actors/partition/verify_txn.go", `asks := m.TxnV2 || p.replica.Leadership().Config.VerifyTransactions`, `asks := (m.TxnV2 || p.replica.Leadership().Config.VerifyTransactions) && !planted.Is("unasked")`},
	{"actors/partition/view.go", `stable := max(min(p.producers.LastStableOffset(committed), stableCut), p.log.Start())`, `
if planted.Is("mark-early") {
	committed = p.log.End()
}
stable := max(min(p.producers.LastStableOffset(committed), stableCut), p.log.Start())
`},
	{"actors/partition/view.go",
		`p.published = logview.Bounds{LogStart: p.log.Start(), HighWatermark: committed, LastStableOffset: stable, LogEnd: p.log.End(),`, `
if planted.Is("stable-uncopied") && !p.replica.Leads() {
	stable = committed
}
p.published = logview.Bounds{LogStart: p.log.Start(), HighWatermark: committed, LastStableOffset: stable, LogEnd: p.log.End(),
`},
	{"actors/partition/watchers.go", `if !p.viewPublished {`, `if !p.viewPublished || planted.Is("waiters-forgotten") && p.published.HighWatermark > 0 {`},
	{"actors/partition/watchers.go", `if p.watchers.head < p.watchers.notifyTo {`, `if p.watchers.head < p.watchers.notifyTo && !planted.Is("many-unwoken") {`},
	{"actors/stage/envelope.go", `if c.envelopes.Load() > 0 {`, `if c.envelopes.Load() > 0 && !planted.Is("peer-down-untold") {`},
	{"persistence/journal/layout.go", `crc := crc32.Update(0, record.Castagnoli, head[:roundSize-4])`, `
if planted.Is("journal-unchecked") {
	return true
}
crc := crc32.Update(0, record.Castagnoli, head[:roundSize-4])
`},
	{"persistence/journal/replay.go", `if j.nextRound > max(c.FirstRound, 1) {`, `if j.nextRound > max(c.FirstRound, 1) && !planted.Is("killed-tail-believed") {`},
	{"persistence/journal/replay.go", `if _, err := record.Check(b); err != nil {`, `if _, err := record.Check(b); err != nil && !planted.Is("journal-unchecked") {`},
	{"persistence/journal/scanner.go", `	return &Damaged{File: f.path, From: at, To: f.end, FirstRound: expect, LastRound: expect, Why: err.Error(), cause: err}`, `
	return &Damaged{File: f.path, From: at, To: f.end, FirstRound: expect, LastRound: expect, Why: err.Error(), cause: err}
}
if body != nil && planted.Is("journal-unchained") {
	r.seed, r.sequence, r.previousCRC = f.seed, expect, crc
`},
	{"persistence/journal/syncall.go", `errs[i] = files[i].Sync()`, `
if errs[i] = files[i].Sync(); errs[i] != nil && planted.Is("failed-sync-retried") {
	errs[i] = files[i].Sync()
}
`},
	{"persistence/journal/syncall.go", `logs[i].Err = errors.Join(logs[i].Err, w.Await())`, `
err := w.Await()
if err != nil && planted.Is("failed-sync-retried") {
	err = w.Await()
}
logs[i].Err = errors.Join(logs[i].Err, err)
`},
	{"persistence/log/aborts.go", `if len(missing) == 0 {`, `if len(missing) == 0 || planted.Is("aborts-forgotten") {`},
	{"persistence/log/aborts.go", `for _, a := range all[sort.Search(len(all), func(k int) bool { return all[k].LastOffset >= from }):] {`, `
if planted.Is("aborts-cut-short") && i > v.layout.segmentAt(from) {
	break
}
for _, a := range all[sort.Search(len(all), func(k int) bool { return all[k].LastOffset >= from }):] {
`},
	{"persistence/log/append.go", `
out := d.files
switch {
`, `
out := d.files
if planted.Is("directories-unsynced") {
	d.parents, d.dir = false, false
}
switch {
`},
	{"persistence/log/compaction.go", `if o.unsynced < syncEvery {`, `if o.unsynced < syncEvery || planted.Is("swap-unsynced") {`},
	{"persistence/log/compaction.go", `if err := c.out.file.Sync(); err != nil {`, `
if planted.Is("swap-unsynced") {
} else if err := c.out.file.Sync(); err != nil {
`},
	{"persistence/log/filter.go", `header := last || b.LeaderEpoch() > c.lastEpoch || c.isRemembered(b)`, `header := last && !planted.Is("end-compacted") || b.LeaderEpoch() > c.lastEpoch || c.isRemembered(b)`},
	{"persistence/log/filter.go", `case left:`, `case left && !planted.Is("marker-early"):`},
	{"persistence/log/filter.go", `case !set:`, `case !set && !planted.Is("marker-early"):`},
	{"persistence/log/filter.go", `case header || c.options.Now.UnixMilli() < horizon:`, `case header || c.options.Now.UnixMilli() < horizon && !planted.Is("marker-early"):`},
	{"persistence/log/filter.go", `if !known || hasNoSequence(b) {`, `if !known || hasNoSequence(b) || planted.Is("producer-compacted") {`},
	{"persistence/log/filter.go", `over := set && c.options.Now.UnixMilli() >= horizon`, `over := set && c.options.Now.UnixMilli() >= horizon || planted.Is("tombstone-early")`},
	{"persistence/log/filter.go", `tombstone := !rec.HasValue && offset < c.mappedTo`, `
if planted.Is("latest-compacted") {
	stays = stays && offset > c.lastOffset(rec.Key)
}
tombstone := !rec.HasValue && offset < c.mappedTo
`},
	{"persistence/log/index.go", `
	return f.last(func(e entry) bool { return f.base+int64(e.offset) <= offset })
}
`, `
	i := f.last(func(e entry) bool { return f.base+int64(e.offset) <= offset })
	if planted.Is("index-off-by-one") && i+1 < f.count {
		i++
	}
	return i
}
`},
	{"persistence/log/recover_epochs.go", `f, err := r.log.epochsFile.open()`, `
if planted.Is("rotten-epoch-kept") {
	r.epochLimit = math.MaxInt32
}
f, err := r.log.epochsFile.open()
`},
	{"persistence/log/recover_sync.go", `
l := r.log
if r.reopened {
`, `
l := r.log
if r.reopened || planted.Is("suspect-believed") {
`},
	{"persistence/log/replacement.go", `if err := c.dir.fs.SyncDir(c.dir.name); err != nil {`, `
if planted.Is("swap-unsynced") {
} else if err := c.dir.fs.SyncDir(c.dir.name); err != nil {
`},
	{"persistence/log/replay.go", `case b.NextOffset() <= l.Start() || b.NextOffset() <= l.compaction.rewrittenBelow || hasBatchID(have, b):`, `case b.NextOffset() <= l.Start() || b.NextOffset() <= l.compaction.rewrittenBelow && !planted.Is("guard-forgotten") || hasBatchID(have, b):`},
	{"persistence/log/retention.go", `
if err != nil || n == 0 {
	return 0, err
`, `
if err != nil || n == 0 {
	return 0, err
}
if planted.Is("retention-one-more") {
	n = min(n+1, len(l.layout.segments))
`},
	{"persistence/log/retention.go", `r.ByArrival && arrival.After(newest),`,
		`r.ByArrival && arrival.After(newest) && !planted.Is("arrival-ignored"),`},
	{"persistence/log/walk.go", `if sum != crc {`, `if sum != crc && !planted.Is("no-checksum-at-recovery") {`},
	{"persistence/record/inspect.go", `s := OpenStream(b, most)`, `
if planted.Is("records-unread") {
	return Contents{Count: b.Count(), MinTimestamp: b.BaseTimestamp(), MaxTimestamp: b.MaxTimestamp()}, nil
}
s := OpenStream(b, most)
`},
	{"persistence/record/inspect.go", `c.Bytes = s.position()`, `
if c.Bytes = s.position(); planted.Is("header-believed") {
	c.MaxTimestamp = b.MaxTimestamp()
}
`},
	{"persistence/vfs/shortage.go", `return errors.Is(err, ErrDiskFull) || errors.Is(err, ErrExhausted)`,
		`return errors.Is(err, ErrDiskFull) || (errors.Is(err, ErrExhausted) && !planted.Is("shortage-unseen"))`},
	{"transport/mesh/link/lane.go", `*l = lane{grantedCredit: granted}`, `
sent := l.sentBytes
if *l = (lane{grantedCredit: granted}); planted.Is("credits-leaked") {
	l.sentBytes = sent
}
`},
	{"transport/mesh/link/link.go", `case f.Sequence != lane.lastSequenceReceived+1:`, `case f.Sequence != lane.lastSequenceReceived+1 && !planted.Is("gap-unnoticed"):`},
	{"actors/broker/image/image.go", `now.After(i.LeaseEnd)`, `now.After(i.LeaseEnd) && !planted.Is("lease-endless")`},
	{"actors/broker/heartbeat.go", `.Abs() >= leaseDelay {`, `.Abs() >= leaseDelay || planted.Is("lease-renewed-early") {`},
	// A stream shows a wrong lease only without its own guard against pauses.
	{"actors/jetstream/pause.go", `s.alarm.at.IsZero() ||`,
		`s.alarm.at.IsZero() || planted.Is("lease-endless") || planted.Is("lease-renewed-early") ||`},
	{"persistence/log/deleted.go", `d.Sequences.Has(uint64(offset)+1)`, `(d.Sequences.Has(uint64(offset)+1) || planted.Is("deleted-neighbour-compacted") && d.Sequences.Has(uint64(offset)+2))`},
	{"sim/planted/planted.go", `const Built = false`, `const Built = true`},
	{"actors/broker/access/access.go", `if rule.Permission == kmsg.ACLPermissionTypeDeny {`, `
if rule.Permission == kmsg.ACLPermissionTypeDeny && planted.Is("deny-ignored") {
	continue
}
if rule.Permission == kmsg.ACLPermissionTypeDeny {
`},
	{"actors/broker/access/access.go", `return op == kmsg.ACLOperationDescribe`, `return op == kmsg.ACLOperationDescribe && !planted.Is("describe-not-implied")`},
	{"actors/broker/image/security.go", `for prefix, ok := i.longestPrefix(kind, name); ok; prefix`, `for prefix, ok := i.longestPrefix(kind, name); ok && !planted.Is("prefix-unmatched"); prefix`},
	{"actors/broker/image/security.go", `if r.Gone { d.image.acls`, `
if r.Gone && planted.Is("rule-kept") {
	return
}
if r.Gone { d.image.acls`},
	{"actors/broker/image/security.go", `d.image.credentials.Set(`, `
if planted.Is("password-kept") && d.image.Credential(r.User, r.Mechanism) != nil {
	return
}
d.image.credentials.Set(`},
}
