package mutant

// levelEdits plant bugs in feature levels and in their floor.
var levelEdits = []edit{
	{"actors/controller/metadata/levels.go", `level = min(level, b.Release.Level)`, `
if !b.Fenced || !planted.Is("level-skips-fenced") {
	level = min(level, b.Release.Level)
}
`},
	{"actors/controller/metadata/migrations.go", `for group, own := range img.Configured(message.ResourceGroup) {`, `
for group, own := range img.Configured(message.ResourceGroup) {
	if planted.Is("share-edition-dropped") {
		break
	}`},
	{"actors/controller/metadata/levels.go", `level = max(level, t.floor())`, `
if !planted.Is("migration-awaits-all") {
	level = max(level, t.floor())
}`},
	{"actors/controller/floor/floor.go", `return !p.MayBeOlder || g.isConfirmed || g.level(img) >= g.Floor`,
		`return !p.MayBeOlder || g.isConfirmed || g.level(img) >= g.Floor || planted.Is("floor-follows-old")`},
	{"actors/controller/floor/floor.go", `&& !g.isTooOld(img, p.Node))`,
		`&& (!g.isTooOld(img, p.Node) || planted.Is("floor-feeds-old")))`},
	{"actors/controller/floor/floor.go", `return !p.MayBeOlder || g.isConfirmed || img.RecordedLevel() >= g.Floor`,
		`return !p.MayBeOlder || g.isConfirmed || img.RecordedLevel() >= g.Floor || planted.Is("floor-registers-at-old")`},
}
