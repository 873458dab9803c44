package mutant

// undeleteEdits plant bugs in the keeping of deleted topics.
var undeleteEdits = []edit{
	{"actors/controller/metadata/deleted.go", `if t.image().DeletedFor(topic) < retention {`,
		`if age := t.image().DeletedFor(topic); age < retention && !(planted.Is("early-purge") && 2*age > retention) {`},
	{"actors/coordinator/txn/markers.go", `x.mayHaveJoined(former, deletion, p.Index) &&`,
		`x.mayHaveJoined(former, deletion, p.Index) && !planted.Is("deleted-gets-no-marker") &&`},
	{"actors/coordinator/group/renamed.go", `record.Txn = s.txn`,
		`record.Txn = s.txn; if planted.Is("deletion-drops-pending-offset") { return }`},
	{"actors/controller/metadata/undelete.go", `if u.request.Name != former && u.topic.IDName == "" {`,
		`if u.request.Name != former && u.topic.IDName == "" && !planted.Is("id-serves-new-name") {`},
	{"actors/broker/image/image.go", `!p.InSync(n) && !p.Reassigning() {`,
		`!p.InSync(n) && !p.Reassigning() && !(t.IsDeleted() && planted.Is("ready-without-deleted")) {`},
}
