package jetstream

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// consumerResponse is a response that follows the deliveries of the consumers that it counts.
type consumerResponse struct {
	response any
	counted  []*consumer.Consumer
	// changed is set if the request has changed its consumer, which is then stored first.
	changed bool
}

func responseAbout(k *consumer.Consumer, response any, changed bool) *consumerResponse {
	return &consumerResponse{response, []*consumer.Consumer{k}, changed}
}

// createConsumer creates or updates a consumer.
func (s *Stream) createConsumer(c stage.Context, q *apiRequest, ask *server.CreateConsumerRequest) (any, *server.ApiError) {
	k, refiltered, err := s.consumers.create(c, q, ask)
	if err != nil {
		return nil, err
	}
	if refiltered {
		s.removeWithoutInterest(c)
	}
	return responseAbout(k, &server.JSApiConsumerCreateResponse{ApiResponse: q.header(), ConsumerInfo: s.consumers.infoOf(c, k)}, true), nil
}

func (s *Stream) deleteConsumer(c stage.Context, q *apiRequest) (any, *server.ApiError) {
	if k := s.consumers.named(q); k != nil {
		s.removeConsumer(c, k)
		return responseAbout(k, &server.JSApiConsumerDeleteResponse{ApiResponse: q.header(), Success: true}, false), nil
	}
	return nil, server.NewJSConsumerNotFoundError()
}

func (s *Stream) consumerInfo(c stage.Context, q *apiRequest) (any, *server.ApiError) {
	if k := s.consumers.named(q); k != nil {
		return responseAbout(k, &server.JSApiConsumerInfoResponse{ApiResponse: q.header(), ConsumerInfo: s.consumers.infoOf(c, k)}, false), nil
	}
	return nil, server.NewJSConsumerNotFoundError()
}

// infoOf returns a consumer as JetStream's API shows it.
func (cs *consumers) infoOf(c stage.Context, k *consumer.Consumer) *server.ConsumerInfo {
	i := k.Info(c.Now(), clientsOf(c, cs.replica.name, k, interestOf(c)))
	cs.reader.deliver(k, k.EndAbandoned(withheldAt(c, cs.replica.name)))
	i.Config = config.ShownConsumer(i.Config)
	i.Cluster = cs.replica.clusterInfo(c)
	return i
}

// create adds the consumer of a request, or updates it. It reports whether its filters change.
func (cs *consumers) create(c stage.Context, q *apiRequest, ask *server.CreateConsumerRequest) (*consumer.Consumer, bool, *server.ApiError) {
	if len(q.data) == 0 {
		return nil, false, server.NewJSConsumerConfigRequiredError()
	}
	k := &ask.Config
	if err := cs.checkSubject(q, ask); err != nil {
		return nil, false, err
	}
	if k.Name == "" && k.Durable == "" {
		k.Name = randomName(c, 8)
	}
	if k.Replicas > 1 && cs.replica.clusterInfo(c) == nil {
		return nil, false, server.NewJSStreamReplicasNotSupportedError()
	}
	d := &cs.replica.definition.Stream
	byDefault := k.InactiveThreshold <= 0 && d.ConsumerLimits.InactiveThreshold == 0
	if err := config.PedanticConsumer(k, d, ask.Pedantic); err != nil {
		return nil, false, err
	}
	if err := config.CheckConsumer(k, d); err != nil {
		return nil, false, err
	}
	if before := cs.byName[k.Name]; before != nil {
		refiltered, err := cs.update(c, before, ask, byDefault)
		return before, refiltered, err
	}
	switch {
	case ask.Action == server.ActionUpdate:
		return nil, false, server.NewJSConsumerDoesNotExistError()
	case d.MaxConsumers > 0 && len(cs.byName) >= d.MaxConsumers:
		return nil, false, server.NewJSMaximumConsumersLimitError()
	}
	if d.Retention == server.WorkQueuePolicy {
		if err := cmp.Or(config.CheckWorker(k), cs.checkWorkQueue(k)); err != nil {
			return nil, false, err
		}
	}
	made := consumer.New(cs.replica.name, *k, c.Now(), cs.index.content.Index, d.MaxMsgsPer == 1)
	if !cs.memory.admits(made) {
		return nil, false, server.NewJSStreamTooManyRequestsError()
	}
	cs.add(made)
	cs.awaitClients(c, made, false)
	cs.advisor.consumerCreated(c, k.Name)
	return made, false, nil
}

