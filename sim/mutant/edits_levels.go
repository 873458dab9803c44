package mutant

// levelEdits plant bugs in feature levels.
var levelEdits = []edit{
	{"actors/controller/metadata/levels.go", `level = min(level, img.KnownLevelOf(b))`, `
if !b.Fenced || !planted.Is("level-skips-fenced") {
	level = min(level, img.KnownLevelOf(b))
}
`},
}
