package jetstream

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/jetstream/saving"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// createConsumer creates or updates a consumer.
func (s *Stream) createConsumer(c stage.Context, q *apiRequest) {
	var ask server.CreateConsumerRequest
	err := q.decode(&ask)
	if err == nil && len(q.data) == 0 {
		err = server.NewJSConsumerConfigRequiredError()
	}
	var k *consumer.Consumer
	if err == nil {
		k, err = s.makeConsumer(c, q, &ask)
	}
	if err != nil {
		q.respond(c, failed(server.JSApiConsumerCreateResponseType, err))
		return
	}
	r := &server.JSApiConsumerCreateResponse{ApiResponse: server.ApiResponse{Type: server.JSApiConsumerCreateResponseType}, ConsumerInfo: s.infoOf(c, k)}
	s.saveConsumer(c, k, func(c stage.Context) { s.respondAfterDeliveries(c, q, r, k) })
}

// saveConsumer stores a consumer's configuration and progress, and then calls then.
func (s *Stream) saveConsumer(c stage.Context, k *consumer.Consumer, then func(c stage.Context)) {
	if !isSaved(k) {
		then(c)
		return
	}
	s.save(c, then, saving.Consumer(k.Name)...)
}

// infoOf returns a consumer as JetStream's API shows it.
func (s *Stream) infoOf(c stage.Context, k *consumer.Consumer) *server.ConsumerInfo {
	i := k.Info(c.Now(), clientsOf(c, s.name, k, s.interest(c)))
	s.deliver(k, k.EndAbandoned(withheldAt(c, s.name)))
	i.Config = config.ShownConsumer(i.Config)
	i.Cluster = s.clusterInfo(c)
	return i
}

func (s *Stream) makeConsumer(c stage.Context, q *apiRequest, ask *server.CreateConsumerRequest) (*consumer.Consumer, *server.ApiError) {
	k := &ask.Config
	if err := s.checkSubject(q, ask); err != nil {
		return nil, err
	}
	if k.Name == "" && k.Durable == "" {
		k.Name = randomName(c, 8)
	}
	if k.Replicas > 1 && s.clusterInfo(c) == nil {
		return nil, server.NewJSStreamReplicasNotSupportedError()
	}
	d := &s.definition.Stream
	byDefault := k.InactiveThreshold <= 0 && d.ConsumerLimits.InactiveThreshold == 0
	if err := config.PedanticConsumer(k, d, ask.Pedantic); err != nil {
		return nil, err
	}
	if err := config.CheckConsumer(k, d); err != nil {
		return nil, err
	}
	if before := s.consumers[k.Name]; before != nil {
		return s.updateConsumer(c, before, ask, byDefault)
	}
	switch {
	case ask.Action == server.ActionUpdate:
		return nil, server.NewJSConsumerDoesNotExistError()
	case d.MaxConsumers > 0 && len(s.consumers) >= d.MaxConsumers:
		return nil, server.NewJSMaximumConsumersLimitError()
	}
	if d.Retention == server.WorkQueuePolicy {
		if err := cmp.Or(config.CheckWorker(k), s.checkWorkQueue(k)); err != nil {
			return nil, err
		}
	}
	made := consumer.New(s.name, *k, c.Now(), s.content.Index, d.MaxMsgsPer == 1)
	s.addConsumer(made)
	s.awaitClients(c, made, false)
	s.advisor.consumerCreated(c, k.Name)
	return made, nil
}

// checkSubject compares a request with the subject that it was sent to. That has the consumer's
// name, and perhaps its filter, so that permissions can refer to them.
func (s *Stream) checkSubject(q *apiRequest, ask *server.CreateConsumerRequest) *server.ApiError {
	k := &ask.Config
	if ask.Stream != "" && ask.Stream != s.name {
		return server.NewJSStreamMismatchError()
	}
	if q.tokens[1] == "DURABLE" {
		switch {
		case k.Durable == "":
			return server.NewJSConsumerDurableNameNotSetError()
		case k.Durable != q.tokens[len(q.tokens)-1]:
			return server.NewJSConsumerDurableNameNotMatchSubjectError()
		}
		return nil
	}
	if len(q.tokens) < 4 {
		if k.Durable != "" {
			return server.NewJSConsumerEphemeralWithDurableNameError()
		}
		return nil
	}
	if k.Durable != "" && k.Durable != q.tokens[3] {
		return server.NewJSConsumerDurableNameNotMatchSubjectError()
	}
	k.Name = q.tokens[3]
	if len(q.tokens) > 4 && k.FilterSubject != strings.Join(q.tokens[4:], ".") {
		return server.NewJSConsumerCreateFilterSubjectMismatchError()
	}
	return nil
}

