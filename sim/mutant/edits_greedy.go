package mutant

// greedyEdits plant bugs in the rules by which clients share a node's memory.
var greedyEdits = []edit{
	{"transport/kafka/admission.go", `case isBusy, k.throttling.muted(),`, `
case planted.Is("throttled-read-on") && k.throttling.muted():
	return readAhead
case isBusy, k.throttling.muted(),`},
	{"transport/kafka/admission.go", `k.reading.received.all == 0`,
		`k.reading.received.all == 0 && !planted.Is("first-requests-read-ahead")`},
	{"transport/kafka/fetch.go", `f.r.releaseFrame()`,
		`if !planted.Is("parked-fetch-keeps-frame") { f.r.releaseFrame() }`},
	{"transport/kafka/arrival.go", `a.slowIntervals >= overdraftIntervals`,
		`a.slowIntervals >= overdraftIntervals && !planted.Is("overdraft-kept")`},
	{"transport/kafka/arrival.go", `a.intake.end(&a.claim, 0)`,
		`if planted.Is("abandoned-request-counted") { a.intake.end(&a.claim, int(a.claim.bytes)); return }
a.intake.end(&a.claim, 0)`},
	{"transport/kafka/output_pace.go", `w.stalled >= stalledIntervals || w.blocking >= blockingIntervals`,
		`(w.stalled >= stalledIntervals && !planted.Is("stalled-reader-kept")) ||
(w.blocking >= blockingIntervals && !planted.Is("slow-reader-kept"))`},
	{"transport/kafka/response_memory.go", `if last == nil {`, `if last == nil || planted.Is("responses-overtake") {`},
	{"transport/kafka/response_memory.go", `estimate <= r.conn.lastCounted.freeEstimate()`,
		`estimate <= r.conn.lastCounted.freeEstimate() && (estimate == 0 || !planted.Is("small-responses-wait"))`},
}
