package jetstream

import (
	"encoding/json"
	"errors"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/lookup"
	"github.com/troupe-broker/troupe/actors/jetstream/saving"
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
	// directGet is set instead of all that for a direct get.
	directGet *message.NATSMessage
}

// respond answers a request with JSON.
func (q *apiRequest) respond(c stage.Context, response any) {
	data, err := json.Marshal(response)
	if err != nil {
		c.Fail(err)
	}
	c.Answer(q.caller, &message.StreamResponse{Data: data})
}

// decode reads the request's JSON. A request without any leaves v as it is.
func (q *apiRequest) decode(v any) *server.ApiError {
	if len(q.data) == 0 {
		return nil
	}
	if err := json.Unmarshal(q.data, v); err != nil {
		return server.NewJSInvalidJSONError(err)
	}
	return nil
}

// read is decode, and answers with the error if there is one.
func (q *apiRequest) read(c stage.Context, v any, responseType string) bool {
	err := q.decode(v)
	if err != nil {
		q.respond(c, failed(responseType, err))
	}
	return err == nil
}

// failed is the response for an error, of the type that the client expects.
func failed(responseType string, err error) server.ApiResponse {
	var known *server.ApiError
	if !errors.As(err, &known) {
		known = &server.ApiError{Code: 500, ErrCode: 10049, Description: err.Error()}
	}
	return server.ApiResponse{Type: responseType, Error: known}
}

