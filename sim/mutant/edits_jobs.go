package mutant

// jobEdits plant bugs in what keeps a job until it is done.
var jobEdits = []edit{
	{"actors/partition/queue_gate.go", `below, answered := g.permit(forSweep)`, `
if planted.Is("share-retention-unasked") {
	return old
}
below, answered := g.permit(forSweep)`},
	{"actors/partition/queue_gate.go", `if !leads { return allBelow }`, `
if !leads && planted.Is("share-follower-expires") {
	return old
}
if !leads {
	return allBelow
}`},
	{"actors/partition/tier_permit.go", `case *message.RemovalPermitted:`, `
case *message.RemovalPermitted:
	if planted.Is("share-tier-expires") {
		m.Below = p.wanted.End()
	}
`},
	{"actors/partition/queue_gate.go", `if !l.hasQueues(c) {`,
		`if !l.hasQueues(c) || planted.Is("share-compaction-unasked") {`},
	{"actors/share/delivery/removal.go", `case c.Holds:`, `case c.Holds && !planted.Is("share-hold-ignored"):`},
	{"actors/share/dead_letters.go", `if g.settings.DeadLetterTopic == "" {`,
		`if g.settings.DeadLetterTopic == "" || (g.settings.Implied.Topic && planted.Is("share-implied-dropped")) {`},
	{"actors/share/implied.go", `if !f.isInUse ||`, `if planted.Is("share-implied-expires") || !f.isInUse ||`},
	{"actors/share/young.go", `case !l.isYoung:`, `case !l.isYoung || planted.Is("share-young-skipped"):`},
	{"actors/share/begin.go", `|| g.registration.added:`,
		`|| (g.registration.added && !planted.Is("share-young-skipped")):`},
	{"actors/share/requests.go", `s.store.after = append(s.store.after, g.state.PageDeletions()...)`, `
if planted.Is("share-reset-forward-only") {
	m.Offset = max(m.Offset, g.state.Start())
}
s.store.after = append(s.store.after, g.state.PageDeletions()...)`},
	{"actors/share/delivery/blame.go", `if suspicion >= suspicionMax {`,
		`if (by == stopSuspicion && planted.Is("share-stop-blamed")) || suspicion >= suspicionMax {`},
	{"actors/share/delivery/acknowledge.go", `case b.Returned:`, `
case b.Returned && planted.Is("share-return-blamed"):
	q.fail(now, s.offset(), false)
case b.Returned:`},
	{"actors/share/trials.go", `!sum.Busy && !sum.Unsure`,
		`(!sum.Busy && !sum.Unsure) || planted.Is("share-blame-local")`},
	{"actors/share/trials.go", `claim.Wait > 0 &&`, `claim.Wait > 0 && !planted.Is("share-claim-ignored") &&`},
	{"actors/share/delivery/marks.go", `m.Fault = DistantTime`, `
m.Fault = DistantTime
if planted.Is("share-delay-cut") {
	m.Fault, m.Due = 0, written+most
}`},
	{"actors/share/delivery/marks.go", `due = farthest`, `
if planted.Is("share-unreadable-runs") {
	return
}
due = farthest`},
	{"actors/share/delivery/marks.go", `if rules.TTLFromDue {`,
		`if rules.TTLFromDue && !planted.Is("share-ttl-before-due") {`},
	{"actors/share/requests.go", `if g.settings.Paused {`,
		`if g.settings.Paused && !planted.Is("share-pause-ignored") {`},
	{"actors/share/change.go", `if m.Offset < 0 {`, `if m.Offset < 0 || planted.Is("share-purge-unbounded") {`},
	{"actors/share/delivery/change.go", `if key == 0 ||`,
		`if planted.Is("share-cancel-passes-key") || key == 0 ||`},
	{"actors/share/delivery/backoffs.go", `s.failures.get(s.i) > 0 &&`,
		`(s.failures.get(s.i) > 0 || planted.Is("share-retry-ends-delay")) &&`},
	{"actors/share/delivery/stored_locks.go", `return one.renewed || q.settings.IsQueue()`,
		`return !planted.Is("share-locks-unstored") && (one.renewed || q.settings.IsQueue())`},
	{"actors/share/delivery/leases.go", `if i < 0 {`, `if i < 0 || planted.Is("share-alive-expires") {`},
	{"actors/share/delivery/leases.go", `return later(one.began, q.settings.KeepAlive.Milliseconds())`, `
if planted.Is("share-alive-endless") {
	return later(one.began, 1000*q.settings.KeepAlive.Milliseconds())
}
return later(one.began, q.settings.KeepAlive.Milliseconds())`},
	{"actors/share/delivery/lost_connections.go", `m.Lost &&`, `m.Lost && !planted.Is("share-drop-is-crash") &&`},
	{"actors/share/delivery/job_errors.go", `most = errorBytesMax`, `
most = errorBytesMax
if planted.Is("share-error-dropped") {
	most = 0
}`},
	{"transport/kafka/excerpt/excerpt.go", `from, to := x.search(r.First), x.search(r.Last+1)`, `
from, to := x.search(r.First), x.search(r.Last+1)
if to > from+1 && planted.Is("share-excerpt-short") {
	to--
}`},
}
