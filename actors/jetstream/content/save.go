package content

import (
	"cmp"
	"io"
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/troupe-broker/troupe/persistence/index"
)

// extra is what is saved with the index.
type extra struct {
	Schedules  savedSchedules
	Copied     map[string]uint64
	CopiedFrom map[string]string
	// LastID is the message id of the last message, and LastIDTime the time of the last one that had
	// an id.
	LastID     string
	LastIDTime int64
	KafkaRuns  []kafkaRun
	LogStart   int64
	IDsFrom    uint64
}

type savedSchedule struct {
	Sequence uint64
	Due      time.Time
}

// savedSchedules is encoded like a map from subjects to savedSchedule, without building one.
type savedSchedules struct {
	from scheduleTree
	into *schedules
}

// EncodeMsgpack implements msgpack.CustomEncoder.
func (all *savedSchedules) EncodeMsgpack(e *msgpack.Encoder) error {
	var saved savedSchedule
	err := e.EncodeMapLen(all.from.Len())
	all.from.Scan(func(s *schedule) bool {
		saved = savedSchedule{s.sequence, time.UnixMilli(s.due)}
		err = cmp.Or(err, e.EncodeString(s.subject), e.Encode(&saved))
		return err == nil
	})
	return err
}

// DecodeMsgpack implements msgpack.CustomDecoder.
func (all *savedSchedules) DecodeMsgpack(d *msgpack.Decoder) error {
	count, err := d.DecodeMapLen()
	for i := 0; i < count && err == nil; i++ {
		var subject string
		var saved savedSchedule
		err = d.DecodeMulti(&subject, &saved)
		all.into.set(subject, saved.Sequence, saved.Due)
	}
	return err
}

// Save returns what is to be written to files. The schedules are encoded when that runs.
func (c *Content) Save(o index.SaveOptions) *index.Saving {
	e := &extra{Schedules: savedSchedules{from: c.schedules.frozen()}, Copied: maps.Clone(c.Copied),
		CopiedFrom: maps.Clone(c.CopiedFrom), LastID: c.LastID, LastIDTime: c.lastIDTime,
		KafkaRuns: slices.Clone(c.kafkaRuns), LogStart: c.LogStart, IDsFrom: c.IDsFrom}
	o.Extra = func(w io.Writer) error { return msgpack.NewEncoder(w).Encode(e) }
	return c.Index.Save(o)
}

// Open returns the content that was saved. The records after it are to be applied. It does not have
// the message ids of the duplicate window, whose records are to be remembered. It is nil if there
// is none that fits the log; err is then the reason, if there were files.
func Open(config server.StreamConfig, files index.Files, o index.OpenOptions) (*Content, error) {
	c := New(config, 1, files)
	o.Note = c.addNote
	files.History = historyOf(&config)
	x, saved, err := index.Open(files, o)
	if x == nil || err != nil {
		return nil, err
	}
	c.Index = x
	e := extra{Schedules: savedSchedules{into: &c.schedules}}
	if err := msgpack.Unmarshal(saved, &e); err != nil {
		return nil, err
	}
	messages, _ := c.Totals()
	// The messages of saved schedules may be gone.
	c.notes.messagesIfKept = messages + uint64(len(c.schedules.bySubject))
	maps.Copy(c.Copied, e.Copied)
	maps.Copy(c.CopiedFrom, e.CopiedFrom)
	c.LastID = e.LastID
	c.lastIDTime = e.LastIDTime
	c.kafkaRuns = e.KafkaRuns
	c.LogStart = e.LogStart
	c.IDsFrom = e.IDsFrom
	c.SetConfig(config, Discard) // it may have changed since the save
	return c, nil
}

// WindowStart returns a sequence before which no id is in the duplicate window. Removed messages
// have no time, so it follows the last message that is older.
func (c *Content) WindowStart(now time.Time) uint64 {
	if !c.HasIDs(now) {
		return c.NextSequence()
	}
	first := c.AtTime(now.Add(-c.Config.Duplicates).UnixMilli())
	return max(c.IDsFrom, uint64(sort.Search(int(first), func(from int) bool {
		for range c.Sequences(uint64(from), first) {
			return false
		}
		return true
	})))
}

// HasIDs reports whether the duplicate window had message ids when the content was saved.
func (c *Content) HasIDs(now time.Time) bool {
	return c.lastIDTime >= now.Add(-c.Config.Duplicates).UnixMilli()
}
