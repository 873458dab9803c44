package mutant

// streamEdits plant bugs in JetStream streams.
var streamEdits = []edit{
	{"actors/jetstream/publish.go", `message.Append{Batch: b, Acks: -1, MaxTimestamp: b.MaxTimestamp()}`,
		`message.Append{Batch: b, Acks: publishAcks(), MaxTimestamp: b.MaxTimestamp()}`},
	{"actors/jetstream/publish.go", `const appendTimeout = time.Hour`, `func publishAcks() int16 {
	if planted.Is("publish-leader-only") {
		return 0 // only that still waits for the leader alone
	}
	return -1
}

const appendTimeout = time.Hour`},
	{"actors/jetstream/content/ids.go", `if id != "" && c.Config.Duplicates > 0 {`,
		`if id != "" && c.Config.Duplicates > 0 && !planted.Is("publish-id-forgotten") {`},
	{"actors/jetstream/publishing/inflight.go", `if !refusals[m.Code] && !m.Unwritten || !v.Active {`,
		`if (!refusals[m.Code] && !m.Unwritten || !v.Active) && !planted.Is("append-outcome-assumed") {`},
	{"actors/jetstream/control.go", `s.replica.definition.Stream.Retention != server.LimitsPolicy {`,
		`s.replica.definition.Stream.Retention != server.LimitsPolicy && !planted.Is("queue-keeps-acked") {`},
	{"actors/jetstream/consumer/deliver.go", `if u.queued || now.Before(u.due) {`,
		`if u.queued || now.Before(u.due) && !planted.Is("stream-redelivery-early") {`},
	{"actors/jetstream/control.go", `save := isSaved(k) && (`, `save := isSaved(k) && !planted.Is("stream-ack-unsaved") && (`},
	{"actors/jetstream/consumers.go", `if isSaved(k) && retention == server.WorkQueuePolicy {`,
		`if isSaved(k) && retention == server.WorkQueuePolicy && !planted.Is("queue-delivery-unsaved") {`},
	{"actors/jetstream/saving/stored.go", `if key, ok := DeletedKey(name); ok {`,
		`if key, ok := DeletedKey(name); ok && !planted.Is("stream-deletes-forgotten") {`},
	{"actors/jetstream/consumer/state.go", `if stored.Progress == "" {`, `if stored.Progress == "" || planted.Is("stream-progress-forgotten") {`},
	{"actors/jetstream/consumer/unacked.go", `s.touch(sequence)
s.byDue.Delete(u)`, `if !planted.Is("part-keeps-acked") {
	s.touch(sequence)
}
s.byDue.Delete(u)`},
	{"actors/jetstream/saving/stored.go", `parts[one][part] = s.entries[name]`, `if !planted.Is("parts-forgotten") {
	parts[one][part] = s.entries[name]
}`},
	{"actors/jetstream/consumer/deliver.go", `late = append(late, sequence)`, `if !planted.Is("stream-redelivery-lost") {
	late = append(late, sequence)
}`},
	{"persistence/index/subjects.go", `case t.olderMayHave(text):`, `case t.olderMayHave(text) && !planted.Is("subject-not-hidden"):`},
	{"persistence/index/subjects.go", `for _, f := range slices.Backward(t.sorted) {`, `for i, f := range slices.Backward(t.sorted) {
	if planted.Is("subjects-oldest-first") {
		f = t.sorted[len(t.sorted)-1-i]
	}`},
	{"persistence/index/merge.go", `if c.text <= first.text {`, `if c.text < first.text || c.text == first.text && !planted.Is("subjects-merged-wrongly") {`},
	{"actors/jetstream/control.go", `if !cs.reader.hasOutputs(k) {`, `if !cs.reader.hasOutputs(k) || planted.Is("ack-confirmed-first") {`},
	{"actors/jetstream/content/limits.go", `most > 1 && c.leading {`, `most > 1 && (c.leading || planted.Is("limits-before-deletions")) {`},
	{"actors/jetstream/deleted.go", `if len(all) == 0 || !s.active || !s.replica.definition.Stored {`, `if planted.Is("evictions-unstored") {
	s.applyDeletion(c, s.deleted.TrimSoon())
	return
}
if len(all) == 0 || !s.active || !s.replica.definition.Stored {`},
	{"actors/jetstream/copying/positions.go", `if value != "" {`, `if value != "" && !planted.Is("source-position-forgotten") {`},
	{"actors/jetstream/copying/positions.go", `sequence > p[key] {`, `sequence > p[key] && !planted.Is("source-position-stale") {`},
	{"actors/jetstream/publishing/copies.go", `state.CheckRoom(&m.Message) != nil {`,
		`state.CheckRoom(&m.Message) != nil && !planted.Is("copies-displace") {`},
	{"actors/jetstream/content/content.go", `if r.Unwanted || c.refusesWhenFull() {`,
		`if r.Unwanted || c.refusesWhenFull() && !planted.Is("copies-displace") {`},
	{"actors/jetstream/copying/copiers.go", `return sequence >= one.next &&`,
		`return !planted.Is("copiers-ignored") && sequence >= one.next &&`},
	{"actors/jetstream/agenda.go", `if !due.IsZero() {`, `if !due.IsZero() && !planted.Is("stream-consumer-asleep") {`},
	{"actors/jetstream/files.go", `end := max(b.HighWatermark, last+1)`, `end := max(b.HighWatermark, last+1)
if planted.Is("ids-end-at-watermark") {
	end = b.HighWatermark
}`},
	{"actors/jetstream/files.go", `opened.remember = uint64(at.Offset) + 1`, `if !planted.Is("index-ids-forgotten") {
	opened.remember = uint64(at.Offset) + 1
}`},
	{"actors/jetstream/deleted.go", `message.DeleteRecords{Offset: int64(first) - 1}`, `message.DeleteRecords{Offset: trimOffset(first)}`},
	{"actors/jetstream/deleted.go", `const trimPause = time.Second`, `const trimPause = time.Second

func trimOffset(first uint64) int64 {
	if planted.Is("stream-trim-one-more") {
		return int64(first)
	}
	return int64(first) - 1
}`},
	{"actors/jetstream/publishing/cut.go", `if first := p.ids[m.ID]; first != nil {`,
		`if first := p.ids[m.ID]; first != nil && !planted.Is("publish-repeat-stored") {`},
	{"actors/jetstream/consumer/deliver.go", `k.next = m.Sequence + 1`, `k.next = m.Sequence + 1
if planted.Is("stream-delivery-skipped") {
	k.next++
}`},
	{"actors/jetstream/publishing/atomic.go", `if out.Abandoned != "" {`,
		`if out.Refusal == nil && part.Commit != "eob" && planted.Is("batch-early") {
	p.queue = append(p.queue, entry[R]{Message: *m})
}
if out.Abandoned != "" {`},
	{"actors/jetstream/batches/atomic.go", `case sequence != 1:`, `case sequence != 1 && !planted.Is("batch-end-enough"):`},
	{"actors/jetstream/batches/atomic.go", `case sequence != b.last+1, `, `case sequence != b.last+1 && !planted.Is("batch-end-enough"), `},
	{"actors/jetstream/content/arrival.go", `!keepPast && r.Time < at-tolerance:`,
		`!keepPast && r.Time < at-tolerance && !planted.Is("age-from-timestamp"):`},
	{"actors/jetstream/content/arrival.go", `c.Arrivals = s.Arrivals`, `if !planted.Is("arrivals-forgotten") {
	c.Arrivals = s.Arrivals
}`},
	{"actors/jetstream/content/arrival.go", `!keepPast && from < run.To {`,
		`!keepPast && from < run.To && !planted.Is("last-arrivals-assumed") {`},
	{"actors/jetstream/record.go", `if m.fromKafka {`, `if m.fromKafka && !planted.Is("kafka-header-unescaped") {`},
	{"actors/jetstream/record.go", `if a.ProducerID == b.ProducerID() &&`,
		`if !planted.Is("stream-shows-aborted") && a.ProducerID == b.ProducerID() &&`},
	{"actors/jetstream/follow.go", `max(x.next(), b.HighWatermark) < x.follow.start:`,
		`max(x.next(), b.HighWatermark) < x.follow.start, planted.Is("stream-awaits-transaction") && x.lacksEarlierRecords():`},
	{"actors/jetstream/publish.go", `if s.awaitsTransaction(c) {`, `if s.awaitsTransaction(c) && !planted.Is("requests-await-transaction") {`},
	{"actors/jetstream/publishing/cut.go", `|| v.Incomplete {`, `|| v.Incomplete && !planted.Is("publish-ignores-held-records") {`},
	{"actors/jetstream/read_barrier.go", `if len(r.leadership.Replicas) < 2 {`,
		`if len(r.leadership.Replicas) < 2 || planted.Is("stream-read-unconfirmed") {`},
	{"actors/jetstream/consumer/parts.go", `if u.delayed {`, `if u.delayed && !planted.Is("nak-delay-forgotten") {`},
}