// request handles a request about this stream. It waits for the messages that were published before
// it, so that clients see all of their own.
func (s *Stream) request(c stage.Context, m *message.StreamRequest) {
	if !s.active {
		c.Answer(c.Caller(), &message.StreamResponse{Code: message.NotLeaderOrFollower})
		return
	}
	q := &apiRequest{caller: c.Caller(), tokens: strings.Split(strings.TrimPrefix(m.Subject, "$JS.API."), "."), data: m.Data}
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

// serve handles a request whose turn it is.
func (s *Stream) serve(c stage.Context, q *apiRequest) {
	if s.maybeDeposed(c) {
		c.Answer(q.caller, &message.StreamResponse{Code: message.NotLeaderOrFollower})
		return
	}
	if q.directGet != nil {
		s.directGet(c, q.directGet)
		return
	}
	r, ok := streamRequests[q.tokens[0]+"."+q.tokens[1]]
	if len(q.tokens) > 2 && !ok {
		r = streamRequests[q.tokens[0]+"."+q.tokens[1]+"."+q.tokens[2]]
	}
	if r.handle == nil || r.tokens != anyTokens && r.tokens != len(q.tokens) {
		q.respond(c, failed("", server.NewJSBadRequestError()))
		return
	}
	r.handle(s, c, q)
}

// streamRequest is a kind of request about a stream.
type streamRequest struct {
	// tokens is how many tokens the subject has after $JS.API. With more it would be another subject
	// to access rules, and the same request.
	tokens int
	handle func(s *Stream, c stage.Context, q *apiRequest)
}

// anyTokens stands for a subject that ends with a filter.
const anyTokens = 0

var streamRequests = map[string]streamRequest{
	"STREAM.CREATE":           {3, (*Stream).createAgain},
	"STREAM.INFO":             {3, (*Stream).info},
	"STREAM.UPDATE":           {3, (*Stream).update},
	"STREAM.PURGE":            {3, (*Stream).purge},
	"STREAM.SNAPSHOT":         {3, (*Stream).startSnapshot},
	"STREAM.RESTORE":          {3, (*Stream).startRestore},
	"STREAM.MSG.GET":          {4, (*Stream).getMessage},
	"STREAM.MSG.DELETE":       {4, (*Stream).deleteMessage},
	"CONSUMER.CREATE":         {anyTokens, (*Stream).createConsumer},
	"CONSUMER.DURABLE.CREATE": {5, (*Stream).createConsumer},
	"CONSUMER.INFO":           {4, (*Stream).consumerInfo},
	"CONSUMER.DELETE":         {4, (*Stream).deleteConsumer},
	"CONSUMER.NAMES":          {3, (*Stream).consumerNames},
	"CONSUMER.LIST":           {3, (*Stream).listConsumers},
	"CONSUMER.PAUSE":          {4, (*Stream).pauseConsumer},
	"CONSUMER.UNPIN":          {4, (*Stream).unpinConsumer},
	"CONSUMER.RESET":          {4, (*Stream).resetConsumer},
}

// streamInfo returns the stream as JetStream's API shows it.
func (s *Stream) streamInfo(c stage.Context) *server.StreamInfo {
	t := s.content.State()
	i := &server.StreamInfo{Config: config.Shown(&s.definition.Stream), Created: s.definition.Created, TimeStamp: c.Now().UTC(),
		State: server.StreamState{Msgs: t.Messages, Bytes: t.Bytes, FirstSeq: t.First, LastSeq: t.Last, NumSubjects: t.Subjects, Consumers: len(s.consumers)}}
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
	i.Cluster = s.clusterInfo(c)
	i.Alternates = s.alternates(c, i.Cluster)
	for _, u := range s.upstreams.All() {
		if u.IsMirror() {
			i.Mirror = u.Info(c.Now())
		} else {
			i.Sources = append(i.Sources, u.Info(c.Now()))
		}
	}
	return i
}

// alternates returns this stream and its mirrors, if there are any.
func (s *Stream) alternates(c stage.Context, cluster *server.ClusterInfo) (all []server.StreamAlternate) {
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	if img == nil || cluster == nil {
		return nil
	}
	for _, by := range s.copiedBy(c, img) {
		if by.mirror {
			all = append(all, server.StreamAlternate{Name: by.name, Cluster: cluster.Name})
		}
	}
	if all != nil {
		all = append(all, server.StreamAlternate{Name: s.name, Cluster: cluster.Name})
	}
	return all
}

// createAgain answers the request that has created the stream, or one with the same configuration.
func (s *Stream) createAgain(c stage.Context, q *apiRequest) {
	var asked server.StreamConfig
	err := q.decode(&asked)
	if err == nil {
		err = config.CheckStream(&asked, finder(c))
	}
	if err == nil && !config.Same(&asked, &s.definition.Stream) {
		err = server.NewJSStreamNameExistError()
	}
	if err != nil {
		q.respond(c, failed(server.JSApiStreamCreateResponseType, err))
		return
	}
	r := &server.JSApiStreamCreateResponse{ApiResponse: server.ApiResponse{Type: server.JSApiStreamCreateResponseType}, StreamInfo: s.streamInfo(c), DidCreate: true}
	q.respond(c, r)
}

func (s *Stream) info(c stage.Context, q *apiRequest) {
	var ask server.JSApiStreamInfoRequest
	if !q.read(c, &ask, server.JSApiStreamInfoResponseType) {
		return
	}
	r := &server.JSApiStreamInfoResponse{ApiResponse: server.ApiResponse{Type: server.JSApiStreamInfoResponseType}, StreamInfo: s.streamInfo(c)}
	if ask.DeletedDetails {
		r.State.Deleted = s.deletedSequences(&r.State)
	}
	if ask.SubjectsFilter != "" {
		page, total := s.content.SubjectCounts(ask.SubjectsFilter, ask.Offset, server.JSMaxSubjectDetails)
		r.State.Subjects = page
		if total > 0 {
			r.ApiPaged = server.ApiPaged{Total: total, Offset: ask.Offset, Limit: server.JSMaxSubjectDetails}
		}
	}
	s.addLags(c, r.Cluster, func(c stage.Context) { q.respond(c, r) })
}

// deletedMax limits the deleted messages that are listed.
const deletedMax = 100_000

func (s *Stream) deletedSequences(state *server.StreamState) (all []uint64) {
	next := state.FirstSeq
	for next <= state.LastSeq && len(all) < deletedMax {
		m, ok := s.content.Next(next, nil)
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

// ask sends a request. then gets the answer, *stage.TimedOut or *stage.Down.
func (s *Stream) ask(c stage.Context, to message.Address, m any, then func(c stage.Context, answer any)) {
	s.onAnswer(c.Ask(to, m, changeTimeout), then)
}

// onAnswer has then called with the answer to a request, unless the stream is reset before.
func (s *Stream) onAnswer(id stage.RequestID, then func(c stage.Context, answer any)) {
	if s.asked == nil {
		s.asked = map[stage.RequestID]func(stage.Context, any){}
	}
	s.asked[id] = then
}

// answered handles the answer to an ask, and reports whether the message is one.
func (s *Stream) answered(c stage.Context) bool {
	then := s.asked[c.Answers()]
	if then == nil {
		return false
	}
	delete(s.asked, c.Answers())
	then(c, c.Message())
	s.advance(c)
	return true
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
func (s *Stream) purge(c stage.Context, q *apiRequest) {
	const responseType = server.JSApiStreamPurgeResponseType
	var ask server.JSApiStreamPurgeRequest
	err := q.decode(&ask)
	switch {
	case err != nil:
	case ask.Sequence > 0 && ask.Keep > 0:
		err = server.NewJSBadRequestError()
	case s.definition.Stream.Sealed:
		err = server.NewJSStreamSealedError()
	case s.definition.Stream.DenyPurge:
		err = server.NewJSStreamPurgeFailedError(errors.New("stream purge not permitted"))
	}
	if err != nil {
		q.respond(c, failed(responseType, err))
		return
	}
	gone := s.content.RemoveMatching(lookup.Filters(ask.Subject), ask.Sequence, ask.Keep)
	first := s.content.State().First
	s.deleteForGood(c, gone, func(c stage.Context) {
		for _, name := range s.order {
			if k := s.consumers[name]; k.Purged(first) && isSaved(k) {
				s.saveSoon(c, saving.Progress(name))
			}
		}
		q.respond(c, &server.JSApiStreamPurgeResponse{ApiResponse: server.ApiResponse{Type: responseType}, Success: true, Purged: uint64(len(gone))})
	})
}

// getMessage returns a message in JSON.
func (s *Stream) getMessage(c stage.Context, q *apiRequest) {
	const responseType = server.JSApiMsgGetResponseType
	var ask server.JSApiMsgGetRequest
	if !q.read(c, &ask, responseType) {
		return
	}
	if !lookup.Valid(&ask) {
		q.respond(c, failed(responseType, server.NewJSBadRequestError()))
		return
	}
	sequence := lookup.Find(s.content.Index, &ask)
	if sequence == 0 {
		q.respond(c, failed(responseType, server.NewJSNoMessageFoundError()))
		return
	}
	s.output((*getRequest)(q), sequence, func(c stage.Context, r *Record) {
		if r == nil {
			q.respond(c, failed(responseType, server.NewJSNoMessageFoundError()))
			return
		}
		if !canSend(c, r) {
			q.respond(c, failed(responseType, server.NewJSStreamMessageExceedsMaximumError()))
			return
		}
		m := &server.StoredMsg{Subject: r.Subject, Sequence: uint64(r.Offset) + 1, Data: r.Data, Time: time.UnixMilli(r.Time).UTC()}
		if !ask.NoHeaders {
			m.Header = r.header()
		}
		q.respond(c, &server.JSApiMsgGetResponse{ApiResponse: server.ApiResponse{Type: responseType}, Message: m})
	})
}

// getRequest is the request of getMessage as the owner of an output.
type getRequest apiRequest

func (q *getRequest) giveUp(c stage.Context, _ *Stream, _ uint64) {
	err := server.NewJSStreamGeneralError(errors.New("the message cannot be read from the object store: try again, and see the broker's log"))
	(*apiRequest)(q).respond(c, failed(server.JSApiMsgGetResponseType, err))
}

// deleteMessage removes a message.
func (s *Stream) deleteMessage(c stage.Context, q *apiRequest) {
	const responseType = server.JSApiMsgDeleteResponseType
	var ask server.JSApiMsgDeleteRequest
	err := q.decode(&ask)
	switch {
	case err != nil:
	case len(q.data) == 0:
		err = server.NewJSBadRequestError()
	case s.definition.Stream.Sealed:
		err = server.NewJSStreamSealedError()
	case s.definition.Stream.DenyDelete:
		err = server.NewJSStreamMsgDeleteFailedError(errors.New("message delete not permitted"))
	}
	if err != nil {
		q.respond(c, failed(responseType, err))
		return
	}
	first := s.content.State().First
	m, ok := s.content.Remove(ask.Seq)
	if !ok {
		switch {
		case s.definition.Stream.Storage == server.MemoryStorage:
			err = server.NewJSSequenceNotFoundError(ask.Seq)
		case ask.Seq >= s.content.NextSequence():
			err = server.NewJSStreamMsgDeleteFailedError(server.ErrStoreEOF)
		case ask.Seq < first:
			err = server.NewJSStreamMsgDeleteFailedError(server.ErrStoreMsgNotFound)
		default:
			err = server.NewJSSequenceNotFoundError(ask.Seq)
		}
		refuse := func(c stage.Context) { q.respond(c, failed(responseType, err)) }
		if s.index.unsure[ask.Seq] { // the client repeats a deletion that is not stored yet
			s.save(c, refuse)
			return
		}
		refuse(c)
		return
	}
	s.deleteForGood(c, []index.Message{m}, func(c stage.Context) {
		q.respond(c, &server.JSApiMsgDeleteResponse{ApiResponse: server.ApiResponse{Type: responseType}, Success: true})
	})
}

// requestFailed handles a request of this actor's own that got no answer.
func (s *Stream) requestFailed(c stage.Context) {
	switch id := c.Answers(); {
	case id == 0, s.restored(c, nil), s.streamRead(c, nil):
	case id == s.follow.request:
		s.follow.request = 0
		s.follow.watching = false
		c.After(followPause, &followAgain{})
	case s.saver.Awaits(uint64(id)):
		s.stateFailed(c)
	case id == s.trimming:
		s.trimming = 0
		s.applyDeletion(c, s.deleted.TrimFailed())
	case s.publisher.Awaits(uint64(id)):
		s.appended(c, &message.Appended{Code: message.RequestTimedOut, Message: "the partition did not answer"})
	}
}
