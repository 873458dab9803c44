package mutant

// damageEdits plant bugs in the handling of lost files.
var damageEdits = []edit{
	{"persistence/log/whole.go", `(!gaps || nextBase-end < farGap)`,
		`(!gaps || (nextBase-end < farGap && !planted.Is("hole-passes-for-compaction")))`},
	{"actors/partition/replica/release.go", `return !f.inMaximalISR && !slices.Contains(l.ELR, node)`,
		`return !f.inMaximalISR && !slices.Contains(l.ELR, node) && !planted.Is("damaged-follower-stays")`},
	{"actors/partition/refill.go", `|| d.Next > l.shared ||`,
		`|| d.Next > l.shared || planted.Is("needed-replica-stays-damaged") ||`},
	{"actors/partition/compare.go", `if !p.replica.Compares() && len(p.waitingRequests) == 0 {`,
		`if !p.replica.Compares() && (len(p.waitingRequests) == 0 || planted.Is("waiting-appends-swapped")) {`},
	{"actors/partition/serve_recopy.go", `if !r.Release(node) || !isProven {`,
		`if !planted.Is("emptied-while-in-sync") && !r.Release(node) || !isProven {`},
}
