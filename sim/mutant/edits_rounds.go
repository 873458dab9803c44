package mutant

// roundEdits plant bugs where journal rounds and direct rounds meet.
var roundEdits = []edit{
	{"actors/disk/round.go", `topic := p.checkpoint.Partition.Topic`, `
topic := p.checkpoint.Partition.Topic
if planted.Is("ack-overtakes-sync") && p.step == inDirectRound && !p.mustSync && p.taken < len(p.commits) &&
	p.ownEntries == 0 && !p.marker.needed && d.direct.isSyncing(p) {
	d.overtake(p)
}
`},
	{"actors/disk/direct.go", `type fileSet struct {`, `
func (s *directRounds) isSyncing(p *partitionState) bool {
	return slices.ContainsFunc(s.running, func(r *directRound) bool { return slices.Contains(r.partitions, p) })
}

func (d *Disk) overtake(p *partitionState) {
	for _, r := range d.direct.running {
		if i := slices.Index(r.partitions, p); i >= 0 {
			r.partitions = slices.Delete(r.partitions, i, i+1)
			r.overtaken++
		}
	}
	for i, m := range p.commits[:p.taken] {
		p.commits[i] = &message.Commit{Partition: m.Partition, Incarnation: m.Incarnation, LogEnd: m.LogEnd}
	}
	p.bytes = 0
	p.step = inJournalRound
	d.round.partitions = append(d.round.partitions, p)
}

type fileSet struct {
`},
	// An overtaken partition counts as being synced until its round ends, so it takes the journal.
	{"actors/disk/direct.go", `type directRound struct {`, `
type directRound struct {
	overtaken int
`},
	{"actors/disk/direct.go", `d.direct.partitions -= len(r.partitions)`,
		`d.direct.partitions -= len(r.partitions) + r.overtaken`},
	{"actors/disk/direct.go", `p.err = r.files.joinErrors(p.roundFiles, m.errs)`, `
p.err = r.files.joinErrors(p.roundFiles, m.errs)
for planted.Is("sync-covers-later") && p.taken < len(p.commits) {
	p.takeCommit()
	p.mustSync = false
}
if planted.Is("sync-skips-journal") {
	p.ownEntries = 0
}
`},
	{"actors/disk/flush.go", `d.direct.offer(p)`, `
if !planted.Is("flush-keeps-commits") {
	d.direct.offer(p)
}
`},
}