// randomName returns a random name of some letters.
func randomName(c stage.Context, letterCount int) string {
	const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
	name := make([]byte, letterCount)
	for i := range name {
		name[i] = letters[c.Rand().IntN(len(letters))]
	}
	return string(name)
}

// updateConsumer gives a consumer another configuration. byDefault is set if the request has no
// time after which an unused consumer is deleted. An update neither pauses a consumer nor ends a
// pause, and gives a durable one no such time.
func (s *Stream) updateConsumer(c stage.Context, before *consumer.Consumer, ask *server.CreateConsumerRequest, byDefault bool) (*consumer.Consumer, *server.ApiError) {
	k := &ask.Config
	// A NATS server compares an existing consumer with the request before it sets the default time.
	// So they differ, and a second request to create the consumer is refused.
	if byDefault && k.Durable == "" && ask.Action == server.ActionCreate {
		return nil, server.NewJSConsumerAlreadyExistsError()
	}
	k.PauseUntil = before.Config.PauseUntil
	if byDefault && before.Config.Durable != "" {
		k.InactiveThreshold = 0
	}
	if config.Same(&before.Config, k) {
		return before, nil
	}
	if ask.Action == server.ActionCreate {
		return nil, server.NewJSConsumerAlreadyExistsError()
	}
	if s.definition.Stream.Retention == server.WorkQueuePolicy && s.checkWorkQueue(k) != nil {
		return nil, server.NewJSConsumerWQConsumerNotUniqueError()
	}
	if err := config.CheckConsumerUpdate(&before.Config, k, clientsOf(c, s.name, before, s.interest(c))); err != nil {
		return nil, err
	}
	refiltered := !slices.Equal(consumer.Filters(&before.Config), consumer.Filters(k))
	s.awaitClients(c, before, true)
	before.SetConfig(*k)
	s.awaitClients(c, before, false)
	s.agenda.add(before)
	if refiltered && s.definition.Stream.Retention == server.InterestPolicy {
		s.removeWithoutInterest(c)
	}
	return before, nil
}

// addConsumer adds a consumer to the stream.
func (s *Stream) addConsumer(k *consumer.Consumer) {
	k.Overhead = overhead(&s.definition.Stream)
	k.SetSubjectsForAll(s.definition.SubjectsForAll())
	s.consumers[k.Name] = k
	i, _ := slices.BinarySearch(s.order, k.Name)
	s.order = slices.Insert(s.order, i, k.Name)
	s.agenda.add(k)
}

// awaitClients asks the listener to report when a client subscribes to the subject of a push
// consumer, or not to do so any more.
func (s *Stream) awaitClients(c stage.Context, k *consumer.Consumer, ended bool) {
	if k.IsPush() {
		c.Send(message.NATSAt(c.Self().Node), &message.AwaitNATS{Subject: k.Config.DeliverSubject, Ended: ended})
	}
}

// subscribed continues the push consumers of a subject to which a client has subscribed.
func (s *Stream) subscribed(c stage.Context, to string) {
	for name, k := range s.consumers {
		if k.Config.DeliverSubject == to {
			s.agenda.wake(name)
		}
	}
	s.advance(c)
}

// checkWorkQueue refuses a consumer that would compete with another for the same messages.
func (s *Stream) checkWorkQueue(k *server.ConsumerConfig) *server.ApiError {
	mine := consumer.Filters(k)
	for name, other := range s.consumers {
		others := consumer.Filters(&other.Config)
		_, _, shared := subject.FindOverlap(mine, others)
		switch {
		case name == k.Name:
		case len(mine) == 0:
			return server.NewJSConsumerWQMultipleUnfilteredError()
		case len(others) == 0 || shared:
			return server.NewJSConsumerWQConsumerNotUniqueError()
		}
	}
	return nil
}

// removeConsumer deletes a consumer. Its clients get a status.
func (s *Stream) removeConsumer(c stage.Context, name, status string) {
	k := s.consumers[name]
	s.deliver(k, k.EndRequests(status))
	s.advisor.consumerDeleted(c, name)
	delete(s.consumers, name)
	i, _ := slices.BinarySearch(s.order, name)
	s.order = slices.Delete(s.order, i, i+1)
	s.agenda.remove(name)
	s.awaitClients(c, k, true)
	if isSaved(k) {
		s.save(c, nil, append(saving.Parts(name, k.Parts()), saving.Consumer(name)...)...)
	}
	if s.definition.Stream.Retention == server.InterestPolicy {
		s.removeWithoutInterest(c)
	}
}

