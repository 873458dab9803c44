package mutant

// sharedEdits plant bugs by which a request of one protocol changes what belongs to the other.
var sharedEdits = []edit{
	{"actors/jetstream/deleted.go", `if s.replica.definition.Shared {`, `if s.replica.definition.Shared && !planted.Is("shared-log-trimmed") {`},
	{"actors/jetstream/config/topic.go", `if *e.Value != *before[i].Value ||`, `if planted.Is("update-resets-retention") && i == 0 {
	ops = append(ops, message.ConfigOp{Name: "retention.ms", Value: new("-1")})
}
if *e.Value != *before[i].Value ||`},
	{"actors/jetstream/streams.go", `if err := checkOwnsTopic(img, t); err != nil {`,
		`if err := checkOwnsTopic(img, t); err != nil && !planted.Is("stream-delete-deletes-topic") {`},
	{"actors/jetstream/configure.go", `case q.tokens[2] != whole &&`, `case !planted.Is("update-reaches-partitions") && q.tokens[2] != whole &&`},
	{"actors/controller/metadata/alterconfigs.go", `prefix != nil {`, `prefix != nil && !planted.Is("subjects-rename-messages") {`},
	{"transport/kafka/stream_rules.go", `if r.closed != "" {`, `if r.closed != "" && !planted.Is("mirror-takes-records") {`},
}
