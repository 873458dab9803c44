package jetstream

import (
	"errors"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/backup"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/jetstream/publishing"
	"github.com/troupe-broker/troupe/actors/jetstream/saving"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/record"
)

// restore is a backup from which this stream is made. Until it is complete, the stream has no
// subjects, and copies and publishes nothing. If the client or the leader fails before that, the
// topic is deleted.
type restore struct {
	*backup.Restore
	id       string // empty: it has no client
	config   server.StreamConfig
	subjects *config.RestoredSubjects
	// inflight are the batches on their way to the log.
	inflight map[stage.RequestID]backup.Inflight
}

// restoreWindow is how much may be on its way to the log before the next chunk is answered.
const restoreWindow = 8 << 20

// watchRestore begins to wait for the client that restores this stream.
func (t *transfers) watchRestore(c stage.Context) {
	if t.replica.definition.Restoring {
		t.restore = &restore{Restore: backup.AwaitRestore(c.Now())}
		t.watch(c)
	}
}

// startRestore answers the request that has created the stream.
func (t *transfers) startRestore(c stage.Context, q *apiRequest, ask *server.JSApiStreamRestoreRequest) (any, *server.ApiError) {
	if err := config.CheckStream(&ask.Config, finder(c)); err != nil {
		return nil, err
	}
	if t.restore == nil || t.restore.Bytes() > 0 {
		return nil, server.NewJSStreamNameExistRestoreFailedError()
	}
	r := &restore{id: randomName(c, 22), config: ask.Config, subjects: config.NewRestoredSubjects(&ask.Config),
		inflight: map[stage.RequestID]backup.Inflight{}}
	o := backup.RestoreOptions{BatchBytes: publishing.BatchBytes, WindowBytes: restoreWindow, SkipMax: publishing.SkipMax}
	o.Record = func(e *backup.Entry) (key, value []byte, headers []record.Header, ok bool) {
		r.subjects.Add(e.Name)
		key, ok = t.replica.definition.Prefix.Key(e.Name)
		value, headers = restoredValue(e)
		return key, value, headers, ok
	}
	r.Restore = backup.NewRestore(o, c.Now())
	t.restore = r
	q.respond(c, &server.JSApiStreamRestoreResponse{ApiResponse: q.header(), DeliverSubject: "$JS.SNAPSHOT.RESTORE." + t.replica.name + "." + r.id})
	advise(c, server.JSAdvisoryStreamRestoreCreatePre+"."+t.replica.name, server.JSRestoreCreateAdvisoryType, func(e server.TypedEvent) any {
		return server.JSRestoreCreateAdvisory{TypedEvent: e, Stream: t.replica.name}
	})
	return nil, nil
}

// restoredValue returns the value and the headers of the record for a message of a backup.
func restoredValue(e *backup.Entry) ([]byte, []record.Header) {
	m := Record{Headers: content.ParseHeader(e.Header), Data: e.Data}
	if last := len(m.Headers) - 1; len(e.Data) == 0 && last >= 0 && string(m.Headers[last].Key) == nullHeader {
		return nil, m.Headers[:last]
	}
	return m.value(), m.Headers
}

// applyRestore carries out what the restore has decided.
func (t *transfers) applyRestore(c stage.Context, out backup.RestoreEffects) (complete bool) {
	if prefix := t.replica.leadership.Config.FullBudget; prefix != "" && len(out.Appends) > 0 {
		out = backup.RestoreEffects{Replies: out.Replies, Err: errors.New(protocol.FullBudgetReason(prefix))}
	}
	for _, a := range out.Appends {
		t.restore.inflight[t.replica.appendBatch(c, a.Batch)] = a.Inflight
	}
	for _, reply := range out.Replies {
		t.outbox.send(message.NATSMessage{Subject: reply})
	}
	if out.Err != nil {
		t.failRestore(c, out.Err)
	}
	return out.Err == nil && out.Finish
}

// appended takes the partition's answer to a batch; ok is false if that is not one of a backup. m
// is nil if there was no answer.
func (t *transfers) appended(c stage.Context, m *message.Appended) (ok, complete bool) {
	if t.restore == nil {
		return false, false
	}
	b, ok := t.restore.inflight[c.Answers()]
	delete(t.restore.inflight, c.Answers())
	return ok, ok && t.applyRestore(c, t.restore.Appended(b, m, t.index.content.NextSequence(), c.Now()))
}

// restored passes the answer to a batch to the restore, and reports whether that has asked for it.
func (s *Stream) restored(c stage.Context, m *message.Appended) bool {
	ok, complete := s.transfers.appended(c, m)
	if complete {
		s.finishRestore(c)
	}
	return ok
}

// finishRestore stores the consumers and then the configuration with which the stream is complete.
func (s *Stream) finishRestore(c stage.Context) {
	r := s.transfers.restore
	var names []string
	for _, b := range r.Consumers() {
		k, err := consumer.FromState(s.replica.name, *b.Config, b.State, c.Now(), s.index.content.Index)
		if err != nil {
			s.transfers.failRestore(c, err)
			return
		}
		s.consumers.add(k)
		names = append(names, saving.Consumer(k.Name)...)
	}
	next := s.replica.definition
	next.Restoring = false
	next.Stream = r.config
	var history []message.ConfigOp
	if more := r.subjects.History(r.History()); more != "" {
		history = []message.ConfigOp{{Name: setting.NATSHistory, Op: int8(setting.Append), Value: &more}}
	}
	s.save(c, func(c stage.Context) {
		s.changeDefinition(c, next, func(c stage.Context, problem error) {
			if problem != nil {
				s.transfers.failRestore(c, problem)
				return
			}
			s.transfers.endRestore(c, r, s.streamInfo(c), nil)
		}, history...)
	}, names...)
}

// endRestore answers the last chunk, and reports the end of the restore.
func (t *transfers) endRestore(c stage.Context, r *restore, info *server.StreamInfo, err *server.ApiError) {
	t.restore = nil
	a := &server.JSApiStreamCreateResponse{ApiResponse: server.ApiResponse{Type: server.JSApiStreamCreateResponseType, Error: err}, StreamInfo: info}
	for _, reply := range r.Unanswered() {
		t.outbox.send(message.NATSMessage{Subject: reply, Data: encode(c, a), Answer: true})
	}
	advise(c, server.JSAdvisoryStreamRestoreCompletePre+"."+t.replica.name, server.JSRestoreCompleteAdvisoryType, func(e server.TypedEvent) any {
		return server.JSRestoreCompleteAdvisory{TypedEvent: e, Stream: t.replica.name, Start: r.Started().UTC(), End: e.Time, Bytes: r.Bytes()}
	})
}

// failRestore gives up a restore, and deletes the topic. That is tried again until it succeeds.
func (t *transfers) failRestore(c stage.Context, problem error) {
	c.Log().Warn("stream: a restore has failed, the topic is deleted", "stream", t.replica.name, "err", problem)
	t.endRestore(c, t.restore, nil, server.NewJSStreamRestoreError(problem))
	t.restore = &restore{Restore: backup.AwaitRestore(c.Now())}
	ask := &message.DeleteTopics{Topics: []message.TopicRef{{ID: t.replica.id.Topic}}, By: "a failed restore",
		Purge: message.PurgeOnRequest}
	t.asked.ask(c, message.ControllerAt(c.Self().Node), ask, func(stage.Context, any) {})
}
