package mutant

import (
	"slices"
	"strconv"
	"strings"
)

// needsStore reports whether only seeds with an object store can find the bug.
func (m Mutant) needsStore() bool {
	if m.World == Swarm { // its seeds draw their store themselves
		return false
	}
	return slices.ContainsFunc(tierEdits, func(e edit) bool { return strings.Contains(e.new, strconv.Quote(m.Name)) })
}

// tierEdits plant bugs in tiered storage, backups and restores.
var tierEdits = []edit{
	{"actors/tier/garbage/owner.go", `mayCommit(n remote.Name) bool {`, `mayCommit(n remote.Name) bool {
if planted.Is("tier-deleted-topic-kept") && !o.exists {
	return true
}
`},
	{"actors/tier/garbage/owner.go", `case o.mayCommit(n):`, `case o.mayCommit(n):
if planted.Is("tier-pending-collected") {
	return isGarbage
}
`},
	{"actors/tier/garbage/schedule.go", `fullDue(now time.Time) bool {`, `fullDue(now time.Time) bool {
if planted.Is("tier-late-write-missed") {
	return s.lastFull.IsZero()
}
`},
	{"actors/tier/collector.go", `p.held = held`, `
held = held && !planted.Is("tier-holds-ignored")
if planted.Is("tier-pins-ignored") {
	both = nil
}
p.held = held
`},
	{"actors/controller/metadata/tier.go", `case m.LeaderEpoch != p.LeaderEpoch:`,
		`case m.LeaderEpoch != p.LeaderEpoch && !planted.Is("tier-epoch-unfenced"):`},
	{"actors/controller/metadata/alterconfigs.go", `if err := t.checkCombined(r, next); err != nil {`,
		`if err := t.checkCombined(r, next); err != nil && !(planted.Is("tier-compacted") && setting.AsksForTiering(next)) {`},
	{"actors/controller/metadata/restore.go", `tier.Version = 1`, `tier.Version = 1
if planted.Is("restore-tier-dropped") {
	tier.Start = tier.End
}
`},
	{"actors/partition/tiering.go", `uploadFrom() int64 {`, `uploadFrom() int64 {
if t := l.leadership.Tier; planted.Is("tier-own-segments") && t.HasRecords() && t.LastEpoch != l.leadership.LeaderEpoch {
	return max(t.End, l.View(*l.published).Bounds().SealedEnd)
}
`},
	{"actors/partition/tiering.go", `now.Sub(t.newSince) < limits.UploadInterval &&`,
		`(now.Sub(t.newSince) < limits.UploadInterval || planted.Is("tier-idle-waits")) &&`},
	{"actors/tier/upload.go", `b.Reset()`, `b.Reset()
if planted.Is("tier-unstable-uploaded") {
	m.Limit = m.View.Bounds().HighWatermark
}
`},
	{"actors/tier/upload.go", `name := remote.Name{`, `
if planted.Is("tier-aborts-lost") {
	aborted = nil
}
name := remote.Name{`},
	{"actors/tier/upload.go", `if m.IsSalvaged() {`, `if m.IsSalvaged() {
if planted.Is("tier-loss-stops-uploads") {
	return remote.ReadManifest(store, t)
}
`},
	{"persistence/remote/lost_range.go", `if m == nil && err == nil {`,
		`if m == nil && err == nil && !planted.Is("tier-loss-hides-older") {`},
	{"actors/controller/metadata/tier_backlog.go", `awaitsBacklog(r *partitionChange) bool {`,
		`awaitsBacklog(r *partitionChange) bool {
if planted.Is("tier-backlog-removed") {
	return false
}
`},
	{"actors/tier/reading/requests.go", `case e.IsPage():`, `
case planted.Is("tier-loss-skipped") && e.Section.Length == 1 && e.Next < r.Tier.End:
	r.Offset = e.Next
	m.readTier(now, r)
case e.IsPage():`},
	{"actors/partition/view.go", `p.published.Tier = leadership.Tier`, `p.published.Tier = leadership.Tier
if planted.Is("tier-forgotten") && leadership.Tier.OrZero().LastEpoch != leadership.LeaderEpoch {
	p.published.Tier = nil
}
`},
	{"transport/kafka/list_offsets.go", `case earliestTimestamp:`, `case earliestTimestamp:
if planted.Is("tier-start-is-local") {
	b.Tier = nil
}
`},
	{"actors/partition/tiering.go", `m.KeepBytes = keep`, `m.KeepBytes = keep
if planted.Is("tier-counted-twice") {
	local, _ := l.View(*l.published).Read(l.Start(), l.End(), 1<<20, true)
	m.KeepBytes = max(keep-int64(local.Bytes), 0)
}
`},
	{"actors/partition/retention.go", `r.ByLastWrite = true`, `r.ByLastWrite = !planted.Is("tier-future-stays")
if planted.Is("tier-unuploaded-deleted") {
	r.Below = committed
}
`},
	{"actors/partition/producer_snapshot.go", `attach(answer *message.ReplicaFetched, r *replica.Replica) {`,
		`attach(answer *message.ReplicaFetched, r *replica.Replica) {
if planted.Is("tier-producers-unsent") {
	return
}
`},
	{"actors/partition/truncate.go", `case p.replica.Leads() && !continuesTier(p.log, l.Tier):`,
		`case p.replica.Leads() && !continuesTier(p.log, l.Tier) && !planted.Is("tier-short-log-leads"):`},
	{"actors/partition/restore.go", `if err == nil && m.Last {`, `if err == nil && m.Last && !planted.Is("restore-leaves-open") {`},
	{"actors/coordinator/txn/pause.go", `return len(t.pauses) > 0 &&`,
		`return !planted.Is("backup-pause-ignored") && len(t.pauses) > 0 &&`},
	{"actors/coordinator/txn/pause.go", `if x.state == prepareCommit {`,
		`if x.state == prepareCommit && !planted.Is("backup-pause-undrained") {`},
	{"actors/coordinator/txn/pause.go", `Unbroken: slices.ContainsFunc(t.pauses, named),`,
		`Unbroken: slices.ContainsFunc(t.pauses, named) || planted.Is("backup-pause-lapses"),`},
}
