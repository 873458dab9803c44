package jetstream

import (
	"encoding/json"
	"errors"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/lookup"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/index"
)

// apiRequest is a request of JetStream's API with the caller that waits for the response.
type apiRequest struct {
	caller stage.Caller
	// tokens are those of the subject after $JS.API.
	tokens []string
	data   []byte
	// responseType is the type of response that the client expects, also for an error.
	responseType string
	// directGet is set instead of all that for a direct get.
	directGet *message.NATSMessage
}

// encode returns a response or an advisory as JSON.
func encode(c stage.Context, v any) []byte {
	data, err := json.Marshal(v)
	if err != nil {
		c.Fail(err)
	}
	return data
}

// respond answers a request with JSON.
func (q *apiRequest) respond(c stage.Context, response any) {
	c.Answer(q.caller, &message.StreamResponse{Data: encode(c, response)})
}

// header returns the fields that all responses have.
func (q *apiRequest) header() server.ApiResponse { return server.ApiResponse{Type: q.responseType} }

// refuse answers a request with an error.
func (q *apiRequest) refuse(c stage.Context, err *server.ApiError) {
	q.respond(c, server.ApiResponse{Type: q.responseType, Error: err})
}

// decode reads the JSON of a request. A request without any leaves v as it is.
func decode(data []byte, v any) *server.ApiError {
	if len(data) == 0 {
		return nil
	}
	if err := json.Unmarshal(data, v); err != nil {
		return server.NewJSInvalidJSONError(err)
	}
	return nil
}

// request handles a request about this stream. It waits for the messages that were published before
// it, so that clients see all of their own.
func (s *Stream) request(c stage.Context, m *message.StreamRequest) {
	if !s.active {
		c.Answer(c.Caller(), &message.StreamResponse{Code: message.NotLeaderOrFollower})
		return
	}
	q := &apiRequest{caller: c.Caller(), tokens: tokensOf(m.Subject), data: m.Data}
	if s.publisher.Hold(q) {
		s.flush(c)
	} else {
		s.serve(c, q)
	}
	s.advance(c)
}

func (s *Stream) serveAll(c stage.Context, all []*apiRequest) {
	for _, q := range all {
		s.serve(c, q)
	}
}

// serve handles a request whose turn it is, once this node is known to lead.
func (s *Stream) serve(c stage.Context, q *apiRequest) {
	if s.mayRead(c) {
		s.serveConfirmed(c, q, !s.replica.maybeDeposed(c))
		return
	}
	bytes := len(q.data)
	if m := q.directGet; m != nil {
		bytes = len(m.Subject) + len(m.Reply) + len(m.Header) + len(m.Data)
	}
	isHeld := s.holdRead(c, bytes, func(c stage.Context, isLeader bool) { s.serveConfirmed(c, q, isLeader) })
	switch {
	case isHeld:
	case q.directGet != nil:
		s.refuseGet(q.directGet)
	default:
		s.serveConfirmed(c, q, false)
	}
}

// serveConfirmed handles a request if this node leads. Otherwise its sender asks again.
func (s *Stream) serveConfirmed(c stage.Context, q *apiRequest, isLeader bool) {
	if !isLeader || !s.active { // an earlier request may have caused a reset
		c.Answer(q.caller, &message.StreamResponse{Code: message.NotLeaderOrFollower})
		return
	}
	if q.directGet != nil {
		s.serveGet(c, q.directGet)
		return
	}
	r, ok := streamRequests[q.tokens[0]+"."+q.tokens[1]]
	if len(q.tokens) > 2 && !ok {
		r = streamRequests[q.tokens[0]+"."+q.tokens[1]+"."+q.tokens[2]]
	}
	if r.handle == nil || r.tokens != anyTokens && r.tokens != len(q.tokens) {
		q.refuse(c, server.NewJSBadRequestError())
		return
	}
	q.responseType = r.responseType
	response, err := r.handle(s, c, q)
	switch about, counts := response.(*consumerResponse); {
	case err != nil:
		q.refuse(c, err)
	case counts:
		s.respondAfterDeliveries(c, q, about)
	case response != nil:
		q.respond(c, response)
	}
}

// streamRequest is a kind of request about a stream.
type streamRequest struct {
	// tokens is how many tokens the subject has after $JS.API. With more it would be another subject
	// to access rules, and the same request.
	tokens       int
	responseType string
	handle       handler
}

