package mutant

// damageEdits plant bugs in the handling of lost files.
var damageEdits = []edit{
	{"persistence/log/whole.go", `(!gaps || nextBase-end < farGap)`,
		`(!gaps || (nextBase-end < farGap && !planted.Is("hole-passes-for-compaction")))`},
	{"actors/partition/replica/release.go", `return !f.inMaximalISR && !slices.Contains(l.ELR, node)`,
		`return !f.inMaximalISR && !slices.Contains(l.ELR, node) && !planted.Is("damaged-follower-stays")`},
	{"actors/partition/serve_recopy.go", `if !r.Release(node) || !isProven {`,
		`if !planted.Is("emptied-while-in-sync") && !r.Release(node) || !isProven {`},
}