// expireConsumer has a consumer do what is due.
func (s *Stream) expireConsumer(c stage.Context, k *consumer.Consumer) {
	out, exceeded := k.Expire(c.Now(), clientsOf(c, s.name, k, s.interest(c)))
	s.deliver(k, out)
	s.advisor.deliveriesExceeded(c, k.Name, exceeded)
}

// removeWithoutInterest removes messages that no consumer needs.
func (s *Stream) removeWithoutInterest(c stage.Context) {
	var all []uint64
	for at := uint64(0); ; {
		m, ok := s.content.Next(at, nil)
		if !ok {
			break
		}
		all = append(all, m.Sequence)
		at = m.Sequence + 1
	}
	s.removeDone(c, all)
}

// deliverNext queues what a consumer can deliver now. The messages of a work queue wait until the
// delivery is stored: after a failover, another client could get them at once.
func (s *Stream) deliverNext(c stage.Context, k *consumer.Consumer, now time.Time, interest func(string) bool) {
	if l := listenerOf(c); l != nil {
		k.Room = l.Room
	}
	k.Readable = s.readable(c, k)
	all := k.Deliver(now, clientsOf(c, s.name, k, interest))
	s.deliver(k, k.EndAbandoned(withheldAt(c, s.name)))
	reportSkipped(c, k.TakeSkipped())
	s.advisor.checkState(c, k, "timeout")
	if !slices.ContainsFunc(all, func(d consumer.Delivery) bool { return d.Sequence > 0 }) {
		s.deliver(k, all)
		return
	}
	if isSaved(k) && s.definition.Stream.Retention == server.WorkQueuePolicy {
		k.UnsavedTurns++
		s.save(c, func(stage.Context) {
			k.UnsavedTurns--
			s.deliver(k, all)
		}, saving.Progress(k.Name))
		return
	}
	s.deliver(k, all)
	if k.Config.AckPolicy == server.AckNone && s.definition.Stream.Retention == server.InterestPolicy {
		done := make([]uint64, len(all))
		for i, d := range all {
			done[i] = d.Sequence
		}
		s.output(k, 0, func(c stage.Context, _ *Record) { s.removeDone(c, done) })
	}
	if isSaved(k) {
		s.saveSoon(c, saving.Progress(k.Name))
	}
}

// named returns the consumer that a request names in its last token, or answers with an error. The
// request may change it.
func (s *Stream) named(c stage.Context, q *apiRequest, responseType string) *consumer.Consumer {
	k := s.consumers[q.tokens[len(q.tokens)-1]]
	if k == nil {
		q.respond(c, failed(responseType, server.NewJSConsumerNotFoundError()))
		return nil
	}
	s.agenda.wake(k.Name)
	return k
}

func (s *Stream) consumerInfo(c stage.Context, q *apiRequest) {
	if k := s.named(c, q, server.JSApiConsumerInfoResponseType); k != nil {
		r := &server.JSApiConsumerInfoResponse{ApiResponse: server.ApiResponse{Type: server.JSApiConsumerInfoResponseType}}
		r.ConsumerInfo = s.infoOf(c, k)
		s.respondAfterDeliveries(c, q, r, k)
	}
}

func (s *Stream) deleteConsumer(c stage.Context, q *apiRequest) {
	if k := s.named(c, q, server.JSApiConsumerDeleteResponseType); k != nil {
		s.removeConsumer(c, k.Name, "409 Consumer Deleted")
		r := &server.JSApiConsumerDeleteResponse{ApiResponse: server.ApiResponse{Type: server.JSApiConsumerDeleteResponseType}}
		r.Success = true
		s.respondAfterDeliveries(c, q, r, k)
	}
}

// page returns the names of one page of the list, from the request's offset on.
func page(names []string, offset, limit int) []string {
	offset = min(max(offset, 0), len(names))
	return names[offset:min(offset+limit, len(names))]
}

func (s *Stream) consumerNames(c stage.Context, q *apiRequest) {
	var ask server.JSApiConsumersRequest
	if !q.read(c, &ask, server.JSApiConsumerNamesResponseType) {
		return
	}
	q.respond(c, &server.JSApiConsumerNamesResponse{ApiResponse: server.ApiResponse{Type: server.JSApiConsumerNamesResponseType},
		ApiPaged:  server.ApiPaged{Total: len(s.order), Offset: ask.Offset, Limit: server.JSApiNamesLimit},
		Consumers: append([]string{}, page(s.order, ask.Offset, server.JSApiNamesLimit)...)})
}