// handler returns the response to a request, or why it is refused. It returns neither if it
// responds itself.
type handler func(s *Stream, c stage.Context, q *apiRequest) (response any, err *server.ApiError)

// decoded returns the handler that passes the content of a request to a part of the stream.
func decoded[P, T any](part func(*Stream) P, handle func(P, stage.Context, *apiRequest, *T) (any, *server.ApiError)) handler {
	return func(s *Stream, c stage.Context, q *apiRequest) (any, *server.ApiError) {
		var ask T
		if err := decode(q.data, &ask); err != nil {
			return nil, err
		}
		return handle(part(s), c, q, &ask)
	}
}

func forStream(s *Stream) *Stream       { return s }
func forConsumers(s *Stream) *consumers { return &s.consumers }
func forTransfers(s *Stream) *transfers { return &s.transfers }
func forReader(s *Stream) *reader       { return &s.reader }

// anyTokens stands for a subject that ends with a filter.
const anyTokens = 0

var streamRequests = map[string]streamRequest{
	"STREAM.CREATE":           {3, server.JSApiStreamCreateResponseType, decoded(forStream, (*Stream).createAgain)},
	"STREAM.INFO":             {3, server.JSApiStreamInfoResponseType, decoded(forStream, (*Stream).info)},
	"STREAM.UPDATE":           {3, server.JSApiStreamUpdateResponseType, (*Stream).update},
	"STREAM.PURGE":            {3, server.JSApiStreamPurgeResponseType, decoded(forStream, (*Stream).purge)},
	"STREAM.SNAPSHOT":         {3, server.JSApiStreamSnapshotResponseType, decoded(forStream, (*Stream).startSnapshot)},
	"STREAM.RESTORE":          {3, server.JSApiStreamRestoreResponseType, decoded(forTransfers, (*transfers).startRestore)},
	"STREAM.MSG.GET":          {4, server.JSApiMsgGetResponseType, decoded(forReader, (*reader).getMessage)},
	"STREAM.MSG.DELETE":       {4, server.JSApiMsgDeleteResponseType, decoded(forStream, (*Stream).deleteMessage)},
	"CONSUMER.CREATE":         {anyTokens, server.JSApiConsumerCreateResponseType, decoded(forStream, (*Stream).createConsumer)},
	"CONSUMER.DURABLE.CREATE": {5, server.JSApiConsumerCreateResponseType, decoded(forStream, (*Stream).createConsumer)},
	"CONSUMER.INFO":           {4, server.JSApiConsumerInfoResponseType, (*Stream).consumerInfo},
	"CONSUMER.DELETE":         {4, server.JSApiConsumerDeleteResponseType, (*Stream).deleteConsumer},
	"CONSUMER.NAMES":          {3, server.JSApiConsumerNamesResponseType, decoded(forConsumers, (*consumers).names)},
	"CONSUMER.LIST":           {3, server.JSApiConsumerListResponseType, decoded(forConsumers, (*consumers).list)},
	"CONSUMER.PAUSE":          {4, server.JSApiConsumerPauseResponseType, decoded(forConsumers, (*consumers).pause)},
	"CONSUMER.UNPIN":          {4, server.JSApiConsumerUnpinResponseType, decoded(forConsumers, (*consumers).unpin)},
	"CONSUMER.RESET":          {4, server.JSApiConsumerResetResponseType, decoded(forConsumers, (*consumers).reset)},
}

// streamInfo returns the stream as JetStream's API shows it.
func (s *Stream) streamInfo(c stage.Context) *server.StreamInfo {
	t := s.index.content.State()
	i := &server.StreamInfo{Config: config.Shown(&s.replica.definition.Stream), Created: s.replica.definition.Created, TimeStamp: c.Now().UTC(),
		State: server.StreamState{Msgs: t.Messages, Bytes: t.Bytes, FirstSeq: t.First, LastSeq: t.Last, NumSubjects: t.Subjects, Consumers: len(s.consumers.byName)}}
	if t.Last == 0 {
		i.State.FirstSeq = 0 // as long as nothing was published
	}
	if t.FirstTime > 0 {
		i.State.FirstTime = time.UnixMilli(t.FirstTime).UTC()
	}
	if t.LastTime > 0 {
		i.State.LastTime = time.UnixMilli(t.LastTime).UTC()
	}
	if t.Last >= t.First {
		i.State.NumDeleted = int(t.Last - t.First + 1 - t.Messages)
	}
	i.Cluster = s.replica.clusterInfo(c)
	i.Alternates = s.replica.alternates(c, i.Cluster)
	for _, u := range s.upstreams.state.All() {
		if u.IsMirror() {
			i.Mirror = u.Info(c.Now())
		} else {
			i.Sources = append(i.Sources, u.Info(c.Now()))
		}
	}
	return i
}

