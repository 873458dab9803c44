package jetstream

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/backup"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
)

// restore is a backup from which this stream is made. Until it is complete, the stream has no
// subjects, and copies and publishes nothing. If the client or the leader fails before that, the
// topic is deleted.
type restore struct {
	id     string // empty: an earlier leader has begun it
	config server.StreamConfig
	reader *backup.Reader
	// state is the first entry of the backup; nil: it has not arrived.
	state     *server.StreamState
	consumers []consumerBackup
	subjects  *config.RestoredSubjects

	builder *record.Builder
	// next is the sequence after the last one that is in the builder or before, and appended the same
	// for what was sent to the partition.
	next, appended uint64
	inflight       []restoredBatch
	inflightBytes  int

	// replies are those of chunks that are not answered yet.
	replies []string
	bytes   int64
	// read is set when the backup's end was read, and ended when the client has sent everything.
	read, ended bool
	// finishing is set while the consumers and the configuration are stored.
	finishing bool
	started   time.Time
	// due is when the client is given up.
	due time.Time
}

// restoredBatch is a batch on its way to the log, with the offset that it must get.
type restoredBatch struct {
	request stage.RequestID
	base    int64
	bytes   int
}

const (
	// restoreWindow is how much may be on its way to the log before the next chunk is answered.
	restoreWindow = 8 << 20
	// skipMax is how many offsets a batch may leave out at once, and gapMax how many there may be
	// between two messages.
	skipMax = 1 << 30
	gapMax  = 1 << 40
)

var errRestoreStalled = errors.New("the client has sent nothing for too long")

// watchRestore begins to wait for the client that restores this stream.
func (s *Stream) watchRestore(c stage.Context) {
	if s.definition.Restoring {
		s.transfers.restore = &restore{due: c.Now().Add(transferTimeout)}
		s.watchTransfers(c)
	}
}

// startRestore answers the request that has created the stream.
func (s *Stream) startRestore(c stage.Context, q *apiRequest) {
	const responseType = server.JSApiStreamRestoreResponseType
	var ask server.JSApiStreamRestoreRequest
	err := q.decode(&ask)
	if err == nil {
		err = config.CheckStream(&ask.Config, finder(c))
	}
	if err == nil && (s.transfers.restore == nil || s.transfers.restore.bytes > 0) {
		err = server.NewJSStreamNameExistRestoreFailedError()
	}
	if err != nil {
		q.respond(c, failed(responseType, err))
		return
	}
	s.transfers.restore = &restore{id: randomName(c, 22), config: ask.Config, reader: backup.NewReader(), builder: record.NewBuilder(0), next: 1, appended: 1,
		subjects: config.NewRestoredSubjects(&ask.Config), started: c.Now(), due: c.Now().Add(transferTimeout)}
	q.respond(c, &server.JSApiStreamRestoreResponse{ApiResponse: server.ApiResponse{Type: responseType}, DeliverSubject: "$JS.SNAPSHOT.RESTORE." + s.name + "." + s.transfers.restore.id})
	advise(c, server.JSAdvisoryStreamRestoreCreatePre+"."+s.name, server.JSRestoreCreateAdvisoryType, func(e server.TypedEvent) any {
		return server.JSRestoreCreateAdvisory{TypedEvent: e, Stream: s.name}
	})
}

// restoreChunk takes the next part of a backup. An empty one is the last.
func (s *Stream) restoreChunk(c stage.Context, id string, m *message.NATSMessage) {
	r := s.transfers.restore
	if r == nil || r.id != id || r.ended || m.Reply == "" {
		return
	}
	r.due = c.Now().Add(transferTimeout)
	r.replies = append(r.replies, m.Reply)
	r.ended = len(m.Data) == 0
	r.bytes += int64(len(m.Data))
	r.reader.Write(m.Data)
	s.continueRestore(c)
}

// continueRestore writes what has arrived, and answers the client if there is room for more.
func (s *Stream) continueRestore(c stage.Context) {
	r := s.transfers.restore
	switch {
	case r.finishing:
		return
	case !r.ended && len(r.inflight) == 0 && c.Now().After(r.due):
		s.failRestore(c, errRestoreStalled)
		return
	case r.id == "":
		return
	}
	waits := false // for more of the backup
	for !waits && !r.read && r.inflightBytes < restoreWindow {
		e, err := r.reader.Next()
		waits = e == nil
		if e != nil && err == nil {
			err = s.restoreEntry(c, r, e)
		}
		if err != nil {
			s.failRestore(c, err)
			return
		}
	}
	if waits || r.read {
		s.appendRestored(c, r)
	}
	switch {
	case !r.ended && r.inflightBytes < restoreWindow:
		for _, reply := range r.replies {
			s.send(message.NATSMessage{Subject: reply})
		}
		r.replies = nil
	case r.ended && waits && !r.read:
		s.failRestore(c, errors.New("the backup has no end"))
	case r.ended && r.read && len(r.inflight) == 0 && s.content.NextSequence() >= r.next:
		s.finishRestore(c, r)
	}
}