func (s *Stream) listConsumers(c stage.Context, q *apiRequest) {
	var ask server.JSApiConsumersRequest
	if !q.read(c, &ask, server.JSApiConsumerListResponseType) {
		return
	}
	r := &server.JSApiConsumerListResponse{ApiResponse: server.ApiResponse{Type: server.JSApiConsumerListResponseType},
		ApiPaged: server.ApiPaged{Total: len(s.order), Offset: ask.Offset, Limit: server.JSApiListLimit}, Consumers: []*server.ConsumerInfo{}}
	var listed []*consumer.Consumer
	for _, name := range page(s.order, ask.Offset, server.JSApiListLimit) {
		listed = append(listed, s.consumers[name])
		r.Consumers = append(r.Consumers, s.infoOf(c, s.consumers[name]))
	}
	s.respondAfterDeliveries(c, q, r, listed...)
}

// pauseConsumer stops the delivery until a time, or continues it.
func (s *Stream) pauseConsumer(c stage.Context, q *apiRequest) {
	const responseType = server.JSApiConsumerPauseResponseType
	var ask server.JSApiConsumerPauseRequest
	if !q.read(c, &ask, responseType) {
		return
	}
	k := s.named(c, q, responseType)
	if k == nil {
		return
	}
	next := k.Config
	next.PauseUntil = nil
	r := &server.JSApiConsumerPauseResponse{ApiResponse: server.ApiResponse{Type: responseType}}
	if !ask.PauseUntil.IsZero() {
		until := ask.PauseUntil.UTC()
		next.PauseUntil = &until
		r.PauseUntil = until
		r.PauseRemaining = max(until.Sub(c.Now()), 0)
		r.Paused = r.PauseRemaining > 0
	}
	k.SetConfig(next)
	s.saveConsumer(c, k, func(c stage.Context) { s.respondAfterDeliveries(c, q, r, k) })
}

func (s *Stream) unpinConsumer(c stage.Context, q *apiRequest) {
	const responseType = server.JSApiConsumerUnpinResponseType
	var ask server.JSApiConsumerUnpinRequest
	if !q.read(c, &ask, responseType) {
		return
	}
	k := s.named(c, q, responseType)
	switch {
	case k == nil:
		return
	case !slices.Contains(k.Config.PriorityGroups, ask.Group) || k.Config.PriorityPolicy != server.PriorityPinnedClient:
		q.respond(c, failed(responseType, server.NewJSConsumerInvalidPriorityGroupError()))
		return
	}
	k.Unpin()
	s.advisor.checkState(c, k, "admin")
	q.respond(c, &server.JSApiConsumerUnpinResponse{ApiResponse: server.ApiResponse{Type: responseType}})
}

// resetConsumer moves a consumer to another message.
func (s *Stream) resetConsumer(c stage.Context, q *apiRequest) {
	const responseType = server.JSApiConsumerResetResponseType
	var ask server.JSApiConsumerResetRequest
	if !q.read(c, &ask, responseType) {
		return
	}
	k := s.named(c, q, responseType)
	if k == nil {
		return
	}
	why := ""
	switch d := &k.Config; {
	case ask.Seq == 0, d.DeliverPolicy == server.DeliverAll:
	case d.DeliverPolicy == server.DeliverByStartSequence && ask.Seq < d.OptStartSeq:
		why = "below start seq"
	case d.DeliverPolicy == server.DeliverByStartTime && ask.Seq < s.content.AtTime(d.OptStartTime.UnixMilli()):
		why = "below start time"
	case d.DeliverPolicy != server.DeliverByStartSequence && d.DeliverPolicy != server.DeliverByStartTime:
		why = "not allowed"
	}
	if why != "" {
		q.respond(c, failed(responseType, server.NewJSConsumerInvalidResetError(errors.New(why))))
		return
	}
	sequence := k.Reset(ask.Seq)
	r := &server.JSApiConsumerResetResponse{ApiResponse: server.ApiResponse{Type: responseType}, ConsumerInfo: s.infoOf(c, k), ResetSeq: sequence}
	s.saveConsumer(c, k, func(c stage.Context) { s.respondAfterDeliveries(c, q, r, k) })
}
