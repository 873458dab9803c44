package mutant

// tailEdits plant bugs in the tails that logs keep in memory.
var tailEdits = []edit{
	{"actors/disk/checkpoint.go", `c.Offload(d.expectedTime(len(files), 0, 0), func() any {`, `
c.Offload(d.expectedTime(len(files), 0, 0), func() any {
	if planted.Is("checkpoint-passes-tail") && d.sweeper.tails != nil {
		d.sweeper.tails.Skipped = true
		defer func() { d.sweeper.tails.Skipped = false }()
	}
`},
	{"persistence/vfs/tails.go", `type Tails struct {`, `
type Tails struct {
	Skipped bool
`},
	{"persistence/vfs/tails.go", `if err := c.tailAt(path).flush(); err != nil {`, `
if planted.Is("tail-unseen-by-path") {
} else if err := c.tailAt(path).flush(); err != nil {
`},
	{"persistence/vfs/tail.go", `if len(pieces) == 0 {`, `if len(pieces) == 0 || t.tails.Skipped {`},
	{"persistence/vfs/tail.go", `&& !t.file.isUnlinked() {`,
		`&& !t.file.isUnlinked() && !planted.Is("failed-tail-dropped") {`},
	{"persistence/vfs/tail.go", `t.closesFile = true`, `
t.closesFile = true
if planted.Is("tail-lost-at-close") {
	t.dropBelow(t.to)
}
`},
	{"persistence/vfs/cached.go", `file, err := f.pin("truncate")`, `
pin := f.pin
if planted.Is("tail-outlives-truncation") {
	pin = f.pinAsIs
}
file, err := pin("truncate")
`},
	{"persistence/vfs/cached.go", `if err := t.flushLocked(); err != nil {`, `
if planted.Is("tail-overtaken") {
} else if err := t.flushLocked(); err != nil {
`},
	{"actors/partition/open.go", `Tail: t.Fsync`, `Tail: t.Fsync || planted.Is("tail-without-sync")`},
}
