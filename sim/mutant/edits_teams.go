package mutant

// teamEdits plant bugs in blocks and budgets.
var teamEdits = []edit{
	{"actors/broker/image/blocks.go", `i.BlockCount() == 0 {`, `i.BlockCount() == 0 || planted.Is("block-ignored") {`},
	{"actors/broker/image/blocks.go", `all.byTerm.Delete(term + "\x00" + r.Name)`,
		`if !planted.Is("block-kept") { all.byTerm.Delete(term + "\x00" + r.Name) }`},
	{"actors/controller/metadata/budget_ledger.go", `s.FullAt > 0 && s.isComplete:`,
		`s.FullAt > 0 && (s.isComplete || planted.Is("budget-opens-unmeasured")):`},
	{"actors/controller/metadata/budget_ledger.go", `case isFull && s.FullAt == 0:`,
		`case isFull && s.FullAt == 0 && !planted.Is("budget-never-full"):`},
}
