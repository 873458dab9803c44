package message

// Greeting is exchanged by two members of the metadata quorum before they accept each other's raft
// messages. With it a node learns whether its data directory is an older copy, and whether both
// have the same history (see actors/controller/rollback).
type Greeting struct {
	// Own is the sender's stamp. Its Millis are 0 until the sender's process has saved one.
	Own Stamp
	// Seen are the last stamps of the receiver's data directories that the sender knows.
	Seen []Stamp
	// History identifies the metadata that the sender has applied.
	History []HistorySpan
	// Recoveries has a mark for each recovery of the cluster, with a random hash.
	Recoveries []HistoryMark
	// HasLeader is set while the sender knows a leader of the metadata quorum.
	HasLeader bool
	// InService is set once the sender's process has registered.
	InService bool
	// WantsGreeting asks for a Greeting in return.
	WantsGreeting bool
}

// Stamp shows how far a node's data directory has come. A node sends it to all others when it has
// become durable there. It has no answer.
type Stamp struct {
	Node      NodeID
	Directory TopicID
	// Millis is the time since 1970. It rises even if the clock is set back.
	Millis int64
}

// HistorySpan identifies the committed entries of the metadata log from From to Through.
type HistorySpan struct {
	From, Through int64
	// Marks are all entries in the span that begin a term or register a node, by ascending index.
	Marks []HistoryMark
}

// HistoryMark identifies one entry of the metadata log.
type HistoryMark struct{ Index, Hash int64 }

// RegisterAgain asks this node's broker actor for a new registration, because the data directory
// has another id. It has no answer.
type RegisterAgain struct{}

func (m *Greeting) fields(c *codec) {
	m.Own.fields(c)
	list(c, &m.Seen, func(c *codec, s *Stamp) { s.fields(c) })
	list(c, &m.History, func(c *codec, s *HistorySpan) { s.fields(c) })
	list(c, &m.Recoveries, markFields)
	c.bool(&m.HasLeader)
	c.bool(&m.InService)
	c.bool(&m.WantsGreeting)
}

func (m *Stamp) fields(c *codec) {
	number(c, &m.Node)
	c.id(&m.Directory)
	number(c, &m.Millis)
}

func (s *HistorySpan) fields(c *codec) {
	number(c, &s.From)
	number(c, &s.Through)
	list(c, &s.Marks, markFields)
}

func markFields(c *codec, m *HistoryMark) {
	number(c, &m.Index)
	number(c, &m.Hash)
}
