package format

// Union is a Message that may leave the choice of a named type to its payloads, as an Avro union
// does.
type Union interface {
	// BranchName is Name for one payload. It is empty if the payload chooses no named type.
	BranchName(payload []byte) string
}
