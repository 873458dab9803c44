package jetstream

import (
	"regexp"
	"strconv"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// setTransforms prepares the mappings of the stream's configuration.
func (s *Stream) setTransforms() {
	s.input = config.Transform{}
	s.republishing = config.Transform{}
	if t := s.replica.definition.Stream.SubjectTransform; t != nil {
		s.input = config.NewTransform(t.Source, t.Destination)
	}
	if r := s.replica.definition.Stream.RePublish; r != nil {
		s.republishing = config.NewTransform(r.Source, r.Destination)
	}
}

// republish publishes a new message of the stream to its other subject.
func (s *Stream) republish(c stage.Context, r *Record, before uint64) {
	if !s.republishing.IsSet() {
		return
	}
	to, ok := s.republishing.Apply(r.Subject)
	if !ok {
		return
	}
	more := []string{server.JSLastSequence, strconv.FormatUint(before, 10)}
	m := message.NATSMessage{Subject: to, Data: r.Data}
	if s.replica.definition.Stream.RePublish.HeadersOnly {
		more = append(more, server.JSMsgSize, strconv.Itoa(len(r.Data)))
		m.Data = nil
	}
	r = r.exported(&s.replica.definition, s.replica.id.Index)
	// The writer's rights were checked for the origin only.
	if s.replica.definition.Stream.Mirror != nil {
		r.Headers = content.WithoutRollupOfAll(r.Headers)
	}
	m.Header = r.placeHeader(s.replica.name, more...)
	c.Send(message.NATSAt(c.Self().Node), &message.PublishNATS{Messages: []message.NATSMessage{m}, ToStreams: true})
}

// randomFunction finds the function random in the destination of a subject transform.
var randomFunction = regexp.MustCompile(`(?i)\{\{\s*random\b`)

// partitioner returns the function that finds the partition for a published subject; nil if the
// topic has only one. The function may be called from any goroutine.
//
// Every partition's leader subscribes to all of the topic's subjects. Each must come to the same
// result, so a transform with random numbers does not count.
func (r *replica) partitioner(input config.Transform) func(published string) int32 {
	partitions, prefix := r.leadership.Partitions, r.definition.Prefix
	if partitions <= 1 {
		return nil
	}
	if t := r.definition.Stream.SubjectTransform; t != nil && randomFunction.MatchString(t.Destination) {
		input = config.Transform{}
	}
	return func(published string) int32 {
		if input.IsSet() {
			published, _ = input.Apply(published)
		}
		key, _ := prefix.Key(published)
		return subject.Partition(key, partitions)
	}
}