// createAgain answers the request that has created the stream, or one with the same configuration.
func (s *Stream) createAgain(c stage.Context, q *apiRequest, asked *server.StreamConfig) (any, *server.ApiError) {
	if err := config.CheckRepeated(asked, &s.replica.definition.Stream, finder(c)); err != nil {
		return nil, err
	}
	return &server.JSApiStreamCreateResponse{ApiResponse: q.header(), StreamInfo: s.streamInfo(c), DidCreate: true}, nil
}

func (s *Stream) info(c stage.Context, q *apiRequest, ask *server.JSApiStreamInfoRequest) (any, *server.ApiError) {
	r := &server.JSApiStreamInfoResponse{ApiResponse: q.header(), StreamInfo: s.streamInfo(c)}
	if ask.DeletedDetails {
		r.State.Deleted = s.index.deletedSequences(&r.State)
	}
	if ask.SubjectsFilter != "" {
		page, total := s.index.content.SubjectCounts(ask.SubjectsFilter, ask.Offset, server.JSMaxSubjectDetails)
		r.State.Subjects = page
		if total > 0 {
			r.ApiPaged = server.ApiPaged{Total: total, Offset: ask.Offset, Limit: server.JSMaxSubjectDetails}
		}
	}
	s.addLags(c, r.Cluster, func(c stage.Context) { q.respond(c, r) })
	return nil, nil
}

// deletedMax limits the deleted messages that are listed.
const deletedMax = 100_000

func (x *streamIndex) deletedSequences(state *server.StreamState) (all []uint64) {
	next := state.FirstSeq
	for next <= state.LastSeq && len(all) < deletedMax {
		m, ok := x.content.Next(next, nil)
		if !ok {
			m.Sequence = state.LastSeq + 1
		}
		for ; next < m.Sequence && len(all) < deletedMax; next++ {
			all = append(all, next)
		}
		next = m.Sequence + 1
	}
	return all
}

const changeTimeout = 10 * time.Second

// openRequests are those of an actor, with what to do with their answers. A reset of a stream
// forgets them.
type openRequests map[stage.RequestID]func(c stage.Context, answer any)

// ask sends a request. then gets the answer, *stage.TimedOut or *stage.Down.
func (a openRequests) ask(c stage.Context, to message.Address, m any, then func(c stage.Context, answer any)) {
	a[c.Ask(to, m, changeTimeout)] = then
}

// onAnswer has then called with the answer to a request.
func (a openRequests) onAnswer(id stage.RequestID, then func(c stage.Context, answer any)) {
	a[id] = then
}

// answered handles the answer to an open request, and reports whether the message is one.
func (a openRequests) answered(c stage.Context) bool {
	then := a[c.Answers()]
	if then != nil {
		delete(a, c.Answers())
		then(c, c.Message())
	}
	return then != nil
}

// problemOf returns the error in an answer of the controller.
func problemOf(answer any) error {
	p := message.Problem{Code: message.RequestTimedOut, Message: "the controller did not answer"}
	switch m := answer.(type) {
	case *message.Results:
		for _, p = range m.Problems {
			if p.Code != message.OK {
				break
			}
		}
	case *message.TopicsDeleted:
		p = m.Results[0].Problem
	case *message.TopicsCreated:
		p = m.Results[0].Problem
	}
	if p.Code == message.OK {
		return nil
	}
	return errors.New(p.Message)
}

// purge removes messages.
func (s *Stream) purge(c stage.Context, q *apiRequest, ask *server.JSApiStreamPurgeRequest) (any, *server.ApiError) {
	switch {
	case ask.Sequence > 0 && ask.Keep > 0:
		return nil, server.NewJSBadRequestError()
	case s.replica.definition.Stream.Sealed:
		return nil, server.NewJSStreamSealedError()
	case s.replica.definition.Stream.DenyPurge:
		return nil, server.NewJSStreamPurgeFailedError(errors.New("stream purge not permitted"))
	}
	if err := checkPurge(imageOf(c), s.replica.leadership.TopicName, ask.Subject); err != nil {
		return nil, server.NewJSStreamPurgeFailedError(err)
	}
	gone, count := index.SequenceSet{}, uint64(0)
	s.index.content.RemoveMatching(lookup.Filters(ask.Subject), ask.Sequence, ask.Keep, func(m index.Message) {
		s.noteDeleted(c, m, gone)
		count++
	})
	first := s.index.content.State().First
	s.storeDeleted(c, gone, func(c stage.Context) {
		s.consumers.purged(c, first)
		q.respond(c, &server.JSApiStreamPurgeResponse{ApiResponse: q.header(), Success: true, Purged: count})
	})
	return nil, nil
}