// checkSubject compares a request with the subject that it was sent to. That has the consumer's
// name, and perhaps its filter, so that permissions can refer to them.
func (cs *consumers) checkSubject(q *apiRequest, ask *server.CreateConsumerRequest) *server.ApiError {
	k := &ask.Config
	if ask.Stream != "" && ask.Stream != cs.replica.name {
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

// update gives a consumer another configuration, and reports whether its filters change. byDefault
// is set if the request has no time after which an unused consumer is deleted. An update neither
// pauses a consumer nor ends a pause, and gives a durable one no such time.
func (cs *consumers) update(c stage.Context, before *consumer.Consumer, ask *server.CreateConsumerRequest, byDefault bool) (bool, *server.ApiError) {
	k := &ask.Config
	k.PauseUntil = before.Config.PauseUntil
	if byDefault && before.Config.Durable != "" {
		k.InactiveThreshold = 0
	}
	if config.Same(&before.Config, k) {
		return false, nil
	}
	if ask.Action == server.ActionCreate {
		return false, server.NewJSConsumerAlreadyExistsError()
	}
	if cs.replica.definition.Stream.Retention == server.WorkQueuePolicy && cs.checkWorkQueue(k) != nil {
		return false, server.NewJSConsumerWQConsumerNotUniqueError()
	}
	if err := config.CheckConsumerUpdate(&before.Config, k, clientsOf(c, cs.replica.name, before, interestOf(c))); err != nil {
		return false, err
	}
	refiltered := !slices.Equal(consumer.Filters(&before.Config), consumer.Filters(k))
	cs.awaitClients(c, before, true)
	before.SetConfig(*k)
	cs.awaitClients(c, before, false)
	cs.agenda.add(before)
	return refiltered, nil
}

// checkWorkQueue refuses a consumer that would compete with another for the same messages.
func (cs *consumers) checkWorkQueue(k *server.ConsumerConfig) *server.ApiError {
	mine := consumer.Filters(k)
	for name, other := range cs.byName {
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

// checkLimits refuses limits that consumers of the stream exceed.
func (cs *consumers) checkLimits(c *server.StreamConfig) *server.ApiError {
	most := c.ConsumerLimits
	if most == cs.replica.definition.Stream.ConsumerLimits {
		return nil
	}
	for _, name := range cs.order {
		k := &cs.byName[name].Config
		if most.InactiveThreshold > 0 && k.InactiveThreshold > most.InactiveThreshold ||
			most.MaxAckPending > 0 && k.MaxAckPending > most.MaxAckPending {
			return server.NewJSStreamUpdateError(fmt.Errorf("change to limits violates consumer %s", name))
		}
	}
	return nil
}

// named returns the consumer that a request names in its last token; nil if there is none. The
// request may change it.
func (cs *consumers) named(q *apiRequest) *consumer.Consumer {
	name := q.tokens[len(q.tokens)-1]
	cs.agenda.wake(name)
	return cs.byName[name]
}

// page returns the place and the names of one page of a list, from a request's offset on.
func page(names []string, offset, limit int) (server.ApiPaged, []string) {
	from := min(max(offset, 0), len(names))
	return server.ApiPaged{Total: len(names), Offset: offset, Limit: limit}, append([]string{}, names[from:min(from+limit, len(names))]...)
}

func (cs *consumers) names(_ stage.Context, q *apiRequest, ask *server.JSApiConsumersRequest) (any, *server.ApiError) {
	paged, shown := page(cs.order, ask.Offset, server.JSApiNamesLimit)
	return &server.JSApiConsumerNamesResponse{ApiResponse: q.header(), ApiPaged: paged, Consumers: shown}, nil
}

func (cs *consumers) list(c stage.Context, q *apiRequest, ask *server.JSApiConsumersRequest) (any, *server.ApiError) {
	paged, shown := page(cs.order, ask.Offset, server.JSApiListLimit)
	r := &server.JSApiConsumerListResponse{ApiResponse: q.header(), ApiPaged: paged, Consumers: []*server.ConsumerInfo{}}
	var listed []*consumer.Consumer
	for _, name := range shown {
		listed = append(listed, cs.byName[name])
		r.Consumers = append(r.Consumers, cs.infoOf(c, cs.byName[name]))
	}
	return &consumerResponse{response: r, counted: listed}, nil
}

// pause stops the delivery until a time, or continues it.
func (cs *consumers) pause(c stage.Context, q *apiRequest, ask *server.JSApiConsumerPauseRequest) (any, *server.ApiError) {
	k := cs.named(q)
	if k == nil {
		return nil, server.NewJSConsumerNotFoundError()
	}
	next := k.Config
	next.PauseUntil = nil
	r := &server.JSApiConsumerPauseResponse{ApiResponse: q.header()}
	if !ask.PauseUntil.IsZero() {
		until := ask.PauseUntil.UTC()
		next.PauseUntil = &until
		r.PauseUntil = until
		r.PauseRemaining = max(until.Sub(c.Now()), 0)
		r.Paused = r.PauseRemaining > 0
	}
	k.SetConfig(next)
	return responseAbout(k, r, true), nil
}

func (cs *consumers) unpin(c stage.Context, q *apiRequest, ask *server.JSApiConsumerUnpinRequest) (any, *server.ApiError) {
	k := cs.named(q)
	switch {
	case k == nil:
		return nil, server.NewJSConsumerNotFoundError()
	case !slices.Contains(k.Config.PriorityGroups, ask.Group) || k.Config.PriorityPolicy != server.PriorityPinnedClient:
		return nil, server.NewJSConsumerInvalidPriorityGroupError()
	}
	k.Unpin()
	cs.advisor.checkState(c, k, "admin")
	return &server.JSApiConsumerUnpinResponse{ApiResponse: q.header()}, nil
}

// reset moves a consumer to another message.
func (cs *consumers) reset(c stage.Context, q *apiRequest, ask *server.JSApiConsumerResetRequest) (any, *server.ApiError) {
	k := cs.named(q)
	if k == nil {
		return nil, server.NewJSConsumerNotFoundError()
	}
	why := ""
	switch d := &k.Config; {
	case ask.Seq == 0, d.DeliverPolicy == server.DeliverAll:
	case d.DeliverPolicy == server.DeliverByStartSequence && ask.Seq < d.OptStartSeq:
		why = "below start seq"
	case d.DeliverPolicy == server.DeliverByStartTime && ask.Seq < cs.index.content.AtTime(d.OptStartTime.UnixMilli()):
		why = "below start time"
	case d.DeliverPolicy != server.DeliverByStartSequence && d.DeliverPolicy != server.DeliverByStartTime:
		why = "not allowed"
	}
	if why != "" {
		return nil, server.NewJSConsumerInvalidResetError(errors.New(why))
	}
	sequence := k.Reset(ask.Seq)
	r := &server.JSApiConsumerResetResponse{ApiResponse: q.header(), ConsumerInfo: cs.infoOf(c, k), ResetSeq: sequence}
	return responseAbout(k, r, true), nil
}
