package sdk

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/deadletter"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// letterHeaders are the names of the headers that one kind of writer adds to a dead letter.
type letterHeaders struct {
	deadletter.Kind
	partition, offset, trace string
	// The first of group, reason and detail that a letter has counts.
	group, reason, detail []string
	// isSpring is set if numbers are big-endian, and a serializer has written key and value again.
	isSpring bool
	// timestamp is set for Spring, and identifies the original together with its offset.
	timestamp string
}

var (
	groupLetterHeaders = &letterHeaders{Kind: deadletter.OfGroup,
		partition: "dead-letter-partition", offset: "dead-letter-offset", group: []string{"dead-letter-group"},
		reason: []string{"dead-letter-reason"}}
	// shareLetterHeaders are written by a broker (KIP-1191).
	shareLetterHeaders = &letterHeaders{Kind: deadletter.OfShare,
		partition: protocol.DeadPartitionHeader, offset: protocol.DeadOffsetHeader,
		group: []string{protocol.DeadGroupHeader}, reason: []string{protocol.DeadMessageHeader},
		detail: []string{protocol.DeadErrorHeader}}
	// connectLetterHeaders name a connector instead of its group.
	connectLetterHeaders = &letterHeaders{Kind: deadletter.OfConnect,
		partition: "__connect.errors.partition", offset: "__connect.errors.offset",
		group: []string{"__connect.errors.connector.name"}, reason: []string{"__connect.errors.exception.class.name"},
		detail: []string{"__connect.errors.exception.message"}, trace: "__connect.errors.exception.stacktrace"}
	// streamsLetterHeaders name no application (KIP-1034).
	streamsLetterHeaders = &letterHeaders{Kind: deadletter.OfStreams,
		partition: "__streams.errors.partition", offset: "__streams.errors.offset",
		reason: []string{"__streams.errors.exception"}, detail: []string{"__streams.errors.message"},
		trace: "__streams.errors.stacktrace"}

	// consumerLetterHeaders ends with Spring's error handler, retry topics and Cloud Stream.
	consumerLetterHeaders = []*letterHeaders{groupLetterHeaders, connectLetterHeaders, streamsLetterHeaders,
		springLetterHeaders(deadletter.SpringHandler), springLetterHeaders(deadletter.SpringRetries),
		springLetterHeaders(deadletter.SpringCloud)}
)

func springLetterHeaders(prefix string) *letterHeaders {
	original, exception, ofKey := prefix+"original-", prefix+"exception-", prefix+"key-exception-"
	return &letterHeaders{isSpring: true, trace: exception + "stacktrace", timestamp: original + "timestamp",
		Kind: deadletter.OfSpring(prefix), partition: original + "partition", offset: original + "offset",
		group:  []string{original + "consumer-group", deadletter.SpringGroupHeader},
		reason: []string{exception + "cause-fqcn", exception + "fqcn", ofKey + "fqcn"},
		detail: []string{exception + "message", ofKey + "message"}}
}

// springLetterTopics returns Spring's default names for the dead letters of a group in a topic.
func springLetterTopics(topic, group string) []string {
	return []string{topic + "-dlt", topic + ".DLT", "error." + topic + "." + group}
}

// headersOf returns the kind of a consumer group's letter; nil if the record is none. A record can
// have failed before in another program, so the last header decides.
func headersOf(r *kgo.Record) *letterHeaders {
	for _, header := range slices.Backward(r.Headers) {
		for _, h := range consumerLetterHeaders {
			if header.Key == h.TopicHeader || (h == groupLetterHeaders && header.Key == h.group[0]) {
				return h
			}
		}
	}
	return nil
}

// lastHeader returns the value of the last header with the first of these names that a record has.
func lastHeader(r *kgo.Record, names ...string) string {
	for _, name := range names {
		for _, h := range slices.Backward(r.Headers) {
			if h.Key == name {
				return string(h.Value)
			}
		}
	}
	return ""
}

// describe reads the headers of a dead letter.
func (h *letterHeaders) describe(from *kgo.Record) Letter {
	partition, partitionErr := h.number(lastHeader(from, h.partition), 32)
	offset, offsetErr := h.number(lastHeader(from, h.offset), 64)
	letter := Letter{DeadLetters: from.Topic, LetterPartition: from.Partition, LetterOffset: from.Offset,
		Topic: lastHeader(from, h.TopicHeader), Partition: int32(partition), Offset: offset, Key: string(from.Key),
		Reason: lastHeader(from, h.reason...), HandlerError: lastHeader(from, h.detail...), Time: from.Timestamp}
	if h.trace != "" {
		letter.causes = causesIn(lastHeader(from, h.trace))
	}
	if letter.Topic == "" || cmp.Or(partitionErr, offsetErr) != nil {
		letter.Err = errors.New("its headers do not name a topic, a partition and an offset")
	}
	return letter
}

// causesIn returns the lines of a Java stack trace that name wrapped exceptions.
func causesIn(trace string) string {
	var causes strings.Builder
	for line := range strings.Lines(trace) {
		if cause, ok := strings.CutPrefix(line, "Caused by: "); ok {
			causes.WriteString(cause)
		}
	}
	return causes.String()
}

// number reads a partition, offset or timestamp. It is -1 for a sink without context headers.
func (h *letterHeaders) number(value string, bits int) (int64, error) {
	switch {
	case value == "" && h == connectLetterHeaders:
		return -1, nil
	case h.isSpring && len(value) == bits/8:
		value = strconv.FormatUint(binary.BigEndian.Uint64(append(make([]byte, 8-len(value)), value...)), 10)
	}
	n, err := strconv.ParseUint(value, 10, bits-1)
	return int64(n), err
}