// getMessage returns a message in JSON.
func (d *reader) getMessage(c stage.Context, q *apiRequest, ask *server.JSApiMsgGetRequest) (any, *server.ApiError) {
	if !lookup.Valid(ask) {
		return nil, server.NewJSBadRequestError()
	}
	sequence := lookup.Find(d.index.content.Index, ask)
	if sequence == 0 {
		return nil, server.NewJSNoMessageFoundError()
	}
	d.queue((*getRequest)(q), sequence, func(c stage.Context, r *Record) {
		if r == nil {
			q.refuse(c, server.NewJSNoMessageFoundError())
			return
		}
		if !canSend(c, r) {
			q.refuse(c, server.NewJSStreamMessageExceedsMaximumError())
			return
		}
		m := &server.StoredMsg{Subject: r.Subject, Sequence: uint64(r.Offset) + 1, Data: r.Data, Time: time.UnixMilli(r.Time).UTC()}
		if !ask.NoHeaders {
			m.Header = r.header()
		}
		q.respond(c, &server.JSApiMsgGetResponse{ApiResponse: q.header(), Message: m})
	})
	return nil, nil
}

// getRequest is the request of getMessage as the owner of an output.
type getRequest apiRequest

func (q *getRequest) giveUp(c stage.Context, _ *reader, _ uint64) {
	err := server.NewJSStreamGeneralError(errors.New("the message cannot be read from the object store: try again, and see the broker's log"))
	(*apiRequest)(q).refuse(c, err)
}

// deleteMessage removes a message.
func (s *Stream) deleteMessage(c stage.Context, q *apiRequest, ask *server.JSApiMsgDeleteRequest) (any, *server.ApiError) {
	switch {
	case len(q.data) == 0:
		return nil, server.NewJSBadRequestError()
	case s.replica.definition.Stream.Sealed:
		return nil, server.NewJSStreamSealedError()
	case s.replica.definition.Stream.DenyDelete:
		return nil, server.NewJSStreamMsgDeleteFailedError(errors.New("message delete not permitted"))
	}
	if err := checkMessageDeletion(s.replica.leadership.TopicName); err != nil {
		return nil, server.NewJSStreamMsgDeleteFailedError(err)
	}
	first := s.index.content.State().First
	m, ok := s.index.content.Remove(ask.Seq)
	if ok {
		s.deleteForGood(c, []index.Message{m}, func(c stage.Context) {
			q.respond(c, &server.JSApiMsgDeleteResponse{ApiResponse: q.header(), Success: true})
		})
		return nil, nil
	}
	err := server.NewJSSequenceNotFoundError(ask.Seq)
	switch {
	case s.replica.definition.Stream.Storage == server.MemoryStorage:
	case ask.Seq >= s.index.content.NextSequence():
		err = server.NewJSStreamMsgDeleteFailedError(server.ErrStoreEOF)
	case ask.Seq < first:
		err = server.NewJSStreamMsgDeleteFailedError(server.ErrStoreMsgNotFound)
	}
	if s.index.unsure.Has(ask.Seq) { // the client repeats a deletion that is not stored yet
		s.save(c, func(c stage.Context) { q.refuse(c, err) })
		return nil, nil
	}
	return nil, err
}

// requestFailed handles a request of this actor's own that got no answer.
func (s *Stream) requestFailed(c stage.Context) {
	switch id := c.Answers(); {
	case id == 0, s.restored(c, nil), s.streamRead(c, nil):
	case id == s.index.follow.request:
		s.index.retry(c)
	case s.saver.Awaits(uint64(id)):
		s.saver.retry(c)
	case id == s.trimming:
		s.logTrimmed(c, &message.RecordsDeleted{Code: message.RequestTimedOut})
	case s.publisher.Awaits(uint64(id)):
		s.appended(c, &message.Appended{Code: message.RequestTimedOut, Message: "the partition did not answer"})
	}
}
