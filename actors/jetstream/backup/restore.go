package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
)

// gapMax is how many offsets there may be between two messages.
const gapMax = 1 << 40

var errStalled = errors.New("the client has sent nothing for too long")

// Consumer is a consumer in a backup.
type Consumer struct {
	Config *server.ConsumerConfig `json:"config"`
	State  *server.ConsumerState  `json:"state"`
}

// RestoreOptions describe the log into which a backup is restored.
type RestoreOptions struct {
	// Record returns the record for a message; ok is false if no key stands for its subject.
	Record func(*Entry) (key, value []byte, headers []record.Header, ok bool)
	// BatchBytes is the size after which a batch is appended.
	BatchBytes int
	// WindowBytes is how much may be on its way to the log before the next chunk is answered.
	WindowBytes int
	// SkipMax is how many offsets a batch may leave out.
	SkipMax uint64
}

// Restore turns the chunks of a backup into batches for an empty log. Each message keeps its
// sequence.
type Restore struct {
	options RestoreOptions
	// reader is nil if no client sends the backup.
	reader *Reader
	// state is the first entry of the backup; nil: it has not arrived.
	state     *State
	consumers []Consumer

	builder *record.Builder
	// next is the sequence after the last one that is in the builder or before, and appended the same
	// for what was sent to the partition.
	next, appended uint64
	// inflightBytes is the size of the batches that the partition has not answered for.
	inflightBytes int

	// replies are those of chunks that are not answered yet.
	replies []string
	bytes   int64
	// read is set when the backup's end was read, and ended when the client has sent everything.
	read, ended bool
	// finishing is set once Finish was returned.
	finishing bool
	started   time.Time
	// due is when the client is given up.
	due time.Time
}

// RestoreEffects are what the stream does for a restore, in the order of the fields.
type RestoreEffects struct {
	// Appends go to the partition. Appended takes the answer to each.
	Appends []Append
	// Replies get an empty message, which asks for the next chunk.
	Replies []string
	// Err ends the restore: the topic is deleted.
	Err error
	// Finish is set once, when the log and the index have all messages.
	Finish bool
}

// Append is a batch for the log.
type Append struct {
	Batch record.Batch
	Inflight
}

// Inflight is what Appended needs to know of a batch.
type Inflight struct {
	// base is the offset that the batch must get.
	base  int64
	bytes int
}

// NewRestore returns the restore of a client that begins to send its backup.
func NewRestore(o RestoreOptions, now time.Time) *Restore {
	return &Restore{options: o, reader: NewReader(), builder: record.NewBuilder(0), next: 1, appended: 1,
		started: now, due: now.Add(clientTimeout)}
}

// AwaitRestore returns a restore without a client, as a new leader finds it. It fails in time.
func AwaitRestore(now time.Time) *Restore { return &Restore{due: now.Add(clientTimeout)} }

// Started returns when the client has begun.
func (r *Restore) Started() time.Time { return r.started }

// Bytes returns how much the client has sent.
func (r *Restore) Bytes() int64 { return r.bytes }

// History returns State.History, once the restore has read that.
func (r *Restore) History() string { return r.state.History }

// Consumers returns the consumers that were read.
func (r *Restore) Consumers() []Consumer { return r.consumers }

// Unanswered returns the replies of the chunks that get the result of the restore.
func (r *Restore) Unanswered() []string { return r.replies }

// Chunk takes the next part of the backup. An empty one is the last. indexed is as for Advance.
func (r *Restore) Chunk(data []byte, reply string, indexed uint64, now time.Time) RestoreEffects {
	if r.reader == nil || r.ended || reply == "" {
		return RestoreEffects{}
	}
	r.due = now.Add(clientTimeout)
	r.replies = append(r.replies, reply)
	r.ended = len(data) == 0
	r.bytes += int64(len(data))
	r.reader.Write(data)
	return r.Advance(indexed, now)
}

// Appended takes the partition's answer to a batch; nil: there was none. indexed is as for Advance.
func (r *Restore) Appended(b Inflight, m *message.Appended, indexed uint64, now time.Time) RestoreEffects {
	r.inflightBytes -= b.bytes
	switch {
	case m == nil:
		return RestoreEffects{Err: errors.New("the partition did not answer")}
	case m.Code != message.OK:
		return RestoreEffects{Err: errors.New(m.Message)}
	case m.BaseOffset != b.base:
		return RestoreEffects{Err: errors.New("somebody else has written to the topic")}
	}
	return r.Advance(indexed, now)
}

