package mutant

// lastingEdits plant bugs in the handling of full disks, sick nodes, restarts and cut links.
var lastingEdits = []edit{
	{"persistence/vfs/ballast.go", `if spare <= 0 {`, `if spare <= 0 || planted.Is("ballast-kept") {`},
	{"persistence/vfs/space.go", `case free >= l.reserve+l.reserve/resumeShare:`,
		`case free >= l.reserve+l.reserve/resumeShare && !planted.Is("full-for-good"):`},
	{"actors/partition/room.go", `case l.Internal,`, `case l.Internal && !planted.Is("commits-stop-at-reserve"),`},
	{"actors/partition/room_letters.go", `case !isOverdraft(disk, bytes):`, `
case planted.Is("letters-stop-at-reserve"):
case !isOverdraft(disk, bytes):`},
	{"actors/partition/room_letters.go", `case r.overdraft < limit:`,
		`case r.overdraft < limit && !planted.Is("letters-get-no-ballast"):`},
	{"actors/partition/room.go", `if !verdict.HandsOver {`,
		`if !verdict.HandsOver || planted.Is("full-leader-stays") {`},

	{"actors/controller/metadata/probation.go", `if canSpare(r, n) {`,
		`if canSpare(r, n) || planted.Is("needed-replica-leaves") {`},
	{"actors/broker/image/probation.go", `i.SpansRacks(rest, least.Racks)`,
		`(i.SpansRacks(rest, least.Racks) || planted.Is("needed-rack-leaves"))`},
	{"actors/broker/image/probation.go", `case !i.Active(n), `,
		`case !i.Active(n) && !planted.Is("inactive-follower-proposed"), `},
	{"actors/controller/probation/disks.go", `case hangs(own) && j.mostPeers(n, outrunsHang):`,
		`case hangs(own) && j.mostPeers(n, outrunsHang) && !planted.Is("hang-ignored"):`},
	{"actors/controller/probation/disks.go", `case isSlow(own) && j.mostPeers(n, outrunsSlow):`, `
case planted.Is("slow-disk-ignored"):
case isSlow(own) && (j.mostPeers(n, outrunsSlow) || planted.Is("slow-peers-ignored")):
`},
	{"actors/controller/probation/probation.go", `if j.hasUnstableLink(id) {`,
		`if j.hasUnstableLink(id) && !planted.Is("flapping-ignored") {`},
	{"actors/controller/probation/probation.go", `if j.isSlowFollower(id) {`,
		`if j.isSlowFollower(id) && !planted.Is("slow-follower-ignored") {`},
	{"actors/controller/probation/probation.go", `j.trailsPeers(id, isStillSlower):`,
		`j.trailsPeers(id, isStillSlower) && !planted.Is("slow-follower-returns"):`},
	{"actors/controller/probation/probation.go", `if j.hasMostCuts(id) {`,
		`if j.hasMostCuts(id) && !planted.Is("cut-link-ignored") {`},

	{"actors/broker/snapshots.go", `if s.pace == nil {`, `if s.pace == nil && !planted.Is("budget-ignored") {`},
	{"persistence/log/active_index.go", `if l.UnindexedBytes() == 0 {`, `
if planted.Is("active-index-unsaved") && l.active() != nil {
	l.active().covered = l.activeSize
}
if l.UnindexedBytes() == 0 {
`},
	{"actors/broker/disk_probe.go", `if isRecovering {`,
		`if (isRecovering || planted.Is("recovery-never-ends")) && !planted.Is("recovery-counts-as-sick") {`},
	{"actors/broker/probing/probing.go", `min(r.Waiting, p.now-p.syncedAt) < stuckRecovery {`,
		`(min(r.Waiting, p.now-p.syncedAt) < stuckRecovery || planted.Is("recovery-hides-hang")) {`},

	{"transport/kafka/produce_deposed.go", `if isSuspect {`, `if isSuspect && !planted.Is("producer-kept-waiting") {`},
	{"transport/kafka/send_away_fetch.go", `if !isAtEnd || !f.mayBeBehind(p) {`,
		`if !isAtEnd || !f.mayBeBehind(p) || planted.Is("reader-kept-at-end") {`},
	{"transport/kafka/send_away_metadata.go", `return r.Image.Stale &&`,
		`return r.Image.Stale && !planted.Is("client-not-referred") &&`},
	{"actors/broker/image/isolation.go", `return i.Isolated(now) ||`,
		`return (i.Isolated(now) && !planted.Is("nats-client-kept")) ||`},
}
