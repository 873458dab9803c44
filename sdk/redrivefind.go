package sdk

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
)

// A redrive finds the topics with dead letters, and the group's letters in them.

// findSources sets the topics of the group, and returns those that may have its dead letters.
func (r *redrive) findSources(ctx context.Context) (candidates []string, err error) {
	offsets, err := r.fetchOffsets(ctx, r.group)
	if err != nil {
		return nil, err
	}
	r.sources = offsets.Partitions().Topics()
	if len(r.sources) == 0 {
		if err := r.findShareGroup(ctx); err != nil {
			return nil, fmt.Errorf("group %s: %w", r.group, err)
		}
	}
	switch {
	case len(r.options.DeadLetters) > 0:
		return r.options.DeadLetters, nil
	case r.isOfShareGroup:
		topic, err := r.shareLetterTopic(ctx)
		return []string{topic}, err
	case len(r.sources) == 0:
		return nil, fmt.Errorf("group %s has no committed offsets: "+
			"check its name, or name the topic with its dead letters", r.group)
	}
	for _, topic := range r.sources {
		candidates = append(candidates, topic+deadLettersSuffix)
	}
	return candidates, nil
}

// findTopics returns the topics with dead letters.
func (r *redrive) findTopics(ctx context.Context) (topics []string, err error) {
	candidates, err := r.findSources(ctx)
	if err != nil {
		return nil, err
	}
	ofSpring, err := r.findSpringTopics(ctx)
	if err != nil {
		return nil, err
	}
	for _, topic := range candidates {
		partitions, err := r.countPartitions(ctx, topic)
		if len(ofSpring) > 0 && fault.IsOneOf(err, kerr.TopicAuthorizationFailed) {
			return nil, fmt.Errorf("%w; for the dead letters of Spring, name %s", err, strings.Join(ofSpring, ","))
		}
		if err != nil {
			return nil, err
		}
		if partitions > 0 {
			topics = append(topics, topic)
		} else if len(r.options.DeadLetters) > 0 {
			return nil, fmt.Errorf("there is no topic %s", topic)
		}
	}
	switch {
	case len(topics)+len(ofSpring) == 0:
		return nil, fmt.Errorf("there is no topic %s: group %s has no dead letters, "+
			"or keeps them in another topic, which must be named", strings.Join(candidates, " or "), r.group)
	case len(topics) == 0:
		return ofSpring, nil
	case len(ofSpring) > 0:
		r.note("name %s to return the dead letters of Spring", strings.Join(ofSpring, ","))
	}
	return topics, nil
}

// findSpringTopics returns the topics with Spring's names that exist, and that the user may see.
func (r *redrive) findSpringTopics(ctx context.Context) (topics []string, err error) {
	if r.isOfShareGroup || len(r.options.DeadLetters) > 0 {
		return nil, nil
	}
	for _, source := range r.sources {
		for _, topic := range springLetterTopics(source, r.group) {
			partitions, err := r.countPartitions(ctx, topic)
			if err != nil && !fault.IsOneOf(err, kerr.TopicAuthorizationFailed, kerr.InvalidTopicException) {
				return nil, err
			}
			if partitions > 0 {
				topics = append(topics, topic)
			}
		}
	}
	return topics, nil
}

// ownHeaders returns the kind of a letter of the group, and nil for any other record. A letter of
// another framework that names no owner counts for every group.
func (r *redrive) ownHeaders(from *kgo.Record) *letterHeaders {
	h, wanted := headersOf(from), r.group
	switch name, isOfSink := strings.CutPrefix(r.group, "connect-"); {
	case r.isOfShareGroup:
		h = shareLetterHeaders
	case h == nil:
		r.note("%s has records without the headers of a dead letter, which stay there; "+
			"Kafka Connect needs errors.deadletterqueue.context.headers.enable=true", from.Topic)
		return nil
	case h == connectLetterHeaders && !isOfSink && r.options.Connector == "":
		r.note("%s has dead letters of connectors: if %s is the group of one, name the connector", from.Topic, r.group)
		return nil
	case h == connectLetterHeaders:
		wanted = cmp.Or(r.options.Connector, name)
	}
	if hasOldTime := h == connectLetterHeaders || h == streamsLetterHeaders; hasOldTime && r.filter.hasTimes() {
		r.note("a dead letter of Kafka Connect or Kafka Streams has the time of its record, not of its failure")
	}
	owner := lastHeader(from, h.group...)
	isForeign := h != groupLetterHeaders && h != shareLetterHeaders
	if owner == wanted || (isForeign && owner == "") {
		return h
	}
	if isForeign {
		r.note("%s has dead letters of %s, which stay there", from.Topic, owner)
	}
	return nil
}

// mayReturn reports whether the group has offsets for a topic, or the letter lies in a topic
// that is named after it.
func (r *redrive) mayReturn(from *kgo.Record, topic string) bool {
	isNamedAfter := slices.Contains(append(springLetterTopics(topic, r.group), topic+deadLettersSuffix), from.Topic)
	return slices.Contains(r.sources, topic) || (isNamedAfter && !r.isOfShareGroup)
}

// notesMax limits the different notes of a redrive.
const notesMax = 10

// note passes a text on once.
func (r *redrive) note(format string, values ...any) {
	note := fmt.Sprintf(format, values...)
	if r.options.Note != nil && len(r.notes) < notesMax && !slices.Contains(r.notes, note) {
		r.notes = append(r.notes, note)
		r.options.Note(note)
	}
}