// Advance appends what has arrived, and answers the client if there is room for more. indexed is
// the next sequence of the stream's index.
func (r *Restore) Advance(indexed uint64, now time.Time) (out RestoreEffects) {
	switch {
	case r.finishing:
		return out
	case !r.ended && r.inflightBytes == 0 && now.After(r.due):
		return RestoreEffects{Err: errStalled}
	case r.reader == nil:
		return out
	}
	starved, err := r.readEntries(&out)
	switch {
	case err != nil:
		out.Err = err
	case !r.ended && r.inflightBytes < r.options.WindowBytes:
		out.Replies = r.replies
		r.replies = nil
	case r.ended && starved:
		out.Err = errors.New("the backup has no end")
	case r.ended && r.read && r.inflightBytes == 0 && indexed >= r.next:
		r.finishing = true
		out.Finish = true
	}
	return out
}

// readEntries reads until the window is full. starved is set if it needs more of the backup.
func (r *Restore) readEntries(out *RestoreEffects) (starved bool, err error) {
	for !starved && !r.read && r.inflightBytes < r.options.WindowBytes {
		e, err := r.reader.Next()
		starved = e == nil
		if e != nil && err == nil {
			err = r.addEntry(e, out)
		}
		if err != nil {
			return false, err
		}
	}
	if starved || r.read {
		err = r.appendBatch(out)
	}
	return starved, err
}

func (r *Restore) addEntry(e *Entry, out *RestoreEffects) error {
	switch {
	case r.state == nil:
		if e.Name != StateName {
			return errors.New("the backup has no state")
		}
		return json.Unmarshal(e.Data, &r.state)
	case e.IsEnd():
		r.read = true
		return r.skipTo(r.state.LastSeq+1, out)
	case e.Sequence == 0:
		return r.addConsumer(e)
	case e.Sequence < r.next:
		return fmt.Errorf("message %d is not in order", e.Sequence)
	}
	key, value, headers, ok := r.options.Record(e)
	if !ok {
		return fmt.Errorf("message %d has the subject %q, which no record key stands for", e.Sequence, e.Name)
	}
	if err := r.skipTo(e.Sequence, out); err != nil {
		return err
	}
	r.builder.Add(e.Time/1e6, key, value, headers...)
	r.next = e.Sequence + 1
	if r.builder.Bytes() > r.options.BatchBytes {
		return r.appendBatch(out)
	}
	return nil
}

func (r *Restore) addConsumer(e *Entry) error {
	if !strings.HasPrefix(e.Name, ConsumerPrefix) {
		return fmt.Errorf("the backup has an unknown entry %q", e.Name)
	}
	var k Consumer
	if err := json.Unmarshal(e.Data, &k); err != nil {
		return err
	}
	if k.Config == nil || k.State == nil {
		return errors.New("a consumer has no configuration or no state")
	}
	r.consumers = append(r.consumers, k)
	return nil
}

// skipTo leaves out the sequences before one.
func (r *Restore) skipTo(sequence uint64, out *RestoreEffects) error {
	if sequence > r.next+gapMax {
		return fmt.Errorf("sequence %d is too far after %d", sequence, r.next)
	}
	for r.next < sequence {
		n := min(sequence-r.next, r.options.SkipMax)
		if r.next+n-r.appended > r.options.SkipMax {
			if err := r.appendBatch(out); err != nil {
				return err
			}
		}
		r.builder.Skip(int32(n))
		r.next += n
	}
	return nil
}

// appendBatch hands the messages in the builder to the partition.
func (r *Restore) appendBatch(out *RestoreEffects) error {
	if r.next == r.appended {
		return nil
	}
	b, err := r.builder.Build(nil)
	if err != nil {
		return err
	}
	out.Appends = append(out.Appends, Append{b, Inflight{base: int64(r.appended) - 1, bytes: len(b)}})
	r.inflightBytes += len(b)
	r.appended = r.next
	r.builder.Reset(0)
	return nil
}