// restoreEntry takes over an entry of the backup.
func (s *Stream) restoreEntry(c stage.Context, r *restore, e *backup.Entry) (err error) {
	switch {
	case r.state == nil:
		if e.Name != backup.StateName {
			return errors.New("the backup has no state")
		}
		return json.Unmarshal(e.Data, &r.state)
	case e.IsEnd():
		r.read = true
		return s.skipRestored(c, r, r.state.LastSeq+1)
	case e.Sequence == 0:
		if !strings.HasPrefix(e.Name, backup.ConsumerPrefix) {
			return fmt.Errorf("the backup has an unknown entry %q", e.Name)
		}
		k, err := decodeConsumer(e.Data)
		r.consumers = append(r.consumers, k)
		return err
	case e.Sequence < r.next:
		return fmt.Errorf("message %d is not in order", e.Sequence)
	}
	key, ok := s.definition.Prefix.Key(e.Name)
	if !ok {
		return fmt.Errorf("message %d has the subject %q, which no record key stands for", e.Sequence, e.Name)
	}
	if err := s.skipRestored(c, r, e.Sequence); err != nil {
		return err
	}
	r.subjects.Add(e.Name)
	m := Record{Subject: e.Name, Headers: content.ParseHeader(e.Header), Data: e.Data}
	value := m.value()
	if last := len(m.Headers) - 1; len(value) == 0 && last >= 0 && string(m.Headers[last].Key) == nullHeader {
		value = nil
		m.Headers = m.Headers[:last]
	}
	r.builder.Add(e.Time/1e6, key, value, m.Headers...)
	r.next = e.Sequence + 1
	if r.builder.Bytes() > publishBytes {
		s.appendRestored(c, r)
	}
	return nil
}

// skipRestored leaves out the sequences before one.
func (s *Stream) skipRestored(c stage.Context, r *restore, to uint64) error {
	if to > r.next+gapMax {
		return fmt.Errorf("sequence %d is too far after %d", to, r.next)
	}
	for r.next < to {
		n := min(to-r.next, skipMax)
		if r.next+n-r.appended > skipMax {
			s.appendRestored(c, r)
		}
		r.builder.Skip(int32(n))
		r.next += n
	}
	return nil
}

// appendRestored sends the messages in the builder to the partition.
func (s *Stream) appendRestored(c stage.Context, r *restore) {
	if r.next == r.appended {
		return
	}
	b, err := r.builder.Build(nil)
	if err != nil {
		c.Fail(err)
	}
	request := s.appendBatch(c, b)
	r.inflight = append(r.inflight, restoredBatch{request, int64(r.appended) - 1, len(b)})
	r.inflightBytes += len(b)
	r.appended = r.next
	r.builder.Reset(0)
}

// restored takes the partition's answer to a batch of a backup, and reports whether it was one. m
// is nil if there was no answer.
func (s *Stream) restored(c stage.Context, m *message.Appended) bool {
	r := s.transfers.restore
	if r == nil {
		return false
	}
	i := slices.IndexFunc(r.inflight, func(b restoredBatch) bool { return b.request == c.Answers() })
	if i < 0 {
		return false
	}
	b := r.inflight[i]
	r.inflight = slices.Delete(r.inflight, i, i+1)
	r.inflightBytes -= b.bytes
	switch {
	case m == nil:
		s.failRestore(c, errors.New("the partition did not answer"))
	case m.Code != message.OK:
		s.failRestore(c, errors.New(m.Message))
	case m.BaseOffset != b.base:
		s.failRestore(c, errors.New("somebody else has written to the topic"))
	default:
		s.continueRestore(c)
	}
	return true
}

// finishRestore stores the consumers and then the configuration with which the stream is complete.
func (s *Stream) finishRestore(c stage.Context, r *restore) {
	r.finishing = true
	var names []string
	for _, b := range r.consumers {
		k, err := consumer.FromState(s.name, *b.Config, b.State, c.Now(), s.content.Index)
		if err != nil {
			s.failRestore(c, err)
			return
		}
		s.addConsumer(k)
		names = append(names, consumerValue+k.Name, progressValue+k.Name)
	}
	next := s.definition
	next.Restoring = false
	next.Stream = r.config
	var history []message.ConfigOp
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	if more := r.subjects.History(); more != "" && img != nil && img.Level() >= message.SettingLevel(setting.NATSHistory) {
		history = []message.ConfigOp{{Name: setting.NATSHistory, Op: int8(setting.Append), Value: &more}}
	}
	s.save(c, func(c stage.Context) {
		s.changeDefinition(c, next, func(c stage.Context, problem error) {
			if problem != nil {
				s.failRestore(c, problem)
				return
			}
			s.transfers.restore = nil
			s.answerRestore(c, r, nil)
		}, history...)
	}, names...)
}

// answerRestore answers the last chunk, and reports the end of the restore.
func (s *Stream) answerRestore(c stage.Context, r *restore, problem error) {
	a := &server.JSApiStreamCreateResponse{ApiResponse: server.ApiResponse{Type: server.JSApiStreamCreateResponseType}}
	if problem != nil {
		a.Error = server.NewJSStreamRestoreError(problem)
	} else {
		a.StreamInfo = s.streamInfo(c)
	}
	for _, reply := range r.replies {
		s.answer(c, reply, a)
	}
	advise(c, server.JSAdvisoryStreamRestoreCompletePre+"."+s.name, server.JSRestoreCompleteAdvisoryType, func(e server.TypedEvent) any {
		return server.JSRestoreCompleteAdvisory{TypedEvent: e, Stream: s.name, Start: r.started.UTC(), End: e.Time, Bytes: r.bytes}
	})
}

// failRestore gives up a restore, and deletes the topic. That is tried again until it succeeds.
func (s *Stream) failRestore(c stage.Context, problem error) {
	c.Log().Warn("stream: a restore has failed, the topic is deleted", "stream", s.name, "err", problem)
	s.answerRestore(c, s.transfers.restore, problem)
	s.transfers.restore = &restore{due: c.Now().Add(transferTimeout)}
	s.ask(c, message.ControllerAt(c.Self().Node), &message.DeleteTopics{Topics: []message.TopicRef{{ID: s.id.Topic}}}, func(stage.Context, any) {})
}
