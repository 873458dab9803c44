package mutant

// damageEdits plant bugs in the handling of lost files.
var damageEdits = []edit{
	{"persistence/log/whole.go", `(!gaps || nextBase-end < farGap)`,
		`(!gaps || (nextBase-end < farGap && !planted.Is("hole-passes-for-compaction")))`},
	{"actors/partition/replica/release.go", `return !f.inMaximalISR && !slices.Contains(l.ELR, node)`,
		`return !f.inMaximalISR && !slices.Contains(l.ELR, node) && !planted.Is("damaged-follower-stays")`},
	{"actors/partition/serve_recopy.go", `isReleased := p.replica.Release(node)`,
		`isReleased := planted.Is("emptied-while-in-sync") || p.replica.Release(node)`},
}
