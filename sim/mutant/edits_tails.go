package mutant

// tailEdits plant bugs in the tails that logs keep in memory.
var tailEdits = []edit{
	{"actors/disk/flush.go", `c.Offload(d.expectedTime(len(files), 0, 0), func() any {`, `
c.Offload(d.expectedTime(len(files), 0, 0), func() any {
	if planted.Is("checkpoint-passes-tail") && d.sweeper.tails != nil {
		d.sweeper.tails.InCheckpoint = true
		defer func() { d.sweeper.tails.InCheckpoint = false }()
	}
`},
	{"actors/disk/flush.go", `if p.unwritten > 0 && !d.cannotWriteBack {`,
		`if p.unwritten > 0 && !d.cannotWriteBack && !planted.Is("checkpoint-passes-tail") {`},
	{"persistence/vfs/tails.go", `type Tails struct {`, `
func (s *Tails) skips() bool { return s.InCheckpoint && planted.Is("checkpoint-passes-tail") }

type Tails struct {
	InCheckpoint bool
`},
	{"persistence/vfs/tail.go", `if len(pieces) == 0 {`, `if len(pieces) == 0 || t.tails.skips() {`},
	{"persistence/vfs/tail.go", `&& !t.file.isUnlinked() {`,
		`&& !t.file.isUnlinked() && !planted.Is("failed-tail-dropped") {`},
	{"persistence/vfs/tail.go", `t.closesFile = true`, `
t.closesFile = true
if planted.Is("tail-lost-at-close") {
	t.dropBelow(t.to)
}
`},
	{"persistence/vfs/cached.go", `if err := t.flushLocked(); err != nil {`, `
if planted.Is("tail-overtaken") {
} else if err := t.flushLocked(); err != nil {
`},
	{"actors/partition/open.go", `(f.replayed && r.MaybeUnsynced)`,
		`(f.replayed && r.MaybeUnsynced && !planted.Is("unsynced-round-counts"))`},
	{"actors/partition/open.go", `Tail: t.Fsync`, `Tail: t.Fsync || planted.Is("tail-without-sync")`},
}
