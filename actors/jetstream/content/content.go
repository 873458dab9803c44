package content

import (
	"strconv"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/persistence/index"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Content is what a stream has.
type Content struct {
	*index.Index
	Config server.StreamConfig
	// FeaturesAt returns the features with which a message was stored; nil: those of Config.
	FeaturesAt func(sequence uint64) config.Features
	// LogStart is the highest log start that the content has followed. It lacks the records before.
	LogStart int64
	// leading is set by Lead.
	leading bool

	// idRuns divide the duplicate window, from its oldest message id on. The index has the ids.
	idRuns []idRun
	// IDsFrom is saved with the index. No record before it has an id in the duplicate window.
	IDsFrom uint64
	// LastID is the message id of the last message; empty if it had none.
	LastID string
	// lastIDTime is the time of the last message that had one, in milliseconds.
	lastIDTime int64

	// kafkaRuns are the last messages that Kafka's clients wrote, in order. lastFromKafka is set if
	// the last one of all is among them.
	kafkaRuns     []kafkaRun
	lastFromKafka bool

	ages
	schedules schedules
	notes     noteMemory
	// Copied has the last sequence that was copied from each source, and CopiedFrom which of the
	// streams with the source's name had it; empty: that is not known.
	Copied     map[string]uint64
	CopiedFrom map[string]string
}

// Record is a record of the log as a message.
type Record struct {
	Sequence uint64
	Subject  string
	Size     int
	Time     int64 // milliseconds
	Headers  []record.Header
	// FromKafka is set if a Kafka client has written it.
	FromKafka bool
	// Unwanted is set if the message is about to be removed. It then needs no room.
	Unwanted bool
}

// New returns an empty content. first is the lowest sequence that may follow.
func New(c server.StreamConfig, first uint64, files index.Files) *Content {
	files.History = historyOf(&c)
	return &Content{Index: index.New(first, files), Config: c, schedules: newSchedules(),
		ages:   ages{lasting: index.SequenceSet{}, markers: index.SequenceSet{}},
		Copied: map[string]uint64{}, CopiedFrom: map[string]string{}}
}

// Apply adds a record, and removes what it replaces or what exceeds the limits. The messages
// that a rollup of the whole stream removes go to rolledUp instead of the result.
func (c *Content) Apply(r *Record, rolledUp Sink) (added index.Message, removed []index.Message) {
	collect := func(m index.Message) { removed = append(removed, m) }
	c.LastID = ""
	c.noteOrigin(r)
	features := c.featuresAt(r.Sequence)
	rollup := ""
	note := index.Note{}
	if len(r.Headers) > 0 {
		c.Remember(r)
		c.sweepNotes()
		note = c.noteOf(r, features.TTL)
		if features.Rollup { // copies and records of Kafka's clients were not checked
			rollup = Rollup(r.Headers)
		}
		if text, ok := Get(r.Headers, server.JSStreamSource); ok && features.Sources {
			c.rememberCopy(text)
		}
	}
	switch rollup {
	case server.JSMsgRollupAll:
		c.RemoveMatching(nil, 0, 0, rolledUp)
	case server.JSMsgRollupSubject:
		c.RemoveMatching([]string{r.Subject}, 0, 0, collect)
	}
	added = c.Index.Add(r.Sequence, r.Subject, r.Size, r.Time, note)
	c.notes.messagesIfKept++
	c.addNote(r.Sequence, note)
	if features.Schedules {
		c.removeOne(c.applySchedule(r), collect)
	}
	c.limitSubject(added.Subject, collect)
	if r.Unwanted || c.refusesWhenFull() {
		return added, removed
	}
	c.limitTotals(collect)
	return added, removed
}

// rememberCopy reads the header of a message that was copied from another stream: the stream, the
// sequence, the filter, the destination, the subject, and perhaps an id of the stream.
func (c *Content) rememberCopy(header string) {
	f := strings.Split(header, " ")
	if len(f) < 4 {
		return
	}
	if sequence, err := strconv.ParseUint(f[1], 10, 64); err == nil {
		source := f[0] + " " + f[2] + " " + f[3]
		c.Copied[source] = sequence
		c.CopiedFrom[source] = strings.Join(f[min(5, len(f)):], " ")
	}
}

// Sink gets each message that is removed, and must not use the content. A list of them would not
// do: retention or a purge may remove a hundred million at once.
type Sink func(index.Message)

// Discard is the Sink of a replica that reports no removals.
func Discard(index.Message) {}

func (c *Content) removeOne(sequence uint64, to Sink) {
	if m, ok := c.Remove(sequence); ok {
		to(m)
	}
}

// RemoveMatching removes the messages whose subject matches one of the filters: those below the
// sequence before, or all with 0, but not the last keep of each filter's messages.
func (c *Content) RemoveMatching(filters []string, before, keep uint64, to Sink) {
	if len(filters) == 0 && before == 0 && keep == 0 {
		c.RemoveAll(to)
		return
	}
	left := uint64(0)
	if keep > 0 {
		left = c.Count(0, filters)
	}
	for at, selected := uint64(0), c.Select(filters); ; {
		m, ok := selected.Next(at)
		if !ok || before > 0 && m.Sequence >= before || keep > 0 && left <= keep {
			return
		}
		c.removeOne(m.Sequence, to)
		at = m.Sequence + 1
		left--
	}
}
